// See once.h: how a table takes in the records of another group's.
#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/requests/name_records.h"

namespace coterie::state {

namespace {

constexpr unsigned use_bits_of_a_ms = 16;

uint64_t first_use_at(int64_t time_ms) {
  return static_cast<uint64_t>(std::clamp<int64_t>(time_ms, 0, int64_t{1} << 46))
         << use_bits_of_a_ms;
}

// A seal is stored in every group, also if one of them has executed the number. So it gives way to any
// other reply, and to the news that a reply was dropped.
void merge_replies(OnceClient& client, const ClientRecord& record) {
  client.expired_below = std::max(client.expired_below, record.expired_below);
  for (const OnceReply& one : record.replies) {
    const OnceReply* known = client.kept.find(one.number);
    if (known != nullptr && !is_reply_of_seal(known->reply)) continue;
    *client.kept.insert({one.number, {}}).first = {one.number, Payload::copy_of(one.reply.view()),
                                                   one.command};
  }
  while (client.kept.size() > Limits::once_replies_max)
    client.expired_below = std::max(client.expired_below, client.kept.erase_at(0).number + 1);
  for (uint64_t rank = client.kept.rank_of_place(client.expired_below); rank-- > 0;) {
    if (is_reply_of_seal(client.kept.at(rank)->reply)) client.kept.erase_at(rank);
  }
}

}  // namespace

void OnceTable::follow_time(int64_t now_ms) { uses_ = std::max(uses_, first_use_at(now_ms)); }

uint64_t OnceTable::free_use_at(int64_t time_ms, std::string_view name) {
  uint64_t free = first_use_at(time_ms) + (hash_of(name) >> (64 - use_bits_of_a_ms));
  while (with_replies_.find(free) != nullptr || without_replies_.find(free) != nullptr) ++free;
  uses_ = std::max(uses_, free);
  return free;
}

void OnceTable::merge(const ClientRecord& record, int64_t now_ms, const OnceRetention& retention) {
  const std::string_view name = record.name;
  OnceClient* known = clients_.find_for_write(name);
  const bool is_new = known == nullptr;
  if (is_new && record.replies.empty()) {
    const FingerprintRecord gone{FingerprintTable::fingerprint_of(name),
                                 next_minute(record.used_ms), record.expired_below};
    return merge_retired({&gone, 1}, now_ms, retention);
  }
  OnceClient merged;
  if (is_new) {
    merged.name = Bytes(name);
    merged.expired_below = retired_below(name);
    make_room_for_one(now_ms, retention);
  } else {
    merged = *known;
    forget_replies(*known);
    remove(*known);
  }
  merge_replies(merged, record);
  if (is_new || record.used_ms > merged.used_ms) {
    merged.used_ms = record.used_ms;
    merged.use = free_use_at(record.used_ms, name);
  }
  const bool fits = restore(std::move(merged));
  COTERIE_ASSERT(fits);
  bound_replies(*clients_.find_for_write(name), retention);
}

void OnceTable::merge_retired(std::span<const FingerprintRecord> records, int64_t now_ms,
                              const OnceRetention& retention) {
  // A client that is still here does not look at its fingerprint.
  for (const FingerprintRecord& record : records) {
    for (uint64_t rank = clients_.rank_of_place(record.fingerprint);
         rank < clients_.size() && clients_.place_at(rank) == record.fingerprint; ++rank) {
      const OnceClient& client = *clients_.at(rank);
      if (client.expired_below < record.number)
        merge({std::string(client.name.view()), record.number, client.used_ms}, now_ms, retention);
    }
  }
  retired_.merge(
      records, [](const FingerprintRecord& one) { return uint64_t{one.tag}; },
      retention.table_bytes,
      [&](const FingerprintRecord& oldest) { return may_forget(oldest, now_ms, retention); });
}

}  // namespace coterie::state
