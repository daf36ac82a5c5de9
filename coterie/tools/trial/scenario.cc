// Writes scenarios. See scenario.h; scenario_read.cc reads them.
#include "coterie/tools/trial/scenario.h"

#include <algorithm>
#include <ranges>
#include <vector>

#include <fmt/format.h>

#include "coterie/tools/checker/timeline.h"
#include "coterie/tools/trial/plan/scenario_syntax.h"

namespace coterie::trial {

namespace {

// Numbers of a set as ranges: 1-3,5.
std::string ranges_of(const std::set<uint64_t>& numbers) {
  std::string text;
  for (auto it = numbers.begin(); it != numbers.end();) {
    const uint64_t first = *it;
    uint64_t last = first;
    while (++it != numbers.end() && *it == last + 1) last = *it;
    text += fmt::format("{}{}", text.empty() ? "" : ",", first);
    if (last != first) text += fmt::format("-{}", last);
  }
  return text;
}

std::string client_line(uint32_t number, const PlannedClient& client) {
  std::string line = fmt::format(
      "client {} {}", number,
      client.across ? shard_client_name(*client.across) : workload::kind_name(client.kind));
  if (client.hurry_permille != 0) line += fmt::format(" hurry {}", client.hurry_permille);
  if (client.shares) line += fmt::format(" shares {}", *client.shares);
  if (!client.held.empty()) return line + "\n";
  if (client.conversations_max != UINT64_MAX)
    line += fmt::format(" at-most {}", client.conversations_max);
  const std::set<uint64_t> left_out(client.left_out.begin(),
                                    client.left_out.upper_bound(client.conversations_max));
  if (!left_out.empty()) line += " without " + ranges_of(left_out);
  return line + "\n";
}

std::string held_line(uint32_t client, uint64_t conversation, const PlannedConversation& held) {
  std::string line =
      fmt::format("at {} client {} holds {}", write_ms(held.at), client, conversation);
  if (held.node) line += fmt::format(" node {}", held.node);
  return line;
}

// The lines that begin with a time, in their order.
std::vector<std::string> timed_lines(const Plan& plan) {
  std::vector<std::pair<Duration, std::string>> timed;
  timed.reserve(plan.faults.size());
  for (const PlannedFault& fault : plan.faults) timed.emplace_back(fault.at, describe(fault));
  for (const PlannedChange& change : plan.changes) timed.emplace_back(change.at, describe(change));
  for (const PlannedShardChange& change : plan.shard_changes)
    timed.emplace_back(change.at, describe(change));
  for (const auto& [number, client] : plan.clients) {
    for (const auto& [conversation, held] : client.held)
      timed.emplace_back(held.at, held_line(number, conversation, held));
  }
  std::ranges::stable_sort(timed, {}, &std::pair<Duration, std::string>::first);
  return timed | std::views::values | std::ranges::to<std::vector>();
}

}  // namespace

Remarks remarks_of(const Plan& plan, const Decisions& decisions) {
  Remarks remarks;
  for (const Decided& decided : decisions.faults) {
    if (!decided.about.empty() && decided.of == decided.single)
      remarks[describe(decided.single)] = decided.about;
  }
  for (const Begun& begun : decisions.conversations) {
    const auto client = plan.clients.find(begun.client);
    if (client == plan.clients.end()) continue;
    const auto held = client->second.held.find(begun.number);
    if (held != client->second.held.end())
      remarks[held_line(begun.client, begun.number, held->second)] = begun.words;
  }
  return remarks;
}

std::string write_scenario(const Scenario& scenario, const Remarks& remarks) {
  const Plan& plan = scenario.plan;
  std::string text;
  for (size_t start = 0; start < scenario.comment.size();) {
    const size_t end = std::min(scenario.comment.find('\n', start), scenario.comment.size());
    text += "# " + checker::printable(scenario.comment.substr(start, end - start)) + "\n";
    start = end + 1;
  }
  if (!scenario.mutant.empty()) text += "mutant " + scenario.mutant + "\n";
  text += fmt::format("expect {}\n", failure_word(scenario.expected));
  text += fmt::format("seed {}\nnodes {}\nduration {}\n", plan.seed, plan.nodes,
                      write_ms(plan.duration));
  if (plan.spares != 0) text += fmt::format("spares {}\n", plan.spares);
  if (plan.shards != 0) text += fmt::format("shards {}\n", plan.shards);
  if (plan.pause_us != Plan().pause_us) text += fmt::format("pause {}us\n", plan.pause_us);
  text += fmt::format("keys {}\n", plan.keys);
  if (plan.restricted != 0) text += fmt::format("restricted {}\n", plan.restricted);
  if (plan.recipes != 0) text += fmt::format("recipes {}\n", plan.recipes);
  if (plan.feeds != 0) text += fmt::format("feeds {}\n", plan.feeds);
  if (plan.eventual != 0) text += fmt::format("eventual {}\n", plan.eventual);
  if (plan.value_bytes != 0) text += fmt::format("value-bytes {}\n", plan.value_bytes);
  text +=
      fmt::format("early {}\nfreeze {}\n", plan.early ? "yes" : "no", plan.freeze ? "yes" : "no");
  for (const auto& [name, member] : plan_switches) {
    if (plan.*member) text += fmt::format("{} yes\n", name);
  }
  if (plan.frozen_ms != 0) text += fmt::format("frozen {}ms\n", plan.frozen_ms);
  for_each_knob(plan.knobs, [&](std::string_view name, uint64_t value) {
    if (value != 0) text += fmt::format("knob {} {}\n", name, value);
  });
  for (const auto& [number, client] : plan.clients) text += client_line(number, client);
  for (const std::string& line : timed_lines(plan)) {
    const auto remark = remarks.find(line);
    text +=
        line + (remark == remarks.end() ? "" : "  # " + checker::printable(remark->second)) + "\n";
  }
  return text;
}

}  // namespace coterie::trial
