// Any bytes as a bundle, and its frames as the beats of a peer.
#include <cstdint>

#include "coterie/base/assert.h"
#include "coterie/server/node/messages/bundle.h"
#include "coterie/server/shard/groups/group_frames.h"
#include "coterie/server/shard/groups/node_beats.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  using namespace coterie::shard;
  const Payload bytes = Payload::copy_of({reinterpret_cast<const char*>(data), size});
  const auto frames = node::open_bundle(bytes);
  const NodeId peer(2);
  NodeBeats beats({milliseconds(40), milliseconds(300)});
  beats.start(1);
  beats.set_peers({peer}, {peer});
  beats.claim({GroupId(2), Term(1)});
  Now now{};
  std::vector<uint32_t> sizes;
  std::string joined;
  for (const Payload& frame : frames.value_or(std::vector{bytes})) {
    sizes.push_back(static_cast<uint32_t>(frame.size()));
    joined += frame.view();
    now.monotonic = now.monotonic + milliseconds(40);
    COTERIE_ASSERT(beats.take_due(now).size() == 1);
    if (auto beat = decode_message<Beat>(frame))
      beats.on_beat(peer, *std::move(beat), now, [](GroupId) {});
    beats.check_contacts(now.monotonic);
    COTERIE_ASSERT(beats.next_deadline() > now.monotonic);
  }
  COTERIE_ASSERT(!frames || node::encode_bundle_head(sizes).text() + joined == bytes.view());
  return 0;
}
