// The FaultInjector carries out the faults of a plan on a simulated cluster, takes each back when
// its time is over, and mends at the end: first a majority, if the plan says so, then everything.
//
// Faults that lose data strike only while every replica is a full member with all its data, and
// only where a majority keeps its own: the cluster promises nothing beyond that, so what is lost
// all the same is the protocol's fault.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/cluster/group_replicas.h"
#include "coterie/tools/trial/cluster/strikes.h"
#include "coterie/tools/trial/plan/decisions.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

class MemberOperator;
class SimClient;

// How each kind of fault fared: some find nothing to strike (a node that is down already).
struct InjectionCount {
  uint64_t planned = 0;
  uint64_t injected = 0;
  bool operator==(const InjectionCount&) const = default;
};

class FaultInjector {
 public:
  // `links` is how all links are without faults.
  FaultInjector(sim::Simulation& simulation, const Plan& plan, const sim::LinkOptions& links);

  // From now on what is decided is put down there. Before start(); `decisions` outlives this.
  void record(Decisions& decisions);
  // Only its members count for a majority, and only they lose data. Before start(), if the plan's
  // members change; `members` outlives this.
  void follow(const MemberOperator& members) { members_ = &members; }
  // Faults then strike the leaders and files of any group. Before start(); `groups` outlives this.
  void follow(const GroupReplicas& groups) { groups_ = &groups; }
  // Times in the plan count from now.
  void start();
  // No further fault strikes. A majority is healed and will stay so; whoever is not of it stays as
  // it is for good, cut off from it. Gives the majority: all nodes when the plan has no freeze, or
  // when a majority alone cannot serve (`may_freeze` is false).
  std::set<NodeId> heal_majority(bool may_freeze);
  void heal_all();
  // A loss of power that is not in the plan. It does nothing once healing has begun.
  void cut_power(NodeId node, Duration down, uint64_t seed);

  uint64_t injected() const { return injected_; }
  const std::map<FaultKind, InjectionCount>& by_kind() const { return by_kind_; }
  // Why the node stopped, if no fault of the plan explains that it did.
  std::optional<std::string> unexplained_stop() const;
  // The node was asked to stop, and will restart when it has done so. Healing does not prevent that.
  bool is_stopping(NodeId node) const;
  // Whether a fault has made it lose data that it may still miss.
  bool has_damaged(NodeId node) const {
    return damaged_.contains(node) || left_damaged_.contains(node);
  }
  bool has_damaged_other_than(NodeId node) const { return damaged_.size() > damaged_.count(node); }
  // The kinds of faults that hold now, or whose effects are fresh: a bit each.
  uint64_t under_way() const;
  // Called with all that takes effect on a disk.
  void took_effect(NodeId node, const sim::DiskEffect& effect);
  void on_step(const ProtocolStep& step);
  // Called after every event; cheap.
  void look();

 private:
  struct LastingFault {  // that holds now, on one link or on all
    uint64_t number;
    PlannedFault fault;
  };

  struct Promised {  // what a node must still know after a restart
    uint64_t incarnation = 0;
    ReplicaId vote;
    bool stands = false;
    uint64_t truncations = 0;
  };

  static constexpr std::string_view log_files = ".log";  // what their names end with

  struct Lagging {  // a node that is kept away
    const PlannedFault* fault = nullptr;
    NodeId node;
    Instant since;
    bool led = false;
  };

  struct HangingLog {  // of a node that has led and was kept away
    const PlannedFault* fault = nullptr;
    NodeId node;
    Instant since;
    Index committed;  // as it knew then
  };

  struct Astray {                         // a write that goes to the wrong place
    uint64_t syncs_before = 0;            // of the whole disk
    std::optional<std::string> log = {};  // the prefix of the files among which it has happened
    uint64_t syncs_of_log = 0;            // since then
  };

  struct Departed {       // on a link
    int64_t ms = -1;      // in which the last frame has departed
    uint64_t before = 0;  // frames before that millisecond
  };

  bool inject(const PlannedFault& fault);  // false: it found nothing to strike
  bool inject_node(const PlannedFault& fault);
  bool inject_disk(const PlannedFault& fault);
  bool inject_network(const PlannedFault& fault);
  bool inject_link(const PlannedFault& fault);
  bool crash(NodeId node, sim::CrashKind kind, uint64_t seed, Duration down,
             sim::Survival survival = sim::Survival::drawn);
  bool crash_all(const PlannedFault& fault, sim::CrashKind kind);
  std::optional<std::pair<std::string, uint64_t>> damageable(const PlannedFault& fault) const;
  std::string prefix_for(const PlannedFault& fault) const;
  std::vector<std::string> files_for(const PlannedFault& fault) const;
  bool damage_log(const PlannedFault& fault);
  bool damage_state(const PlannedFault& fault);
  bool damage_snapshot(const PlannedFault& fault);
  bool stop(const PlannedFault& fault);
  bool suspend(const PlannedFault& fault);
  bool storm(const PlannedFault& fault);
  void storm_on(const PlannedFault& fault, Random random, Instant end);
  bool crash_in_storm(NodeId node, sim::CrashKind kind, uint64_t seed);
  void stall(const PlannedFault& of, NodeId node, Duration length);  // as a decision of that fault
  void look_in_storm();
  std::optional<NodeId> leader() const;
  std::optional<NodeId> leader_for(const PlannedFault& fault) const;
  bool depose(const PlannedFault& fault);
  bool lag(const PlannedFault& fault);
  bool needs_snapshot(const raft::Raft& leader) const;
  void look_at_lagging();
  void end_lag();
  void hang_log(const PlannedFault& fault, NodeId node);
  void look_at_hanging_log();
  void end_hanging_log();
  void break_connections(const PlannedFault& fault, NodeId node);
  void write_in_vain(const PlannedFault& fault, NodeId node);
  void kill_damaged(const PlannedFault& fault);
  bool misdirect(const PlannedFault& fault);
  bool stopped_for_lost_entry(NodeId node) const;
  bool will_hear_of_failed_sync(NodeId node);
  void let_sync(NodeId node);
  void unless_healed(Duration delay, std::function<void()> action);  // healing cancels it
  void undo_later(const PlannedFault& fault, std::function<void()> undo);
  void start_later(NodeId node, Duration delay);
  void add_lasting_fault(const PlannedFault& fault);
  void set_links();
  sim::LinkOptions link_options(NodeId from, NodeId to) const;
  void block_side(uint32_t side, bool block);
  void block_link(NodeId from, NodeId to, bool block);
  void flap(const PlannedFault& fault, bool block, Instant end);
  void heal(const std::set<NodeId>& nodes);
  bool whole(NodeId node) const;
  bool all_are_whole() const;
  bool may_lose_data(NodeId node) const;
  bool may_crash(NodeId node);
  bool may_stop(NodeId node) const;
  static bool in_side(NodeId node, uint32_t side);
  sim::FrameFault fate_of(const PlannedFault& fault) const;
  const PlannedFault* lasting_fault_on(NodeId from, NodeId to, FaultKind kind, uint64_t seed) const;
  void heard(const sim::LinkMoment& moment);
  void decided(const PlannedFault& of, const PlannedFault& single, std::string about = {});
  void decided_now(const PlannedFault& of, PlannedFault single);
  void decided_crash(const PlannedFault& of, NodeId node, sim::CrashKind kind, Duration down,
                     uint64_t seed);

  sim::Simulation& simulation_;
  const Plan& plan_;
  sim::LinkOptions links_;
  std::vector<NodeId> nodes_;
  std::vector<std::pair<NodeId, NodeId>> pairs_;  // from and to, of each link
  const MemberOperator* members_ = nullptr;
  const GroupReplicas* groups_ = nullptr;
  uint64_t injected_ = 0;
  std::map<FaultKind, Instant> until_;  // of those that have struck
  std::map<FaultKind, InjectionCount> by_kind_;
  std::map<NodeId, uint64_t> failing_sync_;  // since this incarnation of the node
  uint64_t generation_ = 0;                  // what was scheduled in an earlier one is void
  uint64_t lasting_fault_count_ = 0;
  std::vector<LastingFault> lasting_faults_;
  std::map<std::pair<NodeId, NodeId>, int> blocked_;  // how many faults block a link
  std::set<NodeId> damaged_;  // has lost data, and is not known to be whole again
  std::map<NodeId, Astray> astray_;
  bool been_whole_ = false;              // the cluster has been bootstrapped
  std::set<NodeId> full_;                // disks
  std::map<NodeId, uint64_t> stopping_;  // the incarnation that was asked to stop
  std::map<NodeId, int> may_stop_;       // how many faults make it stop by itself
  Instant storm_until_;
  Random storm_random_{0};
  const PlannedFault* storm_ = nullptr;  // the last
  std::map<NodeId, Promised> promised_;
  std::vector<std::pair<const PlannedFault*, Strikes>> strikes_;
  std::optional<Lagging> lagging_;
  std::optional<HangingLog> hanging_log_;
  std::vector<std::shared_ptr<SimClient>>
      writers_;  // kept: what they have scheduled may still come
  Instant start_;
  Decisions* decisions_ = nullptr;
  std::map<std::pair<NodeId, NodeId>, Departed> departed_;
  std::set<NodeId> left_damaged_;  // was removed before it was whole again
};

}  // namespace coterie::trial
