// One pass of a rehearsal (transaction_rehearsal.h). It executes the requests with the ordinary executor
// on a scratch state, and notes the steps of each group. When it lacks something, it either waits for it,
// or runs on with guesses to find what else is missing. A pass that has guessed is never committed.
//
// Commands with keys are in rehearser_keys.cc and rehearser_crossings.cc, and those about all keys or all
// groups in rehearser_all_groups.cc. The limits on memory are in rehearser_room.cc.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/shard/rehearsal/room_ledger.h"
#include "coterie/server/shard/rehearsal/split_commands.h"
#include "coterie/server/shard/rehearsal/step_log.h"
#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/sharding/rehearsal.h"

namespace coterie::shard {

class Rehearser final : public state::Rehearsal {
 public:
  // Returns the control group's state when the knowledge has grown, or nullptr if the pass is to guess.
  using Wait = std::function<const state::StateData*()>;

  // `knowledge` outlives it, and changes only within `wait`. Without `wait` it always guesses.
  Rehearser(const state::StateData& control, const Knowledge& knowledge, const Reporting& reporting,
            Wait wait = {});
  Rehearsed run(std::span<const Payload> requests);

  Rehearsed missing() const;        // what it waits for
  void stop() { stopped_ = true; }  // the rest of the pass executes nothing
  // What the pass has cost so far, in the steps of scripts.
  uint64_t work() const { return work_; }
  // How many replies of owners it has used before its first guess.
  uint64_t replies_used() const { return replies_used_; }
  // False: all that it has done so far would be the same at any later time.
  bool depends_on_time() const { return timed_; }

  void execute(state::Execution& x) override;
  void note_control_command(const state::CommandDefinition& command, Args args) override;
  void note_control_step(state::Step step) override;
  void need_control() override;
  size_t steps() const override { return log_.size(); }
  void keep_steps(size_t count) override;
  bool must_stop() const override;
  void note_script_steps(uint64_t count) override { work_ += count; }
  std::optional<uint64_t> steps_to_guess() const override;

 private:
  using KeyNames = std::vector<std::string_view>;
  // One command, under the conditions under which its owner will execute it.
  struct Call {
    state::Execution& outer;
    const state::CommandDefinition& command;
    Args args;
    uint64_t chance = 0;
    uint8_t db = outer.db();
  };

  // After something was added to what is missing. True: look again. False: guess.
  bool await();
  void begin_guessing();
  void adopt_control(const state::StateData& control);
  void adopt_arrivals();
  Reply run_in_control_group(const Call& call);
  Reply publish(const Call& call);
  state::Execution::Context context_of(const Call& call) const;
  int64_t expiry_ms(const Call& call) const {
    return call.outer.context().holds_expiry ? 0 : scratch_.now_ms;
  }
  Reply run_here(const Call& call);
  state::CommandStep step_of(const Call& call, Revision before) const;
  static uint64_t salt_of(const state::CommandStep& step);
  StepLog::Noted& note_command(GroupId group, const Call& call, Revision before);

  bool know(const KeyNames& keys);
  const Knowledge::Key& about(std::string_view key) const { return known_.keys.find(key)->second; }
  bool is_remote(std::string_view key) const;
  Reply run_part(state::Execution& outer, const std::vector<std::string_view>& words);
  Reply run_with_keys(const Call& call);
  Reply run_in_one_group(const Call& call, GroupId group, const KeyNames& keys);
  Reply run_at_owner(const Call& call, GroupId group);
  Reply read_at_owner(const Call& call, GroupId group);
  std::optional<Reply> answer_to(GroupId group, const StepLog::Question& question);

  Reply run_across_groups(const Call& call, KeyNames keys);
  std::vector<std::string> keys_looked_up(const Call& call, std::string_view sorted);
  GroupId host_for(const KeyNames& sources) const;
  bool gather_sources(const Call& call, const KeyNames& sources, state::Keyspace& lent);
  void gather_destination(const Call& call, std::string_view key, state::Keyspace& lent);
  std::optional<state::Crossed> cross_at(GroupId group, const Call& call, state::Crossing crossing);
  state::Crossed cross_here(const Call& call, state::Keyspace lent);
  void note_results(const Call& call, std::vector<state::ResultStep> results);

  Reply run_on_all_keys(const Call& call);
  Reply change_all_keys(const Call& call);
  Reply gather_findings(const Call& call);
  Reply random_key(const Call& call);
  Reply scan(const Call& call);
  Reply refusal_of_swap(const Call& call);
  Reply run_in_all_groups(const Call& call);
  void note_view(const Call& call);

  bool counts_room() const { return room_ && !guessing_ && !stopped_; }
  bool admits(const state::CommandView& request);
  void note_growth(GroupId group, state::RoomUse growth);
  std::optional<Reply> run_and_measure(const Call& call, const KeyNames& keys,
                                       state::RoomUse& growth);
  Reply refusal_of_trial(const Call& call, GroupId group, uint64_t hash);
  Reply judge_tried_step(const Call& call, GroupId group, uint64_t hash, Reply reply);
  Reply refusal_of_move(const Call& call, std::string_view source);
  Reply quota_refusal_of_swap(const Call& call);
  state::RoomUse growth_by(const state::ResultStep& step) const;

  const Knowledge& known_;
  const Wait wait_;
  state::Activity activity_;
  CallTracer tracer_;
  state::StateData scratch_;
  std::unique_ptr<RoomLedger> room_;  // null: the groups have offered no room
  Rehearsed result_;
  StepLog log_;
  // Keys whose present value only their owner has, even if their first one is known.
  std::set<std::string, std::less<>> changed_at_owner_;
  // For each of the arrivals since the pass began: how many steps were noted before it.
  std::vector<size_t> adopted_at_;
  const size_t first_arrival_ = known_.arrivals.size();
  uint64_t feeds_version_ = 0;
  bool has_control_ = false;
  bool changed_all_keys_ = false;  // by a flush or a swap
  bool guessing_ = false;
  bool stopped_ = false;
  bool timed_ = false;
  bool may_wait_ = false;  // the request is a blocking command
  uint64_t parts_ = 0, work_ = 0, certain_work_ = 0, replies_used_ = 0, fruitless_guesses_ = 0;
};

}  // namespace coterie::shard
