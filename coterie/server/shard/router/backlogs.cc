// See backlogs.h.
#include "coterie/server/shard/router/backlogs.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/digest.h"
#include "coterie/base/random.h"
#include "coterie/server/state/data/transaction.h"

namespace coterie::shard {

namespace {

constexpr size_t long_queues_max = 16'384;
constexpr unsigned queue_lock_attempts_max = 3;

uint64_t name_of_queue(uint8_t db, std::string_view key) { return mix_seed(hash_of(key), db); }

}  // namespace

void Backlogs::learn(uint8_t db, const SeenKeys& seen) {
  for (const auto& [name, key] : seen.keys) key.has_backlog ? remember(db, name) : forget(db, name);
}

void Backlogs::remember(uint8_t db, std::string_view key) {
  if (long_queues_.size() >= long_queues_max) long_queues_.clear();
  long_queues_.insert(name_of_queue(db, key));
}

void Backlogs::forget(uint8_t db, std::string_view key) {
  long_queues_.erase(name_of_queue(db, key));
}

bool Backlogs::has_backlog(uint8_t db, std::string_view key) const {
  return long_queues_.contains(name_of_queue(db, key));
}

void Backlogs::prove(const EmptyQueues& queues, Proved proved) {
  const auto [entry, is_new] = held_.try_emplace(queues);
  Locks& locks = entry->second;
  if (locks.proof) return proved(locks.proof, false);
  locks.waiting.push_back(std::move(proved));
  if (!is_new) return;
  locks.asked_at = routing_.groups.now().monotonic;
  locks.ends_at = locks.asked_at + routing_.options.patience;
  lock(entry, false);
}

// The home gets a lock without keys, by which it knows the transaction.
void Backlogs::lock(Held::iterator entry, bool waits) {
  auto& [queues, locks] = *entry;
  std::map<GroupId, state::Lock>& asked = locks.asked = {{queues.home, {}}};
  for (const std::string& key : queues.keys) asked[routing_.owner_of_key(key)].keys.push_back(key);
  for (auto& [group, one] : asked) {
    one.db = queues.db;
    one.shared = one.tells_seen = true;
  }
  ++locks.attempts;
  locks.attempt.reset();  // so that its release precedes the new locks
  locks.attempt =
      std::make_unique<Attempt>(routing_.coordinator, queues.home, routing_.options.patience);
  locks.attempt->lock(
      asked, waits ? Waiting::in_order : Waiting::by_rank,
      [this, entry](const Attempt::LockResult& result) { on_locks(entry, result); });
}

void Backlogs::on_locks(Held::iterator entry, const Attempt::LockResult& result) {
  using enum state::Locked::Outcome;
  auto& [queues, locks] = *entry;
  COTERIE_ASSERT(!locks.proof);
  const Instant now = routing_.groups.now().monotonic;
  if (!locks.round_trip) locks.round_trip = now - locks.asked_at;
  if ((result.outcome == busy || result.outcome == stale_epoch) &&
      locks.attempts < queue_lock_attempts_max)
    return lock(entry, result.outcome == busy && result.barrier.rank == 0);
  if (result.outcome != granted) return end(entry);
  bool key_exists = false;
  for (const auto& [group, locked] : result.granted) {
    const std::vector<std::string>& keys = locks.asked.at(group).keys;
    if (locked.seen.size() != keys.size()) return end(entry);  // its level has not risen yet
    for (size_t i = 0; i < keys.size(); ++i) {
      if ((locked.seen[i] & state::seen_absent) != 0) continue;
      key_exists = true;
      remember(queues.db, keys[i]);
    }
  }
  if (key_exists) {
    COTERIE_COVERAGE_MARK("backlog: an earlier queue is no longer empty");
    return end(entry, true);
  }
  // So each worker can pop twice, and a push to one of the keys waits only for a few round trips.
  locks.ends_at = now + std::min(*locks.round_trip * 3 / 2, routing_.options.patience / 4);
  locks.attempt->lend_to_home();
  locks.proof = Proof{locks.attempt->id(), locks.attempt->time_ms()};
  for (const Proved& proved : std::exchange(locks.waiting, {})) proved(locks.proof, false);
}

// The commit follows the last pop in the home's log. A pop that waits there for a lock is refused later, so
// it cannot be part of a deadlock.
void Backlogs::end(Held::iterator entry, bool key_exists) {
  Locks locks = std::move(held_.extract(entry).mapped());
  for (const Proved& proved : locks.waiting) proved(std::nullopt, key_exists);
  if (!locks.proof) return;
  const auto place = ending_.insert(ending_.end(), std::move(locks.attempt));
  (*place)->commit(
      {}, [this, place](Attempt::Fate /*fate*/, const Reply& /*error*/) { ending_.erase(place); });
}

void Backlogs::turn(Instant now) {
  for (auto at = held_.begin(); at != held_.end();) {
    if (const auto entry = at++; entry->second.ends_at <= now) end(entry);
  }
}

Instant Backlogs::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [queues, locks] : held_) next = std::min(next, locks.ends_at);
  return next;
}

}  // namespace coterie::shard
