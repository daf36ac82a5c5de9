// A faulty replica of PBFT, for tests and labs: a correct one inside, whose messages are withheld,
// changed or added to. To equivocate it runs two, under one key, each for one side of the network:
// Bano et al., "Twins: BFT Systems Made Robust", 2021. Liars know each other and work together.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/pbft/replica.h"

namespace coterie::pbft {

enum class Lie : uint8_t {
  silence,
  equivocation,   // tells the two sides different things
  censorship,     // ignores the requests of the last client
  wrong_result,   // answers the client at once, and wrongly
  corruption,     // changes requests, votes and transferred state
  impersonation,  // makes up a request, and the votes and replies of all others
  replay,         // sends old messages of others again
  accusation,     // demands one view change after another
  false_history,  // forces a view change, and denies in it what was prepared
};

struct LiarOptions {
  Lie lie = Lie::silence;
  std::set<NodeId> liars = {};
  std::set<NodeId> second_side = {};  // of equivocation: correct replicas and clients
  bool has_all_keys = false;          // against the assumptions of PBFT
};

// A message on the network.
struct Envelope {
  Message message;
  size_t side = 0;  // between liars: which of the twins speaks
};

class Liar {
 public:
  using Sent = std::vector<Outgoing<Envelope>>;

  // `correct`: the replica that it would be; `key` is that one's.
  Liar(LiarOptions options, const Group& group, const Replica& correct, Key key, uint64_t seed);

  void receive(NodeId from, const Envelope& envelope, Now now, Sent& out);
  void tick(Now now, Sent& out);
  Instant next_deadline() const;

 private:
  size_t side_of(NodeId node) const;
  void step_twin(size_t side, Replica::Input input, Now now, Sent& out);
  bool withholds(const Message& message) const;
  Message corrupt(const Message& message) const;
  Message falsify_history(const Message& message) const;
  void react_to(const Signed<Request>& request, Sent& out);
  void impersonate(const Signed<Request>& request, Sent& out) const;
  void replay(const Message& message, Sent& out);
  void broadcast(const Message& message, Sent& out) const;
  template <class Body>
  Signed<Body> forge(NodeId sender, const Body& body) const {
    return (options_.has_all_keys ? Key(sender) : key_).sign_as(sender, body);
  }

  LiarOptions options_;
  Group group_;
  Key key_;
  Random random_;
  std::vector<Replica> twins_;  // one, unless it equivocates
  std::vector<Message> heard_;
  uint64_t demanded_view_ = 0;
};

}  // namespace coterie::pbft
