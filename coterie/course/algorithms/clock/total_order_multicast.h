// Totally ordered multicast: every node may send to all, and all deliver in the same order, that of
// the Lamport stamps, which puts no effect before its cause. A node holds a message back until it
// is sure that no earlier one is still to come, that is, until it has received a later one from
// every other node. So that it need not wait for long, every node acknowledges to all.
//
// With it all replicas of a machine can be fed alike, without a leader. The price is that one node
// that is silent stops all of them, which is why Raft (server/raft) asks a majority instead.
//
// Lamport 1978, section 3, with messages in place of his requests for a resource.
// Assumes: no node crashes (one that did must not return under its old id); links lose nothing for
// ever (course/algorithms/link makes such ones), but may delay, repeat and reorder: numbers restore the
// order of each sender. Guarantees: all nodes deliver the same messages in the same order (a crash
// or a loss stops that, but never changes the order). Cost: n (n - 1) messages and two delays for
// one multicast.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/time.h"
#include "coterie/course/algorithms/clock/lamport.h"

namespace coterie::clock {

struct MulticastOptions {
  NodeId self{};
  std::vector<NodeId> nodes{};  // all of them, this one too, in any order
  size_t publish_max = 1'000;   // while that many wait here to be delivered, nothing new is taken
  size_t hold_max = 100'000;    // one more to keep, and this node gives up
};

class TotalOrderMulticast {
 public:
  struct Message {
    uint64_t number = 0;  // of all that its sender sent, from 1
    LamportStamp stamp;
    std::optional<std::string> text;  // none: it only acknowledges
  };
  struct Publish {
    std::string text;
  };
  using Input = std::variant<Tick, Received<Message>, Publish>;

  struct Delivery {
    LamportStamp stamp;  // its node is the publisher
    std::string text;

    bool operator==(const Delivery&) const = default;
  };
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<Delivery> deliveries;  // in the order that holds on every node
    std::vector<Publish> refused;      // too many wait: publish again when some were delivered

    void clear() { messages.clear(), deliveries.clear(), refused.clear(); }
  };

  explicit TotalOrderMulticast(const MulticastOptions& options);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return Instant::never(); }

  size_t waiting() const { return waiting_.size(); }  // heard or published, not yet delivered
  // It had to keep more than `hold_max` and is silent from then on, as if it had crashed.
  bool gave_up() const { return gave_up_; }

 private:
  struct Sender {
    uint64_t taken = 0;                 // all up to this number
    std::map<uint64_t, Message> early;  // came before others that were sent first
    LamportStamp newest;
  };

  void publish(Publish&& publish, Effects& out);
  void receive(Received<Message>&& received, Effects& out);
  void send_to_all(const std::optional<std::string>& text, LamportStamp stamp, Effects& out);
  void deliver(Effects& out);

  MulticastOptions options_;
  LamportClock clock_;
  uint64_t sent_ = 0;
  std::map<NodeId, Sender> senders_;
  std::map<LamportStamp, std::string> waiting_;
  size_t early_ = 0;  // of all senders
  bool gave_up_ = false;
};

}  // namespace coterie::clock
