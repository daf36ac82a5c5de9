// The oracle of a group. It applies each entry once more when it is committed (judged_state.h), and so
// knows what every replica must hold and every client may be told:
//
// - a replica's state equals that of the oracle at the same index, however it came by it;
// - a snapshot that is written while the state goes on changing loads as the state at its index;
// - what clients receive is checked against the replies, changes and messages that are kept here
//   (connection_check.h). The oracles of all groups keep replies and changes together, in the order in
//   which their entries were committed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/node/requests/session.h"
#include "coterie/server/raft/raft.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/tools/trial/checks/judged_state.h"
#include "coterie/tools/trial/checks/moments.h"
#include "coterie/tools/trial/checks/transactions.h"

namespace coterie::trial {

class Oracle {
 public:
  // A place in the committed order. The end of an entry has an even one, and what happens within
  // entries the odd ones between them.
  using Position = uint64_t;
  // A reply that a command got, or would have got, from one position to another.
  struct Outcome {
    Position from = 0, to = 0;
    std::string reply;
    state::TransactionId prepared = {};  // it counts only while no vote for this is withdrawn
  };
  // A read that is under way. It is executed before every request and after every entry, for as long
  // as somebody holds it, by the group that has its keys unlocked.
  struct Read {
    size_t db = 0;
    std::vector<std::string> words;
    workload::model::Command command;
    std::vector<Read> queued = {};  // if it is an EXEC
    std::vector<Outcome> outcomes = {};
    // Of one that lists or counts keys: what it answers once the next deadlines are overdue.
    std::vector<Outcome> when_overdue = {};
    const Oracle* executed_by = nullptr;  // nullptr: no group can answer it at present
  };
  struct Published {
    Index index;
    workload::model::Message message;
  };
  struct Broken {
    bool states_differ = false;  // otherwise a reply or the data are wrong
    std::string reason;
  };
  using TransactionFollower = std::function<void(const LoggedTransaction&)>;
  // Each kind of operation of a sharded cluster has a number. `coordinator`: 0 if it has none.
  using OperationFollower = std::function<void(uint64_t kind, NodeId coordinator)>;
  using EntryFollower = std::function<void(const Oracle&)>;  // after each entry of any group
  // What the oracles of one cluster share. It outlives them.
  class Shared {
   public:
    bool watches_are_local = false;  // the nodes have `local-watch`

   private:
    friend Oracle;
    ModelsOfGroups models_;
    std::vector<Oracle*> oracles_;  // the control group's is the first
    Position position_ = 0;
    std::map<std::string, std::vector<Outcome>> outcomes_;
    std::map<workload::model::Key, std::vector<Position>> changes_;
    std::map<std::string, Position> written_;  // in any database, also with the value that it had
    Position swapped_ = 0;
    bool disks_may_fill_ = false;
    std::string last_changed_;
    std::vector<std::weak_ptr<Read>> reads_;
    std::vector<std::weak_ptr<Moments>> moments_;
    std::map<state::TransactionId, LoggedTransaction> undecided_;
    std::vector<std::weak_ptr<TransactionReplay>> replays_;
    std::vector<TransactionFollower> followers_;
    std::vector<JudgedState::Follower> command_followers_;
    OperationFollower operation_follower_;
    EntryFollower entry_follower_;
  };

  explicit Oracle(Shared& shared);

  void follow(JudgedState::Follower follower) { judged_.follow(std::move(follower)); }
  void follow_all_groups(JudgedState::Follower follower) {
    shared_.command_followers_.push_back(std::move(follower));
  }
  void follow_steps(ModelsOfGroups::Follower follower) {
    shared_.models_.followers.push_back(std::move(follower));
  }
  void follow_entries(EntryFollower follower) { shared_.entry_follower_ = std::move(follower); }
  void follow_operations(OperationFollower follower) {
    shared_.operation_follower_ = std::move(follower);
  }
  // It is told each transaction across groups when its home commits it, and each prepared write with ONCE
  // when its group does.
  void follow_transactions(TransactionFollower follower) {
    shared_.followers_.push_back(std::move(follower));
  }
  // Likewise, for as long as somebody holds the result.
  std::shared_ptr<TransactionReplay> begin_replay(NodeId coordinator);
  // After every event, for each replica that it may have changed.
  void look(const raft::Raft& machine, const state::State& state);
  // Only what it has committed: for a replica whose node is ending, and whose state may be unsound.
  void follow_commit(const raft::Raft& machine);
  // After every event, for the session of each replica's node.
  void look_at_clients(const node::Session& session);
  void allow_for_full_disks();  // from now on, also in the reads that are under way
  // At the end of the run.
  void finish();
  void fail(std::string reason, bool states_differ = false);
  const std::optional<Broken>& broken() const { return broken_; }
  const CommandCounts& counts() const { return judged_.counts(); }

  const state::State& state() const { return judged_.state(); }
  // Whether the committed entries up to its index lead to this state.
  bool leads_to(const state::State& state) const;
  bool is_sharded() const { return shared_.oracles_[0]->judged_.is_sharded(); }
  Position position() const { return shared_.position_; }
  Position end_of(Index index) const;
  std::shared_ptr<const Read> begin_read(Read read);
  // The present moment, and every later one for as long as somebody holds the result.
  std::shared_ptr<const Moments> begin_moments();
  // Names a request, to find it in the log. A transaction is named by its commands in a row.
  static std::string request_name(const state::CommandDefinition& command, uint8_t db,
                                  std::span<const std::string_view> args);
  // Of the requests of that name, in their order.
  std::span<const Outcome> outcomes(const std::string& request) const;
  // Whether the key has changed after the one position, and at the other at the latest.
  bool changed(const workload::model::Key& key, Position after, Position up_to) const;
  // The earliest position from which a WATCH that is sent to this node now may watch.
  Position start_of_watch(NodeId node) const;
  // Whether a write, an expiry or a deletion since that position could explain that EXEC is null.
  bool may_have_changed(const workload::model::Key& key, Position since) const;
  // Whether it is an existing key without fields, whose revision tells any group that it has not changed.
  bool is_plainly_unchanged(const workload::model::Key& key, Position since) const;
  const std::string& last_changed_key() const { return shared_.last_changed_; }  // in database 0
  std::span<const Published> published_after(Index index) const;
  // Whether the node has passed over the entry, by installing a snapshot.
  bool skipped(NodeId node, Index index) const;
  const std::vector<Oracle*>& of_all_groups() const { return shared_.oracles_; }

  uint64_t answers_checked = 0;

 private:
  struct Progress {
    uint64_t incarnation = 0;
    Index applied;
    std::vector<std::pair<Index, Index>> skipped;  // after the first, up to the second
  };
  struct Snapshot {
    state::SnapshotSource source;
    uint64_t digest = 0, contents = 0;  // of the state that it was taken from
    Index index;
    std::string bytes = {};
  };
  struct Unanswered {
    std::vector<std::string> names;  // a routed request holds several commands
    std::optional<state::Operation> operation;
    std::optional<state::ParallelCommitOperation> staging;
    std::vector<std::string> keys;  // of a Prepare
    Payload pop;                    // a routed command such as BLPOP
  };

  void apply(const Entry& entry);
  void name_requests(const Entry& entry);
  void note_reply(const JudgedState::Request& request, std::string_view reply);
  void check_precedence(std::string_view pop, std::string_view reply);
  void note_write(std::string_view command, const std::vector<std::string>& keys);
  void note_change(const workload::model::Change& change);
  void note_operation(const state::Operation& operation, const Reply& reply);
  void note_vote(const Unanswered& request, const state::Vote& vote, Position now);
  void tell_replays(NodeId coordinator, const std::shared_ptr<LoggedTransaction>& transaction);
  bool can_answer(const Read& read) const;
  void execute(Read& read);
  void execute_when_overdue(Read& read) const;
  void execute_reads();
  std::shared_ptr<const Moment> present_moment();
  void note_moment();
  void continue_snapshot();
  Snapshot begin_snapshot() const;
  std::optional<state::State> load(Snapshot& snapshot);

  Shared& shared_;
  JudgedState judged_;
  Position request_begun_ = 0;
  std::vector<Position> ends_{0};  // by index
  std::vector<uint64_t> digests_;  // likewise
  std::map<JudgedState::Request, Unanswered> unanswered_;
  std::vector<Published> published_;
  std::map<NodeId, Progress> progress_;
  // An entry may have left every node's memory by the time that it is committed.
  std::map<std::pair<Index, Term>, Entry> proposed_;
  std::optional<Snapshot> snapshot_;
  std::shared_ptr<const state::StateData> frozen_;  // the present state, if a moment has it
  std::optional<Broken> broken_;
};

}  // namespace coterie::trial
