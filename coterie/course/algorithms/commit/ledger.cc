// See ledger.h.
#include "coterie/course/algorithms/commit/ledger.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace coterie::commit {

void Ledger::apply(const Record& record) {
  switch (record.kind) {
    case Record::Kind::prepare:
      return prepare(record.transaction);
    case Record::Kind::decide:
      decided_.emplace(record.transaction.id, record.decision);
      return;
    case Record::Kind::finish:
      return finish(record.transaction.id, record.decision);
    case Record::Kind::advance:
      highest_ = std::max(highest_, record.decision.timestamp);
  }
}

// Nobody waits for a lock, so there is no deadlock between groups.
std::optional<Balances> Ledger::try_changes(const Transaction& transaction) const {
  Balances after;
  for (const Change& change : transaction.changes) {
    if (change.group != group_) continue;
    for (const auto& [id, other] : prepared_)
      if (other.after.contains(change.account)) return std::nullopt;
    const auto known = versions_.find(change.account);
    const int64_t before = known == versions_.end() ? 0 : known->second.rbegin()->second;
    int64_t& balance = after.emplace(change.account, before).first->second;
    if (__builtin_add_overflow(balance, change.amount, &balance) || balance < 0)
      return std::nullopt;
  }
  return after;
}

void Ledger::prepare(const Transaction& transaction) {
  if (prepared_.contains(transaction.id) || finished_.contains(transaction.id)) return;
  std::optional<Balances> after = try_changes(transaction);
  if (!after) return finish(transaction.id, {.commit = false});
  prepared_[transaction.id] = {transaction, highest_ + 1, *std::move(after)};
}

void Ledger::finish(TransactionId id, Decision decision) {
  finished_.emplace(id, decision);
  const auto held = prepared_.extract(id);
  if (!held || !decision.commit) return;
  for (const auto& [account, balance] : held.mapped().after)
    versions_[account][decision.timestamp] = balance;
  highest_ = std::max(highest_, decision.timestamp);
}

std::optional<Decision> Ledger::decided(TransactionId id) const {
  const auto found = decided_.find(id);
  return found == decided_.end() ? std::nullopt : std::optional(found->second);
}

std::optional<Decision> Ledger::finished(TransactionId id) const {
  const auto found = finished_.find(id);
  return found == finished_.end() ? std::nullopt : std::optional(found->second);
}

Timestamp Ledger::safe_time() const {
  Timestamp safe = highest_;
  for (const auto& [id, one] : prepared_) safe = std::min(safe, one.timestamp - 1);
  return safe;
}

Balances Ledger::balances_at(Timestamp timestamp) const {
  Balances balances;
  for (const auto& [account, versions] : versions_) {
    const auto later = versions.upper_bound(timestamp);
    if (later != versions.begin()) balances[account] = std::prev(later)->second;
  }
  return balances;
}

}  // namespace coterie::commit
