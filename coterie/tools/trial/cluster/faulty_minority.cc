// See faulty_minority.h.
#include "coterie/tools/trial/cluster/faulty_minority.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace coterie::trial {

namespace {
// Enough for several elections, but too short for a forgotten request to end by its timeout of 10 s.
constexpr Duration service_patience = seconds(7);
constexpr uint32_t probing_client = 1'300;
}  // namespace

void FaultyMinority::check(const std::vector<NodeId>& serving, const Await& await) {
  choose_nodes(serving);
  if (faulty_.empty()) return;
  if (random_.chance(0.4)) fault_ = static_cast<Fault>(1 + random_.below(3));
  const std::vector<Words> asked = requests();
  set_fault(true);
  // Some requests still go to the faulty leader. In other runs, none helps to wake the groups. A full disk does
  // nothing until it is noticed.
  const int64_t delay_ms = fault_ == Fault::full_disk ? 1'500 : random_.chance(0.5) ? 0 : 600;
  const Instant ask_at = simulation_.now() + milliseconds(delay_ms);
  const auto too_early = [&] {
    return simulation_.now() < ask_at ? std::optional<std::string>("time stands") : std::nullopt;
  };
  if (!await(too_early, service_patience)) return;
  for (const NodeId node : serving) {
    if (!faulty_.contains(node)) ask(node, asked);
  }
  constexpr std::string_view names[] = {"is frozen", "is cut off", "is dead", "has a full disk"};
  if (!await([&] { return unserved(names[static_cast<size_t>(fault_)]); }, service_patience))
    return;
  set_fault(false);
  for (const NodeId node : faulty_) {
    if (std::ranges::count(serving, node) > 0) ask(node, asked);
  }
  await([this] { return unserved("goes on"); }, service_patience);
}

void FaultyMinority::set_fault(bool is_on) {
  if (fault_ == Fault::cut) return is_on ? simulation_.partition(faulty_) : simulation_.heal();
  for (const NodeId node : faulty_) {
    sim::SimDisk& disk = simulation_.disk(node);
    if (fault_ == Fault::freeze) {
      is_on ? simulation_.pause(node) : simulation_.unpause(node);
    } else if (fault_ == Fault::death) {
      is_on ? simulation_.crash(node) : simulation_.start(node);
    } else {
      disk.set_capacity(is_on ? disk.used_bytes() : sim::DiskOptions().capacity_bytes);
    }
  }
}

bool FaultyMinority::keeps_majority(GroupId group) const {
  const std::optional<NodeId> leader = groups_.leader_of(group);
  if (!leader) return false;
  const raft::Membership& all = groups_.replica(*leader, group)->raft().membership();
  const auto awake = std::ranges::count_if(all.members, [this](const raft::Member& member) {
    return member.voter && !faulty_.contains(member.node);
  });
  return static_cast<size_t>(awake) >= all.majority();
}

void FaultyMinority::choose_nodes(const std::vector<NodeId>& serving) {
  const NodeId leader = groups_.some_leader(random_.next()).value_or(serving[0]);
  const NodeId other = random_.chance(0.5) ? serving[random_.below(serving.size())] : leader;
  for (const NodeId node : {leader, other}) {
    if (faulty_.insert(node).second && !keeps_majority(state::control_group)) faulty_.erase(node);
  }
}

// DEL is a write that no limit on memory refuses. But no full disk does either.
auto FaultyMinority::requests() const -> std::vector<Words> {
  std::vector<Words> all;
  Words keys;
  for (const auto& [group, key] : groups_.key_of_each_group()) {
    if (keeps_majority(group)) keys.push_back(key);
  }
  for (const std::string& key : keys) {
    if (fault_ == Fault::full_disk) all.push_back({"SET", key, "1"});
  }
  for (const char* command : {"EXISTS", "DEL"}) {
    for (const std::string& key : keys) all.push_back({command, key});
    if (keys.size() < 2) continue;
    Words& across = all.emplace_back(keys);
    across.insert(across.begin(), command);
  }
  return all;
}

void FaultyMinority::ask(NodeId node, const std::vector<Words>& requests) {
  for (const Words& words : requests) {
    probes_.push_back({{simulation_, probing_client, {node}, random_.next()}, words});
    insist(probes_.back());
  }
}

void FaultyMinority::insist(Probe& probe) {
  const auto done = [this, &probe](const workload::Answer& answer) {
    probe.is_served =
        answer.value && (!answer.value->is_error() || answer.value->text.starts_with("OOM"));
    if (probe.is_served) return;
    if (answer.value) probe.last_answer = answer.value->text;
    simulation_.after(milliseconds(50), [this, &probe] { insist(probe); });
  };
  probe.client.command({{}, {}, probe.words, service_patience * 2}, done);
}

std::optional<std::string> FaultyMinority::unserved(std::string_view situation) const {
  const auto waiting = std::ranges::find(probes_, false, &Probe::is_served);
  if (waiting == probes_.end()) return {};
  return fmt::format("a minority (node {}) {}, and after {} s {} at node {} has got: {}",
                     fmt::join(faulty_, ", "), situation, service_patience.ms() / 1'000,
                     fmt::join(waiting->words, " "), waiting->client.at(), waiting->last_answer);
}

}  // namespace coterie::trial
