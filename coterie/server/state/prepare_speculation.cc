// See prepare_speculation.h.
#include "coterie/server/state/prepare_speculation.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "coterie/base/digest.h"
#include "coterie/server/state/commands/current_time.h"
#include "coterie/server/state/data/budget_check.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/sharding/admission.h"
#include "coterie/server/state/sharding/speculation.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

// These numbers are format. The first limits the replies and steps of one Prepare together.
constexpr uint64_t prepare_bytes_max = 8u << 20, bytes_of_any_prepared_step = 64;
constexpr uint64_t blind_growth_bytes_max = 32u << 10, bytes_of_any_blind_word = 64;

constexpr uint16_t setex_number = 103, psetex_number = 104;

bool is_usual_lifetime(std::string_view text) {
  const std::optional<int64_t> units = parse_integer(text);
  return units && *units > 0 && *units <= INT32_MAX;
}

// It answers OK and takes one revision, whatever its keys hold.
bool is_blind_write(const CommandView& view) {
  if (view.command() == number::set) {
    return view.argc() == 2 ||
           (view.argc() == 4 && (same_word(view.arg(2), "ex") || same_word(view.arg(2), "px")) &&
            is_usual_lifetime(view.arg(3)));
  }
  const CommandDefinition& command = *command_by_number(view.command());
  if (command.split == Split::pairs) return view.argc() % 2 == 0;
  return (command.number == setex_number || command.number == psetex_number) && view.argc() == 3 &&
         is_usual_lifetime(view.arg(1));
}

// Takes back all that commands do during its lifetime, except to the revision and the tracking of keys.
class SpeculationScope {
 public:
  SpeculationScope(StateData& state, Executor& executor, Speculation& speculation, bool with_names)
      : state_(state), executor_(executor) {
    if (with_names) names_.emplace(state.once, state.fences);
    if (const Activity* activity = state.activity) {
      origin_ = activity->origin;
      counters_ = activity->counters;
      accesses_ = activity->accesses.size();
    }
    executor.begin_undo(undo_);
    executor.try_with(&speculation, &*undo_);
    if (state.observer != nullptr) state.observer->begin_speculation();
  }
  ~SpeculationScope() noexcept(false) {  // undoing may read values (base/loss_trap.h)
    executor_.try_with(nullptr, nullptr);
    if (is_breaking_off(state_.stored_values)) return;
    const Revision revision = state_.revision;
    Activity* activity = std::exchange(state_.activity, nullptr);  // so that its list stays
    executor_.roll_back(*undo_);
    state_.activity = activity;
    state_.revision = revision;
    state_.keyspace.take_removed_streams();
    if (names_) {
      state_.once = std::move(names_->first);
      state_.fences = std::move(names_->second);
    }
    if (activity != nullptr) {
      activity->origin = origin_;
      activity->counters = counters_;
      if (!keeps_accesses) activity->accesses.resize(accesses_);
    }
    if (state_.observer == nullptr) return;
    state_.observer->clear_origin();
    state_.observer->end_speculation();
  }
  SpeculationScope(const SpeculationScope&) = delete;
  SpeculationScope& operator=(const SpeculationScope&) = delete;

  Undo* undo() { return &*undo_; }
  bool keeps_accesses = false;

 private:
  StateData& state_;
  Executor& executor_;
  std::optional<Undo> undo_;
  std::optional<std::pair<OnceTable, FenceTable>> names_;
  Origin origin_;
  Activity::Counters counters_;
  size_t accesses_ = 0;
};

class PrepareSpeculation final : public Speculation {
 public:
  PrepareSpeculation(StateData& state, Executor& executor, const Prepare& prepare,
                     const PrepareCommands& commands)
      : state_(state), executor_(executor), prepare_(prepare), commands_(commands) {}

  SpeculatedPrepare run(Origin origin);

  void execute(Execution& x) override;
  void note_control_command(const CommandDefinition& /*command*/,
                            std::span<const std::string_view> /*args*/) override {}
  void note_control_step(Step step) override { tried_.steps.push_back(std::move(step)); }
  void need_control() override {}
  size_t steps() const override { return tried_.steps.size(); }
  void keep_steps(size_t count) override { tried_.steps.resize(count); }
  bool must_stop() const override { return refused_ || bytes_ > bytes_max_; }

 private:
  Vote::Outcome run_commands(Origin origin);
  size_t find_blind_writes();
  void attribute_to(Origin origin, uint64_t position, uint32_t user);
  void write_blindly(Execution& x);
  void look_at_keys(const Execution& x);
  void note_deadline(uint8_t db, std::string_view key);
  bool passes_over_waiter();
  void note_step(const Execution& x, Revision before, uint64_t reply_hash);

  StateData& state_;
  Executor& executor_;
  const Prepare& prepare_;
  const PrepareCommands& commands_;
  const uint64_t bytes_max_ = std::min(
      prepare_bytes_max, working_bytes(state_) / std::max<size_t>(prepare_.participants.size(), 4));
  SpeculatedPrepare tried_;
  Undo* undo_ = nullptr;
  std::vector<std::string_view> keys_;
  // Changed keys that clients wait for: by the present command, and filled by an earlier one.
  std::set<std::pair<uint8_t, std::string>> awaited_;
  std::map<std::pair<uint8_t, std::string>, ValueType> filled_;
  uint64_t bytes_ = 0, blind_bytes_ = 0;
  bool is_blind_ = false, in_script_ = false, refused_ = false, asks_time_ = false;
};

SpeculatedPrepare PrepareSpeculation::run(Origin origin) {
  Vote& vote = tried_.vote;
  if (const auto verdict = judge_guards(state_, commands_.guards); verdict != GuardOutcome::holds) {
    vote.outcome = verdict == GuardOutcome::fails ? Vote::Outcome::guard_failed
                                                  : Vote::Outcome::needs_speculation;
    return std::move(tried_);
  }
  for (const Guard& guard : commands_.guards) note_deadline(guard.db, guard.key);
  vote.replies.reserve(commands_.views.size());
  tried_.steps.reserve(commands_.views.size());
  SpeculationScope scope(state_, executor_, *this, commands_.has_names);
  undo_ = scope.undo();
  vote.outcome = run_commands(origin);
  scope.keeps_accesses = vote.outcome == Vote::Outcome::prepared;
  vote.terms.time_ms = state_.now_ms;
  vote.terms.revision = state_.revision;
  return std::move(tried_);
}

// Returns the position of the first. Quotas and feeds can refuse any write, and so can a limit that is near.
size_t PrepareSpeculation::find_blind_writes() {
  size_t first = commands_.views.size();
  if (state_.quotas != nullptr || state_.feeds != nullptr) return first;
  const uint64_t limit = data_limit_bytes(state_);
  if (limit > 0 && counted_bytes(state_) + blind_growth_bytes_max > limit) return first;
  for (; first > 0 && is_blind_write(commands_.views[first - 1]); --first) {
    const CommandView& view = commands_.views[first - 1];
    const uint64_t most = view.size_bytes() * 5 / 4 + view.argc() * bytes_of_any_blind_word;
    if (blind_bytes_ + most > blind_growth_bytes_max) break;
    blind_bytes_ += most;
  }
  return first;
}

Vote::Outcome PrepareSpeculation::run_commands(Origin origin) {
  using enum Vote::Outcome;
  const BudgetUse before = budget_use(state_);
  BudgetCheck room(state_, {.on_copy = true});
  std::vector<std::string_view> args;
  const size_t first_blind = find_blind_writes();
  for (size_t i = 0; i < commands_.views.size(); ++i) {
    const CommandView& view = commands_.views[i];
    is_blind_ |= i >= first_blind && filled_.empty();  // passes_over_waiter() must see it
    if (!is_blind_) view.args(args);
    if (!room.admits(is_blind_ || may_add_data(*command_by_number(view.command()), args),
                     view.size_bytes()))
      return needs_speculation;
    attribute_to(origin, i, view.caller().user);
    const Reply& reply =
        tried_.vote.replies.emplace_back(executor_.execute(origin.session, origin.number, view));
    bytes_ += reply.size();
    if (executor_.script_terms().is_set_aside()) {
      executor_.script_terms().end_set_aside();
      return needs_speculation;
    }
    if (asks_time_) return needs_one_clock;
    if (must_stop() || executor_.script_left_group() || room.in_doubt()) return needs_speculation;
    if (passes_over_waiter()) return needs_separating;
    if (prepare_.indivisible && is_error(reply)) return needs_speculation;
  }
  tried_.growth = growth_since(before, state_).gains();
  tried_.growth.bytes += static_cast<int64_t>(blind_bytes_);
  return prepared;
}

void PrepareSpeculation::attribute_to(Origin origin, uint64_t position, uint32_t user) {
  origin.number |= position << routed_position_shift;
  if (state_.activity != nullptr) state_.activity->origin = origin;
  if (Observer* observer = state_.observer) {
    observer->set_origin({state_.sessions.find(origin.session)->node, origin.number,
                          origin.session == observer->own_session, user});
  }
}

void PrepareSpeculation::execute(Execution& x) {
  if (is_blind_) return write_blindly(x);
  const CommandDefinition& command = x.command();
  if (command.reach == Reach::script) {
    in_script_ = true;
    run_handler(x);
    in_script_ = false;
    return;
  }
  // The groups work side by side, so their times would not rise in the order of the requests.
  if (tells_time(command) && !state_.predates(Old::rising_time)) asks_time_ = refused_ = true;
  const Revision before = state_.revision;
  if (is_publication(command)) {
    refused_ |= !prepare_.may_publish;
    tried_.vote.publishes = true;
    note_step(x, before, 0);  // it may have other receivers by then
    return run_handler(x);
  }
  Execution::Context& context = x.context();
  if (context.undo == nullptr && context.writable != nullptr) context.undo = undo_;
  const size_t reply_begin = x.reply().size();
  look_at_keys(x);
  run_handler(x);
  refused_ |= x.reply().too_large();
  // At a later time, a command that has changed nothing may change a deadline.
  const bool writes =
      state_.revision != before || (prepare_.indivisible && command.has(flag_write));
  if (!writes || refused_) return;
  note_step(x, before, hash_of(x.reply().view().substr(reply_begin)));
  for (const std::string_view key : keys_) {
    note_deadline(x.db(), key);
    if (state_.waiters.next(x.db(), key, 0) != nullptr) awaited_.emplace(x.db(), key);
  }
}

void PrepareSpeculation::write_blindly(Execution& x) {
  static const uint64_t hash_of_ok = hash_of(reply_ok().view());
  x.reply().simple("OK");
  note_step(x, state_.revision, hash_of_ok);
  state_.revision = state_.revision.next();
  Activity* activity = state_.activity;
  if (activity == nullptr || !activity->lists_accesses) return;
  keys_.clear();
  add_named_keys(x.command(), x.args(), keys_);
  for (const std::string_view key : keys_) activity->list(KeyAccess::Kind::changed, key);
}

void PrepareSpeculation::look_at_keys(const Execution& x) {
  keys_.clear();
  if (in_script_ || prepare_.indivisible || !state_.waiters.empty())
    add_named_keys(x.command(), x.args(), keys_);
  for (const std::string_view key : keys_) {
    note_deadline(x.db(), key);
    if (!in_script_) continue;
    const LockName name = lock_of_key(state_.keyspace, KeyPlace(key));
    if (commands_.locks.covers(name)) continue;
    tried_.undeclared.names.push_back(name);
    bytes_ += sizeof name;
  }
}

void PrepareSpeculation::note_deadline(uint8_t db, std::string_view key) {
  if (!prepare_.indivisible) return;
  const Record* record = state_.keyspace.find(db, KeyPlace(key), state_.now_ms);
  if (record == nullptr) return;
  int64_t& before_ms = tried_.vote.terms.before_ms;
  before_ms = std::min(before_ms, record->deadline_ms());
  if (record->has_field_deadlines())
    before_ms = std::min(before_ms, record->value.field_deadlines().first_ms);
}

// Waiters are served only after the decision. One server would serve them between two commands of a pipeline,
// so a later command must not take away what an earlier one has brought.
bool PrepareSpeculation::passes_over_waiter() {
  for (const auto& one : std::exchange(awaited_, {})) {
    tried_.vote.is_urgent = true;
    const Record* record = state_.keyspace.find(one.first, KeyPlace(one.second), state_.now_ms);
    if (record != nullptr) filled_.try_emplace(one, record->value.type());
    const auto filled = filled_.find(one);
    if (filled != filled_.end() && (record == nullptr || record->value.type() != filled->second))
      return true;
  }
  return false;
}

void PrepareSpeculation::note_step(const Execution& x, Revision before, uint64_t reply_hash) {
  PayloadBuilder bytes;
  encode_command(bytes, x.command().number, x.db(), x.args());
  bytes_ += bytes.size() + bytes_of_any_prepared_step;
  tried_.steps.emplace_back(
      CommandStep{bytes.take(), state_.now_ms, before, x.chance().value_or(0), reply_hash});
}

}  // namespace

SpeculatedPrepare speculate_prepare(StateData& state, Executor& executor, const Prepare& prepare,
                                    const PrepareCommands& commands, Origin origin) {
  keep_up_with_told_time(state);
  return PrepareSpeculation(state, executor, prepare, commands).run(origin);
}

}  // namespace coterie::state
