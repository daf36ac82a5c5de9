// What a node of a sharded cluster says about the groups in COTERIE STATUS, and what `coterie doctor` and
// `coterie status` conclude from it. docs/operate/monitoring.md describes the fields.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/operate/prefix_proposals.h"
#include "coterie/base/time.h"

namespace coterie::cli {

struct GroupReport {
  uint64_t id = 0, leader = 0, slots = 0, copies = 0, copies_up = 0;
  std::vector<uint64_t> members = {};
  std::vector<std::string> zones = {};  // that it is restricted to
  bool pinned_only = false, leaving = false, disks_full = false;
  uint64_t bytes = 0, limit_bytes = 0;
  std::string memory_level = "ok";
  Duration oldest_lock = {};
  uint64_t mismatches = 0;

  bool is_control() const { return id == 1; }
};

struct MoveInReport {
  uint64_t from = 0, to = 0, slots = 0;
  Duration stalled = {};
  std::string error = {};
};

// All its texts are safe to print.
struct ShardFacts {
  std::vector<GroupReport> groups = {};  // with the control group
  std::vector<MoveInReport> moves = {};
  std::vector<std::string> pending = {}, problems = {};
  std::string json = {};                                      // as the node has sent it
  std::optional<std::vector<PrefixProposal>> proposals = {};  // none: not asked for, or not told

  // What is wrong with data groups now, each in a sentence.
  std::vector<std::string> troubles() const;
};

// From the field `shards` of the status. None: it is malformed.
std::optional<ShardFacts> read_shard_facts(std::string_view json);

}  // namespace coterie::cli
