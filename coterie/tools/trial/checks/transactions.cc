// See transactions.h.
#include "coterie/tools/trial/checks/transactions.h"

#include <algorithm>
#include <utility>

#include "coterie/base/random.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/crossing.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/sharding/name_operations.h"
#include "coterie/server/state/sharding/parallel_commit.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/tools/trial/checks/data_commands.h"

namespace coterie::trial {

namespace {

// The replay has no limits (see may_be_refused), and a coordinator's scripts may be older than the log's.
bool depends_on_node(const resp::Value& reply) {
  constexpr std::string_view errors[] = {"OOM", "NOSCRIPT", "Function not found", "ONCEEXPIRED"};
  return reply.is_error() && std::ranges::any_of(errors, [&](std::string_view part) {
           return reply.text.find(part) != std::string::npos;
         });
}

void note_limits(LoggedTransaction& transaction, const state::Locked& granted,
                 const state::StateData& group) {
  const auto offer = state::decode_answer<state::BudgetOffer>(granted.budget);
  const auto note = [&](int64_t used, uint64_t limit) {
    transaction.has_limit |= limit > 0;
    transaction.is_at_limit |= limit > 0 && static_cast<uint64_t>(used) > limit;
  };
  if (group.settings.memory_ceiling > 0) transaction.has_limit = transaction.has_ceiling = true;
  if (!offer) return;
  note(static_cast<int64_t>(offer->node_used), offer->node_limit);
  if (const uint64_t own = group.settings.memory_ceiling; own > 0)
    transaction.ceiling = transaction.ceiling == 0 ? own : std::min(transaction.ceiling, own);
  note(offer->used.bytes, static_cast<uint64_t>(group.settings.maxmemory));
  if (group.quotas == nullptr) return;
  for (const state::Quota& quota : group.quotas->all)
    note(offer->used.of_quota(quota.name), quota.bytes_max);
}

// A request is refused at its start only if a limit is exceeded. Later its own growth may be the reason.
bool may_be_refused(const LoggedTransaction& transaction, const resp::Value& reply, bool is_whole) {
  const std::string& text = reply.text;
  if (reply.is_error() && text.contains("OOM command not allowed")) {
    const bool at_start = is_whole && !text.contains("undone") && !text.contains("rolled back");
    // Under a ceiling, one large command gets the same error as any command of a full cluster.
    return at_start ? transaction.is_at_limit || transaction.has_ceiling : transaction.has_limit;
  }
  return std::ranges::all_of(reply.elements, [&](const resp::Value& one) {
    return may_be_refused(transaction, one, false);
  });
}

// The commands of an EXEC that have found no room must fail in the replay too, for the sake of later ones.
Payload without_refused_commands(const Payload& request, const resp::Value* reply) {
  const auto exec = state::CommandView::trusted(request.view());
  if (reply == nullptr || exec.command() != state::number::exec) return request;
  const std::vector<state::CommandView> all = requests_within(exec.arg(1));
  if (all.size() != reply->elements.size()) return request;
  PayloadBuilder commands;
  for (size_t i = 0; i < all.size(); ++i) {
    if (const resp::Value& one = reply->elements[i];
        one.is_error() && one.text.starts_with("OOM")) {
      state::encode_command(commands, state::number::set, 0, {});  // it lacks its arguments
    } else {
      commands.append(all[i].bytes());
    }
  }
  return exec_request(exec.db(), commands.view());
}

void replay_step(state::StateData& data, const state::Step& step) {
  state::ApplyEffects effects;
  state::Executor executor(data, effects);
  if (const auto* result = std::get_if<state::ResultStep>(&step)) {
    state::apply_result(executor.context(*state::command_by_number(state::number::set)), *result);
  } else if (const auto* command = std::get_if<state::CommandStep>(&step)) {
    const auto view = state::CommandView::trusted(command->command.view());
    ReplyBuilder reply;
    executor.execute_step(*state::command_by_number(view.command()), view, command->chance, reply);
  }
}

}  // namespace

// A blocking command does not wait within EXEC.
resp::Value reply_of_one_server(state::StateData& data, const state::CommandView& request,
                                resp::Protocol protocol) {
  const bool blocks =
      state::command_by_number(request.command())->kind == state::CommandClass::blocking;
  const Payload exec = blocks ? exec_request(request.db(), request.bytes()) : Payload();
  state::ApplyEffects effects;
  const int64_t now_ms =
      std::exchange(data.now_ms, 0);  // a speculation's chance leaves the time out
  state::Executor executor(data, effects);
  data.now_ms = now_ms;
  const Reply reply =
      executor.execute(SessionId(), 0, blocks ? state::CommandView::trusted(exec.view()) : request);
  const resp::Value value = as_received(reply.view(), protocol);
  return blocks && !value.elements.empty() ? value.elements[0] : value;
}

// KEYS lists one group after the other, so that order counts only if `ordered`.
bool replies_agree(const resp::Value& a, const resp::Value& b, bool ordered) {
  if (a == b || (a.is_null() && b.is_null()) || depends_on_node(a) || depends_on_node(b))
    return true;
  if (a.kind != b.kind || a.elements.empty()) return false;
  const auto agree = [&](const auto& x, const auto& y) { return replies_agree(x, y, ordered); };
  return std::ranges::equal(a.elements, b.elements, agree) ||
         (!ordered && std::ranges::is_permutation(a.elements, b.elements));
}

Payload exec_request(uint8_t db, std::string_view commands) {
  const std::string guards = state::encode_guards({});
  const std::string_view args[] = {guards, commands};
  PayloadBuilder out;
  state::encode_command(out, state::number::exec, db, args);
  return out.take();
}

void LoggedTransaction::add(const state::Lock& lock, const state::Locked& granted,
                            const state::StateData& group, const state::StateData& control) {
  Held& there = held[group.shard->group];
  there.keyspace = group.keyspace;
  if (const auto* own = group.shard->locks.find(lock.id); own != nullptr && own->is_prepared()) {
    const state::PreparedPart prepared = state::decode_prepared_part(own->parts);
    there.steps = state::part_of(prepared, state::decision_of(lock.id, {&prepared.terms, 1})).steps;
  }
  there.keys.insert(lock.keys.begin(), lock.keys.end());
  names.insert(lock.names.begin(), lock.names.end());
  holds_all |= lock.all;
  note_limits(*this, granted, group);
  guards_hold &= granted.guards_hold;
  time_ms = std::max(time_ms, granted.time_ms);
  without_keys.applied = Index(mix_seed(lock.id.run, lock.id.number));  // the seed of its chance
  without_keys.told_us = std::max(without_keys.told_us, granted.told_us);
  without_keys.revision = std::max(without_keys.revision, granted.revision);
  without_keys.feature_level = control.feature_level;
  without_keys.settings = control.settings;
  without_keys.settings.maxmemory = 0;
  if (ceiling > 0) without_keys.settings.memory_ceiling = ceiling;
  without_keys.settings.out_of_memory = false;
  without_keys.scripts = control.scripts;
  without_keys.libraries = control.libraries;
  without_keys.keyspace.set_indexes(control.keyspace.empty_indexes());
  catalog = control.shard->catalog_version;
  other_indexes.clear();
  if (holds_all && granted.catalog < catalog)
    other_indexes.push_back(group.keyspace.empty_indexes());
  without_keys.feeds = control.feeds;
  without_keys.now_ms = granted.time_ms;
  for (size_t i = 0; i < lock.questions.size(); ++i)
    state::assume_answer(without_keys, lock.questions[i], granted.name_answers.at(i));
  without_keys.now_ms = 0;
  if (lock.names.empty() || group.shard->keeps_names) return;
  without_keys.once = control.once;
  without_keys.fences = control.fences;
}

void LoggedTransaction::note_indexes(const state::StateData& control) {
  if (!holds_all || catalog == control.shard->catalog_version) return;
  catalog = control.shard->catalog_version;
  other_indexes.push_back(control.keyspace.empty_indexes());
}

bool LoggedTransaction::holds(const state::Scope& scope) const {
  if (is_void) return false;
  if (held.empty()) return !guards_hold;  // a group has refused to prepare it
  const auto has_key = [&](std::string_view key) {
    return std::ranges::any_of(
        held, [&](const auto& group) { return group.second.keys.contains(std::string(key)); });
  };
  const auto has_name = [&](const std::string& name) { return names.contains(name); };
  // A channel stands in for a key only if nothing is watched, and the replay has no guards.
  const bool may_be_channel = scope.publishes && scope.keys.size() == 1;
  return (holds_all || !scope.everything) &&
         (may_be_channel || std::ranges::all_of(scope.keys, has_key)) &&
         std::ranges::all_of(scope.names, has_name);
}

state::StateData LoggedTransaction::as_one_server() const {
  state::StateData data = without_keys;
  for (const auto& [group, there] : held) {
    const state::Keyspace& keys = there.keyspace;
    for (uint8_t db = 0; db < state::databases; ++db) {
      if (keys.records(db) == 0) continue;
      const auto copy = [&](const state::Record& record) {
        data.keyspace.put(db, state::KeyPlace(record.key()), record.value, record.revision,
                          record.deadline_ms());
        return true;
      };
      for (uint16_t slot = 0; holds_all && slot < state::slots;
           slot = keys.next_used_slot(db, slot))
        keys.visit_slot(db, slot, 0, copy);
      for (const std::string& key : there.keys) {
        if (const state::Record* record = keys.find(db, state::KeyPlace(key), 0)) copy(*record);
      }
    }
  }
  data.now_ms = time_ms;
  return data;
}

void TransactionReplay::committed(NodeId coordinator,
                                  const std::shared_ptr<const LoggedTransaction>& transaction) {
  if (coordinator == node_) committed_.push_back(transaction);
}

// The logs do not tell how the steps of different groups are ordered, so each group may be at any of its own.
auto TransactionReplay::replays_within_batches(const state::Scope& scope) const
    -> std::vector<Replay> {
  constexpr size_t replays_max = 20'000;
  std::vector<Replay> replays;
  for (const auto& transaction : committed_) {
    if (!transaction->holds(scope)) continue;
    const size_t first = replays.size();
    replays.push_back({transaction, transaction->as_one_server()});
    for (const auto& [group, there] : transaction->held) {
      const size_t end = replays.size();
      for (size_t i = first; i < end && replays.size() < replays_max; ++i) {
        Replay further = replays[i];
        for (const state::Step& step : there.steps) {
          replay_step(further.state, step);
          replays.push_back(further);
        }
      }
    }
  }
  return replays;
}

std::optional<uint64_t> TransactionReplay::explain(const Payload& request, const resp::Value* reply,
                                                   resp::Protocol protocol, uint64_t least) {
  const auto [command, db, args] = parts_of_request(request.view());
  state::Scope scope;
  scope.assign(state::command_table(), command, args);
  std::vector<Replay> replays = std::exchange(begun_, {});
  std::erase_if(committed_, [&](const auto& one) { return one->position < least; });
  for (const auto& transaction : committed_) {
    if (!transaction->holds(scope)) continue;
    replays.push_back({transaction, transaction->as_one_server()});
    for (const auto& indexes : transaction->other_indexes) {
      replays.push_back(replays.back());
      replays.back().state.keyspace.set_indexes(indexes);
    }
  }
  other_reply_.clear();
  const bool runs_script = !scope.sources.empty() || command.reach == state::Reach::script;
  const Payload admitted = without_refused_commands(request, reply);
  std::optional<uint64_t> first;
  const auto try_on = [&](Replay& replay) {
    const LoggedTransaction& transaction = *replay.transaction;
    if (transaction.position < least || !transaction.holds(scope)) return;
    if (!transaction.guards_hold && command.number != state::number::exec) return;
    const resp::Value expected =
        transaction.guards_hold
            ? reply_of_one_server(replay.state, state::CommandView::trusted(admitted.view()),
                                  protocol)
            : as_received("*-1\r\n");
    // A script can catch the refusals of its writes.
    const bool may_differ = transaction.is_at_limit && transaction.steps.empty() && runs_script;
    if (reply != nullptr && !may_differ &&
        (!replies_agree(expected, *reply, !transaction.holds_all) ||
         (expected != *reply && !may_be_refused(transaction, *reply, true)))) {
      other_reply_ = resp::describe(expected);
      return;
    }
    first = std::min(first.value_or(UINT64_MAX), transaction.position);
    begun_.push_back(std::move(replay));
  };
  std::ranges::for_each(replays, try_on);
  // A later transaction may explain it by chance, and would leave no place for the next request.
  const bool has_earlier = std::ranges::any_of(committed_, [&](const auto& one) {
    return one->position < first.value_or(UINT64_MAX) && one->holds(scope);
  });
  if (has_earlier) std::ranges::for_each(replays_within_batches(scope), try_on);
  return first;
}

}  // namespace coterie::trial
