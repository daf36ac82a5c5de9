// See rehearser.h: the growth of each step, and the verdicts on steps that their owners have tried.
#include <algorithm>

#include "coterie/base/mutant.h"
#include "coterie/server/shard/rehearsal/rehearser.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/crossing.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/execution/quota_checks.h"
#include "coterie/server/state/sharding/reservations.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::shard {

bool Rehearser::admits(const state::CommandView& request) {
  if (!counts_room()) return true;
  std::vector<std::string_view> args;
  request.args(args);
  return room_->check().admits(
      state::may_add_data(*state::command_by_number(request.command()), args), 0);
}

void Rehearser::note_growth(GroupId group, state::RoomUse growth) {
  if (counts_room() && !room_->add(log_.size(), group, std::move(growth))) stop();
}

// None: it would grow too much here, and has done nothing.
std::optional<Reply> Rehearser::run_and_measure(const Call& call, const KeyNames& keys,
                                                state::RoomUse& growth) {
  if (!counts_room() || call.outer.context().writable == nullptr) return run_here(call);
  const state::RoomUse before = room_->use_of(keys);
  room_->update(room_->local_budget(call.args));
  Reply reply = run_here(call);
  const bool is_too_much = room_->check().take_overrun();
  room_->update();
  if (is_too_much) return std::nullopt;
  growth = room_->use_of(keys);
  growth.add(before, -1);
  return reply;
}

// The owner has not judged the growth that the command asked for. Empty: there is room for it.
Reply Rehearser::refusal_of_trial(const Call& call, GroupId group, uint64_t hash) {
  const auto tried = known_.tried_growth.find(hash);
  if (!counts_room() || tried == known_.tried_growth.end()) return {};
  ReplyBuilder reply;
  state::Execution x(context_of(call), call.command, call.db, call.args, reply);
  if (tried->second.asked_bytes > 0 && !COTERIE_MUTANT("shard-trial-not-judged") &&
      !x.may_grow(tried->second.asked_bytes))
    return reply.take();
  if (!tried->second.over_budget) return {};
  room_->want(group, tried->second.asked_bytes);
  stop();
  return reply_error(state::out_of_memory_error(scratch_));
}

// For the last step. One that is refused is dropped, because at the commit nothing would refuse it.
Reply Rehearser::judge_tried_step(const Call& call, GroupId group, uint64_t hash, Reply reply) {
  if (Reply refusal = refusal_of_trial(call, group, hash); !refusal.empty())
    reply = std::move(refusal);
  if (!counts_room()) return reply;
  if (state::failure_of(reply) == state::Failure::out_of_memory) {
    log_.keep(log_.size() - 1);
    for (size_t i = adopted_at_.size(); i > 0 && adopted_at_[i - 1] > log_.size(); --i)
      --adopted_at_[i - 1];
  } else if (const auto tried = known_.tried_growth.find(hash);
             tried != known_.tried_growth.end()) {
    note_growth(group, tried->second.growth);
  }
  return reply;
}

// The executor has checked RENAME and its like only if the source is in the scratch state.
Reply Rehearser::refusal_of_move(const Call& call, std::string_view source) {
  using enum state::QuotaUse;
  if (!counts_room() || scratch_.quotas == nullptr || !is_remote(source) ||
      call.command.quota == written_keys || call.command.quota == read_keys)
    return {};
  const std::string error = state::quota_refusal_of_move(
      scratch_, call.command, call.db, call.args, about(source).bytes,
      log_.size() == 0 ? state::QuotaMargin::none : state::QuotaMargin::allowance);
  return error.empty() ? Reply() : reply_error(error);
}

// Only the groups know what a swap brings into a database.
Reply Rehearser::quota_refusal_of_swap(const Call& call) {
  if (!counts_room() || scratch_.quotas == nullptr ||
      call.command.quota != state::QuotaUse::swapped_databases)
    return {};
  const Revision before = scratch_.revision;
  const size_t count = steps();
  state::RoomUse growth;
  growth.add(room_->growth(), -1);
  for (const auto& [group, slots] : known_.whole_groups) {
    run_at_owner(call, group);
    scratch_.revision = before;
  }
  growth.add(room_->growth());
  keep_steps(count);
  const std::string error = counts_room() ? state::quota_refusal_of_swap(scratch_, growth) : "";
  return error.empty() ? Reply() : reply_error(error);
}

// Before the result is applied here. Of a large value that it replaces only the size at the lock is known.
state::RoomUse Rehearser::growth_by(const state::ResultStep& step) const {
  if (!counts_room()) return {};
  state::Keyspace result;
  state::put_records(step.record.view(), result);
  uint64_t old_bytes = changed_at_owner_.contains(step.key) ? 0 : about(step.key).bytes;
  if (!is_remote(step.key)) {
    const state::Record* old =
        scratch_.keyspace.find(step.db, state::KeyPlace(step.key), INT64_MIN);
    old_bytes = old == nullptr ? 0 : charged_bytes(scratch_, state::Keyspace::footprint_of(*old));
  }
  return room_->use_of(
      step.db, step.key,
      static_cast<int64_t>(charged_bytes(scratch_, result.footprint()) - old_bytes));
}

}  // namespace coterie::shard
