// See standby.h.
#include "coterie/server/state/data/standby.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {
constexpr std::string_view group_revisions_mark = "groups ", borrowed_disks_mark = "disks ";
}

std::string StandbyPosition::text() const {
  std::string rest = handed_over_by;
  if (rest.empty() && !group_revisions.empty()) {
    rest = group_revisions_mark;
    for (const auto& [group, seen] : group_revisions)
      rest += fmt::format("{} {} ", group.value, seen.value);
  }
  return fmt::format("{} {} {:d} {}{}", until_ms, revision.value, is_consistent,
                     borrows_disks ? borrowed_disks_mark : "", rest);
}

StandbyPosition StandbyPosition::parse(std::string_view text) {
  int64_t numbers[3] = {};
  if (!take_numbers(text, numbers)) return {};
  StandbyPosition position{numbers[0], Revision(static_cast<uint64_t>(numbers[1])),
                           numbers[2] == 1};
  position.borrows_disks = text.starts_with(borrowed_disks_mark);
  if (position.borrows_disks) text.remove_prefix(borrowed_disks_mark.size());
  if (!text.starts_with(group_revisions_mark)) {
    position.handed_over_by = text;
    return position;
  }
  text.remove_prefix(group_revisions_mark.size());
  for (int64_t pair[2] = {}; take_numbers(text, pair);)
    position.group_revisions.emplace(static_cast<uint64_t>(pair[0]),
                                     static_cast<uint64_t>(pair[1]));
  return position;
}

// It is asked for each read, so it parses no more than it needs.
bool is_partial_standby(const StateData& state) {
  if (!is_standby(state)) return false;
  const ImportRecord& record = *state.current_import;
  if (record.owner.starts_with(switch_owner_prefix) ||
      record.owner.starts_with(fenced_owner_prefix))
    return false;
  int64_t numbers[3] = {};
  std::string_view text = record.position;
  return !take_numbers(text, numbers) || numbers[2] != 1;
}

bool borrows_disks(const StateData& state) {
  return is_standby(state) && state.current_import->position.contains(borrowed_disks_mark);
}

std::string Promotion::text() const {
  if (primary.empty()) return "";
  return fmt::format("{:d} {}\n{}", replaces_primary, primary, position.text());
}

Promotion Promotion::parse(std::string_view text) {
  int64_t replaces[1] = {};
  if (!take_numbers(text, replaces) || !text.contains('\n')) return {};
  const size_t end = text.find('\n');
  return {std::string(text.substr(0, end)), replaces[0] == 1,
          StandbyPosition::parse(text.substr(end + 1))};
}

bool is_copied_to_standby(const ClusterSetting& setting) {
  constexpr int64_t ClusterSettings::*sizes[] = {
      &ClusterSettings::maxmemory, &ClusterSettings::memory_credit, &ClusterSettings::once_memory,
      &ClusterSettings::fence_memory, &ClusterSettings::view_memory};
  return setting.text_field == nullptr && std::ranges::count(sizes, setting.field) == 0;
}

}  // namespace coterie::state
