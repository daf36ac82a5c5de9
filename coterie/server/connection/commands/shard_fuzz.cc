// Any words behind COTERIE SHARD, one on each line. A change that is accepted keeps the limits that the
// planner relies on.
#include "coterie/base/assert.h"
#include "coterie/server/connection/commands/shard.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  std::vector<std::string_view> words;
  for (size_t at = 0; at < size; at += words.back().size() + 1)
    words.push_back(text.substr(at, text.find('\n', at) - at));
  const Result<node::ShardChange> change = server::parse_shard_change(words);
  if (!change) return 0;
  COTERIE_ASSERT(change->count >= 1 && change->count <= node::groups_max);
  COTERIE_ASSERT(change->slots.first <= change->slots.last && change->slots.last < state::slots);
  COTERIE_ASSERT(change->copies.value_or(1) >= 1 && change->copies.value_or(1) <= node::copies_max);
  COTERIE_ASSERT(!change->zones || change->zones->size() <= node::group_zones_max);
  COTERIE_ASSERT(change->tag.size() <= node::pinned_tag_bytes_max);
  COTERIE_ASSERT(change->words.find_first_of("\r\n") == std::string::npos);
  return 0;
}
