// Single-decree Paxos: nodes choose one of the values that they propose. In phase 1 a proposer gets
// a majority to promise that it will accept no lower ballot, and hears what it has accepted so far.
// In phase 2 it asks all to accept the value of the highest ballot that it heard of, or its own if
// there was none. A value is chosen when a majority has accepted it in one ballot. Every node here
// is proposer, acceptor and learner.
//
// Lamport, "The Part-Time Parliament", 1998, section 2; "Paxos Made Simple", 2001, section 2.
//
//   Assumes     Messages may be late, lost or repeated. Nodes crash and come back with what they
//               have written; none lies.
//   Guarantees  At most one value is chosen, and it was proposed.
//   Does not    Promise an end: two proposers can outbid each other for ever (section 2.4). A random
//               backoff well above the delay of a message makes that unlikely. A node that missed
//               the result learns it by proposing.
//   Costs       Undisturbed, 4 message delays and 5(n-1) messages; each node writes twice.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/random.h"
#include "coterie/course/algorithms/paxos/ballot.h"

namespace coterie::paxos {

struct SingleDecreeOptions {
  NodeId self = {};
  size_t nodes = 3;  // they are 1 to `nodes`
  uint64_t seed = 0;
  Duration timeout = milliseconds(300);  // then a ballot without an answer is given up
  Duration backoff = milliseconds(100);  // the wait before the next ballot is uniform up to this
};

// What must survive a crash. A proposer promises its own ballot first, so it never uses one twice.
struct AcceptorState {
  Ballot promised = {};
  Proposal accepted = {};

  bool operator==(const AcceptorState&) const = default;
};

struct DecreeMessage {
  enum class Kind : uint8_t { prepare, promise, accept, accepted, rejected, chosen };
  Kind kind = Kind::prepare;
  Ballot ballot = {};      // of `rejected`: the higher one that the sender has promised
  Proposal proposal = {};  // of `accept` and `chosen`; of `promise`: what the sender has accepted
};
const char* kind_name(DecreeMessage::Kind kind);

class SingleDecree {
 public:
  using Message = DecreeMessage;
  using Input = std::variant<Tick, Received<Message>, Propose>;
  struct Effects {
    std::optional<AcceptorState> write;  // must be durable before anything else here is acted on
    std::vector<Outgoing<Message>> messages;
    std::optional<Proposal> learned;  // once in an incarnation
    void clear() { write.reset(), messages.clear(), learned.reset(); }
  };

  // `stored`: its last write. REQUIRES: self is one of the nodes; timeout > 0, backoff >= 0
  explicit SingleDecree(const SingleDecreeOptions& options, AcceptorState stored = {});

  // After a Propose it tries until it has learned a value; further ones are ignored.
  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return next_ballot_at_; }

  const std::optional<Proposal>& learned() const { return learned_; }

 private:
  enum class Phase : uint8_t { idle, preparing, accepting, backing_off };
  struct Turn {
    Instant now;
    Effects& out;
  };

  void receive(NodeId from, const Message& message, const Turn& turn);
  void answer_as_acceptor(NodeId from, const Message& message, const Turn& turn);
  void start_ballot(const Turn& turn);
  void count_promise(NodeId from, const Message& message, const Turn& turn);
  void count_acceptance(NodeId from, const Message& message, const Turn& turn);
  void notice(Ballot ballot, const Turn& turn);
  void learn(const Proposal& proposal, const Turn& turn);
  Duration draw_backoff();
  void send(NodeId to, const Message& message, const Turn& turn);
  void broadcast(const Message& message, const Turn& turn);

  SingleDecreeOptions options_;
  Random random_;
  AcceptorState acceptor_;
  std::optional<Proposal> learned_;

  Phase phase_ = Phase::idle;
  Ballot ballot_;
  uint64_t highest_round_;
  std::string own_value_;
  Proposal highest_reported_;  // in the promises for ballot_
  Proposal proposed_;          // in its last phase 2
  std::set<NodeId> promises_, acceptances_;
  Instant next_ballot_at_ = Instant::never();
};

}  // namespace coterie::paxos
