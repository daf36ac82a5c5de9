// The state of one pass of a speculation (transaction_speculation.h): a scratch state with the values that are
// known, the steps of each group, and what is missing. When the pass lacks something, it either waits for it, or
// runs on with guesses to find what else is missing. A pass that has guessed is never committed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/shard/speculation/budget_ledger.h"
#include "coterie/server/shard/speculation/split_commands.h"
#include "coterie/server/shard/speculation/step_log.h"
#include "coterie/server/shard/speculation/work_meter.h"
#include "coterie/server/state/execution/execution.h"

namespace coterie::shard::speculation {

using KeyNames = std::vector<std::string_view>;

// One command, under the conditions under which its owner will execute it.
struct Call {
  state::Execution& outer;
  const state::CommandDefinition& command;
  Args args;
  uint64_t chance = 0;
  uint8_t db = outer.db();
};

uint64_t salt_of(const state::CommandStep& step);  // for the hashes of a StepLog

class Pass {
 public:
  // Returns the control group's state when the knowledge has grown, or nullptr if the pass is to guess.
  using Wait = std::function<const state::StateData*()>;

  // `knowledge` and `activity` outlive the pass. The knowledge changes only within `wait`. Without `wait` the pass
  // always guesses.
  Pass(const state::StateData& control, const Knowledge& knowledge, state::Activity& activity,
       Wait wait);

  const Knowledge& known() const { return known_; }
  state::StateData& scratch() { return scratch_; }
  StepLog& log() { return log_; }
  const StepLog& log() const { return log_; }
  WorkMeter& meter() { return meter_; }
  const WorkMeter& meter() const { return meter_; }
  // nullptr: the groups have offered no budget, or the pass cannot be committed anyway.
  BudgetLedger* ledger() { return is_certain() ? ledger_.get() : nullptr; }

  // These functions ask for what the pass lacks. False or none: the caller has to guess.
  bool know(const KeyNames& keys);
  bool know_whole_values(const KeyNames& keys);  // except those that their owners have changed
  std::optional<Reply> answer_to(GroupId group, const StepLog::Question& question);
  void need_control();
  void need_all_keys();
  void need_changed_values();  // so that the next pass makes those changes here
  Speculated missing() const;

  // Whether a command about all keys concerns this group. Within a script it concerns all.
  bool concerns(const Call& call, GroupId group) const;
  void set_in_script(bool is_in_script) { is_in_script_ = is_in_script; }

  // Where the values are. REQUIRES: know() has accepted the key
  const Knowledge::Key& about(std::string_view key) const;
  bool is_remote(std::string_view key) const;
  bool is_changed_at_owner(std::string_view key) const { return changed_at_owner_.contains(key); }
  void note_change_at_owner(std::string_view key) { changed_at_owner_.emplace(key); }
  void note_change_of_all_keys() { changed_all_keys_ = true; }

  state::Execution::Context context_of(const Call& call) const;
  uint64_t chance_of_next_part();
  Reply run_here(const Call& call);
  Reply read_at_owner(const Call& call, GroupId group);
  // False: all that the pass has done so far would be the same at any later time.
  bool depends_on_time() const { return timed_; }
  void note_use_of_time() { timed_ = true; }

  state::CommandStep step_of(const Call& call, Revision before) const;
  StepLog::Noted& note_command(GroupId group, const Call& call, Revision before);
  void note_control_command(const state::CommandDefinition& command, Args args);
  void note_control_step(state::Step step);
  void keep_steps(size_t count);
  void drop_refused_step();  // drops the last step, which has changed nothing here

  void stop() { stopped_ = true; }  // the rest of the pass executes nothing
  void stop_as_outgrown();
  bool has_too_large_steps() const {
    return log_.bytes() > sent_bytes_max(scratch_, known_.budget);
  }
  bool has_too_many_steps() const { return log_.size() > keys_max_; }
  bool is_stopped() const { return stopped_; }
  std::optional<uint64_t> steps_to_guess() const { return stopped_ ? 0 : meter_.work_left(); }
  // Why the finished pass cannot be committed. None: it can.
  std::optional<Speculated> shortfall() const;

 private:
  bool is_certain() const { return !meter_.is_guessing() && !stopped_; }
  // Call this after adding to `missing_`. True: the knowledge has grown, so look again. False: guess.
  bool await();
  void begin_guessing();
  void adopt_control(const state::StateData& control);
  void adopt_arrivals();

  const Knowledge& known_;
  const Wait wait_;
  const uint64_t keys_max_;
  state::StateData scratch_;
  std::unique_ptr<BudgetLedger> ledger_;
  Speculated missing_;
  StepLog log_;
  WorkMeter meter_;
  // Keys whose present value only their owner has, even if their value at the lock is known.
  std::set<std::string, std::less<>> changed_at_owner_;
  // For each of the arrivals since the pass began: how many steps were noted before it.
  std::vector<size_t> adopted_at_;
  const size_t first_arrival_ = known_.arrivals.size();
  uint64_t parts_ = 0;
  bool has_control_ = false;
  bool changed_all_keys_ = false;  // by a flush or a swap
  bool is_in_script_ = false;
  bool stopped_ = false;
  bool timed_ = false;
};

}  // namespace coterie::shard::speculation
