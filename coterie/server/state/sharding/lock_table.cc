// See lock_table.h.
#include "coterie/server/state/sharding/lock_table.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/digest.h"
#include "coterie/base/random.h"
#include "coterie/server/state/sharding/parallel_commit.h"

namespace coterie::state {

namespace {

constexpr unsigned slot_shift = 48;
constexpr size_t buckets_kept = 2'048;  // a lock on a million keys must not leave its room behind

bool any_name_in(const std::vector<LockName>& names, const SlotRanges& ranges) {
  return std::ranges::any_of(ranges, [&](const SlotRange& range) {
    const auto first = std::ranges::lower_bound(names, uint64_t{range.first} << slot_shift);
    return first != names.end() && *first >> slot_shift <= range.last;
  });
}

bool ranges_overlap(const SlotRanges& a, const SlotRanges& b) {
  for (size_t i = 0, k = 0; i < a.size() && k < b.size(); a[i].last < b[k].last ? ++i : ++k) {
    if (a[i].first <= b[k].last && b[k].first <= a[i].last) return true;
  }
  return false;
}

}  // namespace

LockName lock_of_name(std::string_view name) {
  return uint64_t{slots} << slot_shift | hash_of(name) >> 16;
}

uint64_t hash_of_attempt(const TransactionId& id) { return mix_seed(id.run, id.number) | 1; }

bool LockSet::covers(LockName name) const {
  return std::ranges::binary_search(names, name) ||
         has_slot(slots, static_cast<uint16_t>(name >> slot_shift));
}

bool LockSet::overlaps(const LockSet& other) const {
  if (names.size() > other.names.size()) return other.overlaps(*this);
  return ranges_overlap(slots, other.slots) || any_name_in(names, other.slots) ||
         any_name_in(other.names, slots) || std::ranges::any_of(names, [&](LockName name) {
           return std::ranges::binary_search(other.names, name);
         });
}

void LockSet::add(const LockSet& other) {
  names.insert(names.end(), other.names.begin(), other.names.end());
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  awaited.insert(awaited.end(), other.awaited.begin(), other.awaited.end());
  if (other.slots.empty()) return;
  const bool has_all_names =
      std::ranges::count(slots, all_names) > 0 || std::ranges::count(other.slots, all_names) > 0;
  slots = ranges_of(slot_set_of(slots) | slot_set_of(other.slots));
  if (has_all_names) slots.push_back(all_names);
}

const GroupTransaction* LockTable::find(const TransactionId& id) const {
  const auto found = transactions_.find(id);
  return found == transactions_.end() ? nullptr : &found->second;
}

const GroupTransaction* LockTable::holder_of(LockName name) const {
  for (const TransactionId& id : readers_) {
    if (const GroupTransaction* reader = find(id); reader->locks.covers(name)) return reader;
  }
  return writer_of(name);
}

const GroupTransaction* LockTable::writer_of(LockName name) const {
  if (const auto found = names_.find(name); found != names_.end()) return find(found->second);
  for (const TransactionId& id : slot_holders_) {
    if (const GroupTransaction* holder = find(id); holder->locks.covers(name)) return holder;
  }
  return nullptr;
}

bool LockTable::is_free(const TransactionId& id, const LockSet& wanted, bool shared) const {
  for (const LockName name : wanted.names) {
    if (const auto held = names_.find(name); held != names_.end() && held->second != id)
      return false;
  }
  if (!wanted.slots.empty()) {
    for (const auto& [other, one] : transactions_) {
      if (one.stage == GroupTransaction::Stage::holding && !one.shared && other != id &&
          any_name_in(one.locks.names, wanted.slots))
        return false;
    }
  }
  for (const TransactionId& other : slot_holders_) {
    if (other != id && find(other)->locks.overlaps(wanted)) return false;
  }
  const GroupTransaction* own = find(id);
  shared |= own != nullptr && own->shared;
  for (const TransactionId& reader : readers_) {
    if (!shared && find(reader)->locks.overlaps(wanted)) return false;
  }
  const bool holds = own != nullptr && own->stage == GroupTransaction::Stage::holding;
  for (const auto& [arrival, other] : waiting_) {
    if (other == id) break;
    if (shared && find(other)->shared) continue;
    // One that waits for this transaction anyway loses nothing by letting it pass.
    const LockSet& awaited = find(other)->locks;
    if (awaited.overlaps(wanted) && !(holds && awaited.overlaps(own->locks))) return false;
  }
  return true;
}

// The home applies its part with the decision, and whoever locks slots is answered at the very end.
uint64_t LockTable::oldest_acknowledged() const {
  uint64_t oldest = 0;
  for (const auto& [id, one] : transactions_) {
    if (one.stage != GroupTransaction::Stage::holding || one.is_home) continue;
    const bool has_keys = !one.locks.names.empty() && one.locks.names[0] >> slot_shift < slots;
    // The new owner of a slot takes writes before the old one learns that the move has committed.
    const bool has_slots =
        !one.locks.slots.empty() && one.locks.slots[0].first < slots && !one.shared;
    if ((has_keys || has_slots) &&
        !(one.is_prepared() && decode_prepared_part(one.parts).steps.empty()))
      oldest = oldest == 0 ? one.clock : std::min(oldest, one.clock);
  }
  return oldest;
}

std::vector<const GroupTransaction*> LockTable::rivals(const LockSet& wanted) const {
  std::vector<const GroupTransaction*> found;
  for (const LockName name : wanted.names) {
    if (const GroupTransaction* holder = writer_of(name)) found.push_back(holder);
  }
  for (const TransactionId& id : readers_) {
    if (const GroupTransaction* reader = find(id); reader->locks.overlaps(wanted))
      found.push_back(reader);
  }
  for (const auto& [arrival, id] : waiting_) {
    if (const GroupTransaction* other = find(id); other->locks.overlaps(wanted))
      found.push_back(other);
  }
  return found;
}

std::optional<LockTable::Barrier> LockTable::barrier(const LockSet& wanted,
                                                     uint64_t timestamp) const {
  if (!wanted.slots.empty()) return Barrier{};
  uint64_t highest = 0;
  const GroupTransaction* unranked = nullptr;
  for (const GroupTransaction* other : rivals(wanted)) {
    // One that a resolver has counted may wait for a group that is down.
    if (other->counted || !other->locks.slots.empty()) return Barrier{};
    if (other->is_prepared()) continue;
    if (other->lock_timestamp == 0) unranked = other;
    highest = std::max(highest, other->lock_timestamp);
  }
  if (unranked != nullptr) return Barrier{.holder = hash_of_attempt(unranked->id)};
  return highest >= timestamp ? std::optional(Barrier{highest}) : std::nullopt;
}

std::vector<TransactionId> LockTable::waiting() const {
  std::vector<TransactionId> ids;
  ids.reserve(waiting_.size());
  for (const auto& [arrival, id] : waiting_) ids.push_back(id);
  return ids;
}

int64_t LockTable::expiry_horizon_ms() const {
  int64_t horizon_ms = INT64_MAX;
  for (const auto& [id, transaction] : transactions_) {
    if (transaction.stage == GroupTransaction::Stage::holding)
      horizon_ms = std::min(horizon_ms, transaction.since_ms);
  }
  return horizon_ms;
}

void LockTable::add(GroupTransaction transaction) {
  transaction.stage = GroupTransaction::Stage::waiting;
  transaction.arrival = waiting_.empty() ? 1 : waiting_.rbegin()->first + 1;
  restore(std::move(transaction));
}

void LockTable::hold(GroupTransaction transaction) {
  transaction.stage = GroupTransaction::Stage::holding;
  transaction.granted = 1;
  restore(std::move(transaction));
}

void LockTable::index(const GroupTransaction& holder, const LockSet& locks) {
  const TransactionId& id = holder.id;
  if (holder.shared) {
    readers_.insert(id);
    return;
  }
  for (const LockName name : locks.names) names_.emplace(name, id);
  if (!locks.slots.empty() && std::ranges::count(slot_holders_, id) == 0)
    slot_holders_.push_back(id);
}

void LockTable::grant(const TransactionId& id, const LockSet& locks, int64_t now_ms,
                      uint64_t clock) {
  GroupTransaction& transaction = transactions_.at(id);
  COTERIE_ASSERT(transaction.stage != GroupTransaction::Stage::committed);
  if (transaction.stage == GroupTransaction::Stage::waiting) {
    waiting_.erase(std::exchange(transaction.arrival, 0));
    transaction.stage = GroupTransaction::Stage::holding;
    transaction.since_ms = now_ms;
    transaction.locks = {};
    ++holders_;
  }
  ++transaction.granted;
  transaction.clock = clock;
  transaction.locks.add(locks);
  index(transaction, locks);
}

void LockTable::release(GroupTransaction& transaction) {
  if (transaction.stage == GroupTransaction::Stage::waiting) waiting_.erase(transaction.arrival);
  if (transaction.stage != GroupTransaction::Stage::holding) return;
  for (const LockName name : transaction.locks.names) names_.erase(name);
  if (names_.bucket_count() > std::max(buckets_kept, 16 * names_.size())) names_.rehash(0);
  std::erase(slot_holders_, transaction.id);
  readers_.erase(transaction.id);
  transaction.locks = {};
  COTERIE_ASSERT(holders_ > 0);
  --holders_;
  COTERIE_ASSERT(holders_ > 0 || (names_.empty() && slot_holders_.empty() && readers_.empty()));
}

void LockTable::commit(const TransactionId& id, Payload parts) {
  GroupTransaction& transaction = transactions_.at(id);
  release(transaction);
  transaction.stage = GroupTransaction::Stage::committed;
  transaction.parts = std::move(parts);
}

void LockTable::remove(const TransactionId& id) {
  const auto found = transactions_.find(id);
  COTERIE_ASSERT(found != transactions_.end());
  release(found->second);
  transactions_.erase(found);
}

bool LockTable::restore(GroupTransaction transaction) {
  using enum GroupTransaction::Stage;
  const TransactionId id = transaction.id;
  if (transaction.stage > committed || transactions_.contains(id) ||
      !std::ranges::is_sorted(transaction.locks.names))
    return false;
  if (transaction.stage == waiting && !waiting_.emplace(transaction.arrival, id).second)
    return false;
  if (transaction.stage == holding) {
    index(transaction, transaction.locks);
    ++holders_;
  }
  transactions_.emplace(id, std::move(transaction));
  return true;
}

}  // namespace coterie::state
