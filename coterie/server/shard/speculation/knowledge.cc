// See knowledge.h.
#include "coterie/server/shard/speculation/knowledge.h"

#include "coterie/server/state/sharding/record_codec.h"

namespace coterie::shard {

void Knowledge::learn(GroupId group, Revision group_revision, std::span<const std::string> asked,
                      const state::Fetched& fetched) {
  size_t large = 0;
  for (size_t i = 0; i < asked.size(); ++i) {
    Key& key = keys.try_emplace(asked[i], Key{group, group_revision, true}).first->second;
    if (large < fetched.large.size() && fetched.large[large] == i) {
      if (large < fetched.large_bytes.size()) key.bytes = fetched.large_bytes[large];
      ++large;
    } else if (key.large) {
      key.large = false;
      arrivals.push_back(asked[i]);
    }
  }
  state::decode_records(fetched.records.view(), [&](state::DecodedRecord&& record) {
    const state::KeyPlace place(record.key);
    if (values.find(record.db, place, INT64_MIN) == nullptr)
      values.put(record.db, place, std::move(record.value), record.revision, record.deadline_ms);
  });
  fetched_bytes += fetched.records.size();
}

uint64_t Knowledge::bytes_of(const std::set<std::string>& large) const {
  uint64_t bytes = 0;
  for (const std::string& name : large) {
    if (const auto found = keys.find(name); found != keys.end()) bytes += found->second.bytes;
  }
  return bytes;
}

void Knowledge::forget_owner_speculations() {
  tried.clear();
  tried_growth.clear();
  tried_bytes = 0;
}

}  // namespace coterie::shard
