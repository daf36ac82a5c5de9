// The fault injector applies a schedule's faults to a cluster when they are due, and ends them. It
// monitors the nodes, too: a node that ends though nothing was done to it is a failure of its own.
//
// The thread that owns the cluster calls turn() again and again.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/tools/torture/cluster.h"
#include "coterie/tools/torture/cluster_events.h"
#include "coterie/tools/torture/fault_schedule.h"

namespace coterie::torture {

class FaultInjector {
 public:
  // `note` is told in one line what happens. The cluster outlives the fault injector.
  FaultInjector(Cluster& cluster, std::vector<ScheduledFault> schedule,
                std::function<void(const std::string&)> note);

  // Does what is due at `now`, with its clock begun at the first turn. An error is the end of the
  // run: a node has ended by itself (Fault::refused), or the cluster does not become whole before a
  // wipe (Fault::timed_out).
  Result<void> turn(Instant now);
  // Only looks whether a node has ended by itself.
  Result<void> watch(Instant now);
  // Nothing is left to be done or taken back.
  bool done() const { return next_ == schedule_.size() && active_.empty(); }
  // When the next turn is worth it.
  Instant next_turn(Instant now) const;

  // Takes back all that is under way and does nothing more of the schedule: links are whole, nodes
  // run.
  Result<void> heal();
  // Every node is ready, is in the one cluster as a voter, and names the same leader. Otherwise
  // which node is not, and why.
  Result<void> whole() const;
  // The cluster is whole only if this succeeds too; before a wipe, for some time.
  void also_require(std::function<Result<void>()> condition) { condition_ = std::move(condition); }
  // The next fault waits for the cluster to become whole.
  bool waits() const { return waits_since_ != Instant::never(); }
  // What every node says of itself, a line each: for the message of a stall.
  std::string testimony() const;

  // What has struck, in order.
  const std::vector<Struck>& struck() const { return struck_; }
  // Until the last fault of links ended. None: there was none, or the network sees no packets.
  std::optional<uint64_t> dropped_packets() const { return dropped_packets_; }

 private:
  struct Active {
    ScheduledFault fault;
    Instant end;
    size_t index = 0;  // in struck_
  };

  // A fault by which a node may end, and until when.
  std::optional<Instant> excused_until(const Ending& ending, Instant now) const;
  Result<void> begin(const ScheduledFault& fault, Instant now);
  Result<void> end(const Active& active);
  Result<void> begin_at(const ScheduledFault& fault, uint64_t node);
  Result<void> end_at(const ScheduledFault& fault, uint64_t node);
  uint64_t leader() const;
  bool ready_for(const ScheduledFault& fault, Instant now);
  Result<void> set_links();
  Result<void> count_dropped_packets();

  Cluster& cluster_;
  std::vector<ScheduledFault> schedule_;
  size_t next_ = 0;
  std::vector<Active> active_;
  std::function<void(const std::string&)> note_;
  std::function<Result<void>()> condition_;
  std::vector<Struck> struck_;
  std::optional<uint64_t> dropped_packets_;

  Instant begun_ = Instant::never();  // the schedule's zero; moves on while it waits
  Instant waits_since_ = Instant::never();
  Instant whole_since_ = Instant::never();  // while it waits
  Instant last_turn_;
  Instant next_reset_;
  std::map<std::pair<uint64_t, FaultKind>, Instant> may_stop_until_;  // by node and cause
};

}  // namespace coterie::torture
