// The checks that follow a log, once for each group: Raft's invariants, the promises (promises.h) and
// the oracle (checks/oracle.h). An unsharded cluster has only the control group.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/tools/trial/checks/copy_rules.h"
#include "coterie/tools/trial/checks/oracle.h"
#include "coterie/tools/trial/checks/quiescence_rules.h"
#include "coterie/tools/trial/cluster/journal_effects.h"
#include "coterie/tools/trial/cluster/promises.h"
#include "coterie/tools/trial/cluster/protocol_step.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

class WatchedGroups {
 public:
  struct Checks {
    Checks(WatchedGroups& all, const GroupName& group)
        : name(group),
          promises(all.simulation_, group, all.stored_, invariants),
          oracle(all.shared_) {}

    const GroupName name;
    raft::Invariants invariants;
    Promises promises;
    Oracle oracle;
    CopyRules copies;
    QuiescenceRules is_quiescent;
    Term newest_led;
    std::vector<const raft::Raft*> touched;  // by the last event
  };
  struct Broken {
    enum class Kind : uint8_t { invariant, promise, state, judgement };
    Kind kind;
    std::string reason;
  };

  // It hears the frames of the simulation. `keys`, if given, open encrypted files. Both outlive it.
  WatchedGroups(sim::Simulation& simulation, const store::Keyring* keys);

  // `follower` is called within events, and must not change the nodes.
  void follow_steps(std::function<void(const ProtocolStep&)> follower);
  // Called with all that takes effect on a disk.
  void took_effect(NodeId node, const sim::DiskEffect& effect);
  // After every event: finds the replicas that it may have changed, and returns their groups.
  const std::vector<Checks*>& find_touched();
  // Then checks these replicas.
  std::optional<Broken> look();
  // What an oracle has found, or was told by clients.
  std::optional<Broken> oracles() const;
  void finish_oracles();

  Checks& control() { return control_; }
  void allow_for(const Plan& plan);  // before the first event
  // nullptr: no replica of it has run.
  const Checks* find(GroupId group, ClusterId identity) const;
  CommandCounts counts() const;
  uint64_t leaders() const { return leaders_; }  // terms in which somebody led

 private:
  Checks& of(const GroupName& group) { return all_.try_emplace(group, *this, group).first->second; }
  Checks& of(GroupId id, const node::Group& held) {
    return id == state::control_group ? control_ : of({id, held.cluster()});
  }
  void follow_last_commits(NodeId node);
  void heard(NodeId from, const std::vector<Payload>& parts);
  std::optional<Broken> look_at(Checks& group);

  sim::Simulation& simulation_;
  StoredReplicas stored_;
  std::map<NodeId, JournalEffects> journals_;
  Oracle::Shared shared_;
  std::map<GroupName, Checks> all_;
  Checks& control_ = of({});
  std::vector<Checks*> touched_;
  uint64_t leaders_ = 0;
  std::function<void(const ProtocolStep&)> on_step_;
};

}  // namespace coterie::trial
