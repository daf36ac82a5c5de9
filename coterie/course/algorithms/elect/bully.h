// The bully algorithm for leader election: the live node with the highest id leads. A node that
// misses the leader asks all with higher ids: whoever answers takes over, and asks in turn. One
// that gets no answer is the highest, and tells all below. A node that comes back asks too, and
// replaces a leader with a lower id: hence the name.
//
// Garcia-Molina, "Elections in a Distributed Computing System", 1982, the bully algorithm, in the
// form the textbooks give it: ELECTION, OK and COORDINATOR. (The paper's own also halts the nodes
// below first, and hands them the state of the new leader's task.)
//
//   Assumes     Synchrony: every message arrives in less than `delay_max`, and a node answers at
//               once. Nodes crash and come back; none lies. Any number of them may be down.
//   Guarantees  With a watch kept (below): once crashes and restarts cease, all live nodes follow
//               the highest live one within settles_within(). Nothing is promised on the way there.
//   Does not    Survive a broken assumption. Cut the network and each side elects a leader of its
//               own; let an answer be late or lost and a live leader is pushed aside. An algorithm
//               that asks a majority (Raft) leaves the smaller side without a leader instead, and
//               never has two in one term. So a Reign is no permission to write: an epoch is no
//               fencing token. Once the assumption holds again, the guarantee does too.
//   Costs       For n nodes of which the highest crashed, every message that is sent counted, those
//               to the dead one too:
//                 the lowest notices    n(n-1)/2 ELECTION + (n-1)(n-2)/2 OK + n-2 COORDINATOR
//                                       = n^2 - n - 1, the worst: 19 for 5, 89 for 10
//                 the second highest    n-2 COORDINATOR, the best: above it is only the one that it
//                                       has just found dead, which it does not ask again
//               With all n alive, none leading, and equal delays, the lowest starts n(n-1)/2
//               ELECTION, as many OK, and n-1 COORDINATOR: 10, 10 and 4 for 5.
//               What watches the leader is not in these numbers; it has kinds of its own.
//
// ELECTION and QUESTION go up only; OK, COORDINATOR and HEARTBEAT down.
#pragma once

#include <cstdint>
#include <utility>
#include <variant>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/machine.h"
#include "coterie/base/time.h"

namespace coterie::elect {

// Somebody's time as the leader. A leader numbers each of its reigns above all it has heard of, so
// two reigns differ in leader or epoch, if it is given BullyOptions::epoch when it comes back.
struct Reign {
  NodeId leader;  // 0: not known
  uint64_t epoch = 0;

  bool operator==(const Reign&) const = default;
};

struct BullyOptions {
  NodeId self = {};
  std::vector<NodeId> nodes = {};  // all of them, this one too, in any order
  Duration delay_max = milliseconds(50);
  // The watch on the leader; 0 switches a kind off. With both off only StandForElection and
  // SuspectLeader move anything, and a lab can count the messages of one election.
  Duration heartbeat_interval = milliseconds(100);  // the leader's
  // A follower that has heard nothing for so long asks the leader. Without heartbeats a leader asks
  // too, all above it, whether another one leads.
  Duration question_interval = {};
  bool stand_at_start = true;  // who comes back stands for election
  uint64_t epoch = 0;          // the newest it knew in an earlier incarnation, from durable storage
};

// Once crashes and restarts have ceased, all live nodes agree within this time: two intervals of
// the watch and 11 delay_max with heartbeats, 13 with questions. REQUIRES: a watch is kept, and all
// have the same options.
Duration settles_within(const BullyOptions& options);

struct BullyMessage {
  enum class Kind : uint8_t { election, ok, coordinator, heartbeat, question };
  Kind kind = Kind::election;
  uint64_t epoch = 0;  // of the sender's reign; 0: it does not lead

  bool operator==(const BullyMessage&) const = default;
};
const char* kind_name(BullyMessage::Kind kind);

struct StandForElection {};
struct SuspectLeader {};  // the verdict of a failure detector

class Bully {
 public:
  using Message = BullyMessage;
  using Input = std::variant<Tick, Received<Message>, StandForElection, SuspectLeader>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<Reign> reigns;  // whom this node follows from now on, or that it leads; last counts
    void clear() { messages.clear(), reigns.clear(); }
  };

  // REQUIRES: options.nodes holds options.self, and nobody twice; delay_max > 0
  Bully(BullyOptions options, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  const Reign& reign() const { return reign_; }
  bool leads() const { return reign_.leader == options_.self; }
  bool in_election() const { return phase_ != Phase::calm; }

 private:
  enum class Phase : uint8_t {
    calm,
    asking,   // those above; the first OK ends it
    waiting,  // one above is alive: it, or one above it, will say that it leads
  };
  struct Turn {
    Instant now;
    Effects& out;
  };

  void on(Tick input, const Turn& turn);
  void on(const Received<Message>& input, const Turn& turn);
  void on(StandForElection input, const Turn& turn);
  void on(SuspectLeader input, const Turn& turn);

  void stand(NodeId found_dead, const Turn& turn);
  void lead(const Turn& turn);
  void hear_leader(NodeId from, const Message& message, const Turn& turn);
  void enter(Reign reign, const Turn& turn);
  void watch(const Turn& turn);
  bool beats() const;  // it leads, and says so again and again
  Duration watch_interval() const;
  void send(NodeId to, Message::Kind kind, const Turn& turn) const;
  void send_above(Message::Kind kind, const Turn& turn) const;
  void send_below(Message::Kind kind, const Turn& turn) const;

  BullyOptions options_;  // its nodes in rising order
  size_t place_ = 0;      // of this node among them
  Reign reign_;
  uint64_t newest_epoch_;
  Phase phase_ = Phase::calm;
  Instant wait_until_ = Instant::never();  // calm: for the leader; else for the answer
  Instant watch_at_ = Instant::never();    // when the next heartbeat or question goes out
};

}  // namespace coterie::elect
