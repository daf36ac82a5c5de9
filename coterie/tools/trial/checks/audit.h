// The audit of a group. It applies each entry once more when it is committed (judged_state.h), and so
// knows what every replica must hold and every client may be told:
//
// - a replica's state equals that of the audit at the same index, however it came by it;
// - a snapshot that is written while the state goes on changing loads as the state at its index;
// - what clients receive is checked against the replies, changes and messages that are kept here
//   (connection_audit.h).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/node/replica/session.h"
#include "coterie/server/raft/raft.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/tools/trial/checks/judged_state.h"

namespace coterie::trial {

class Audit {
 public:
  // A place in the committed order. The end of an entry has an even one, and what happens within
  // entries the odd ones between them.
  using Position = uint64_t;
  // A reply that a command got, or would have got, from one position to another.
  struct Outcome {
    Position from = 0, to = 0;
    std::string reply;
  };
  // A read that is under way. It is executed before every request and after every entry, for as long
  // as somebody holds it.
  struct Read {
    size_t db = 0;
    std::vector<std::string> words;
    workload::model::Command command;
    std::vector<Outcome> outcomes = {};
  };
  struct Published {
    Index index;
    workload::model::Message message;
  };
  struct Broken {
    bool states_differ = false;  // otherwise a reply or the data are wrong
    std::string reason;
  };

  explicit Audit(ModelsOfGroups& others);

  void follow(JudgedState::Follower follower) { judged_.follow(std::move(follower)); }
  void follow_steps(ModelsOfGroups::Follower follower) {
    others_.followers.push_back(std::move(follower));
  }
  // After every event, for each replica that it may have changed.
  void look(const raft::Raft& machine, const state::State& state);
  // Likewise for the session of its node.
  void look_at_clients(const node::Session& session);
  // At the end of the run.
  void finish();
  void fail(std::string reason, bool states_differ = false);
  const std::optional<Broken>& broken() const { return broken_; }
  const CommandCounts& counts() const { return judged_.counts(); }

  const state::State& state() const { return judged_.state(); }
  Position position() const { return position_; }
  Position end_of(Index index) const;
  std::shared_ptr<const Read> begin_read(Read read);
  // Names a request, to find it in the log. A transaction is named by its commands in a row.
  static std::string request_name(const state::CommandDefinition& command, uint8_t db,
                                  std::span<const std::string_view> args);
  // Of the requests of that name, in their order.
  std::span<const Outcome> outcomes(const std::string& request) const;
  // Whether the key has changed after the one position, and at the other at the latest.
  bool changed(const workload::model::Key& key, Position after, Position up_to) const;
  std::span<const Published> published_after(Index index) const;
  // Whether the node has passed over the entry, by installing a snapshot.
  bool skipped(NodeId node, Index index) const;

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

  void apply(const Entry& entry);
  void name_requests(const Entry& entry);
  void execute(Read& read);
  void execute_reads();
  void continue_snapshot();
  Snapshot begin_snapshot() const;
  std::optional<state::State> load(Snapshot& snapshot);

  ModelsOfGroups& others_;
  JudgedState judged_;
  Position position_ = 0;
  std::vector<Position> ends_{0};  // by index
  std::vector<uint64_t> digests_;  // likewise
  std::map<JudgedState::Request, std::string> unanswered_;
  std::map<std::string, std::vector<Outcome>> outcomes_;
  std::map<workload::model::Key, std::vector<Position>> changes_;
  std::vector<Published> published_;
  std::vector<std::weak_ptr<Read>> reads_;
  std::map<NodeId, Progress> progress_;
  std::optional<Snapshot> snapshot_;
  std::optional<Broken> broken_;
};

}  // namespace coterie::trial
