// See situations.h.
#include "coterie/tools/trial/situations.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/tools/trial/checks/reach.h"
#include "coterie/tools/trial/cluster/stall.h"

namespace coterie::trial {

namespace {
// A situation is a path or a condition (`what`), and a fault or another condition (`with`).
constexpr uint32_t with_bits = 8, with_nothing = 255, conditions_from = 1 << 12,
                   other_conditions = 128;

template <class Visit>
void each_bit(uint64_t bits, Visit visit) {
  for (; bits != 0; bits &= bits - 1) visit(static_cast<uint32_t>(__builtin_ctzll(bits)));
}
}  // namespace

Situations::Situations() {
  for (const CoverageMark& site : coverage_marks()) {
    if (counts_in_campaigns(site)) paths_.push_back({site.count, site.count->load()});
  }
}

void Situations::add(uint32_t what, uint32_t with, uint64_t faults) {
  seen_.insert(what << with_bits | with);
  each_bit(faults, [&](uint32_t fault) { seen_.insert(what << with_bits | fault); });
}

uint32_t Situations::conditions_of(sim::Simulation& simulation, const raft::Raft& machine) {
  const node::Replica& replica = *node::inspect(node_of(simulation, machine.node()));
  Node& node = nodes_[machine.node()];
  const bool leads = machine.role() == raft::Role::leader;
  const auto& peers = machine.progress();
  const bool cut =
      std::exchange(node.truncations, machine.log_truncations()) < machine.log_truncations();
  const bool sends_snapshot = std::any_of(
      peers.begin(), peers.end(), [](const auto& peer) { return peer.second.snapshotting; });
  const bool conditions[] = {
      leads,
      leads && !machine.committed_in_term(),
      machine.role() == raft::Role::pre_candidate,
      machine.role() == raft::Role::candidate,
      !machine.leader(),
      machine.last_index() > machine.commit(),
      machine.last_index() > machine.durable_index(),
      replica.state().applied() < machine.commit(),
      machine.membership_index() > machine.commit(),
      !machine.may_vote(),
      machine.hard_state().damaged,
      cut,
      sends_snapshot,
      !replica.session().awaited().empty(),
      replica.state().next_deadline_ms() != INT64_MAX,
  };
  uint32_t bits = 0;
  for (size_t i = 0; i < std::size(conditions); ++i) bits |= (conditions[i] ? 1u : 0u) << i;
  return bits;
}

void Situations::look(sim::Simulation& simulation, const std::vector<const raft::Raft*>& machines,
                      uint64_t faults) {
  for (uint32_t i = 0; i < paths_.size(); ++i) {
    const uint64_t now = paths_[i].count->load(std::memory_order_relaxed);
    if (std::exchange(paths_[i].before, now) != now) add(i, with_nothing, faults);
  }
  for (const raft::Raft* machine : machines) {
    const uint32_t conditions = conditions_of(simulation, *machine);
    nodes_[machine->node()].conditions = conditions;
    each_bit(conditions, [&](uint32_t one) {
      add(conditions_from + one, with_nothing, faults);
      for (const auto& [id, node] : nodes_) {
        if (id == machine->node() || !simulation.running(id)) continue;
        each_bit(node.conditions, [&, one](uint32_t other) {
          add(conditions_from + one, other_conditions + other, 0);
        });
      }
    });
  }
}

}  // namespace coterie::trial
