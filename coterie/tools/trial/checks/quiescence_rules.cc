// See quiescence_rules.h.
#include "coterie/tools/trial/checks/quiescence_rules.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::trial {

std::optional<std::string> QuiescenceRules::look(const node::Replica& replica, Instant now) {
  const raft::Raft& raft = replica.raft();
  const Index applied = replica.state().applied();
  committed_ = std::max(committed_, raft.commit());
  if (raft.is_quiescent() && (applied != raft.last_index() || !raft.leader()))
    return fmt::format("node {} rests without a leader, or with entries to apply", raft.node());
  if (raft.is_quiescent() && (!raft.is_settled() || raft.durable_index() != raft.last_index() ||
                              raft.term_at(raft.last_index()) != raft.term()))
    return fmt::format("node {} rests with work left, or in a term without entries", raft.node());
  Lack& lack = lacks_[raft.node()];
  if (lack.incarnation != raft.incarnation() || lack.index <= applied)
    lack = {raft.incarnation(), committed_, now};
  if (raft.is_witness() || lack.index <= applied) return {};
  const std::optional<Now> complete_at = replica.freshness().complete_at;
  if (!complete_at || complete_at->monotonic <= lack.since) return {};
  return fmt::format("node {} takes its state for complete, but lacks entry {}", raft.node(),
                     lack.index);
}

}  // namespace coterie::trial
