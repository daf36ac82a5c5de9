// Takes digests of a replica's state at log indexes that all replicas choose alike, so that nodes
// can compare them (divergence.h). See docs/decisions/0040-comparing-replicas.md.
//
// Log time is divided into rounds, and each round stands for one part of the state
// (server/state/snapshot/partial_digest.h). After the first entry of a round, a replica freezes the parts of
// the rounds that have begun with it, and reads them in short steps.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/state/snapshot/partial_digest.h"

namespace coterie::node {

class StateChecks {
 public:
  // A round lasts one second, and twice as long each time the data double beyond this size. So a
  // node reads at most 1/126 of it in a second, however much it holds.
  static constexpr uint64_t data_bytes_at_fastest = 256u << 20;
  static constexpr uint64_t step_bytes = 256u << 10;
  static constexpr Duration step_pause = milliseconds(2);
  // Checks that fall due beyond this are left out, as when a node catches up.
  static constexpr size_t pending_max = 2;

  // After each applied entry. `before_ms`: the log time of the state before that entry.
  void applied(const state::State& state, int64_t before_ms) {
    const auto before = static_cast<uint64_t>(before_ms),
               now = static_cast<uint64_t>(state.now_ms());
    if (before / shortest_round_ms < now / shortest_round_ms) begin_rounds(state, before, now);
  }
  // Does a step if one is due. Returns the digests that it has completed.
  std::vector<StateDigest> work(Instant now);
  void drop_pending() { pending_.clear(); }  // their parts come again in the next pass
  bool idle() const { return pending_.empty(); }
  Instant next_deadline() const { return idle() ? Instant::never() : next_step_; }

 private:
  static constexpr uint64_t shortest_round_ms = 1'000;

  void begin_rounds(const state::State& state, uint64_t before_ms, uint64_t now_ms);

  struct Pending {
    StateDigest result;
    state::PartialDigest digest;
  };
  std::deque<Pending> pending_;
  Instant next_step_{0};
};

}  // namespace coterie::node
