// See salvage.h.
#include "coterie/server/state/salvage.h"

#include <algorithm>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/format/leader_section.h"
#include "coterie/server/state/lost_values.h"
#include "coterie/server/state/needed_values.h"
#include "coterie/server/state/rewrite_budget.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

namespace {

constexpr size_t exact_tries_max = 16;

bool has_later_word(std::span<const std::string_view> args, std::string_view wanted) {
  return std::ranges::any_of(args.subspan(std::min<size_t>(args.size(), 2)),
                             [&](std::string_view word) { return same_word(word, wanted); });
}

bool answers_revision(const CommandDefinition& command, std::span<const std::string_view> args) {
  return command.number == number::set && has_later_word(args, "token");
}

// What makes later requests depend on revisions, or on the size of the data.
std::string_view doubt_about(const StateData& state, uint64_t unknown_bytes) {
  if (state.shard != nullptr) return "the groups of a sharded node depend on each other";
  if (state.current_import != nullptr) return "an import is under way";
  if (state.quotas != nullptr) return "a quota may have refused later writes";
  LimitUse use = fullest_limit(state);
  use.used += unknown_bytes / (use.is_ceiling ? 16 : 1);  // most of a stored value needs no memory
  return use.share() > 0.9 && !can_evict(state) ? "the memory limit may have refused later writes"
                                                : "";
}

}  // namespace

Salvage::Outlook Salvage::prepare(const State& state, const Entry& entry) {
  steps_ = EntrySteps::listed_in(state.data(), entry);
  left_out_.clear();
  ends_feeds_ = false;
  // An older list counts only the calls of scripts.
  counts_steps_ = steps_.empty() || state.has(Feature::lone_lost_values);
  limits_rewrites_ = entry.kind == EntryKind::commands &&
                     find_leader_command(entry.body().view(), limit_rewrites_number);
  Progress start{progress_.has_diverged, progress_.unknown_bytes};
  while (true) {
    progress_ = start;
    const uint64_t step = state.first_step_meeting_lost_value(entry, steps_);
    const Progress end = std::exchange(progress_, start);
    // The rules of a sharded cluster's feeds belong to all groups.
    if ((step != 0 || end.has_diverged) && state.data().feeds != nullptr &&
        state.data().shard == nullptr && !std::exchange(ends_feeds_, true)) {
      start.has_diverged = true;
      start.doubt = "the feeds have to end, since they would miss changes";
      continue;
    }
    if (step == 0) return {.doubt = end.doubt};
    if (end.broken_off != 0 && left_out_.insert(end.broken_off).second) continue;
    if (std::ranges::binary_search(steps_, step)) return {.is_possible = false};
    steps_.insert(std::ranges::upper_bound(steps_, step), step);
    start.has_diverged = true;
    if (step > EntrySteps::expiry_step) start.doubt = "a request would be left out as a whole";
  }
}

void Salvage::begin_entry(StateData& state) const {
  if (ends_feeds_) state.feeds = nullptr;  // their streams stay, as ordinary keys
}

void Salvage::note_doubt(std::string_view reason) {
  if (progress_.has_diverged && progress_.doubt.empty()) progress_.doubt = reason;
}

void Salvage::run(Execution& x, void (*handler)(Execution&)) {
  if (progress_.is_in_command) return run_call(x, handler);
  const uint64_t number = ++progress_.commands;
  if (is_left_out(x)) return leave_out(x);
  if (x.command().has(flag_write) && looks_keys_up(x.command(), x.args()))
    note_doubt("SORT may have looked up a lost key");
  progress_.is_in_command = true;
  LossTrap& trap = x.state().stored_values->trap;
  const bool is_complete = trap.is_set() ? trap.completes([&] { handler(x); }) : (handler(x), true);
  progress_.is_in_command = false;
  if (is_complete) return;
  if (progress_.broken_off == 0) progress_.broken_off = number;
  trap.spring();
}

void Salvage::run_call(Execution& x, void (*handler)(Execution&)) {
  const CommandDefinition& command = x.command();
  LossTrap& trap = x.state().stored_values->trap;
  if ((command.reach != Reach::keys && command.reach != Reach::control) ||
      looks_keys_up(command, x.args()) || answers_revision(command, x.args()) ||
      names_unknown_value(x))
    note_doubt("a script may have got another reply");
  if (!trap.is_set()) return handler(x);
  if (!uses_unknown_value(x) && trap.completes([&] { handler(x); })) return;
  if (progress_.broken_off == 0) progress_.broken_off = progress_.commands;
  trap.spring();
}

bool Salvage::is_left_out(const Execution& x) const {
  if (left_out_.contains(progress_.commands) || uses_unknown_value(x)) return true;
  // With a try for each, an entry of thousands would take minutes.
  if (left_out_.size() < exact_tries_max || x.command().reach != Reach::keys ||
      progress_.commands < *std::next(left_out_.begin(), exact_tries_max - 1))
    return false;
  WantedValues wanted;
  want_values(x.state(), x.command(), x.db(), x.args(), wanted);
  return !wanted.try_load();
}

void Salvage::leave_out(Execution& x) {
  const CommandDefinition& command = x.command();
  const StateData& state = x.state();
  x.reply().error("CLUSTERDOWN a value is lost");  // short, since the session keeps it
  progress_.has_left_out = true;
  if (x.context().writable == nullptr || command.has(flag_readonly)) return;
  progress_.has_diverged = true;
  if (command.reach == Reach::script) note_doubt("a script has used it, and may write any key");
  if (command.keys.empty() || command.quota == QuotaUse::moved_key ||
      (command.has(trait_names_database) && has_later_word(x.args(), "db")))
    note_doubt("a command has used it that does not name all keys which it writes");
  if (class_of_request(command, x.args()) == CommandClass::blocking)
    note_doubt("a blocking command has used it");
  if (uint64_t steps = script::Limits::load_steps_max; command.has(trait_names_source)) {
    (void)x.executor()->scripts().add(x.arg(0), ScriptCache::From::eval, script_cache_rules(state),
                                      steps);  // for EVALSHA
  }
  x.context().journal = nullptr;  // it would read the value
  for (const std::string_view word : x.args()) progress_.unknown_bytes += word.size();
  for (const ArgumentRun& keys : keys_of_request(command, x.args()).keys) {
    for (size_t i = 0; i < keys.count; ++i) {
      const std::string_view key = x.arg(keys.first + i * keys.step);
      if (const Record* record = x.peek(key); record != nullptr && !is_unknown(record->value))
        progress_.unknown_bytes += Keyspace::record_bytes(*record);
      if (keys.needed == acl::Access::read) continue;
      if (state.waiters.next(x.db(), key, 0) != nullptr)
        note_doubt("a client was waiting for a lost key");
      if (x.db() == 0 && state.keyspace.indexes_covering(key) > 0)
        note_doubt("an index covers a lost key");
      x.put(key, Value(state.stored_values->unknown()));
    }
  }
}

void Salvage::after_request(const StateData& state, const CommandView& request) {
  const bool has_left_out = std::exchange(progress_.has_left_out, false);
  bool keeps_reply = false;
  any_command_in(request, [&](const CommandDefinition& command, uint8_t,
                              std::span<const std::string_view> args) {
    keeps_reply |= command.number == number::once;
    if (command.number == number::exec && args.size() == 2 && args[0].size() > sizeof(uint32_t))
      note_doubt("a transaction depends on WATCH");
    if (has_left_out && (command.number == number::onerror || command.number == number::once)) {
      progress_.has_diverged = true;
      note_doubt("the reply of a lost command decides what else is executed");
    }
    if (keeps_reply && answers_revision(command, args)) note_doubt("ONCE keeps a fencing token");
    return false;
  });
  if (limits_rewrites_) note_doubt("a full disk may have refused later writes");
  note_doubt(doubt_about(state, progress_.unknown_bytes));
}

}  // namespace coterie::state
