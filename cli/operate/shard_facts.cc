// See shard_facts.h.
#include "cli/operate/shard_facts.h"

#include <algorithm>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/operate/json_fields.h"
#include "coterie/base/text/readable.h"

namespace coterie::cli {

namespace {

// These throw for a reply of another form.
Duration reported_time(const boost::json::value& ms) {
  constexpr uint64_t century_ms = uint64_t{36'500} * 86'400'000;
  return milliseconds(static_cast<int64_t>(std::min(json_count(ms), century_ms)));
}

std::string reported_text(const boost::json::value& value) {
  return readable(std::string_view(value.as_string()), 1'000);
}

GroupReport reported_group(const boost::json::value& json) {
  return {.id = json_count(json.at("id")),
          .leader = json_count(json.at("leader")),
          .slots = json_count(json.at("slots")),
          .copies = json_count(json.at("copies")),
          .copies_up = json_count(json.at("copies_up")),
          .members = json_list(json.at("members"), json_count),
          .zones = json_list(json.at("zones"), reported_text),
          .pinned_only = json.at("pinned_only").as_bool(),
          .leaving = json.at("leaving").as_bool(),
          .disks_full = json.at("disks_full").as_bool(),
          .bytes = json_count(json.at("bytes")),
          .limit_bytes = json_count(json.at("limit_bytes")),
          .memory_level = reported_text(json.at("memory_level")),
          .oldest_lock = reported_time(json.at("oldest_lock_ms")),
          .mismatches = json_count(json.at("mismatches"))};
}

MoveInReport reported_move(const boost::json::value& json) {
  return {json_count(json.at("from")), json_count(json.at("to")), json_count(json.at("slots")),
          reported_time(json.at("stalled_ms")), reported_text(json.at("error"))};
}

}  // namespace

std::vector<std::string> ShardFacts::troubles() const {
  std::vector<std::string> found;
  for (const GroupReport& group : groups) {
    if (group.mismatches > 0)
      found.push_back(fmt::format("group {} has mismatches: run `coterie doctor`", group.id));
    if (group.is_control() || group.members.empty()) continue;
    if (group.leader == 0) {
      found.push_back(fmt::format("group {} has no leader", group.id));
    } else if (group.copies_up < group.copies) {
      found.push_back(
          fmt::format("group {} has {} of its {} copies", group.id, group.copies_up, group.copies));
    }
  }
  return found;
}

std::optional<ShardFacts> read_shard_facts(std::string_view json) {
  try {
    const boost::json::value shards = boost::json::parse(json);
    return ShardFacts{json_list(shards.at("groups"), reported_group),
                      json_list(shards.at("moves"), reported_move),
                      json_list(shards.at("pending"), reported_text),
                      json_list(shards.at("problems"), reported_text),
                      boost::json::serialize(shards)};
  } catch (const std::exception&) {
    return std::nullopt;
  }
}

}  // namespace coterie::cli
