// See speculator.h.
#include "coterie/server/shard/speculation/speculator.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/shard/speculation/budget_checks.h"
#include "coterie/server/shard/speculation/cluster_commands.h"
#include "coterie/server/shard/speculation/key_commands.h"
#include "coterie/server/shard/speculation/keyspace_commands.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/changes/feed_commands.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/group_executor.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::shard {

namespace {

uint64_t free_bytes_of_fullest_node(const KnownBudget& budget) {
  const state::BudgetOffer& limits = budget.limits;
  return limits.node_limit == 0 ? INT64_MAX
                                : state::bytes_above(limits.node_limit, limits.node_used);
}

}  // namespace

Speculated speculate(const state::StateData& control, const Knowledge& knowledge,
                     std::span<const Payload> requests, const Reporting& reporting) {
  return Speculator(control, knowledge, reporting).run(requests);
}

uint64_t fetched_bytes_max(const state::StateData& control) {
  return std::clamp<uint64_t>(state::working_bytes(control), 32u << 20, reply_bytes_max / 2);
}

uint64_t sent_bytes_max(const state::StateData& control, const KnownBudget& budget) {
  const uint64_t always = std::max<uint64_t>(state::working_bytes(control) / 3, 4u << 20);
  return std::min(always + free_bytes_of_fullest_node(budget) / 8, step_bytes_max);
}

uint64_t fetched_bytes_max(const state::StateData& control, const KnownBudget& budget) {
  const uint64_t always = std::max<uint64_t>(state::working_bytes(control), 4u << 20);
  return std::min(always + free_bytes_of_fullest_node(budget) / 4, fetched_bytes_max(control));
}

uint32_t small_key_bytes(const state::StateData& control, size_t keys) {
  return static_cast<uint32_t>(
      std::min<uint64_t>(4'096, fetched_bytes_max(control) / 4 / std::max<size_t>(keys, 1)));
}

uint64_t routed_keys_max(const state::StateData& control) {
  return locked_keys_max(control) * (bytes_of_locked_key / bytes_of_routed_key);
}

uint64_t locked_keys_max(const state::StateData& control) {
  return std::max(2 * state::working_bytes(control) / bytes_of_locked_key, locked_keys_least);
}

Reply too_many_keys_error(uint64_t keys_max) {
  return reply_error(fmt::format(
      "{}, and the memory of the nodes allows {} keys or writes in such a request. Give "
      "the keys the same hash tag, or do less at a time",
      state::too_large_across_groups, keys_max));
}

Speculator::Speculator(const state::StateData& control, const Knowledge& knowledge,
                       const Reporting& reporting, speculation::Pass::Wait wait)
    : tracer_(reporting.clock, activity_),
      pass_(control, knowledge, activity_, std::move(wait)),
      feeds_version_(control.shard != nullptr ? control.shard->feeds_version : 0) {
  tracer_.keep_words_from(reporting.words_from);
  activity_.lists_accesses = reporting.reads;
  activity_.now_ms = knowledge.estimated_ms;
  pass_.scratch().observer = &tracer_;
}

Speculated Speculator::run(std::span<const Payload> requests) {
  constexpr uint64_t shared_growth_bytes_max = 2u << 20;
  state::StateData& scratch = pass_.scratch();
  state::ApplyEffects effects;
  state::Executor executor(scratch, effects, this);
  state::GroupExecutor of_group(scratch, executor);
  // Only now, so that chance is the same in a pass at a later time.
  scratch.now_ms = pass_.known().time_ms;
  scratch.told_us = pass_.known().told_us;
  pass_.known().names.assume_in(scratch);
  std::vector<Reply> replies;
  std::map<size_t, std::vector<std::string>> wait_args;
  for (const Payload& bytes : requests) {
    const auto request = state::CommandView::trusted(bytes.view());
    may_wait_ = state::command_by_number(request.command())->kind == state::CommandClass::blocking;
    activity_.origin = {{}, replies.size() + 1};
    tracer_.set_origin({{}, replies.size() + 1, true, request.caller().user});
    if (!admits(pass_, request)) break;
    replies.push_back(of_group.execute(SessionId(), 0, request));
    if (!wait_args_.empty()) wait_args[replies.size() - 1] = std::exchange(wait_args_, {});
    if (requests.size() > 1 && (scratch.keyspace.memory_bytes() >
                                    pass_.known().values.memory_bytes() + shared_growth_bytes_max ||
                                state::is_out_of_memory_error(replies.back().view())))
      return {.outgrown = true};
  }
  if (auto shortfall = pass_.shortfall()) return *std::move(shortfall);
  Speculated result{.wait_args = std::move(wait_args)};
  result.replies = std::move(replies);
  result.told_us = scratch.told_us;
  result.traces = tracer_.take();
  result.reads = std::move(activity_.accesses);
  std::erase_if(result.reads, [](const state::KeyAccess& one) {
    return one.kind != state::KeyAccess::Kind::read;
  });
  pass_.log().move_steps_to(result, scratch.now_ms);
  return result;
}

void Speculator::execute(state::Execution& x) {
  using state::Reach;
  if (pass_.has_too_large_steps() || pass_.has_too_many_steps()) pass_.stop();
  if (pass_.is_stopped()) return x.reply().error("ERR the rehearsal was stopped");
  const state::Reach reach = x.command().reach;
  if (reach == Reach::script) {
    pass_.meter().begin_script();
    pass_.set_in_script(true);
    state::run_handler(x);
    return pass_.set_in_script(false);
  }
  // Before the command is split by its keys.
  if (x.context().journal != nullptr && state::refuse_write_to_feed(x)) return;
  pass_.meter().add_command();
  const speculation::Call call{x, x.command(), x.args(), x.chance().value_or(0)};
  if (may_wait_) {
    wait_args_ = with_fixed_stream_ids(
        call.command, call.args, [&](const auto& words) { return run_part(pass_, x, words); });
  }
  const Reply reply = reach == Reach::keys         ? run_with_keys(pass_, call)
                      : reach == Reach::control    ? run_in_control_group(pass_, call)
                      : reach == Reach::all_groups ? run_in_all_groups(pass_, call, feeds_version_)
                      : reach == Reach::view_copy  ? pass_.run_here(call)
                      : reach == Reach::unsupported
                          ? reply_error(state::unsupported_error(call.command))
                          : run_on_all_keys(pass_, call);
  x.reply().raw(reply.view());
  // Only TIME, streams and deadlines let a command tell the time.
  if ((call.command.keys.empty() && call.command.family != state::Family::pubsub) ||
      call.command.family == state::Family::stream ||
      pass_.known().values.next_deadline_ms() != state::no_deadline ||
      pass_.scratch().keyspace.next_deadline_ms() != state::no_deadline)
    pass_.note_use_of_time();
}

}  // namespace coterie::shard
