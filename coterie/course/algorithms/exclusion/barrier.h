// Barriers: nobody passes until all members have arrived. A coordinator collects their names, so an
// arrival that is repeated counts once, and tells all when the last is there. Each use has a number,
// its generation, so a quick member's next arrival is not taken for this one. If a member stays
// away too long the barrier is broken, for all and for good, and nobody waits for ever.
//
// A double barrier is two generations around a piece of work: none begins before all are ready, and
// none leaves before all are done. Hunt et al., "ZooKeeper: Wait-free Coordination for
// Internet-scale Systems", 2010, section 2.4.
//
//   Assumes     Messages may be lost, repeated and reordered. Nodes restart with their BarrierState.
//   Guarantees  Nobody passes a generation before all have arrived at it. If one passes it, none is
//               told that it is broken.
//   Does not    Go on while the coordinator is down.
//   Costs       2n messages and two delays, and one message for each retry_interval of waiting.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"

namespace coterie::exclusion {

struct BarrierOptions {
  NodeId coordinator = {};  // a member, or any other node
  std::set<NodeId> members = {};
  Duration retry_interval = milliseconds(100);
  Duration patience = seconds(30);  // from the first arrival at a generation to the last
};

// What outlives a crash.
struct BarrierState {
  uint64_t passed = 0;  // as a member: generations
  uint64_t opened = 0;  // as the coordinator
  bool broken = false;  // as the coordinator
};

struct BarrierMessage {
  enum class Kind : uint8_t { arrive, pass, broken };
  Kind kind = Kind::arrive;
  uint64_t generation = 0;  // from 1
};

struct Arrive {};  // at the next generation; after a restart, again

class Barrier {
 public:
  using Message = BarrierMessage;
  using Input = std::variant<Tick, Received<Message>, Arrive>;
  struct Effects {
    std::optional<BarrierState> store;  // durable before the messages leave
    std::vector<Outgoing<Message>> messages;
    bool passed = false, broken = false;  // one of them ends each wait
    void clear() { store.reset(), messages.clear(), passed = broken = false; }
  };

  // REQUIRES: retry_interval > 0
  explicit Barrier(BarrierOptions options, BarrierState stored = {});

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  const BarrierState& state() const { return state_; }
  bool waiting() const { return retry_at_ != Instant::never(); }

 private:
  void count_arrival(NodeId member, uint64_t generation, Instant now, Effects& out);
  void end_generation(Message::Kind result, Effects& out);
  void hear_result(const Message& message, Effects& out);

  BarrierOptions options_;
  BarrierState state_;
  Instant retry_at_ = Instant::never();
  std::set<NodeId> arrived_;
  Instant break_at_ = Instant::never();
};

struct Enter {};  // ignored inside
struct Leave {};  // ignored outside

class DoubleBarrier {
 public:
  using Message = BarrierMessage;
  using Input = std::variant<Tick, Received<Message>, Enter, Leave>;
  using Effects = Barrier::Effects;  // passed: inside() has changed

  explicit DoubleBarrier(BarrierOptions options, BarrierState stored = {})
      : barrier_(std::move(options), stored) {}

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return barrier_.next_deadline(); }

  const BarrierState& state() const { return barrier_.state(); }
  bool inside() const { return state().passed % 2 == 1; }

 private:
  Barrier barrier_;
};

}  // namespace coterie::exclusion
