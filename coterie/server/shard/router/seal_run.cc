// See seal_run.h.
#include "coterie/server/shard/router/seal_run.h"

#include <algorithm>
#include <utility>

#include "coterie/base/mutant.h"
#include "coterie/server/shard/rehearsal/name_knowledge.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/requests/name_records.h"

namespace coterie::shard {

namespace {

// A stored reply settles the matter. Otherwise one group that cannot tell, or cannot seal, outweighs
// those that have sealed the number.
int weight_of_sealed(const Reply& reply) {
  if (state::is_reply_of_seal(reply)) return 0;
  return reply.view().starts_with("-ONCE") || reply.view().starts_with("-OOM ") ? 1 : 2;
}

}  // namespace

SealRun::SealRun(Routing& routing, const Plan& plan, std::function<void(Outcome)> done,
                 std::function<void()> changed)
    : routing_(routing),
      deadline_(plan.deadline),
      done_(std::move(done)),
      changed_(std::move(changed)) {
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

SealRun::~SealRun() {
  if (routing_.coordinator.is_closed()) return;
  for (const auto& [group, call] : calls_) routing_.groups.cancel(call);
}

void SealRun::turn(Instant now) {
  if (now < due_at_) return;
  if (sealed_.all()) return end({std::move(replies_)});
  if (!error_.empty()) return end({{}, error_});
  if (now >= deadline_ + routing_.groups.slow_sync() * syncs_of_a_request)
    return end({{}, not_executed(routing_.trouble_with(obstacle_))});
  due_at_ = now + Routing::backoff(++rounds_) * 4;
  bool all_are_down = true;
  for (const state::GroupRecord& group : routing_.groups.map()->groups) {
    if ((state::slot_set_of(group.slots) & ~sealed_).none()) continue;
    obstacle_ = group.id;
    if (routing_.outages.is_down(group.id)) continue;
    all_are_down = false;
    ask(group.id, state::Seal{numbers_}, &SealRun::on_sealed);
  }
  if (all_are_down) ask(state::control_group, state::VoidNumbers{numbers_}, &SealRun::on_voided);
}

void SealRun::ask(GroupId group, const state::Operation& operation,
                  void (SealRun::*take)(const Reply&)) {
  if (calls_.contains(group)) return;
  calls_[group] =
      send_operation(routing_.groups, group, operation, [this, group, take](const Reply& reply) {
        calls_.erase(group);
        if (failure_of(reply) == Failure::disks_full) error_ = reply;
        (this->*take)(reply);
        if (sealed_.all()) due_at_ = Instant{INT64_MIN};
        changed_();
      });
}

void SealRun::on_sealed(const Reply& reply) {
  const auto sealed = state::decode_answer<state::Sealed>(reply);
  if (!sealed || sealed->replies.size() != replies_.size()) return;
  sealed_ |= state::slot_set_of(sealed->slots);
  if (COTERIE_MUTANT("shard-seal-hears-one-group")) sealed_.set();
  for (size_t i = 0; i < replies_.size(); ++i) {
    if (weight_of_sealed(sealed->replies[i]) >= weight_of_sealed(replies_[i]))
      replies_[i] = sealed->replies[i];
  }
}

void SealRun::on_voided(const Reply& reply) {
  if (sealed_.all()) return;
  if (reply != reply_integer(1)) {
    error_ = not_executed(routing_.trouble_with(obstacle_));
    return;
  }
  sealed_.set();
  std::ranges::replace_if(replies_, state::is_reply_of_seal,
                          reply_error(state::once_expired_error));
}

void SealRun::end(Outcome outcome) {
  due_at_ = Instant::never();
  std::exchange(done_, nullptr)(std::move(outcome));
}

}  // namespace coterie::shard
