// What the executor of a group does in a sharded cluster (sharding/operations.h): it executes routed
// commands as far as their keys are here and not locked, and takes part in transactions across groups.
// It gets the requests of one entry first, and passes their commands on to the Executor, which never
// calls it. The routed commands are in group_executor.cc, the locks and decisions in
// group_executor_locks.cc, the votes in group_executor_parallel_commit.cc,
// and the steps in group_executor_steps.cc and group_executor_changes.cc.
//
// A request that meets a lock waits as BLPOP does, in the line of a key that stands for the holder. So
// snapshots, cancellation and closed sessions need nothing new.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "coterie/server/state/executor.h"
#include "coterie/server/state/sharding/parallel_commit.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::state {

struct RoutedScratch;
struct PrepareCommands;
class SpeculationCopies;

class GroupExecutor {
 public:
  // REQUIRES: `executor` works on `state`
  GroupExecutor(StateData& state, Executor& executor) : executor_(executor), state_(state) {}

  // As Executor::execute, whether the cluster is sharded or not.
  Reply execute(SessionId session, uint64_t number, const CommandView& request) {
    if (state_.shard == nullptr && request.command() < number::routed)
      return executor_.execute(session, number, request);
    return execute_in_group({session, number, request});
  }

  // Serves number::speculate and number::speculate_on_copy (group_executor_speculation.cc).
  static Reply speculate(const StateData& state, const Speculate& asked, SpeculationCopies& copies);
  // Likewise number::key_usage.
  static void tell_usage(const StateData& state, uint8_t db, std::string_view key,
                         ReplyBuilder& reply);
  // Likewise number::budget_report.
  static Reply tell_budget(const StateData& state);
  // The database in whose lines a waiting request stands.
  static uint8_t database_of_waiter(const CommandView& request);
  // The key in whose line commands wait for a "holder", or a transaction's own request for its "lock".
  static std::string line_of(std::string_view kind, const TransactionId& id);
  // The step of the entry (lost_values.h) that is running within a request. 0: none is.
  uint64_t inner_step() const { return inner_step_; }

 private:
  // The request that is being executed.
  struct Origin {
    SessionId session;
    uint64_t number = 0;
    CommandView request;
  };

  // The end of a transaction is repeated until it is applied, so a lost value must not stop it as a whole.
  // False: the entry stops this part of it.
  template <class Work>
  bool run_inner_step(const Work& work) {
    if (!state_.has(Feature::lone_lost_values)) return work(), true;
    if (executor_.entry_steps().stops_next()) return false;
    const uint64_t outer = std::exchange(inner_step_, executor_.entry_steps().count());
    work();
    inner_step_ = outer;
    return true;
  }

  Reply execute_in_group(const Origin& origin);
  Reply run_routed(const Origin& origin, bool may_wait);
  // None: it is in doubt whether there is room, and nothing was done.
  std::optional<Reply> run_within_grants(const Origin& origin, bool adds_data, bool usage_polled);
  void load_scripts(const RoutedHeader& header);
  void wait(const Origin& origin, std::vector<std::string_view> keys, int64_t deadline_ms);
  void serve_line_of(const TransactionId& holder);
  Reply await(const Origin& origin, const Await& await);
  void interrupt_waiters_of_moved_keys();

  Reply run_operation(const Origin& origin);
  Reply lock(const Origin& origin, const Lock& lock);
  std::optional<LockSet> locks_of(const Lock& lock) const;
  Reply grant(const Lock& lock, const LockSet& locks, bool has_waited);
  Reply refuse_lock(Locked::Outcome outcome) const;
  Reply commit(const Commit& commit);
  Reply abort(const Abort& abort);
  Reply finish(const Finish& finish);
  Reply forget(const Forget& forget);
  Reply set_catalog(const SetCatalog& catalog);
  Reply set_map(const SetMap& change);
  void end_transaction(const TransactionId& id, Payload parts_to_keep);
  void release(const TransactionId& id, Payload parts_to_keep);
  void serve_after(std::span<const TransactionId> released);
  void serve_commands_after(std::span<const TransactionId> released);
  void grant_waiting();
  void wake_awaiters(const LockSet& released);

  Reply run_parallel_commit(const Origin& origin);
  Reply begin_prepare(const Origin& origin, const Prepare& prepare);
  void resume_prepare(const TransactionId& id);
  Reply vote(const Origin& origin, const Prepare& prepare, PrepareCommands& commands,
             bool has_waited);
  Reply poll(const Poll& poll);
  Reply withdraw(const Withdraw& withdraw);
  Reply finish_prepared(const FinishPrepared& finish_prepared);
  Reply delegate(const Delegate& delegate);
  bool carry_out(const CommitDecision& decision);
  void decide(const TransactionId& id, const Terms& others);

  // `is_decided`: the transaction was committed before this request.
  void apply_part(const TransactionId& id, const Part& part, bool is_decided);
  bool lose_keys_of(const Step& step);
  void lose_key(uint8_t db, std::string_view key, int64_t time_ms, Revision revision);
  void lose_copy(const CommandStep& step, const CommandDefinition& command, uint8_t db,
                 std::span<const std::string_view> args);
  void lose_unreadable_documents(const CommandStep& step, std::span<const std::string_view> args);
  Reply run_step(const Step& step);
  Reply run_command_step(const CommandStep& step);
  // On a copy of the state. Returns an error, or nothing.
  Reply try_steps(const Speculate& asked, SpeculationCopies& copies, Speculated& speculated);
  Crossed try_crossing(const CommandStep& step, const Crossing& crossing);
  void run_result_step(const ResultStep& step);
  void run_feed_rules_step(const FeedRulesStep& step);
  void run_open_view_step(const OpenViewStep& step);
  void run_renew_view_step(const RenewViewStep& step);
  static Fetched fetch(const StateData& state, std::span<const std::string> keys,
                       uint64_t key_bytes, int64_t time_ms);

  Executor& executor_;
  StateData& state_;
  std::shared_ptr<RoutedScratch> routed_;  // shared by the routed requests of this entry
  uint64_t inner_step_ = 0;
  bool is_speculating_ = false;  // steps are tried on a copy, within the memory of the nodes
  bool slots_left_ = false;      // since the waiters were last checked
};

}  // namespace coterie::state
