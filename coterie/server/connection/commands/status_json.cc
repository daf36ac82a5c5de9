// See status_json.h.
#include "coterie/server/connection/commands/status_json.h"

#include <algorithm>
#include <set>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "coterie/server/node/messages/shard_health.h"
#include "coterie/server/node/messages/shards.h"

namespace coterie::server {

namespace {

boost::json::value node_or_null(NodeId node) {
  if (!node) return nullptr;
  return node.value;
}

// Only what is in use.
void add_zone(const node::MemberStatus& member, boost::json::object& out) {
  if (!member.zone.empty()) out["zone"] = member.zone;
  if (member.draining) out["draining"] = true;
  if (member.frame_bytes == 0) return;
  out["frame_bytes"] = member.frame_bytes;
  out["frame_bytes_sent"] = member.frame_bytes_sent;
}

void add_latency(const node::MemberStatus& member, boost::json::object& out) {
  if (member.round_trip.ns > 0) out["round_trip_us"] = member.round_trip.ns / 1'000;
  if (member.slow) out["slow"] = true;
}

// Only as far as it is known.
void add_protection(const ProtectionBoard* board, NodeId node, boost::json::object& out) {
  if (board == nullptr || !board->all().contains(node)) return;
  boost::json::object& protection = out["protection"].emplace_object();
  for (const auto& [safeguard, has] : board->all().at(node))
    protection[words_of(safeguard).key] = has;
}

boost::json::object member_json(const node::MemberStatus& member) {
  return {{"id", member.node.value},
          {"peer", member.peer_address},
          {"resp", member.resp_address},
          {"http", member.http_address},
          {"voter", member.voter},
          {"connected", member.connected},
          {"eventual_commands", member.eventual_commands},
          {"feature_level_max", member.feature_level_max},
          {"match", member.match.value}};
}

boost::json::object eventual_json(const node::EventualStatus& eventual) {
  return {{"commands", eventual.commands},
          {"bytes", eventual.bytes},
          {"oldest_ms", eventual.oldest ? eventual.oldest->ms : 0},
          {"accepted", eventual.accepted},
          {"failed", eventual.failed},
          {"waits_for", eventual.waits_for}};
}

boost::json::array digests_json(const std::vector<node::GroupDigest>& digests) {
  boost::json::array out;
  for (const node::GroupDigest& one : digests) {
    out.push_back(boost::json::object{{"group", one.group.value},
                                      {"identity", one.identity.text()},
                                      {"applied", one.applied.value},
                                      {"state_digest", fmt::format("{:016x}", one.digest)}});
  }
  return out;
}

boost::json::object drained_node_json(const node::MemberStatus& member) {
  boost::json::object out{{"id", member.node.value},
                          {"zone", member.zone},
                          {"reachable", member.connected && !member.silent},
                          {"old_clients", nullptr},
                          {"new_clients", nullptr}};
  if (member.drain) {
    out["old_clients"] = member.drain->old_clients;
    out["new_clients"] = member.drain->new_clients;
  }
  return out;
}

// A majority of all nodes says nothing about the few that hold a data group.
void add_drained_groups(const node::NodeStatus& status, const node::Shards& shards,
                        boost::json::object& out) {
  std::set<NodeId> drained, left;
  for (const node::MemberStatus& member : status.members) {
    if (member.draining) drained.insert(member.node);
    if (member.healthy && !member.draining) left.insert(member.node);
  }
  boost::json::array led, at_risk;
  for (const state::GroupRecord& group : shards.map()->groups) {
    const auto holds = [&](const std::set<NodeId>& nodes) {
      return static_cast<size_t>(
          std::ranges::count_if(group.members, [&](NodeId id) { return nodes.contains(id); }));
    };
    if (holds(drained) == 0) continue;
    if (holds(left) <= group.members.size() / 2) at_risk.emplace_back(group.id.value);
    if (holds(left) > 0 && drained.contains(shards.group_status(group.id).leader))
      led.emplace_back(group.id.value);
  }
  if (!at_risk.empty()) out["majority_left"] = false;
  out["groups_without_majority"] = std::move(at_risk);
  out["groups_led"] = std::move(led);
}

void add_standby_and_jobs(const node::NodeStatus& status, boost::json::object& out) {
  if (const auto& standby = status.standby) {
    out["standby"] = {{"primary", standby->primary},
                      {"until_ms", standby->until.value_or(WallTime{}).ms},
                      {"consistent", standby->is_consistent},
                      {"fenced", standby->is_fenced}};
  }
  if (status.copied_until) out["copied_until_ms"] = status.copied_until->ms;
  boost::json::object jobs;
  for (const node::JobStatus& job : status.jobs)
    jobs[job.name] = {{"node", job.node.value}, {"problem", job.problem}};
  if (!jobs.empty()) out["jobs"] = std::move(jobs);
}

}  // namespace

std::string status_json(const node::NodeStatus& status, const node::Shards* shards,
                        const ProtectionBoard* protections, bool at_cluster_port) {
  boost::json::array members;
  const node::MemberStatus* own = nullptr;
  for (const node::MemberStatus& member : status.members) {
    members.push_back(member_json(member));
    add_zone(member, members.back().as_object());
    add_latency(member, members.back().as_object());
    add_protection(protections, member.node, members.back().as_object());
    if (status.roster_version != 0)
      members.back().as_object()["read_replica"] = member.read_replica;
    if (member.standby) members.back().as_object()["standby"] = true;
    if (member.witness) members.back().as_object()["witness"] = true;
    if (member.node == status.node) own = &member;
  }
  boost::json::object out{
      {"id", status.node.value},
      {"pid", status.process_id},
      {"alive", true},
      {"role", status.role},
      {"leader", node_or_null(status.leader)},
      {"term", status.term.value},
      {"commit", status.commit.value},
      {"applied", status.applied.value},
      {"last", status.last.value},
      {"resp", own == nullptr ? "" : own->resp_address},
      {"http", own == nullptr ? "" : own->http_address},
      {"keys", status.keys},
      {"cluster", status.cluster},
      {"replica", status.replica},
      {"first", status.first.value},
      {"snapshot", status.snapshot.value},
      {"log_bytes", status.log_bytes},
      {"memory_bytes", status.memory.allocated_bytes},
      {"resident_bytes", status.memory.resident_bytes},
      {"data_bytes", status.data_bytes},
      {"recent_sync_ms", status.recent_sync_ms},
      {"disk_full", status.disk_full},
      {"ready", status.ready},
      {"not_ready_reason", status.not_ready_reason},
      {"fingerprint", fmt::format("{:016x}", status.fingerprint)},
      {"agreed_at", status.agreed_at.value},
      {"divergence", status.divergence},
      {"feature_level", status.feature_level.in_force},
      {"feature_level_known", status.feature_level.known},
      {"feature_level_held_at", status.feature_level.held_at},
      {"eventual", eventual_json(status.eventual)},
      {"members", std::move(members)},
  };
  if (own != nullptr) add_zone(*own, out);
  add_protection(protections, status.node, out);
  if (at_cluster_port) out["at_cluster_port"] = true;
  if (status.log_time.ms > 0) out["log_time_ms"] = status.log_time.ms;
  if (status.import_silent_ms) out["import_silent_ms"] = *status.import_silent_ms;
  add_standby_and_jobs(status, out);
  if (!status.preferred_zone.empty()) out["preferred_zone"] = status.preferred_zone;
  if (status.state_digest) out["state_digest"] = fmt::format("{:016x}", *status.state_digest);
  if (!status.group_digests.empty()) out["group_digests"] = digests_json(status.group_digests);
  if (const auto health = shards == nullptr ? nullptr : shards->health()) {
    boost::system::error_code error;
    out["shards"] = boost::json::parse(node::shard_health_json(*health), error);
  }
  return boost::json::serialize(out);
}

std::string drains_json(const node::NodeStatus& status, const state::Drains& drains, NodeId leader,
                        const node::Shards* shards) {
  boost::json::array targets, nodes;
  for (const auto& [target, grace] : drains.grace_seconds) {
    if (drains.cluster == status.cluster) targets.emplace_back(target);
  }
  size_t voters = 0, voters_left = 0;
  for (const node::MemberStatus& member : status.members) {
    if (member.draining) nodes.push_back(drained_node_json(member));
    voters += member.voter ? 1 : 0;
    voters_left += member.voter && member.healthy && !member.draining ? 1 : 0;
  }
  boost::json::object out{
      {"drained", std::move(targets)},  {"nodes", std::move(nodes)},
      {"leader", node_or_null(leader)}, {"voters", voters},
      {"voters_left", voters_left},     {"majority_left", voters_left > voters / 2}};
  if (shards != nullptr && shards->map() != nullptr) add_drained_groups(status, *shards, out);
  return boost::json::serialize(out);
}

}  // namespace coterie::server
