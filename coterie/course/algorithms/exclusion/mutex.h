// Mutual exclusion among n nodes by messages alone. Each algorithm has a source file of its own,
// with its idea and its paper.
//
//   algorithm        messages for an entry              one node that is down stops
//   lamport          3 (n - 1)                          all
//   ricart_agrawala  2 (n - 1)                          all
//   maekawa          3 (K - 1), more under contention   those that ask it, then who waits for these
//   token_ring       1 if all want in; else unbounded   all
//
// K, about the square root of n, is the size of a request set (request_sets.h). A central lock
// server is `maekawa_basic` with that server as everybody's request set.
//
//   Assumes     Messages may be late, repeated and reordered: numbers restore each sender's order.
//               A node that has crashed does not return.
//   Guarantees  At most one node is inside, whatever is lost and whoever crashes. Without loss and
//               crashes every request is granted, except by `maekawa_basic`, which can deadlock.
//   Does not    Repeat what is lost (course/algorithms/link does), or replace a dead node or a lost token.
//               That takes agreement on who is dead, which is consensus.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/course/algorithms/exclusion/rules.h"

namespace coterie::exclusion {

enum class Algorithm : uint8_t { lamport, ricart_agrawala, maekawa, maekawa_basic, token_ring };

struct MutexOptions {
  Algorithm algorithm = Algorithm::ricart_agrawala;
  NodeId self = {};
  // Whom it asks: all nodes, this one too, or with Maekawa its request set. Of a token ring all
  // nodes in the order of the ring; the first begins with the token.
  std::vector<NodeId> nodes = {};
  uint64_t reorder_max = 1'000;  // a message that overtakes so many of its sender's counts as lost
};

struct Acquire {};  // ignored unless the node is outside
struct Release {};  // ignored unless it is inside

class Mutex {
 public:
  using Message = MutexMessage;
  using Input = std::variant<Tick, Received<Message>, Acquire, Release>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    bool entered = false;  // the node is inside from now until its Release
    void clear() { messages.clear(), entered = false; }
  };

  // REQUIRES: options.nodes is not empty; a ring has two at least, and options.self among them
  Mutex(const MutexOptions& options, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return start_at_; }

  bool inside() const { return phase_ == Phase::inside; }
  bool waiting() const { return phase_ == Phase::waiting; }

 private:
  enum class Phase : uint8_t { outside, waiting, inside };
  struct Channel {
    uint64_t sent = 0, taken = 0;
    std::map<uint64_t, Message> early;
  };

  void receive(NodeId from, const Message& message);

  NodeId self_;
  uint64_t reorder_max_;
  std::unique_ptr<Rules> rules_;
  Instant start_at_;
  Phase phase_ = Phase::outside;
  std::map<NodeId, Channel> channels_;
  Outbox outbox_;  // empty between steps
};

}  // namespace coterie::exclusion
