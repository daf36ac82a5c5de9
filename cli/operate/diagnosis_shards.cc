// Judges the groups of a sharded cluster. See diagnosis.h.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/operate/diagnosis.h"
#include "cli/operate/judge.h"

namespace coterie::cli {

namespace {

constexpr Duration old_lock_age = seconds(30), stuck_move_time = seconds(300);

class ShardJudge : public Judge {
 public:
  ShardJudge(const ClusterFacts& cluster, const ShardFacts& shards)
      : cluster_(cluster), shards_(shards) {
    for (const GroupReport& group : shards.groups) {
      if (!group.is_control() && !group.members.empty()) data_.push_back(&group);
    }
  }

  std::vector<Finding> judge() && {
    conclude("groups", groups());
    conclude("placement", placement());
    conclude("balance", balance());
    conclude("group-memory", memory());
    conclude("transactions", transactions());
    conclude("moves", moves());
    conclude("prefixes", prefixes());
    return std::move(findings_);
  }

 private:
  std::string groups() {
    for (const GroupReport* group : data_) {
      if (group->leader == 0) {
        report(true, fmt::format("group {} has no leader, so its keys are unavailable", group->id),
               fmt::format("Start most of the nodes {}", fmt::join(group->members, ", ")));
      } else if (group->copies_up < group->copies) {
        report(group->copies_up <= group->members.size() / 2 + 1 &&
                   group->copies_up < group->members.size(),
               fmt::format("group {} has {} of its {} copies", group->id, group->copies_up,
                           group->copies),
               "Start the nodes that are down, or add nodes. Until then restart no other node");
      }
      if (group->disks_full) {
        report(true, fmt::format("the disks of most nodes of group {} are full", group->id),
               "Free some space on them");
      }
    }
    for (const std::string& problem : shards_.problems)
      report(false, problem, "docs/operate/sharding.md says how replicas are placed and replaced");
    return fmt::format("all groups have a leader and all their copies ({})", data_.size());
  }

  static bool may_hold(const GroupReport& group, const NodeReport& node) {
    return !node.read_replica &&
           (group.zones.empty() || std::ranges::count(group.zones, node.zone) > 0);
  }

  // Only where other nodes would allow better.
  void spread(const GroupReport& group, std::string NodeReport::*place, std::string_view where) {
    std::set<std::string> possible;
    std::map<std::string, size_t> used;
    for (const NodeReport& node : cluster_.nodes) {
      if ((node.*place).empty()) continue;
      if (may_hold(group, node)) possible.insert(node.*place);
      if (std::ranges::count(group.members, node.id) > 0) ++used[node.*place];
    }
    for (const auto& [name, copies] : used) {
      if (copies < 2 || used.size() >= possible.size()) continue;
      report(false, fmt::format("group {} has {} copies {} {}", group.id, copies, where, name),
             "Run `coterie shard rebalance`");
    }
  }

  std::string placement() {
    for (const GroupReport* group : data_) {
      spread(*group, &NodeReport::machine, "on the machine");
      spread(*group, &NodeReport::zone, "in the zone");
    }
    return "the copies of each group are as far apart as the nodes allow";
  }

  std::string balance() {
    if (!shards_.pending.empty()) return "";
    uint64_t least = UINT64_MAX, most = 0;
    std::map<uint64_t, size_t> led;
    std::set<uint64_t> holders;
    for (const GroupReport* group : data_) {
      if (group->leader != 0) ++led[group->leader];
      holders.insert(group->members.begin(), group->members.end());
      if (group->pinned_only) continue;
      least = std::min(least, group->slots);
      most = std::max(most, group->slots);
    }
    if (most > 0 && most > least + least / 2) {
      report(false, fmt::format("the groups have from {} to {} slots", least, most),
             "Run `coterie shard rebalance`, unless you have moved them on purpose");
    }
    for (const auto& [node, count] : led) {
      if (count <= 2 * ((data_.size() + holders.size() - 1) / holders.size())) continue;
      report(false, fmt::format("node {} leads {} of the {} groups", node, count, data_.size()),
             "Run `coterie shard rebalance`, unless prefer-zone or a drain is the reason");
    }
    return "slots and leaders are spread evenly";
  }

  std::string memory() {
    const GroupReport* fullest = nullptr;
    const auto share = [](const GroupReport& group) {
      return static_cast<double>(group.bytes) / static_cast<double>(group.limit_bytes);
    };
    const auto words = [](const GroupReport& group) {
      return fmt::format("group {} holds {} of the {} allowed", group.id,
                         size_in_words(group.bytes), size_in_words(group.limit_bytes));
    };
    for (const GroupReport& group : shards_.groups) {
      if (group.limit_bytes == 0) continue;
      if (fullest == nullptr || share(group) > share(*fullest)) fullest = &group;
      if (group.memory_level == "ok") continue;
      const bool full = group.memory_level == "full";
      report(full, words(group) + (full ? ", and writes to it are refused" : ""),
             "Delete keys, add nodes and groups, or raise maxmemory if it is set");
    }
    return fullest == nullptr ? "" : "the fullest: " + words(*fullest);
  }

  std::string transactions() {
    for (const GroupReport& group : shards_.groups) {
      if (group.leader != 0 && group.oldest_lock > old_lock_age) {
        report(true,
               fmt::format("a transaction has held locks in group {} for {}", group.id,
                           time_in_words(group.oldest_lock)),
               "Bring back each group that has no leader: only it can decide the transaction");
      }
      if (group.mismatches > 0) {
        report(true,
               fmt::format("in group {}, {} steps of transactions differed from their rehearsal",
                           group.id, group.mismatches),
               "This is a bug, and clients may have had wrong replies. Report it, with the logs");
      }
    }
    return "no lock is old, and all steps went as rehearsed";
  }

  std::string moves() {
    for (const MoveInReport& move : shards_.moves) {
      if (move.stalled <= stuck_move_time) continue;
      report(false,
             fmt::format("{} slots have waited for {} to move from group {} to group {}{}{}",
                         move.slots, time_in_words(move.stalled), move.from, move.to,
                         move.error.empty() ? "" : ": ", move.error),
             "Both groups and the control group need a leader, and the target needs room");
    }
    if (shards_.pending.empty()) return "nothing is left to move";
    return fmt::format("{}", fmt::join(shards_.pending, "; "));
  }

  std::string prefixes() {
    const auto has_slots = [](const GroupReport* group) { return group->slots > 0; };
    if (!shards_.proposals || std::ranges::count_if(data_, has_slots) < 2) return "";
    for (const PrefixProposal& one : *shards_.proposals) {
      report(false,
             fmt::format("the keys with the prefix '{}' are spread over the groups, and are used "
                         "together in {}",
                         one.prefix, one.share_in_words()),
             fmt::format("If they fit on one node, run `{}`", one.command()));
    }
    return "no keys that are often used together lack a prefix rule";
  }

  const ClusterFacts& cluster_;
  const ShardFacts& shards_;
  std::vector<const GroupReport*> data_;  // the data groups that have been founded
};

}  // namespace

std::vector<Finding> judge_shards(const ClusterFacts& cluster) {
  return cluster.shards ? ShardJudge(cluster, *cluster.shards).judge() : std::vector<Finding>();
}

}  // namespace coterie::cli
