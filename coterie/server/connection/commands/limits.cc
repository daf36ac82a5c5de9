// See limits.h.
#include "coterie/server/connection/commands/limits.h"

#include <algorithm>
#include <memory>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/connection/access/tenants.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/node_facts.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/node/messages/shards.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/admin/limit_changes.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/sharding/budget_report.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::server {

namespace {

node::StateSnapshot state_with_limits(const NodeContext& context) {
  node::StateSnapshot state = context.view().snapshot();
  return state != nullptr ? state : node::snapshot_of({});
}

std::vector<const state::Quota*> quotas_by_name(const state::StateData& data) {
  std::vector<const state::Quota*> quotas;
  if (data.quotas == nullptr) return quotas;
  quotas.reserve(data.quotas->all.size());
  for (const state::Quota& quota : data.quotas->all) quotas.push_back(&quota);
  std::sort(quotas.begin(), quotas.end(), [](auto* a, auto* b) { return a->name < b->name; });
  return quotas;
}

// What the data groups have last announced.
std::vector<state::BudgetReport> reports_of_groups(Services& services) {
  std::vector<state::BudgetReport> reports;
  const node::Shards* shards = services.administration().shards();
  if (shards == nullptr || shards->map() == nullptr) return reports;
  for (const state::GroupRecord& group : shards->map()->groups) {
    if (group.id == state::control_group || group.slots.empty()) continue;
    reports.push_back(state::decode_budget_report(shards->group_status(group.id).budget)
                          .value_or(state::BudgetReport()));
  }
  return reports;
}

struct QuotaFigures {
  uint64_t used = 0, credit = 0;
  std::string_view status;
};

QuotaFigures figures_of_quota(const state::StateData& data, const state::Quota& quota,
                              const std::vector<state::BudgetReport>& groups) {
  uint64_t used = used_bytes(data, quota);
  uint64_t credit = footprint_of(data.keyspace, quota).at(data.feature_level) - used;
  bool counted = is_counted(data.keyspace, quota);
  for (const state::BudgetReport& group : groups) {
    const state::QuotaReport* there = group.quota(quota.name);
    counted = counted && there != nullptr && there->counted;
    if (there == nullptr) continue;
    used += there->own - there->reserved;
    credit += there->credit;
  }
  return {used, credit, used > quota.bytes_max ? "full" : counted ? "ok" : "counting"};
}

}  // namespace

Outcome run_coterie_change_limits(LocalCall& call) {
  Pipeline& pipeline = call.client.pipeline();
  if (pipeline.reads_under_way()) return Outcome::held;
  FunctionPlan plan{[&services = call.services](Reply answer) {
    services.tenants().follow_user_limits();
    return answer;
  }};
  pipeline.ask_log(*state::command_by_number(state::change_limits_number), 0, call.words.subspan(1),
                   std::make_unique<ReplyPlan>(std::move(plan)));
  pipeline.hold_what_follows();
  return Outcome::done;
}

// The list is replicated, so not even a restart would let its author in again.
Outcome run_coterie_setlimits(LocalCall& call) {
  const ClientInfo& info = call.client.info();
  const auto limit = state::changed_limit({}, call.words.subspan(3), feature_level_known);
  if (!limit) return call.refuse(limit.error().message);
  if (call.words[2] != info.user || limit->from.allows_remote(info.remote))
    return run_coterie_change_limits(call);
  return call.refuse(
      "ERR FROM would lock out this connection: add its address, or log in as another user");
}

Outcome run_coterie_order(LocalCall& call) {
  using enum ClientInfo::Order;
  ClientInfo& info = call.client.info();
  if (call.words.size() == 2) return call.bulk(info.has_order_per_group() ? "group" : "strict");
  constexpr std::pair<std::string_view, ClientInfo::Order> orders[] = {
      {"strict", strict}, {"group", per_group}, {"default", of_user}};
  for (const auto& [word, order] : orders) {
    if (call.words.size() != 3 || !same_word(call.words[2], word)) continue;
    info.order = order;
    return call.ok();
  }
  return call.refuse("ERR syntax error: the command is COTERIE ORDER [STRICT | GROUP | DEFAULT]");
}

Outcome run_coterie_quotas(LocalCall& call) {
  const node::StateSnapshot snapshot = state_with_limits(call.services);
  const state::StateData& data = snapshot->data();
  const std::vector<const state::Quota*> quotas = quotas_by_name(data);
  call.reply.array(quotas.size());
  const auto groups = reports_of_groups(call.services);
  for (const state::Quota* quota : quotas) {
    const QuotaFigures figures = figures_of_quota(data, *quota, groups);
    call.reply.map(6);
    reply_field(call.reply, "name", quota->name);
    reply_field(call.reply, "prefix", quota->prefix);
    call.reply.bulk("db");
    if (quota->db) {
      call.reply.integer(*quota->db);
    } else {
      call.reply.null();
    }
    reply_field(call.reply, "limit", quota->bytes_max);
    reply_field(call.reply, "used", figures.used);
    reply_field(call.reply, "status", figures.status);
  }
  return Outcome::done;
}

Outcome run_coterie_limits(LocalCall& call) {
  const auto limits = state_with_limits(call.services)->data().user_limits;
  call.reply.array(limits != nullptr ? limits->by_name.size() : 0);
  if (limits == nullptr) return Outcome::done;
  for (const auto& [user, limit] : limits->by_name) {
    call.reply.map(limit.order_per_group ? 6 : 5);
    reply_field(call.reply, "user", user);
    reply_field(call.reply, "connections", limit.connections_max);
    reply_field(call.reply, "rate", limit.request_rate);
    reply_field(call.reply, "from", limit.from.text());
    reply_field(call.reply, "connected", call.services.tenants().connections_of(user));
    if (limit.order_per_group) reply_field(call.reply, "order", "group");
  }
  return Outcome::done;
}

std::string limits_section(const NodeFacts& facts) {
  Services& services = facts.services;
  const Counters& counters = services.counters();
  const auto& clients = services.clients().all();
  const auto throttled = std::count_if(clients.begin(), clients.end(), [](const auto& one) {
    return is_throttled(one.second->info());
  });
  std::string text = fmt::format(
      "# Limits\r\nrefused_by_allow_list:{}\r\nrefused_by_connection_limit:{}\r\n"
      "rate_limit_waits:{}\r\nlogin_waits:{}\r\nthrottled_clients:{}\r\ntracked_addresses:{}\r\n",
      counters.refused_by_allow_list, counters.refused_by_connection_limit,
      counters.rate_limit_waits, counters.login_waits, throttled, services.tenants().addresses());
  const node::StateSnapshot snapshot = state_with_limits(services);
  const state::StateData& data = snapshot->data();
  const auto groups = reports_of_groups(services);
  for (const state::Quota* quota : quotas_by_name(data)) {
    const auto [used, credit, status] = figures_of_quota(data, *quota, groups);
    text += fmt::format("quota_{}:limit={},used={},status={}{}\r\n", quota->name, quota->bytes_max,
                        used, status, credit > 0 ? fmt::format(",credit={}", credit) : "");
  }
  return text;
}

}  // namespace coterie::server
