// Any bytes as a bundle, and its frames as the node heartbeats of a peer.
#include <cstdint>

#include "coterie/base/assert.h"
#include "coterie/server/node/messages/bundle.h"
#include "coterie/server/shard/groups/group_frames.h"
#include "coterie/server/shard/groups/node_heartbeats.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  using namespace coterie::shard;
  const Payload bytes = Payload::copy_of({reinterpret_cast<const char*>(data), size});
  const auto frames = node::open_bundle(bytes);
  const NodeId peer(2);
  NodeHeartbeats heartbeats({milliseconds(40), milliseconds(300)});
  heartbeats.start(1);
  heartbeats.set_peers({peer}, {peer});
  heartbeats.idle_report({GroupId(2), Term(1)});
  Now now{};
  std::vector<uint32_t> sizes;
  std::string joined;
  for (const Payload& frame : frames.value_or(std::vector{bytes})) {
    sizes.push_back(static_cast<uint32_t>(frame.size()));
    joined += frame.view();
    now.monotonic = now.monotonic + milliseconds(40);
    COTERIE_ASSERT(heartbeats.take_due(now).size() == 1);
    if (auto heartbeat = decode_message<NodeHeartbeat>(frame))
      heartbeats.on_heartbeat(peer, *std::move(heartbeat), now, [](GroupId) {});
    heartbeats.check_contacts(now.monotonic);
    COTERIE_ASSERT(heartbeats.next_deadline() > now.monotonic);
  }
  COTERIE_ASSERT(!frames || node::encode_bundle_head(sizes).text() + joined == bytes.view());
  return 0;
}
