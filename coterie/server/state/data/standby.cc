// See standby.h.
#include "coterie/server/state/data/standby.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

std::string StandbyPosition::text() const {
  return fmt::format("{} {} {} {}", until_ms, revision.value, is_consistent ? 1 : 0,
                     handed_over_by);
}

StandbyPosition StandbyPosition::parse(std::string_view text) {
  int64_t numbers[3] = {};
  for (int64_t& number : numbers) {
    const size_t end = text.find(' ');
    number = parse_integer(text.substr(0, end)).value_or(-1);
    if (end == std::string_view::npos || number < 0) return {};
    text.remove_prefix(end + 1);
  }
  return {numbers[0], Revision(static_cast<uint64_t>(numbers[1])), numbers[2] == 1,
          std::string(text)};
}

bool is_copied_to_standby(const ClusterSetting& setting) {
  constexpr int64_t ClusterSettings::*sizes[] = {
      &ClusterSettings::maxmemory, &ClusterSettings::memory_credit, &ClusterSettings::once_memory,
      &ClusterSettings::fence_memory, &ClusterSettings::view_memory};
  return setting.text_field == nullptr && std::ranges::count(sizes, setting.field) == 0;
}

}  // namespace coterie::state
