// See systems.h.
#include "coterie/course/algorithms/quorum/systems.h"

#include <algorithm>
#include <utility>

#include "coterie/base/majority.h"

namespace coterie::quorum {

bool Threshold::is_quorum(const Nodes& heard) const {
  const auto counted =
      std::count_if(heard.begin(), heard.end(), [&](NodeId id) { return members.contains(id); });
  return static_cast<size_t>(counted) >= least;
}

Threshold majority_of(Nodes members) {
  const size_t least = majority(members.size());
  return {std::move(members), least};
}

Joint joint(Nodes before, Nodes after) {
  return {majority_of(std::move(before)), majority_of(std::move(after))};
}

uint64_t Votes::total() const {
  uint64_t sum = 0;
  for (const auto& [id, own] : votes) sum += own;
  return sum;
}

uint64_t Votes::of(const Nodes& heard) const {
  uint64_t sum = 0;
  for (const auto& [id, own] : votes) sum += heard.contains(id) ? own : 0;
  return sum;
}

}  // namespace coterie::quorum
