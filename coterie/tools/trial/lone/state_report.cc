// See state_report.h.
#include "coterie/tools/trial/lone/state_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/eventual/eventual_marks.h"

namespace coterie::trial::lone {

namespace {

Words rows_of_report(const state::StateData& data, const Words& topic) {
  Words rows;
  if (topic[0] == "drains") {
    for (const auto& [target, seconds] : data.settings.drains.grace_seconds)
      rows.push_back(fmt::format("{:.1} {} {}", data.settings.drains.cluster, target, seconds));
  } else if (topic[0] == "limits" && data.user_limits != nullptr) {
    for (const auto& [user, one] : data.user_limits->by_name)
      rows.push_back(fmt::format("{} {} {} {} {}", user, one.connections_max, one.request_rate,
                                 one.from.text(), one.order_per_group ? "group" : "strict"));
  } else if (topic[0] == "quotas" && data.quotas != nullptr) {
    for (const state::Quota& one : data.quotas->all)
      rows.push_back(state::is_counted(data.keyspace, one)
                         ? fmt::format("{} {}k of {}", one.name,
                                       state::used_bytes(data, one) / 1'000, one.bytes_max)
                         : one.name + " counting");
  } else if (topic[0] == "users" && data.users != nullptr) {
    for (const state::SharedAccount& one : data.users->all())
      rows.push_back(one->name + " " + state::acl::describe(one->rules));
  } else if (topic[0] == "failures" && data.eventual != nullptr) {
    for (const auto& one : data.eventual->failures)
      rows.push_back(fmt::format("{}-{}-{} {} {} {} {}@{} {:.9}", one->node.value, one->stream,
                                 one->number, one->applied_ms - one->accepted_ms, one->user,
                                 one->command, one->key, one->db, one->error));
  } else if (topic[0] == "setting") {
    for (size_t i = 1; i < topic.size(); ++i)
      rows.push_back(state::find_cluster_setting(topic[i])->print(data.settings));
  }
  return rows;
}

}  // namespace

std::string state_report(const state::State& state, const Words& topic) {
  const state::StateData& data = state.data();
  if (topic[0] == "mark") {
    const NodeId node(std::stoull(topic[1]));
    return fmt::format("{} {}", state::eventual_applied(data, node, std::stoull(topic[2])),
                       state::eventual_failed(data, node));
  }
  if (topic[0] == "memory") {
    constexpr const char* levels[] = {"ok", "nearly full", "full"};
    return fmt::format("{}, {}", levels[static_cast<size_t>(state::memory_level(data))],
                       state::working_bytes(data));
  }
  if (topic[0] == "times") {
    const auto since = [](int64_t ms) { return ms == 0 ? 0 : ms - first_ms; };
    return fmt::format("{} {} {}", since(data.settings.backups.taken_ms),
                       since(data.settings.backups.verified_ms), since(state.next_deadline_ms()));
  }
  const std::string text = fmt::to_string(fmt::join(rows_of_report(data, topic), ", "));
  return text.empty() ? "none" : text;
}

}  // namespace coterie::trial::lone
