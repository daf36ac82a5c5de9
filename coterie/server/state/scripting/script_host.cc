// See script_host.h.
#include "coterie/server/state/scripting/script_host.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/features.h"
#include "coterie/base/random.h"
#include "coterie/server/script/shebang.h"
#include "coterie/server/state/access.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/changes/feed_access.h"
#include "coterie/server/state/commands/current_time.h"
#include "coterie/server/state/commands/definitions.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/renamed_commands.h"
#include "coterie/server/state/data/undo.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/execution/quota_checks.h"
#include "coterie/server/state/execution/read_only_requests.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/scripting/function_stats.h"
#include "coterie/server/state/scripting/long_scripts.h"
#include "coterie/server/state/scripting/script_memory.h"
#include "coterie/server/state/scripting/script_pubsub.h"
#include "coterie/server/state/scripting/sliced_script.h"
#include "coterie/server/state/sharding/admission.h"
#include "coterie/server/state/sharding/speculation.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::state {

namespace {

using script::Words;

constexpr std::string_view not_allowed = "ERR This Redis command is not allowed from script";
constexpr std::string_view too_many_messages =
    "OOM too many messages and notifications at once: publish less at a time";

bool is_about_node(std::string_view name, uint16_t feature_level) {
  return std::ranges::any_of(commands_about_node(), [&](const CommandDefinition& one) {
    return same_word(name, one.name) && one.feature_level <= feature_level;
  });
}

// A blocking command does not wait in a script.
bool is_callable(const CommandDefinition& command, const StateData& state) {
  if (command.run == nullptr) return command.has(flag_of_script_host);
  const bool is_blocking_pop = command.kind == CommandClass::blocking && command.has(flag_write);
  return !command.has(flag_noscript) ||
         (is_blocking_pop && !state.predates(Old::scripts_of_valkey));
}

bool is_section_about_node(std::string_view section) {
  constexpr std::string_view names[] = {"clients", "persistence",  "stats",      "cpu",
                                        "modules", "commandstats", "errorstats", "latencystats"};
  return std::ranges::any_of(names,
                             [&](std::string_view name) { return same_word(section, name); });
}

// TIME is of class write only to get the time of a new entry.
bool changes_state(const CommandDefinition& command) {
  return (command.flags & flag_write) != 0 ||
         (command.kind == CommandClass::write && !command.has(flag_keeps_data));
}

// nullptr: the user may do everything. The script's own command has been checked, so the user exists.
const Account* restricted_account(const StateData& state, uint32_t user) {
  const Account* account = state.users == nullptr ? nullptr : state.users->find(user);
  return account == nullptr || account->unrestricted() ? nullptr : account;
}

class StateHost final : public script::Host {
 public:
  // `may_grow`: it may go on when the state is out of memory.
  StateHost(Execution& execution, bool may_write, bool may_grow)
      : state_(execution.state()),
        executor_(may_write ? execution.executor() : nullptr),
        entry_steps_(execution.executor() != nullptr ? execution.executor()->entry_steps()
                                                     : steps_of_read_),
        clock_(execution.context().clock),
        speculation_(execution.context().speculation),
        db_(execution.db()),
        chance_(execution.chance().value_or(0)),
        may_grow_(may_grow),
        user_(execution.context().user),
        account_(restricted_account(state_, execution.context().user)) {
    steps_of_read_.probe();
  }

  Answer call(Words words, uint64_t steps_left) override {
    std::vector<std::string_view> renamed;
    words = with_own_name(words, renamed);
    Answer answer{};
    const bool is_complete = entry_steps_.completes(state_.stored_values,
                                                    [&] { answer = make_call(words, steps_left); });
    return is_complete ? answer : stop_with(unreadable_value_error);
  }

  Answer make_call(Words words, uint64_t steps_left) {
    reply_ = {};
    ReplyBuilder reply(64, script_bytes_max(state_));
    const CommandDefinition* command = find(words);
    uint64_t steps = 50, matching_steps = 0;
    if (account_ != nullptr && deny(command, words, reply, matching_steps)) {
      // The reply is the error.
    } else if (const std::string error = refusal(command, words); !error.empty()) {
      reply.error(error);
      if (command != nullptr && state_.observer != nullptr)
        state_.observer->refused(*command, error);
    } else if (&checked_as(*command, words) != command) {
      if (state_.shard != nullptr && state_.shard->map == nullptr && !state_.shard->keeps_names)
        return leave_group();  // it does not count subscribers
      if (speculation_ != nullptr) speculation_->need_control();
      const Observation observation(state_.observer, *command, db_, words.subspan(1), reply);
      steps = steps_of(state_, db_, *command, words) +
              answer_pubsub(state_.subscribers, checked_as(*command, words), words.subspan(2),
                            steps_left, reply);
    } else if (state_.shard != nullptr && command->run != nullptr &&
               !script_may_call(state_, *command, words.subspan(command->name_words))) {
      return leave_group();
    } else if (entry_steps_.stops_next()) {
      return stop_with(lost_value_error);
    } else if ((command->flags & flag_denyoom) != 0 && has_outgrown(state_, counted_before_)) {
      return stop_with(out_of_memory_error(state_));
    } else if (const std::string over = refusal_by_quota(*command, words); !over.empty()) {
      return stop_with(over);
    } else if (executor_ != nullptr &&
               !executor_->rewrites().admits(state_, *command, db_,
                                             words.subspan(command->name_words))) {
      return stop_with(rewrite_stopped_error);
    } else {
      steps = steps_of(state_, db_, *command, words);
      if (steps <= steps_left) steps += execute(*command, words, reply);
      if (speculation_ != nullptr && speculation_->must_stop()) return leave_group();
      // A command that finds no room must not leave the script half done.
      if (is_out_of_memory_error(reply.view())) return stop_with(error_text(reply.view()));
      if (undo_ && executor_->has_published_too_much()) return stop_with(too_many_messages);
    }
    if (reply.too_large() || memory_.exceeded())
      return {
          .reply = {}, .steps = UINT64_MAX, .out_of_memory = !state_.predates(Old::memory_limits)};
    reply_ = reply.take();
    return {reply_.view(), steps + matching_steps + reply_.size() / 16};
  }

  bool is_command(Words words) const override {
    std::vector<std::string_view> renamed;
    words = with_own_name(words, renamed);
    return find(words) != nullptr || is_about_node(words[0], 1);  // without those of later levels
  }

  // The table of the state lacks the categories of the other commands of connections.
  Leave may_call(Words words) const override {
    if (account_ == nullptr) return {};
    std::vector<std::string_view> renamed;
    words = with_own_name(words, renamed);
    const CommandDefinition* command = find(words);
    if (command == nullptr || (command->run == nullptr && command->family == Family::none &&
                               &checked_as(*command, words) == command))
      return {.allowed = false};
    const Permission permission = permission_for(*command, words);
    return {permission.allowed(), permission.steps};
  }

  void log(int level, std::string_view text) override {
    constexpr int notice = 2, lines_max = 100;
    if (level >= notice && state_.observer != nullptr && ++lines_ <= lines_max)
      state_.observer->logged(text);
  }

  // Why the script was stopped, for lack of room or of a value; empty: it was not.
  const std::string& memory_error() const { return memory_error_; }

  // It was stopped because it needs what this state does not have.
  bool left_group() const { return left_group_; }

  void roll_back() {
    if (undo_) executor_->roll_back(*undo_);
  }
  void finish_accesses(Words keys) { accesses_.finish(keys); }

 private:
  Answer stop_with(std::string_view error) {
    memory_error_ = fmt::format("{} (the script was stopped and its changes were undone)", error);
    return {.reply = {}, .out_of_memory = true};
  }

  Answer leave_group() {
    left_group_ = true;
    return {.reply = {}, .out_of_memory = true};  // an ending that the script cannot catch
  }

  // A command that is gone gets the empty name, which no command has.
  Words with_own_name(Words words, std::vector<std::string_view>& renamed) const {
    const std::string& list = state_.settings.renamed_commands;
    if (list.empty()) return words;
    const std::string_view name = command_called_by(list, words[0]).value_or("");
    if (name.data() == words[0].data()) return words;
    renamed.assign(words.begin(), words.end());
    renamed[0] = name;
    return renamed;
  }

  const CommandDefinition* find(Words words) const {
    const CommandDefinition* command = command_table().find(words);
    if (command == nullptr || !is_known_at(*command, state_.feature_level)) return nullptr;
    return command->subcommands.empty() || words.size() == 1 ? command : nullptr;
  }

  // The table of the state knows PUBSUB only by its name.
  const CommandDefinition& checked_as(const CommandDefinition& command, Words words) const {
    const CommandDefinition* subcommand = pubsub_in_script(command, words, state_.feature_level);
    return subcommand != nullptr ? *subcommand : command;
  }

  Permission permission_for(const CommandDefinition& named, Words words) const {
    const CommandDefinition& command = checked_as(named, words);
    const Words args = words.subspan(command.name_words);
    const Permission of_rules =
        check_permission(account_->rules, command_table(), command, args, state_.feature_level);
    if (!of_rules.allowed()) return of_rules;
    Permission of_objects = check_named_objects(state_, user_, command, db_, args);
    of_objects.steps = of_rules.steps;
    return of_objects;
  }

  // True: the user may not call it, and that has been answered. A call that nobody may make passes.
  bool deny(const CommandDefinition* command, Words words, ReplyBuilder& reply,
            uint64_t& steps) const {
    if (command == nullptr || !is_callable(checked_as(*command, words), state_) ||
        !arity_fits(*command, words.size(), state_.feature_level))
      return false;
    const Permission permission = permission_for(*command, words);
    steps = permission.steps;
    if (permission.allowed()) return false;
    const DeniedRequest denied =
        denied_request(permission, *account_, *command, DeniedRequest::Context::lua);
    reply.error(denied.error);
    if (state_.observer != nullptr) state_.observer->denied(denied);
    return true;
  }

  // Empty: it may be executed.
  std::string refusal(const CommandDefinition* command, Words words) const {
    if (command == nullptr && !is_about_node(words[0], state_.feature_level))
      return "ERR Unknown Redis command called from script";
    if (command != nullptr) command = &checked_as(*command, words);
    if (command != nullptr && !arity_fits(*command, words.size(), state_.feature_level))
      return "ERR Wrong number of args calling Redis command from script";
    if (command == nullptr || !is_callable(*command, state_)) return std::string(not_allowed);
    if (command->asks_to_wait != nullptr && command->asks_to_wait(words.subspan(1)) &&
        state_.predates(Old::scripts_of_valkey))
      return fmt::format("ERR {} command is not allowed with BLOCK option from scripts",
                         command->name);
    if (changes_state(*command) && executor_ == nullptr)
      return "ERR Write commands are not allowed from read-only scripts.";
    if ((command->flags & flag_denyoom) != 0 && !may_grow_ && is_out_of_memory(state_))
      return std::string(out_of_memory_error(state_));
    return {};
  }

  std::string refusal_by_quota(const CommandDefinition& command, Words words) const {
    if (state_.quotas == nullptr) return {};
    return quota_refusal(state_, command, db_, words.subspan(command.name_words),
                         may_grow_ ? QuotaMargin::allowance : QuotaMargin::none);
  }

  // Returns the steps that steps_of() could not foresee.
  uint64_t execute(const CommandDefinition& command, Words words, ReplyBuilder& reply) {
    const Words args = words.subspan(command.name_words);
    const Observation observation(state_.observer, command, db_, args, reply);
    if (command.run == nullptr) {
      answer(command, args, reply);
      return 0;
    }
    const bool changes = changes_state(command);
    if (changes && !undo_) executor_->begin_undo(undo_);
    Execution::Context context = changes ? executor_->context(command) : reading_context(state_);
    context.clock = clock_;
    context.user = user_;
    context.speculation = speculation_;
    context.chance = mix_seed(chance_, ++calls_);
    context.undo = changes ? &*undo_ : nullptr;
    // As in Redis, a script that has begun to write is not stopped half way.
    may_grow_ = may_grow_ || (command.flags & flag_write) != 0;
    const uint64_t bytes_before = changes ? state_.keyspace.footprint().nominal : 0;
    Execution execution(context, command, db_, args, reply);
    memory_.before(context, command, db_, words);
    execution.note_work(stored_reads_.steps_of(state_, db_, command, words));
    changes ? run_charged(execution) : run_function(execution);
    memory_.after(context, command, words);
    accesses_.after_command();
    const uint64_t bytes = changes ? state_.keyspace.footprint().nominal : 0;
    return execution.work() + (bytes - std::min(bytes, bytes_before)) / 4;
  }

  // The error makes call() stop the script, which undoes the command.
  void run_charged(Execution& x) {
    IndexCharge charge(state_, *x.context().writable, IndexCharge::Excess::refused);
    run_function(x);
    x.note_work(charge.steps());
    const std::string error = charge.refusal();
    if (error.empty()) return;
    charge.ask_again();
    x.reply().take();
    x.reply().error(error);
  }

  void answer(const CommandDefinition& command, Words args, ReplyBuilder& reply) {
    if (command.number == number::select) return select(args[0], reply);
    if (command.number == number::info) return info(args, reply);
    if (args.size() > 1) return reply.error("ERR wrong number of arguments for 'ping' command");
    args.empty() ? reply.simple("PONG") : reply.bulk(args[0]);
  }

  void select(std::string_view text, ReplyBuilder& reply) {
    const auto db = parse_integer(text);
    if (!db) return reply.error(errors::not_an_integer);
    if (*db < 0 || *db >= databases) return reply.error("ERR DB index is out of range");
    db_ = static_cast<uint8_t>(*db);
    reply.simple("OK");
  }

  // The fields that every replica knows alike.
  void info(Words sections, ReplyBuilder& reply) const {
    const bool is_replay = state_.predates(Old::redis_results);
    const bool counts_keys = is_replay || (state_.shard == nullptr && speculation_ == nullptr);
    for (const std::string_view section : is_replay ? Words() : sections) {
      if (is_section_about_node(section) || (!counts_keys && same_word(section, "keyspace")))
        return reply.error(
            fmt::format("ERR INFO {} is not allowed from script: send it by itself", section));
    }
    std::string text;
    const auto begin = [&](std::string_view section) {
      const bool wanted = sections.empty() || std::ranges::any_of(sections, [&](auto word) {
                            return same_word(word, section) || same_word(word, "all") ||
                                   same_word(word, "default") || same_word(word, "everything");
                          });
      if (wanted) text += fmt::format("{}# {}\r\n", text.empty() ? "" : "\r\n", section);
      return wanted;
    };
    if (begin("Server"))
      text += fmt::format("redis_version:{}\r\n", script::redis_version(state_.feature_level));
    if (begin("Memory")) {
      text += fmt::format("maxmemory:{}\r\nmaxmemory_policy:{}\r\n", state_.settings.maxmemory,
                          policy_name(state_.settings.policy()));
    }
    if (begin("Replication")) text += "role:master\r\n";
    if (!is_replay && begin("Cluster"))
      text += "cluster_enabled:0\r\n";  // a script may use any key
    const bool with_keyspace = counts_keys && begin("Keyspace");
    for (uint8_t db = 0; with_keyspace && db < databases; ++db) {
      if (const uint64_t keys = state_.keyspace.size(db, state_.now_ms); keys > 0) {
        text += fmt::format("db{}:keys={},expires={},avg_ttl=0\r\n", db, keys,
                            state_.keyspace.expiring(db, state_.now_ms));
      }
    }
    reply.bulk(text);
  }

  const StateData& state_;
  Executor* executor_;  // nullptr: it may only read
  EntrySteps steps_of_read_;
  EntrySteps& entry_steps_;
  RequestClock* clock_;  // nullptr: the script is not in an entry
  Speculation* speculation_;
  uint8_t db_;
  uint64_t chance_;
  uint64_t counted_before_ = counted_bytes(state_);
  std::string memory_error_;
  uint64_t calls_ = 0;
  int lines_ = 0;  // of redis.log
  bool may_grow_;
  bool left_group_ = false;
  uint32_t user_;
  const Account* account_;    // nullptr: it may do everything
  std::optional<Undo> undo_;  // from the first change on
  ScriptMemory memory_{state_};
  ScriptAccesses accesses_{state_};
  StoredReads stored_reads_;
  Reply reply_;
};

// Tells a speculation what a script costs, and cuts the script short if it only runs on guesses.
class SpeculativeHost final : public script::Host {
 public:
  SpeculativeHost(StateHost& host, Speculation& speculation)
      : host_(host), speculation_(speculation) {}

  script::Outcome run(script::Invocation invocation) {
    steps_left_ = invocation.steps_max = allowed_of(invocation.steps_max);
    script::Outcome outcome = script::run(invocation, *this);
    note(invocation.steps_max - outcome.steps);
    return outcome;
  }
  Answer call(Words words, uint64_t steps_left) override {
    note(steps_left);
    Answer answer = host_.call(words, steps_left);
    steps_left_ = allowed_of(steps_left);
    if (answer.steps <= steps_left) answer.steps += steps_left - steps_left_;
    return answer;
  }
  bool is_command(Words words) const override { return host_.is_command(words); }
  Leave may_call(Words words) const override { return host_.may_call(words); }
  void log(int level, std::string_view text) override { host_.log(level, text); }

 private:
  uint64_t allowed_of(uint64_t steps) const {
    return std::min(steps, speculation_.steps_to_guess().value_or(steps));
  }
  void note(uint64_t steps_left) {
    speculation_.note_script_steps(steps_left_ - std::min(steps_left_, steps_left));
  }

  StateHost& host_;
  Speculation& speculation_;
  uint64_t steps_left_ = 0;
};

std::string overrun_error(script::Ending ending, const script::Invocation& invocation,
                          uint64_t setting) {
  const uint64_t steps = invocation.steps_max;
  if (ending == script::Ending::killed) return std::string(script_killed_error);
  if (ending == script::Ending::changed_library) {
    return "ERR the function has changed a variable of its library, which the next call would not "
           "see, so all its changes were undone. Keep state in keys, or accept that with "
           "CONFIG SET functions-forget-state yes";
  }
  if (ending == script::Ending::changed_cjson) {
    return "ERR the call has changed a setting of cjson without using it. The next call would not "
           "see it, so all changes were undone. Set it just before cjson.encode or cjson.decode, "
           "or accept that with CONFIG SET functions-forget-state yes";
  }
  const auto error = [](uint64_t budget, std::string_view rest) {
    return fmt::format(
        "ERR the script was stopped and all its changes were undone: it exceeded its budget of {} "
        "{}",
        budget, rest);
  };
  if (ending == script::Ending::out_of_memory)
    return error(invocation.bytes_max, "bytes of memory. Let it do less at a time");
  if (steps < setting)
    return error(steps, "steps, which was lowered after other long scripts. Send it again");
  return error(steps, "steps. Let it do less at a time, or raise script-steps-max");
}

ScriptTerms::Grant grant_steps(Execution& x, uint64_t budget) {
  const auto at_once = static_cast<uint64_t>(x.settings().script_steps_at_once);
  if (x.executor() != nullptr && !x.executor()->is_importing())
    return x.executor()->script_terms().grant(budget, at_once);
  // A read loses little by starting again, so it does that early.
  const uint64_t steps = std::min(at_once, 10 * script::Pacer::slice_steps);
  const LargeReplyUse* large = x.context().large;
  if (large == nullptr || large->long_scripts == nullptr || budget <= steps)
    return {.steps = budget};
  return {.steps = steps, .sets_aside = true};
}

script::Outcome run_as_granted(Execution& x, const ScriptTerms::Grant& grant,
                               const script::Invocation& invocation, StateHost& host) {
  using enum script::Ending;
  if (grant.stopped) return {grant.killed ? killed : out_of_steps, {}, 0};
  Speculation* speculation = x.context().speculation;
  script::Outcome outcome = speculation == nullptr
                                ? script::run(invocation, host)
                                : SpeculativeHost(host, *speculation).run(invocation);
  if (x.executor() != nullptr)
    x.executor()->script_terms().note(grant, outcome.steps, outcome.ending == out_of_steps);
  return outcome;
}

}  // namespace

uint64_t ScriptBudget::next(uint64_t usual, uint16_t feature_level) const {
  // What follows from the budget grows with it only up to this size.
  constexpr uint64_t moderate_steps = 50'000'000;
  const uint64_t base =
      predates(feature_level, Old::large_script_budgets) ? usual : std::min(usual, moderate_steps);
  const uint64_t least = base / 1024;
  if (used_ > std::max(100 * base, 2 * usual)) return least;
  return std::max(least, usual >> std::min<uint64_t>(overruns_, 63));
}

uint64_t script_bytes_max(const StateData& state) {
  return std::min(script::Limits::heap_bytes_max, working_bytes(state));
}

ScriptCache::Rules script_cache_rules(const StateData& state) {
  if (state.predates(Old::script_eviction)) return {};
  return {.by_recent_use = true,
          .room_bytes = std::min(ScriptCache::bytes_max, script_bytes_max(state) / 4)};
}

void run_script(Execution& x, script::Invocation invocation, std::optional<uint8_t> flags) {
  const bool read_only_command = (x.command().flags & flag_readonly) != 0;
  const bool no_writes = (flags.value_or(0) & script::flag_no_writes) != 0;
  const bool allow_oom = (flags.value_or(0) & script::flag_allow_oom) != 0;
  if (x.executor() == nullptr && !read_only_command && !no_writes)
    return x.reply().error(script_now_writes_error);
  if (flags && !no_writes) {
    if (read_only_command)
      return x.reply().error("ERR Can not execute a script with write flag using *_ro command.");
    if (!allow_oom && is_out_of_memory(x.state()))
      return x.reply().error(out_of_memory_error(x.state()));
  }
  const auto setting = static_cast<uint64_t>(x.settings().script_steps_max);
  ScriptBudget of_read;
  ScriptBudget& budget = x.executor() == nullptr ? of_read : x.executor()->script_budget();
  const ScriptTerms::Grant grant = grant_steps(x, budget.next(setting, x.feature_level()));
  invocation.steps_max = grant.steps;
  invocation.bytes_max = script_bytes_max(x.state());
  invocation.feature_level = x.feature_level();
  invocation.guards_library =
      x.has(Feature::stateless_libraries) && x.settings().functions_forget_state == 0;
  invocation.seed = x.chance().value_or(0);
  invocation.time_ms = x.executor() != nullptr ? x.now_ms() : current_ms(x);
  StateHost host(x, !read_only_command && !no_writes, allow_oom);
  Speculation* speculation = x.context().speculation;
  const script::Outcome outcome = run_as_granted(x, grant, invocation, host);
  const bool starts_again = grant.sets_aside && outcome.ending == script::Ending::out_of_steps;
  const bool exceeded = outcome.ending != script::Ending::answered;
  const bool left_state = outcome.ending == script::Ending::changed_library ||
                          outcome.ending == script::Ending::changed_cjson;
  if (speculation == nullptr || !speculation->steps_to_guess())
    budget.note(outcome.steps, exceeded && !host.left_group() && !starts_again && !left_state);
  if (!exceeded) x.reply().share(outcome.reply);
  // In a transaction the reply may have less room than the script had for it.
  const bool refused = !x.predates(Old::memory_limits) && x.reply().too_large();
  if (exceeded || refused) host.roll_back();
  host.finish_accesses(invocation.keys);
  if (refused) {
    x.reply().take();
    return x.reply().error(reply_refused_error(x.reply().bytes_max()));
  }
  if (!exceeded) return;
  if (starts_again) {
    if (x.executor() != nullptr) {
      x.executor()->script_terms().note_long_call(function_call_of(invocation));
      if (x.state().observer != nullptr) x.state().observer->set_aside();
      return x.reply().null();  // which nobody gets
    }
    x.context().large->reply = slice_script(x, invocation);
    return;
  }
  if (host.left_group()) {
    if (x.executor() != nullptr) x.executor()->note_script_left_group();
    return x.reply().raw(refusal_answer(Refusal::spans).view());
  }
  if (!host.memory_error().empty()) return x.reply().error(host.memory_error());
  x.reply().error(overrun_error(outcome.ending, invocation, setting));
}

}  // namespace coterie::state
