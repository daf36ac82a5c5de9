// Any bytes as a piece of records: merging them makes no used number fresh, and no stale token valid.
#include <cstddef>
#include <cstdint>

#include "coterie/base/assert.h"
#include "coterie/server/state/sharding/name_sender.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  state::StateData group, next;
  group.once.keep("a", 1, reply_ok(), 0);
  group.fences.raise("a", 5, UINT64_MAX);
  if (!merge_names(group, Payload::copy_of({reinterpret_cast<const char*>(data), size}))) return 0;
  merge_all_names(next, group);
  COTERIE_ASSERT(next.once.ask("a", 1, 0).fate != state::OnceTable::Fate::fresh);
  COTERIE_ASSERT(next.fences.threshold("a").token >= 5);
  return 0;
}
