// See group_executor.h: what a speculation asks of the owner of its keys. It fetches them, and tries steps
// on a copy. Nothing here changes the state.
#include <algorithm>

#include "coterie/server/state/crossing.h"
#include "coterie/server/state/data/budget_check.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/group_executor.h"
#include "coterie/server/state/scripting/script_speculation.h"
#include "coterie/server/state/sharding/speculation_copies.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::state {

Fetched GroupExecutor::fetch(const StateData& state, std::span<const std::string> keys,
                             uint64_t key_bytes, int64_t time_ms) {
  Fetched fetched =
      fetch_records(state.keyspace, keys, key_bytes, import_holds_expiry(state) ? 0 : time_ms);
  if (state.predates(Old::kept_speculations)) fetched.large_bytes.clear();
  return fetched;
}

Reply GroupExecutor::speculate(const StateData& state, const Speculate& asked,
                               SpeculationCopies& copies) {
  if (asked.lists_outboxes && state.shard != nullptr)
    return encode_answer(Speculated{.outboxes = waiting_entries(state),
                                    .clock = state.shard->feed_clock,
                                    .oldest_lock = state.shard->locks.oldest_acknowledged()});
  if (!holds_locks(state, asked.id, asked.locks)) return encode_answer(Speculated{});
  const int64_t since_ms = state.shard->locks.find(asked.id)->since_ms;
  Speculated speculated{.holds_locks = true,
                        .fetched = fetch(state, asked.keys, asked.fetch_bytes, since_ms)};
  if (asked.steps.empty()) return encode_answer(speculated);
  StateData copy = unobserved_copy(state);
  if (asked.continues != 0) {
    std::optional<Keyspace> kept = copies.take(asked);
    if (!kept) return encode_answer(speculated);
    copy.keyspace = *std::move(kept);
  }
  // The coordinator judges growth, unless it is older than level 13.
  if (!asked.budget) copy.budget = nullptr;
  ApplyEffects effects;
  Executor executor(copy, effects);
  const Reply error = GroupExecutor(copy, executor).try_steps(asked, copies, speculated);
  return error.empty() ? encode_answer(speculated) : error;
}

Reply GroupExecutor::try_steps(const Speculate& asked, SpeculationCopies& copies,
                               Speculated& speculated) {
  constexpr uint64_t guessed_reply_bytes_max = 4u << 20;
  const size_t certain = asked.certain;
  auto crossing = asked.crossings.begin();
  uint64_t reply_bytes = 0;
  bool lacks_a_step = false;
  is_speculating_ = !asked.budget || state_.budget != nullptr;
  BudgetCheck check(state_, {.budget = asked.budget, .only_budget = true});
  // A copy with much growth is not kept, because the commit needs that memory again.
  const uint64_t kept_bytes_max = counted_bytes(state_) + working_bytes(state_) / 4;
  for (size_t i = 0;; ++i) {
    if (i == certain && asked.keep_as != 0 && counted_bytes(state_) <= kept_bytes_max)
      copies.keep(asked, state_.keyspace);
    if (i == asked.steps.size()) return {};
    if (asked.needed > 0 && i >= asked.needed && reply_bytes > guessed_reply_bytes_max) return {};
    const BudgetUse before = budget_use(state_);
    const auto* command = std::get_if<CommandStep>(&asked.steps[i]);
    if (command != nullptr && crossing != asked.crossings.end() && crossing->position == i) {
      speculated.replies.push_back(encode_answer(try_crossing(*command, *crossing)));
      ++crossing;
    } else {
      speculated.replies.push_back(run_step(asked.steps[i]));
    }
    reply_bytes += speculated.replies.back().size();
    if (asked.reply_bytes_max > 0 && reply_bytes > asked.reply_bytes_max) {
      speculated.replies.pop_back();
      return {};
    }
    if (asked.budget) {
      // After a step has failed for the budget, the copy is not what the later ones expect.
      const bool over_budget = check.take_overrun() || lacks_a_step;
      lacks_a_step |= over_budget && !is_shard_answer(speculated.replies.back());
      speculated.growth.push_back(
          {growth_since(before, state_), check.take_asked_bytes(), over_budget});
    } else if (is_out_of_memory_error(speculated.replies.back().view())) {
      return asked.divisible ? reply_error("ERR no room for all these commands")
                             : speculated.replies.back();
    }
    if (asked.divisible && reply_bytes > session_window_bytes(state_))
      return reply_error(reply_refused_error(session_window_bytes(state_)));
  }
}

Crossed GroupExecutor::try_crossing(const CommandStep& step, const Crossing& crossing) {
  if (!crossing.borrowed.empty()) {
    const Fetched fetched = fetch(state_, crossing.borrowed, crossing.bytes_max, step.time_ms);
    return {.reply = fetched.records, .too_large = !fetched.large.empty()};
  }
  const auto request = CommandView::check(step.command.view());
  const CommandDefinition* command = request ? executor_.known(request->command()) : nullptr;
  if (command == nullptr || command->reach != Reach::keys ||
      !arity_fits(*command, request->argc() + command->name_words))
    return {.reply = reply_error("ERR malformed step")};
  Keyspace keys = state_.keyspace;
  put_records(crossing.lent.view(), keys);
  std::vector<std::string_view> args;
  request->args(args);
  const auto quotas = std::exchange(state_.quotas, nullptr);  // the coordinator checks them
  Revision revision = step.revision;
  ReplyBuilder reply(64, working_bytes(state_));
  Execution x(executor_.context(*command), *command, request->db(), args, reply);
  x.context().now_ms = step.time_ms;
  x.context().chance = step.chance;
  x.context().holds_expiry = step.imported;
  x.context().revision = &revision;
  Crossed crossed = cross(x, std::move(keys), crossing.bytes_max);
  state_.quotas = quotas;
  return crossed;
}

}  // namespace coterie::state
