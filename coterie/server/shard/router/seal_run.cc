// See seal_run.h.
#include "coterie/server/shard/router/seal_run.h"

#include <algorithm>
#include <utility>

#include "coterie/server/shard/speculation/name_knowledge.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/requests/name_records.h"

namespace coterie::shard {

namespace {

// A stored reply settles the matter. Otherwise one group that cannot tell, or cannot seal, outweighs
// those that have sealed the number.
int weight_of_sealed(const Response& reply) {
  if (state::is_reply_of_seal(reply)) return 0;
  const bool has_refused =
      reply.cause() == node::Cause::once_table || reply.failure() == Failure::out_of_memory;
  return has_refused ? 1 : 2;
}

}  // namespace

SealRun::SealRun(Routing& routing, const Plan& plan, Listener listener)
    : routing_(routing), deadline_(plan.deadline), listener_(std::move(listener)) {
  state::Scope scope;
  std::vector<std::string_view> args;
  for (const Payload& bytes : plan.requests) {
    const auto request = state::CommandView::trusted(bytes.view());
    request.args(args);
    scope.assign(state::command_table(), *state::command_by_number(request.command()), args);
    state::NameQuestion question = question_of(scope.wrappers.at(0), request.caller().user);
    replies_.push_back(Payload::copy_of(scope.seal));
    numbers_.push_back({std::move(question.name), question.number, replies_.back()});
  }
}

template <class Answer>
void SealRun::ask(GroupId group, const state::Operation& operation) {
  if (calls_.has(group)) return;
  const auto done = [this, group](const Response& reply) {
    calls_.answered(group);
    take(GroupReply<Answer>(reply));
    if (sealed_.all()) due_at_ = Instant{INT64_MIN};
    listener_.changed();
  };
  calls_.add(group, send_operation(routing_.groups, group, operation, done));
}

void SealRun::turn(Instant now) {
  if (now < due_at_) return;
  if (!failure_ && now >= deadline_ + routing_.groups.slow_sync() * syncs_of_a_request)
    failure_ = timed_out(routing_, obstacle_);
  if (sealed_.all() || failure_) {
    calls_.abandon();
    return std::exchange(listener_.done, nullptr)(sealed_.all() ? Outcome{replies_} : *failure_);
  }
  due_at_ = now + Routing::backoff(++tries_) * 4;
  bool all_are_down = true;
  for (const state::GroupRecord& group : routing_.groups.map()->groups) {
    if ((state::slot_set_of(group.slots) & ~sealed_).none()) continue;
    obstacle_ = group.id;
    if (routing_.outages.is_down(group.id)) continue;
    all_are_down = false;
    ask<state::Sealed>(group.id, state::Seal{numbers_});
  }
  if (all_are_down) ask<uint64_t>(state::control_group, state::VoidNumbers{numbers_});
}

void SealRun::take(const GroupReply<state::Sealed>& reply) {
  if (reply.failure == Failure::disks_full)
    failure_ = Outcome::failed(reply.failure, static_cast<const Reply&>(reply.bytes));
  const std::optional<state::Sealed>& sealed = reply.answer;
  if (!sealed || sealed->replies.size() != replies_.size()) return;
  sealed_ |= state::slot_set_of(sealed->slots);
  for (size_t i = 0; i < replies_.size(); ++i) {
    if (weight_of_sealed(sealed->replies[i]) >= weight_of_sealed(replies_[i]))
      replies_[i] = sealed->replies[i];
  }
}

void SealRun::take(const GroupReply<uint64_t>& voided) {
  if (sealed_.all()) return;
  if (voided.answer != uint64_t{1}) {
    failure_ = timed_out(routing_, obstacle_);
    return;
  }
  sealed_.set();
  std::ranges::replace_if(replies_, state::is_reply_of_seal,
                          reply_error(state::once_expired_error));
}

}  // namespace coterie::shard
