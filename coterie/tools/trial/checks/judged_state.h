// A state that applies the committed entries once more, while the reference model
// (tools/workload/model.h) judges every command that it executes, also within transactions and scripts.
// Besides replies and data, it checks that
//
// - a transaction or script that is undone leaves nothing, and ONCE and FENCE hold;
// - nobody waits while there are data for it, or beyond its timeout; the first in line is served
//   first. Only a reservation (server/state/element_reservations.h) excuses either;
// - an element is delivered or stays in its key: a waiter takes data only through a request that its node
//   sent while it still had the client;
// - a key is evicted only if the policy allows it;
// - memory quotas are counted rightly, and hold;
// - the messages of an entry are those that were published, and a change has its keyspace event.
//
// group_model.h follows what only the log of a sharded cluster has.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/requests/waiters.h"
#include "coterie/server/state/state.h"
#include "coterie/tools/trial/checks/group_model.h"
#include "coterie/tools/workload/model.h"

namespace coterie::trial {

struct CommandCount {
  uint64_t executed = 0, succeeded = 0;
  uint64_t judged = 0;      // of those that succeeded
  uint64_t over_quota = 0;  // refused for it, and not among those executed
};
using CommandCounts = std::map<std::string, CommandCount>;

class JudgedState final : private state::Observer {
 public:
  using Command = workload::model::Command;
  using Request = std::pair<SessionId, uint64_t>;
  // Both are called in the order in which things happen; what a request changes comes after its
  // reply.
  struct Listener {
    std::function<void(const Request&, std::string_view reply)> replied;
    std::function<void(const workload::model::Change&)> changed;
    std::function<void()> before_request;  // may read the state
  };

  // Is told each command with its reply and the log time, also those within scripts.
  using Follower = std::function<void(const Command&, const resp::Value&, int64_t now_ms)>;

  JudgedState(ModelsOfGroups& others, Listener listener);
  JudgedState(const JudgedState&) = delete;
  JudgedState& operator=(const JudgedState&) = delete;

  void follow(Follower follower) { followers_.push_back(std::move(follower)); }
  // Gives the messages that the entry has published.
  std::vector<workload::model::Message> apply(const Entry& entry);
  // A command that was read from state(), between entries or requests.
  void judge_read(const Command& command, std::string_view reply);
  // Tells it which clients a node still has. `last_sent` is the highest number that the node has sent.
  void look_at_clients(SessionId session, uint64_t last_sent,
                       const std::function<bool(uint64_t number)>& has_client);
  // Compares every key with the model.
  void compare_all();
  // Goes on with this state, which is said to be equal.
  void replace(state::State equal);

  const state::State& state() const { return state_; }
  bool is_sharded() const;
  const std::optional<std::string>& broken() const { return broken_; }
  const CommandCounts& counts() const { return counts_; }

 private:
  // A command that is being executed.
  struct Frame {
    Command command;
    std::optional<workload::model::Data> before = {};  // if it can be undone
    std::vector<resp::Value> inner = {};               // the replies of the commands within it
    size_t guard_changes = 0;
    std::vector<uint64_t> quota_use = {};  // before it
    bool has_written = false;              // by a command within it
    bool is_set_aside = false;
  };
  struct Coming {
    Request request;
    std::optional<state::Operation> operation;
    std::optional<state::ParallelCommitOperation> staging = {};
  };
  struct Waiter {
    Request request;
    Command command;
    int64_t deadline_ms = 0;
    bool takes = false;                // it removes what it gets, or makes it its own
    bool offered = false;              // at some time
    uint64_t left_after = UINT64_MAX;  // the last number that its node sent before the client left
  };

  void begin(state::ObservedCall& call) override;
  void end(state::ObservedCall& call, std::string_view reply) override;
  void set_aside() override {
    for (Frame& frame : frames_) frame.is_set_aside = true;
  }
  void begin_speculation() override;
  void end_speculation() override;
  void suspend(state::ObservedCall&) override {}
  void resume(state::ObservedCall&) override {}
  void refused(const state::CommandDefinition&, std::string_view) override {}
  void logged(std::string_view) override {}
  void failed_late(const state::CommandDefinition&) override {}

  void judge(const Command& command, const resp::Value& reply);
  void judge_transaction(Frame& frame, const resp::Value& reply);
  void judge_script(Frame& frame, const resp::Value& reply);
  void judge_once(const Frame& frame, const resp::Value& reply);
  void judge_quotas(const state::CommandDefinition& command, const Frame& frame,
                    const resp::Value& reply);
  void judge_fence(const Frame& frame, const resp::Value& reply);
  void undo(Frame& frame);
  void begin_waiting(Command command, bool takes);
  void catch_up();
  void end_waiting(size_t place, const resp::Value& reply, bool& known);
  void look_at_taking(const Waiter& waiter);
  void look_at_waiters();
  const state::ElementReservation* offer_to(const Waiter& waiter) const;
  bool is_reserved(size_t db, const std::string& key) const;
  static bool is_compared_at_once(const std::string& key);
  void note_requests(const Entry& entry);
  void follow_operation(uint64_t number);
  void judge_step(const Command& command, const resp::Value& reply);
  void name_keys(const Command& command);  // for the comparison at the end of the entry
  void follow_eviction(const Entry& entry);
  void report_changes();
  void look_at_messages(const std::vector<workload::model::Message>& messages);
  void count(const Command& command, const resp::Value& reply, bool judged);
  void fail(const std::optional<std::string>& reason);

  Listener listener_;
  std::vector<Follower> followers_;
  state::Activity activity_;  // names the request that is executed
  state::State state_;
  state::ApplyEffects effects_;
  workload::model::Model model_;
  GroupModel group_;
  ModelsOfGroups::Guards& guards_;
  bool& time_was_ahead_;
  std::vector<std::function<void()>> guard_undo_;  // within the request that is executed
  std::vector<Frame> frames_;
  std::optional<Frame> trial_;  // of a Prepare. Its commands are judged, and so are its steps later
  std::deque<Coming> coming_;   // of this entry
  std::set<Request> cancellations_;                 // likewise
  Request last_request_;                            // of this entry, that was executed
  std::vector<Waiter> waiters_;                     // in the order in which they came
  size_t replies_seen_ = 0, closed_seen_ = 0;       // of effects_
  std::set<workload::model::Key> named_;            // by the writes of this entry
  std::vector<workload::model::Change> announced_;  // changes of this entry that need an event
  bool announces_ = false;                          // keyspace events of all classes are on
  bool over_limit_ = false;                         // at some time since the last eviction
  CommandCounts counts_;
  std::optional<std::string> broken_;
};

// Asks a state a command that reads. REQUIRES: `words` name a command
Reply read_from(const state::State& state, size_t db, const std::vector<std::string>& words);
// Likewise, with the reply as a client receives it.
resp::Value value_from(const state::State& state, size_t db, const std::vector<std::string>& words);
// A copy whose commands no observer hears of.
state::State unobserved_copy(state::State copy);

}  // namespace coterie::trial
