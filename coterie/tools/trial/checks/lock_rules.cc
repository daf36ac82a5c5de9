// See lock_rules.h.
#include "coterie/tools/trial/checks/lock_rules.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "coterie/server/state/group_executor.h"

namespace coterie::trial {

namespace {

using LockStage = state::GroupTransaction::Stage;

// nullptr: nothing.
const char* wrong_with_holder(const state::LockTable& table, const state::GroupTransaction& one) {
  for (const auto& [id, other] : table.all()) {
    if (id != one.id && other.stage == LockStage::holding && !(one.shared && other.shared) &&
        one.locks.overlaps(other.locks))
      return "shares a lock with a writer";
  }
  const bool is_indexed = std::ranges::all_of(one.locks.names, [&](state::LockName name) {
    return one.shared ? table.holder_of(name) != nullptr : table.writer_of(name) == &one;
  });
  return is_indexed && table.holds_any() ? nullptr : "holds a lock that the table takes for free";
}

const char* wrong_with_transaction(const state::LockTable& table,
                                   const state::GroupTransaction& one) {
  if (std::ranges::count(table.waiting(), one.id) != (one.stage == LockStage::waiting ? 1 : 0))
    return "and the queue disagree on whether it waits";
  if (one.stage == LockStage::holding) return wrong_with_holder(table, one);
  if (one.stage == LockStage::waiting)
    return table.is_free(one.id, one.locks) ? "waits for locks that are free" : nullptr;
  return one.locks == state::LockSet() ? nullptr : "keeps locks after its commit";
}

// Blocking commands wait under their own numbers, and an Await has a deadline.
bool waits_for_a_lock(const state::Waiter& waiter) {
  return state::CommandView::trusted(waiter.command.view()).command() >= state::number::routed &&
         waiter.deadline_ms == state::no_deadline;
}

}  // namespace

std::optional<std::string> broken_lock_rule(const state::StateData& group) {
  if (group.shard == nullptr) return {};
  const state::LockTable& table = group.shard->locks;
  std::set<std::string, std::less<>> lines;
  for (const auto& [id, one] : table.all()) {
    if (const char* wrong = wrong_with_transaction(table, one))
      return fmt::format("transaction {} of node {} {}", id.number, id.node, wrong);
    if (one.stage != LockStage::committed && !group.waiters.empty())
      lines.insert(
          state::GroupExecutor::line_of(one.stage == LockStage::waiting ? "lock" : "holder", id));
  }
  std::optional<std::string> reason;
  group.waiters.visit(0, [&](const state::Waiter& waiter) {
    if (waits_for_a_lock(waiter) && !lines.contains(waiter.keys.at(0).view()))
      reason = fmt::format("request {} of session {} waits for a lock that is gone", waiter.number,
                           waiter.session);
    return !reason;
  });
  return reason;
}

}  // namespace coterie::trial
