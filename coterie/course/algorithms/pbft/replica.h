// Practical Byzantine Fault Tolerance: 3f + 1 replicas execute the same requests in the same order,
// whatever f of them do. The primary gives a request its sequence number (pre-prepare). The backups
// tell each other what they were told (prepare), so that it cannot tell them different things. Then
// all say that they have seen a quorum agree (commit), so that the next primary must hear of it. Any
// two quorums share a correct replica. A primary under which a request waits too long is replaced.
//
// Castro and Liskov, "Practical Byzantine Fault Tolerance", 1999: the three phases (4.2), checkpoints
// (4.3), view changes (4.4) and their timeouts (4.5.2). This is the version with signatures, which
// are modelled (signed.h).
//
//   Assumes     At most f replicas are ever faulty. Nothing is stored: one that restarts catches up,
//               but has forgotten its votes and counts among the f. Messages may be late, lost or
//               repeated; progress needs delays below `timeout_max`.
//   Guarantees  No two correct replicas execute different requests at one sequence number. A request
//               is executed only if its client signed it, and at most once.
//   Does not    Have the optimisations of section 5, batches, or proactive recovery. A primary can be
//               as slow as the timeout allows, and a liar can make work for the others.
//   Costs       For a request 5 message delays from client to client, and 2n^2 - n + 1 messages: 29
//               for 4 replicas, 92 for 7. It keeps at most Group::window sequence numbers, with one
//               vote of each kind from each replica, and one waiting request of each client.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/course/algorithms/pbft/group.h"
#include "coterie/course/algorithms/pbft/message.h"

namespace coterie::pbft {

// Executes an operation on the state, which is empty at first, and returns the result. Deterministic.
using Service = std::function<std::string(std::string& state, std::string_view operation)>;

struct Options {
  Group group = {};
  Duration timeout = milliseconds(200);  // for a request; doubles with each view that executes none
  Duration timeout_max = seconds(60);
  Duration status_interval = milliseconds(50);  // without progress; then it asks what it has missed
};

struct Executed {
  uint64_t sequence = 0;
  RequestOrNull request = {};
  std::optional<std::string> result =
      {};  // none: the null request, or one that was executed before
};

class Replica {
 public:
  using Message = pbft::Message;
  using Input = std::variant<Tick, Received<Message>>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<Executed> executed;  // in order; a state transfer skips some
    void clear() { messages.clear(), executed.clear(); }
  };

  // REQUIRES: the key is a replica's; 0 < quorum <= replicas; 0 < checkpoint_interval <= window; the
  // durations are above 0
  Replica(const Options& options, Key key, Service service, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  Status status() const { return {view_, active_, stable_.sequence, executed_}; }
  const State& state() const { return state_; }
  size_t log_size() const { return log_.size(); }

 private:
  struct Turn {
    Instant now;
    NodeId from;  // who passed the message on; not to be trusted
    Effects& out;
  };
  template <class Body>
  using Votes = std::map<NodeId, Signed<Body>>;  // of each replica the first of its latest view
  struct Slot {
    std::optional<Signed<PrePrepare>> pre_prepare;  // of the active view only
    Votes<Prepare> prepares;
    Votes<Commit> commits;
    std::optional<PreparedCertificate> prepared;  // of the latest view that got so far
    std::optional<Signed<CommittedCertificate>> committed;
    Votes<Checkpoint> checkpoints;
  };
  struct Waiting {
    Signed<Request> request;
    bool assigned = false;  // a sequence number, in this view
    bool timed = false;     // suspect_at_ is about this one
  };

  // replica.cc: the three phases.
  void on(const Signed<Request>& request, const Turn& turn);
  void on(const Signed<PrePrepare>& pre_prepare, const Turn& turn);
  void on(const Signed<Prepare>& prepare, const Turn& turn);
  void on(const Signed<Commit>& commit, const Turn& turn);
  void on(const Signed<Reply>&, const Turn&) {}
  void wait_for(const Signed<Request>& request, bool assigned);
  bool assign_next(const Turn& turn);
  void count_votes(Slot& slot, const Turn& turn);
  void execute_committed(const Turn& turn);
  bool was_executed(const Signed<Request>& request) const;
  void reply_to(NodeId client, const Turn& turn) const;

  // view_change.cc
  void watch_primary(Instant now);
  void leave_for(uint64_t view);
  void start_view_change(uint64_t view, const Turn& turn);
  void on(const Signed<ViewChange>& change, const Turn& turn);
  void announce_view(const Turn& turn);
  void on(const Signed<NewView>& new_view, const Turn& turn);

  // catch_up.cc: checkpoints, retransmission and state transfer.
  void take_checkpoint(const Turn& turn);
  void on(const Signed<Checkpoint>& checkpoint, const Turn& turn);
  void make_stable(const StableCheckpoint& stable);
  void send_status(const Turn& turn);
  void on(const Signed<Status>& peer, const Turn& turn);
  void on(const Signed<CommittedCertificate>& certificate, const Turn& turn);
  void on(const Signed<StateTransfer>& transfer, const Turn& turn);

  const Group& group() const { return options_.group; }
  NodeId self() const { return key_.owner(); }
  bool is_primary() const { return group().primary(view_) == self(); }
  Slot* slot_at(uint64_t sequence);  // nullptr: outside the window
  void broadcast(const Message& message, const Turn& turn) const;
  // Signs it, sends it to the others, and takes it as they do.
  template <class Body>
  void publish(const Body& body, const Turn& turn) {
    const Signed<Body> message = key_.sign(body);
    broadcast(message, turn);
    on(message, turn);
  }
  template <class Body>
  static void record(Votes<Body>& votes, const Signed<Body>& vote) {
    Signed<Body>& known = votes.try_emplace(vote.sender(), vote).first->second;
    if (vote->view > known->view) known = vote;
  }

  Options options_;
  Key key_;
  Service service_;

  uint64_t view_ = 0;
  bool active_ = true;
  Votes<ViewChange> view_changes_;
  std::optional<Signed<NewView>> new_view_;  // that began the active view

  std::map<uint64_t, Slot> log_;  // by sequence number
  std::vector<Waiting> waiting_;  // oldest first
  uint64_t assigned_ = 0;         // the highest sequence number of this view
  uint64_t executed_ = 0;
  State state_;
  StableCheckpoint stable_;              // above executed_ while it waits for that state
  std::map<uint64_t, State> snapshots_;  // at the checkpoints from the stable one on

  Duration timeout_;
  bool view_has_worked_ = true;  // a request was executed in it
  Instant suspect_at_ = Instant::never();
  Instant status_at_;
  uint64_t executed_at_status_ = 0;
};

}  // namespace coterie::pbft
