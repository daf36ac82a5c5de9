// See frozen_minority.h.
#include "coterie/tools/trial/cluster/frozen_minority.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace coterie::trial {

namespace {
// Enough for several elections, but too short for a forgotten request to end by its timeout of 10 s.
constexpr Duration service_patience = seconds(7);
constexpr uint32_t probing_client = 1'300;
}  // namespace

void FrozenMinority::check(const std::vector<NodeId>& serving, const Await& await) {
  choose_nodes(serving);
  if (frozen_.empty()) return;
  const std::vector<Words> asked = requests();
  for (const NodeId node : frozen_) simulation_.pause(node);
  // Some requests still go to the frozen leader. In other runs, none helps to wake the groups.
  const Instant ask_at = simulation_.now() + milliseconds(random_.chance(0.5) ? 0 : 600);
  const auto too_early = [&] {
    return simulation_.now() < ask_at ? std::optional<std::string>("time stands") : std::nullopt;
  };
  if (!await(too_early, service_patience)) return;
  for (const NodeId node : serving) {
    if (!frozen_.contains(node)) ask(node, asked);
  }
  if (!await([this] { return unserved("is frozen"); }, service_patience)) return;
  for (const NodeId node : frozen_) {
    simulation_.unpause(node);
    if (std::ranges::count(serving, node) > 0) ask(node, asked);
  }
  await([this] { return unserved("goes on"); }, service_patience);
}

bool FrozenMinority::keeps_majority(GroupId group) const {
  const std::optional<NodeId> leader = groups_.leader_of(group);
  if (!leader) return false;
  const raft::Membership& all = groups_.replica(*leader, group)->raft().membership();
  const auto awake = std::ranges::count_if(all.members, [this](const raft::Member& member) {
    return member.voter && !frozen_.contains(member.node);
  });
  return static_cast<size_t>(awake) >= all.majority();
}

void FrozenMinority::choose_nodes(const std::vector<NodeId>& serving) {
  const NodeId leader = groups_.some_leader(random_.next()).value_or(serving[0]);
  const NodeId other = random_.chance(0.5) ? serving[random_.below(serving.size())] : leader;
  for (const NodeId node : {leader, other}) {
    if (frozen_.insert(node).second && !keeps_majority(state::control_group)) frozen_.erase(node);
  }
}

// DEL is a write that no limit on memory refuses.
auto FrozenMinority::requests() const -> std::vector<Words> {
  std::vector<Words> all;
  Words keys;
  for (const auto& [group, key] : groups_.key_of_each_group()) {
    if (keeps_majority(group)) keys.push_back(key);
  }
  for (const char* command : {"EXISTS", "DEL"}) {
    for (const std::string& key : keys) all.push_back({command, key});
    if (keys.size() < 2) continue;
    Words& across = all.emplace_back(keys);
    across.insert(across.begin(), command);
  }
  return all;
}

void FrozenMinority::ask(NodeId node, const std::vector<Words>& requests) {
  for (const Words& words : requests) {
    probes_.push_back({{simulation_, probing_client, {node}, random_.next()}, words});
    insist(probes_.back());
  }
}

void FrozenMinority::insist(Probe& probe) {
  const auto done = [this, &probe](const workload::Answer& answer) {
    probe.is_served = answer.value && !answer.value->is_error();
    if (probe.is_served) return;
    if (answer.value) probe.last_answer = answer.value->text;
    simulation_.after(milliseconds(50), [this, &probe] { insist(probe); });
  };
  probe.client.command({{}, {}, probe.words, service_patience * 2}, done);
}

std::optional<std::string> FrozenMinority::unserved(std::string_view situation) const {
  const auto waiting = std::ranges::find(probes_, false, &Probe::is_served);
  if (waiting == probes_.end()) return {};
  return fmt::format("a minority (node {}) {}, and after {} s {} at node {} has got: {}",
                     fmt::join(frozen_, ", "), situation, service_patience.ms() / 1'000,
                     fmt::join(waiting->words, " "), waiting->client.at(), waiting->last_answer);
}

}  // namespace coterie::trial
