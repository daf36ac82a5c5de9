// See shard_health.h.
#include "coterie/server/node/messages/shard_health.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/sharding/budget_report.h"

namespace coterie::node {

namespace {

template <class Items, class Write>
std::string health_list(const Items& items, Write write) {
  std::string text;
  for (const auto& item : items) text += (text.empty() ? "" : ",") + write(item);
  return "[" + text + "]";
}

std::string health_text(const std::string& text) { return json_quoted(readable(text, 500)); }
std::string health_node(NodeId node) { return std::to_string(node.value); }

std::string health_range(const state::SlotRange& range) {
  return fmt::format("[{},{}]", range.first, range.last);
}

std::string_view memory_level_name(uint8_t level) {
  return level == 0 ? "ok" : level == 1 ? "nearly_full" : "full";
}

std::string group_health_json(const GroupHealth& group) {
  const state::GroupRecord& record = group.record;
  const GroupStatus& status = group.status;
  return fmt::format(
      R"({{"id":{},"leader":{},"here":{},"slots":{},"slot_ranges":{},)"
      R"("members":{},"unreachable":{},"copies":{},)"
      R"("copies_up":{},"zones":{},"pinned_only":{},"leaving":{},"keys":{},"bytes":{},)"
      R"("limit_bytes":{},"memory_level":"{}","disks_full":{},"locks":{},"oldest_lock_ms":{},)"
      R"("mismatches":{}}})",
      record.id, status.leader ? health_node(status.leader) : "null", group.is_here, group.slots,
      health_list(record.slots, health_range), health_list(record.members, health_node),
      health_list(status.unreachable, health_node), record.copies, group.copies_up(),
      health_list(record.zones, health_text), record.pinned_only, record.leaving, status.keys,
      status.bytes, status.limit_bytes, memory_level_name(status.memory_level), status.disks_full,
      status.locks, status.oldest_lock_ms, status.mismatches);
}

std::string move_health_json(const MoveHealth& move) {
  return fmt::format(R"({{"from":{},"to":{},"slots":{},"stalled_ms":{},"error":{}}})", move.from,
                     move.to, move.slots, move.stalled.ms(), health_text(move.error));
}

// It is maxmemory, or the size at which a node is full if all groups grow in proportion.
uint64_t shared_limit_bytes(const std::vector<GroupHealth>& groups) {
  uint64_t maxmemory = 0, surveyed = 0;
  double fullest = 0;
  bool has_two_limits = false;
  for (const GroupHealth& group : groups) {
    const auto report = state::decode_budget_report(group.status.budget);
    if (!report) continue;
    maxmemory = std::max(maxmemory, report->maxmemory);
    const state::BudgetShare& node = report->budget.shares.node;
    if (node.limit == 0) continue;
    has_two_limits |= report->has_two_limits;
    surveyed += node.base + report->beside_ceiling;
    fullest = std::max(
        fullest, static_cast<double>(node.base + node.elsewhere) / static_cast<double>(node.limit));
  }
  if (fullest == 0 || (maxmemory > 0 && !has_two_limits)) return maxmemory;
  const auto of_nodes = static_cast<uint64_t>(static_cast<double>(surveyed) / fullest);
  return has_two_limits ? std::min(maxmemory, of_nodes) : of_nodes;
}

}  // namespace

uint64_t GroupHealth::copies_up() const {
  if (!status.leader) return 0;
  return static_cast<uint64_t>(std::ranges::count_if(status.voters, [this](NodeId voter) {
    return voter != record.witness && std::ranges::count(status.unreachable, voter) == 0;
  }));
}

uint8_t ShardHealth::memory_level() const {
  uint8_t level = 0;
  for (const GroupHealth& group : groups) level = std::max(level, group.status.memory_level);
  return level;
}

double ShardHealth::fullest_share() const {
  if (const uint64_t limit = shared_limit_bytes(groups); limit > 0) {
    uint64_t counted = 0;
    for (const GroupHealth& group : groups) counted += group.status.counted_bytes();
    return static_cast<double>(counted) / static_cast<double>(limit);
  }
  double share = 0;
  for (const GroupHealth& group : groups) {
    if (group.status.limit_bytes == 0) continue;
    share = std::max(share, static_cast<double>(group.status.counted_bytes()) /
                                static_cast<double>(group.status.limit_bytes));
  }
  return share;
}

uint64_t ShardHealth::credit_bytes() const {
  uint64_t bytes = 0;
  for (const GroupHealth& group : groups) bytes += group.status.credit_bytes;
  return bytes;
}

uint64_t ShardHealth::limit_bytes() const {
  if (const uint64_t limit = shared_limit_bytes(groups); limit > 0) return limit;
  uint64_t bytes = 0;
  for (const GroupHealth& group : groups) {
    if (group.slots == 0) continue;
    if (group.status.limit_bytes == 0) return 0;
    bytes += group.status.limit_bytes;
  }
  return bytes;
}

std::string shard_health_json(const ShardHealth& health) {
  return fmt::format(
      R"({{"version":{},"settled":{},"pending":{},"problems":{},"groups":{},"moves":{}}})",
      health.version, health.settled(), health_list(health.pending, health_text),
      health_list(health.problems, health_text), health_list(health.groups, group_health_json),
      health_list(health.moves, move_health_json));
}

std::string shard_health_info(const ShardHealth& health) {
  uint64_t moving = 0;
  for (const MoveHealth& move : health.moves) moving += move.slots;
  const RouterCounters& counts = health.routing;
  std::string text = fmt::format(
      "shard_map_version:{}\r\nshard_groups:{}\r\nshard_settled:{:d}\r\nshard_slots_to_move:{}\r\n"
      "shard_bytes_on_node:{}\r\nshard_routed_commands:{}\r\nshard_redirected_commands:{}\r\n"
      "shard_transactions:{}\r\nshard_transaction_restarts:{}\r\n"
      "shard_transaction_escalations:{}\r\nshard_transactions_resolved:{}\r\n"
      "shard_fetched_bytes:{}\r\n",
      health.version, health.groups.size() - 1, health.settled(), moving, health.own_bytes,
      counts.routed, counts.redirected, counts.transactions, counts.restarts, counts.escalations,
      counts.resolved, counts.fetched_bytes);
  text += fmt::format("shard_reads:{}\r\nshard_read_rounds:{}\r\nshard_locking_reads:{}\r\n",
                      counts.reads, counts.read_fanouts, counts.locking_reads);
  for (const GroupHealth& group : health.groups) {
    const GroupStatus& status = group.status;
    text += fmt::format(
        "group{}:leader={},here={:d},slots={},copies={},copies_up={},keys={},bytes={},"
        "limit_bytes={},locks={},oldest_lock_ms={},mismatches={}\r\n",
        group.record.id, status.leader, group.is_here, group.slots, group.record.copies,
        group.copies_up(), status.keys, status.bytes, status.limit_bytes, status.locks,
        status.oldest_lock_ms, status.mismatches);
  }
  return text;
}

}  // namespace coterie::node
