// See pending_commits.h.
#include "coterie/server/shard/router/pending_commits.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/mutant.h"
#include "coterie/server/shard/router/coordinator.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::shard {

namespace {
// A Forget by itself joins another request only when it is nearly due. After each entry with an extra
// request, the leader waits for as many again (node/replica/group_commit.h).
constexpr Duration forget_interval = milliseconds(150), forget_early_by = milliseconds(50);
}  // namespace

CallId send_parallel_commit(Groups& groups, GroupId group,
                            const state::ParallelCommitOperation& operation, Done done) {
  const Payload bytes = state::encode(operation);
  const std::string_view argument = bytes.view();
  return groups.write(group, *state::command_by_number(state::number::parallel_commit),
                      {&argument, 1}, std::move(done));
}

PendingCommits::Pending& PendingCommits::pending_for(GroupId group, Instant due) {
  Pending& pending = pending_[group];
  pending.due = std::min(pending.due, due);
  return pending;
}

void PendingCommits::finish_prepared(const state::CommitDecision& decision,
                                     std::vector<GroupId> participants, bool is_urgent,
                                     Applied applied) {
  COTERIE_ASSERT(!is_open(decision.id) && !participants.empty() && (decision.commits || !applied));
  const Instant due = groups_.now().monotonic + (is_urgent || applied ? Duration() : linger_);
  for (const GroupId group : participants) {
    state::FinishPrepared& pending = pending_for(group, due).finish_prepared;
    pending.decisions.push_back(decision);
    if (COTERIE_MUTANT("shard-forgets-too-early")) pending.forgets.push_back(decision.id);
  }
  const size_t count = participants.size();
  if (decision.commits)
    open_[decision.id.number] = {std::move(participants), count, std::move(applied)};
}

void PendingCommits::finish(const state::TransactionId& id, GroupId home,
                            std::vector<state::Part> others, bool is_urgent, Applied applied,
                            uint64_t ticket) {
  const Instant due = groups_.now().monotonic + (is_urgent || applied ? Duration() : linger_);
  size_t writers = 0;
  for (state::Part& part : others) {
    COTERIE_ASSERT(part.group != home);
    writers += part.steps.empty() ? 0 : 1;
    Pending& pending = pending_for(part.group, due);
    pending.finishes.push_back({id, std::move(part)});
  }
  COTERIE_ASSERT(!is_open(id) && (writers > 0 || !applied));
  if (writers > 0) open_[id.number] = {{home}, writers, std::move(applied), ticket};
  if (COTERIE_MUTANT("shard-forgets-too-early"))
    pending_for(home, due).finish_prepared.forgets.push_back(id);
}

void PendingCommits::flush(GroupId group) {
  const auto found = pending_.find(group);
  if (found == pending_.end()) return;
  if (!found->second.finish_prepared.decisions.empty() || !found->second.finishes.empty())
    send(group);
}

void PendingCommits::send(GroupId group) {
  const auto found = pending_.find(group);
  if (found == pending_.end() || found->second.due > groups_.now().monotonic + forget_early_by)
    return;
  const auto entry = pending_.extract(found);
  for (state::Finish& part : entry.mapped().finishes) {
    // The home keeps nothing for a group that has only been read.
    Done done = [this, id = part.id, writes = !part.part.steps.empty()](const Response& reply) {
      if (writes) on_applied(id, reply, groups_.now().monotonic);
    };
    const auto open = open_.find(part.id.number);
    send_operation(groups_, group, std::move(part), std::move(done),
                   open != open_.end() ? open->second.ticket : 0);
  }
  state::FinishPrepared& batch = entry.mapped().finish_prepared;
  if (!batch.decisions.empty()) {
    Done done = [this, decisions = batch.decisions](const Response& reply) {
      const Instant now = groups_.now().monotonic;
      for (const state::CommitDecision& decision : decisions) {
        if (decision.commits) on_applied(decision.id, reply, now);
      }
    };
    send_parallel_commit(groups_, group, std::move(batch), std::move(done));
  } else if (!batch.forgets.empty()) {
    send_operation(groups_, group, state::Forget{std::move(batch.forgets)},
                   [](const Reply& /*reply*/) {});
  }
}

void PendingCommits::on_applied(const state::TransactionId& id, const Response& reply,
                                Instant now) {
  const auto found = open_.find(id.number);
  COTERIE_ASSERT(found != open_.end() && found->second.missing > 0);
  if (is_error(reply)) found->second.keepers.clear();
  if (--found->second.missing > 0) return;
  const auto entry = open_.extract(found);
  for (const GroupId group : entry.mapped().keepers)
    pending_for(group, now + forget_interval).finish_prepared.forgets.push_back(id);
  if (entry.mapped().applied) entry.mapped().applied();
}

void PendingCommits::turn(Instant now) {
  for (auto at = pending_.begin(); at != pending_.end();) {
    const auto& [group, pending] = *at++;
    if (pending.due <= now) send(group);
  }
}

Instant PendingCommits::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [group, pending] : pending_) next = std::min(next, pending.due);
  return next;
}

}  // namespace coterie::shard
