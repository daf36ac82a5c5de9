// See turn_runner.h.
#include "coterie/server/turn/turn_runner.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::server {

namespace {
constexpr Duration announce_interval = seconds(1);

const state::CommandDefinition& configure_command() {
  return *state::command_by_number(state::number::configure_at_start);
}
}  // namespace

void TurnRunner::end_turn() {
  const Now now = world_.now();
  turn_time_ = now.monotonic;
  hub_.turn(now);
  if (turn_time_ >= announce_at_) announce_parameters();
  node_.end_turn();
}

void TurnRunner::after_replies() {
  if (insists_ && has_parameters()) insists_ = false;
  if (hub_.has_work()) world_.want_turn();
}

bool TurnRunner::has_parameters() const { return can_announce() && !unannounced_parameters(); }

bool TurnRunner::can_announce() const {
  return !node_.control().is_witness() && node_.control().not_ready_reason().empty();
}

// As in Redis, the directives of a lone stand-in hold at each start, whatever CONFIG SET has said.
bool TurnRunner::is_overridden(const state::SettingValues& values) const {
  return insists_ && hub_.nodes() == 1 && std::ranges::any_of(values, [&](const auto& one) {
           const state::ClusterSetting* setting = state::find_cluster_setting(one.first);
           return setting != nullptr && setting->print(node_.catalog()->settings()) != one.second;
         });
}

std::optional<state::SettingValues> TurnRunner::unannounced_parameters() const {
  const node::Catalog* state = node_.catalog();
  const auto& started_with = state->settings().started_with;
  const auto recorded = started_with.find(self_);
  // One that the cluster does not know yet would have all the others refused with it.
  state::SettingValues known = parameters_;
  std::erase_if(known, [&](const auto& one) {
    const state::ClusterSetting* setting = state::find_stored_setting(one.first);
    return setting != nullptr && setting->feature_level > state->feature_level();
  });
  const bool is_recorded =
      recorded == started_with.end() ? known.empty() : recorded->second == known;
  if (is_recorded && !is_overridden(known)) return std::nullopt;
  return known;
}

void TurnRunner::warn_of_resets(const state::SettingValues& values) const {
  const state::ClusterSettings& settings = node_.catalog()->settings();
  const auto recorded = settings.started_with.find(self_);
  if (recorded == settings.started_with.end()) return;
  for (const auto& [name, before] : recorded->second) {
    const state::ClusterSetting* setting = state::find_stored_setting(name);
    if (setting == nullptr || values.contains(name) || setting->print(settings) != before) continue;
    const std::string usual = setting->print(settings.defaults());
    if (usual == before) continue;
    const bool is_secret = state::find_cluster_setting(name) == nullptr;
    world_.log(
        world::LogLevel::warning,
        fmt::format("this node is no longer started with {}, so the cluster's value returns "
                    "{}to '{}'",
                    name, is_secret ? "" : fmt::format("from '{}' ", readable(before)), usual));
  }
}

void TurnRunner::announce_parameters() {
  if (!can_announce()) return;
  announce_at_ = turn_time_ + announce_interval;
  const std::optional<state::SettingValues> values = unannounced_parameters();
  if (!values) return;
  const std::string node = std::to_string(self_.value);
  std::vector<std::string_view> args{node};
  warn_of_resets(*values);
  // After a start without any values, all of them are new.
  if (is_overridden(*values)) node_.router().write({}, configure_command(), 0, args, {});
  for (const auto& [name, text] : *values) args.insert(args.end(), {name, text});
  node_.router().write({}, configure_command(), 0, args, {});
}

}  // namespace coterie::server
