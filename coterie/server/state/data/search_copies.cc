// See search_copies.h.
#include "coterie/server/state/data/search_copies.h"

#include <algorithm>
#include <cstdlib>

namespace coterie::state {

void SearchCopies::keep(uint64_t search, Copy copy) {
  constexpr size_t copies_max = 512;
  drop(search);
  if (copies_.size() == copies_max)
    copies_.erase(std::ranges::min_element(copies_, {},
                                           [](const auto& one) { return one.second.kept_at_ms; }));
  copies_.emplace(search, std::move(copy));
}

auto SearchCopies::find(uint64_t search, Index applied) const -> const Copy* {
  const auto found = copies_.find(search);
  return found != copies_.end() && found->second.applied == applied ? &found->second : nullptr;
}

void SearchCopies::drop_forgotten(int64_t now_ms) {
  constexpr int64_t kept_ms = 5'000;
  std::erase_if(
      copies_, [&](const auto& one) { return std::abs(now_ms - one.second.kept_at_ms) > kept_ms; });
}

}  // namespace coterie::state
