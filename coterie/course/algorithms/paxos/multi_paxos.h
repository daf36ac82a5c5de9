// Multi-Paxos: a log whose every position is an instance of Paxos (single_decree.h). A leader runs
// phase 1 once, for all positions that it does not know to be chosen; after that a command needs
// phase 2 only. Positions are chosen in any order, so a new leader may find gaps, and fills them with
// no-ops. Any node may lead, however little it knows: the promises tell it the rest.
//
// Lamport, "Paxos Made Simple", 2001, section 3. The paper leaves open who leads and how a node
// catches up. Here a node stands after a random time without a heartbeat, and asks the leader for
// chosen values that it lacks.
//
//   Assumes     Messages may be late, lost or repeated. Nodes crash and come back with what they
//               have written; none lies. Progress needs a majority and a round trip below `timeout`.
//   Guarantees  All nodes commit the same values in the same order, also while several believe that
//               they lead.
//   Does not    Change its members, shorten its log, or recognise a command that is proposed twice.
//               One whose leader is replaced may be committed or not.
//   Costs       For a command 2 message delays, 2(n-1) messages and a write on each node. That it is
//               chosen travels with the next message. A new leader needs 2 delays more.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/random.h"
#include "coterie/course/algorithms/paxos/ballot.h"

namespace coterie::paxos {

struct MultiPaxosOptions {
  NodeId self = {};
  size_t nodes = 3;  // they are 1 to `nodes`
  uint64_t seed = 0;
  Duration heartbeat_interval = milliseconds(40);  // what has no answer is repeated as often
  Duration timeout = milliseconds(300);  // a wait for the leader is uniform, up to twice this
  size_t window_max = 64;    // positions proposed beyond the committed ones: the paper's alpha
  size_t catch_up_max = 64;  // values in one answer to a node that is behind
  size_t log_max = 1'000'000;
};

using Proposals = std::map<Index, Proposal>;  // by position in the log, from 1

// What must survive a crash, or a change of it. What is chosen need not: it is learned again.
struct AcceptorLog {
  Ballot promised = {};  // for all positions
  Proposals accepted = {};

  void apply(const AcceptorLog& write);
};

struct LogMessage {
  enum class Kind : uint8_t {
    prepare,
    promise,
    accept,
    accepted,
    rejected,
    heartbeat,
    catch_up,
    chosen
  };
  Kind kind = Kind::prepare;
  Ballot ballot = {};        // the highest that the sender has promised
  Index commit = {};         // the sender knows all chosen values up to here
  Index index = {};          // of `accept` and `accepted`
  std::string value = {};    // of `accept`
  Proposals proposals = {};  // of `promise` and `chosen`: those above the receiver's commit
};
const char* kind_name(LogMessage::Kind kind);

struct StandForElection {};  // an input: start phase 1 now

struct Committed {
  Index index;
  std::string value;  // empty: a no-op
};

class MultiPaxos {
 public:
  enum class Role : uint8_t { follower, candidate, leader };
  using Message = LogMessage;
  using Input = std::variant<Tick, Received<Message>, Propose, StandForElection>;
  struct Effects {
    std::vector<AcceptorLog> writes;  // must be durable before anything else here is acted on
    std::vector<Outgoing<Message>> messages;
    std::vector<Committed> committed;  // in order, from 1 in each incarnation
    std::vector<std::string> refused;  // given back: it does not lead, or window or log are full
    void clear() { writes.clear(), messages.clear(), committed.clear(), refused.clear(); }
  };

  // `stored`: all its writes, applied in order.
  // REQUIRES: self is one of the nodes; 0 < heartbeat_interval < timeout; the limits are above 0
  MultiPaxos(const MultiPaxosOptions& options, AcceptorLog stored, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return deadline_; }

  Role role() const { return role_; }
  Ballot ballot() const { return acceptor_.promised; }
  Index commit() const { return Index(log_.size()); }

 private:
  struct Turn {
    Instant now;
    Effects& out;
  };
  struct Pending {  // proposed by this leader; the value is in its acceptor's log
    std::set<NodeId> acceptances;
    Instant sent_at;
  };

  void receive(NodeId from, const Message& message, const Turn& turn);

  // Acceptor and learner.
  void promise(Ballot ballot, const Turn& turn);
  void accept(Index index, const std::string& value, const Turn& turn);
  Proposals accepted_above(Index index) const;
  void follow(NodeId leader, const Message& message, const Turn& turn);
  void send_chosen(NodeId to, Index above, const Turn& turn) const;
  void catch_up(NodeId from, const Message& message, const Turn& turn);
  void commit_next(const std::string& value, const Turn& turn);
  void wait_for_leader(Instant now);

  // Proposer.
  void stand(const Turn& turn);
  void count_promise(NodeId from, const Proposals& accepted, const Turn& turn);
  void lead(const Turn& turn);
  void propose_next(const std::string& value, const Turn& turn);
  void count_acceptance(NodeId from, Index index, const Turn& turn);
  void heartbeat(const Turn& turn);

  void send(NodeId to, Message message, const Turn& turn) const;
  void broadcast(const Message& message, const Turn& turn) const;

  MultiPaxosOptions options_;
  Random random_;
  AcceptorLog acceptor_;
  std::vector<std::string> log_;  // the chosen values, up to the first gap
  Role role_ = Role::follower;
  Instant deadline_;  // a leader's next heartbeat; for the others the end of their wait

  std::set<NodeId> promises_;
  Proposals reported_;                // in the promises: of each position the highest ballot
  std::map<Index, Pending> pending_;  // contiguous from commit() + 1
};

}  // namespace coterie::paxos
