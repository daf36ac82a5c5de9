// The experiments of the lab. In a transfer the first participant pays 100 to each of the others.
// sites.cc has those in which each participant is one machine, groups.cc those with Raft groups.
#pragma once

#include <cstdint>
#include <string>

#include "coterie/base/time.h"
#include "coterie/course/lab_runner/statistics.h"
#include "coterie/tools/picture/recorder/run_recorder.h"

namespace coterie::labs::bank {

enum class Protocol : uint8_t { plain_calls, two_phase, three_phase };

struct Given {
  uint64_t participants = 2;
  Duration delay = {}, timeout = {}, repair = {};
  double loss = 0;             // of run_transfers() only
  int64_t uncertainty_ms = 0;  // of read_after_commit() only
  uint64_t seed = 1;
  // What the mistakes change.
  bool rolls_back = false;  // a participant in doubt aborts at its first timeout
  bool keeps_log = true;
  uint64_t replicas = 3;
  bool commit_wait = true;
};

// It lasts for Given::repair.
struct Failure {
  enum class Kind : uint8_t {
    crash,      // of the coordinator, or of its group's leader
    partition,  // cuts off the last participant, or its group's leader
  };
  Kind kind = Kind::crash;
  uint64_t step = 0;  // at which message that the coordinator sends or receives; 0: never
};

struct Trial {
  Duration undecided;     // from the failure until no participant waits any more
  std::string violation;  // what the atomicity checker says; empty: none
  uint64_t steps = 0;
  Instant ended;
};

// One transfer. `diagram`, if given, records it. REQUIRES: not Protocol::plain_calls
Trial try_sites(Protocol protocol, const Given& given, Failure failure,
                picture::RunRecorder* diagram = nullptr);
Trial try_groups(const Given& given, Failure failure, picture::RunRecorder* diagram = nullptr);

struct Transfers {
  lab::Share complete, half_done;  // all accounts have changed; only some
  int64_t vanished = 0;            // money, in all
};
// Messages are lost. `crashes`: in each transfer some machine also crashes and restarts.
Transfers run_transfers(Protocol protocol, const Given& given, uint64_t count, bool crashes);

struct Reads {
  lab::Share stale;  // by the checker of external consistency
  lab::Sample commit_ms;
};
// A deposit is confirmed, and at once another node reads the account; each time with other clocks.
Reads read_after_commit(const Given& given, uint64_t count);

// The colours of the diagrams.
inline constexpr uint64_t in_doubt_colour = 1, committed_colour = 2, precommitted_colour = 3,
                          aborted_colour = 4;

// Counts the coordinator's steps, and brings the failure about at its own.
template <class Simulator>
struct FailureInjector {
  Simulator& world;
  Failure failure;
  NodeId last_participant;
  Duration repair;
  picture::RunRecorder* diagram;
  uint64_t steps = 0;
  Instant failed_at = {};

  bool has_failed() const { return steps >= failure.step; }
  void observe(const sim::TraceEvent& event) {
    const NodeId coordinator(1);
    const bool is_step =
        event.kind == sim::TraceKind::sent || event.kind == sim::TraceKind::delivered;
    if (!is_step || event.node != coordinator || ++steps != failure.step) return;
    failed_at = world.now();
    if (failure.kind == Failure::Kind::crash) {
      world.crash(coordinator);
      return world.after(repair, [this, coordinator] { world.restart(coordinator); });
    }
    world.partition({last_participant});
    world.after(repair, [this] { world.heal(); });
    if (diagram == nullptr) return;
    for (NodeId other(1); other < last_participant; other = other.next()) {
      diagram->block(failed_at, other, last_participant);
      diagram->block(failed_at, last_participant, other);
    }
  }
};

}  // namespace coterie::labs::bank
