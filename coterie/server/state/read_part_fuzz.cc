// Any bytes as the part of a read, or as its answer: nothing crashes, and the state stays as it is.
#include <cstddef>
#include <cstdint>
#include <memory>

#include "coterie/base/assert.h"
#include "coterie/server/state/read_part.h"
#include "coterie/server/state/sharding/shard_state.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  state::StateData group;
  group.feature_level = first_level_of(Old::reads_without_locks);
  group.settings.memory_ceiling = 16u << 20;
  group.shard = std::make_shared<state::ShardState>();
  group.shard->owned.set();
  group.keyspace.put(0, state::KeyPlace("a"), std::string_view("1"), Revision(1),
                     state::no_deadline);
  const uint64_t before = group.keyspace.digest();
  const Reply reply = state::answer_read_part(group, bytes, 0);
  COTERIE_ASSERT(is_error(reply) || state::decode_part_answer(reply).has_value());
  COTERIE_ASSERT(group.keyspace.digest() == before);
  if (const auto answer = state::decode_part_answer(Payload::copy_of(bytes)))
    COTERIE_ASSERT(!answer->contents.reply(1).empty());
  return 0;
}
