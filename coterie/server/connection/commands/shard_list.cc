// See shard_list.h.
#include "coterie/server/connection/commands/shard_list.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/sharding/prefix_changes.h"

namespace coterie::server {

namespace {

// A slot is busy if it has a twentieth of its group's load.
std::string load_fields_json(const state::GroupRecord& group, const node::SlotLoads& loads) {
  constexpr double busy_share = 0.05, busy_rate_min = 10;
  std::vector<uint16_t> busy;
  double total = 0;
  for (const state::SlotRange& range : group.slots) {
    for (uint16_t slot = range.first; slot <= range.last && slot < loads.size(); ++slot) {
      total += loads[slot];
      if (loads[slot] >= busy_rate_min) busy.push_back(slot);
    }
  }
  std::erase_if(busy, [&](uint16_t slot) { return loads[slot] < total * busy_share; });
  std::ranges::stable_sort(busy, std::greater(), [&](uint16_t slot) { return loads[slot]; });
  std::vector<std::string> listed;
  listed.reserve(busy.size());
  for (const uint16_t slot : busy)
    listed.push_back(fmt::format(R"({{"slot":{},"load":{:.0f}}})", slot, loads[slot]));
  return fmt::format(R"("load":{:.0f},"busy_slots":[{}])", total, fmt::join(listed, ","));
}

std::string prefixes_json(const state::ShardMap& map, const state::StateData& control) {
  const std::vector<GroupId> owners = state::slot_owners(map);
  const std::vector<state::PrefixWork> work = state::prefix_work(control);
  const bool is_sharded = map.version != 0;
  std::vector<std::string> listed;
  const auto list = [&](const std::string& prefix, std::string_view stage) {
    const uint16_t slot = state::key_slot(prefix);
    listed.push_back(fmt::format(R"({{"prefix":{},"slot":{},"group":{},"state":"{}"}})",
                                 json_quoted(readable(prefix, 4 * state::prefix_bytes_max)), slot,
                                 owners[slot], stage));
  };
  for (const std::string& prefix : state::wanted_prefixes(control)) {
    const bool is_whole = std::ranges::count(work, prefix, &state::PrefixWork::prefix) == 0;
    list(prefix, !is_sharded ? "waiting" : is_whole ? "active" : "adding");
  }
  for (const state::PrefixWork& one : work) {
    if (!one.adds && is_sharded) list(one.prefix, "dropping");
  }
  return fmt::format("[{}]", fmt::join(listed, ","));
}

std::string json_texts(const std::vector<std::string>& texts) {
  std::string list;
  for (const std::string& text : texts) list += (list.empty() ? "" : ",") + json_quoted(text);
  return "[" + list + "]";
}

uint64_t slots_in(const state::SlotRanges& ranges) { return state::slot_set_of(ranges).count(); }

std::string shard_group_json(const state::GroupRecord& group, const node::GroupStatus& status,
                             const node::SlotLoads& loads) {
  return fmt::format(
      R"({{"id":{},"slots":"{}","slot_count":{},"planned_slot_count":{},"nodes":[{}],"members":[{}],)"
      R"("leader":{},"copies":{},"zones":{},"pinned_only":{},"leaving":{},"keys":{},"bytes":{},)"
      R"("limit_bytes":{},"locks":{},"unreachable":[{}],{}{}}})",
      group.id, state::slot_ranges_text(group.slots), slots_in(group.slots),
      slots_in(group.planned), fmt::join(group.nodes, ","), fmt::join(group.members, ","),
      status.leader ? std::to_string(status.leader.value) : "null", group.copies,
      json_texts(group.zones), group.pinned_only, group.leaving, status.keys, status.bytes,
      status.limit_bytes, status.locks, fmt::join(status.unreachable, ","),
      group.witness ? fmt::format(R"("witness":{},)", group.witness) : "",
      load_fields_json(group, loads));
}

std::string move_reports_json(const std::vector<node::MoveReport>& reports) {
  std::vector<std::string> all;
  all.reserve(reports.size());
  for (const node::MoveReport& one : reports) {
    all.push_back(fmt::format(
        R"({{"from":{},"to":{},"slot_count":{},"keys":{},"bytes":{},"longest_pause_ms":{},"error":{}}})",
        one.from, one.to, one.slots, one.keys, one.sent_bytes, (one.longest_pause_us + 999) / 1'000,
        one.error.empty() ? "null" : json_quoted(one.error)));
  }
  return fmt::format("[{}]", fmt::join(all, ","));
}

}  // namespace

std::string shards_json(const node::Shards& shards, const node::NodeStatus& status,
                        const state::StateData& control) {
  const state::ShardMap unsharded = state::unsharded_map();
  const state::ShardMap& map = shards.map() == nullptr ? unsharded : *shards.map();
  std::vector<std::string> groups, moves, pins;
  const node::SlotLoads loads = shards.loads();
  for (const state::GroupRecord& group : map.groups) {
    if (group.id != state::control_group)
      groups.push_back(shard_group_json(group, shards.group_status(group.id), loads));
  }
  uint64_t slots_left = 0;
  for (const state::SlotMove& move : map.moves) {
    slots_left += slots_in(move.slots);
    moves.push_back(fmt::format(R"({{"from":{},"to":{},"slots":"{}","slot_count":{}}})", move.from,
                                move.to, state::slot_ranges_text(move.slots),
                                slots_in(move.slots)));
  }
  pins.reserve(map.pins.size());
  for (const state::Pin& pin : map.pins) {
    pins.push_back(fmt::format(R"({{"tag":{},"slot":{},"group":{}}})",
                               json_quoted(readable(pin.tag)), state::key_slot("{" + pin.tag + "}"),
                               pin.group));
  }
  const node::ShardWork work = shards.work();
  return fmt::format(
      R"({{"sharded":{},"version":{},"settled":{},"control":{{"id":1,"slot_count":{},"leader":{},)"
      R"("keys":{},"bytes":{}}},"groups":[{}],"moves":[{}],"slots_left":{},"slots_planned":{},)"
      R"("moved":{},"prefixes":{},)"
      R"("pins":[{}],"rate":{},"replace_after":{},"vacated":[{}],"cause":{},"pending":{},"problems":{}}})",
      shards.map() != nullptr, map.version, work.settled(), slots_in(map.groups.front().slots),
      status.leader ? std::to_string(status.leader.value) : "null",
      shards.group_status(state::control_group).keys,
      shards.group_status(state::control_group).bytes, fmt::join(groups, ","),
      fmt::join(moves, ","), slots_left, map.slots_planned, move_reports_json(work.moves),
      prefixes_json(map, control), fmt::join(pins, ","), map.move_bytes_per_second,
      map.replace_after_seconds, fmt::join(map.vacated, ","), json_quoted(map.cause),
      json_texts(work.pending), json_texts(work.problems));
}

}  // namespace coterie::server
