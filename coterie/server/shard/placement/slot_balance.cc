// See slot_balance.h.
#include "coterie/server/shard/placement/slot_balance.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/shard/groups/group_status.h"

namespace coterie::shard {

namespace {

// Of some slots. 1 is what each group would have if all had the same.
struct Weight {
  double data = 0, requests = 0, slots = 0;

  Weight operator+(const Weight& other) const {
    return {data + other.data, requests + other.requests, slots + other.slots};
  }
  Weight operator-(const Weight& other) const {
    return {data - other.data, requests - other.requests, slots - other.slots};
  }
};

// A group reports only its large slots. The others are taken for equally large.
std::vector<double> bytes_by_slot(const state::ShardMap& map, const ClusterFacts& facts) {
  const SlotOwners owners = state::slot_owners(map);
  std::vector<double> bytes(state::slots);
  std::map<GroupId, double> usual;
  for (const state::GroupRecord& group : map.groups) {
    uint64_t other_bytes = facts.bytes_of(group.id), others = count_slots(group.slots);
    if (const auto large = facts.large_slots.find(group.id); large != facts.large_slots.end()) {
      for (const auto& [slot, size] : large->second) {
        other_bytes -= std::min(size, other_bytes);
        if (slot >= state::slots) continue;
        bytes[slot] = static_cast<double>(size);
        others -= owners[slot] == group.id ? 1 : 0;
      }
    }
    usual[group.id] =
        static_cast<double>(other_bytes) / static_cast<double>(std::max<uint64_t>(others, 1));
  }
  for (size_t slot = 0; slot < state::slots; ++slot) {
    if (bytes[slot] == 0) bytes[slot] = usual[owners[slot]];
  }
  return bytes;
}

// What each slot weighs. Those that are pinned to a group of their own weigh nothing.
struct SlotWeights {
  SlotWeights(const state::ShardMap& map, const ClusterFacts& facts)
      : bytes(bytes_by_slot(map, facts)), of_slot(state::slots) {
    for (const state::GroupRecord& group : map.groups) {
      if (takes_slots(group)) takers.push_back(group.id);
    }
    state::SlotSet apart;
    for (const state::Pin& pin : map.pins) {
      pinned[slot_of_tag(pin.tag)] = true;
      apart[slot_of_tag(pin.tag)] = !std::ranges::binary_search(takers, pin.group);
    }
    Weight total;
    for (size_t slot = 0; slot < state::slots; ++slot) {
      if (!apart[slot])
        of_slot[slot] = {bytes[slot], facts.loads.empty() ? 0 : facts.loads[slot], 1};
      total = total + of_slot[slot];
    }
    has_data = total.data >= weighed_bytes_min;
    has_requests = total.requests >= weighed_rate_min;
    for (Weight& one : of_slot) {
      one = {has_data ? one.data / total.data * groups() : 0,
             has_requests ? one.requests / total.requests * groups() : 0,
             one.slots / total.slots * groups()};
    }
  }

  double groups() const { return static_cast<double>(takers.size()); }
  // The number of slots stands for the data that are still to come.
  double product(const Weight& a, const Weight& b) const {
    return a.data * b.data + a.requests * b.requests + a.slots * b.slots * (has_data ? 0.1 : 0.5);
  }
  std::map<GroupId, Weight> of_groups(const SlotOwners& owners) const {
    std::map<GroupId, Weight> sums;
    for (const GroupId group : takers) sums[group];
    for (size_t slot = 0; slot < state::slots; ++slot) {
      if (const auto sum = sums.find(owners[slot]); sum != sums.end())
        sum->second = sum->second + of_slot[slot];
    }
    return sums;
  }
  double cost(const SlotOwners& owners) const {
    double sum = 0;
    for (const auto& [group, weight] : of_groups(owners)) sum += product(weight, weight);
    return sum;
  }

  std::vector<double> bytes;
  std::vector<Weight> of_slot;
  std::vector<GroupId> takers;  // ascending
  state::SlotSet pinned;
  bool has_data = false, has_requests = false;
};

// What the nodes can still take. Slots that leave a node give it no room, because they may leave last.
class SpareMemory {
 public:
  SpareMemory(const state::ShardMap& map, const ClusterFacts& facts) : map_(map) {
    for (const NodeFacts& node : facts.nodes) {
      if (node.memory_ceiling == 0) continue;
      constexpr double margin = 0.98;  // check_room() rounds in its own way
      double spare = static_cast<double>(ceiling_of_data_group(node.memory_ceiling, 1)) * margin;
      for (const state::GroupRecord& group : map.groups) {
        if (std::ranges::count(group.nodes, node.id) > 0)
          spare -= static_cast<double>(facts.bytes_of(group.id));
      }
      spare_[node.id] = std::max(spare, 0.0);
    }
  }

  bool allows(GroupId from, GroupId to, double bytes) const {
    return std::ranges::none_of(map_.find(to)->nodes, [&](NodeId node) {
      return receives(node, from) && spare_.at(node) < bytes;
    });
  }
  void take(GroupId from, GroupId to, double bytes) {
    for (const NodeId node : map_.find(to)->nodes) {
      if (receives(node, from)) spare_.at(node) -= bytes;
    }
  }
  bool is_exceeded() const {
    return std::ranges::any_of(spare_, [](const auto& one) { return one.second < -1; });
  }

 private:
  bool receives(NodeId node, GroupId from) const {
    return spare_.contains(node) && std::ranges::count(map_.find(from)->nodes, node) == 0;
  }

  const state::ShardMap& map_;
  std::map<NodeId, double> spare_;
};

class SlotBalance {
 public:
  SlotBalance(const state::ShardMap& map, const ClusterFacts& facts)
      : map_(map), facts_(facts), weights_(map, facts), present_(state::slot_owners(map)) {}

  SlotOwners plan() const {
    SlotOwners even = even_owners(map_);
    if (!weights_.has_data && !weights_.has_requests) return even;
    // Two groups that are a tenth above and below the mean cost 0.02 more than equal ones.
    const double tolerance = 0.02 + 0.002 * weights_.groups();
    // It takes a larger difference between groups to start a rebalance than a rebalance leaves.
    const double noticed_difference = 0.12, removed_difference = 0.02;
    SlotOwners kept = present_;
    for (size_t slot = 0; slot < state::slots; ++slot) {
      if (weights_.pinned[slot] || !std::ranges::binary_search(weights_.takers, kept[slot]))
        kept[slot] = even[slot];
    }
    if (cost(kept) <= cost(improved(kept, noticed_difference)) + tolerance)
      return cost(even) <= cost(kept) + tolerance / 8 ? even : kept;
    SlotOwners best = improved(kept, removed_difference);
    SlotOwners from_even = improved(even, removed_difference);
    if (cost(from_even) < cost(best) - tolerance / 2) best = std::move(from_even);
    if (cost(even) <= cost(best) + tolerance / 2) return even;
    // Otherwise the next run could find that evening out the numbers of slots does no harm.
    SlotOwners evened = even_owners(map_, best);
    return cost(evened) <= cost(best) + tolerance / 2 ? evened : best;
  }

 private:
  // Slots that move together: a heavy one, or light neighbours, so that groups keep few ranges.
  struct Piece {
    size_t first = 0, count = 0;
    Weight weight = {};
    double bytes = 0;
    bool is_heavy = false;
  };

  SpareMemory memory_with(const SlotOwners& owners) const {
    SpareMemory room(map_, facts_);
    std::map<std::pair<GroupId, GroupId>, double> moved;
    for (size_t slot = 0; slot < state::slots; ++slot) {
      if (owners[slot] != present_[slot])
        moved[{present_[slot], owners[slot]}] += weights_.bytes[slot];
    }
    for (const auto& [groups, bytes] : moved) room.take(groups.first, groups.second, bytes);
    return room;
  }

  double cost(const SlotOwners& owners) const {
    constexpr double without_room = 1e6;
    return weights_.cost(owners) + (memory_with(owners).is_exceeded() ? without_room : 0);
  }

  // The heaviest come first, and the light ones keep their order.
  std::vector<Piece> pieces_of(const SlotOwners& owners) const {
    constexpr double piece_share = 1.0 / 64;
    const auto exceeds_piece = [&](const Weight& weight) {
      return std::max({weight.data, weight.requests, weight.slots}) > piece_share;
    };
    std::vector<Piece> pieces;
    for (size_t slot = 0; slot < state::slots; ++slot) {
      if (weights_.pinned[slot]) continue;
      const Weight& weight = weights_.of_slot[slot];
      const bool joins = !pieces.empty() && !weights_.pinned[slot - 1] &&
                         owners[slot - 1] == owners[slot] && present_[slot - 1] == present_[slot] &&
                         !exceeds_piece(pieces.back().weight + weight);
      if (!joins) pieces.push_back({.first = slot, .is_heavy = exceeds_piece(weight)});
      Piece& piece = pieces.back();
      ++piece.count;
      piece.weight = piece.weight + weight;
      piece.bytes += weights_.bytes[slot];
    }
    std::ranges::stable_sort(pieces, std::greater(), [&](const Piece& piece) {
      return piece.is_heavy ? weights_.product(piece.weight, piece.weight) : 0;
    });
    return pieces;
  }

  // Gives each piece in turn to the group where it costs least, until none moves. A piece leaves its present
  // group only for one that has less by `difference`.
  SlotOwners improved(SlotOwners owners, double difference) const {
    constexpr unsigned passes_max = 8;
    const std::vector<Piece> pieces = pieces_of(owners);
    std::map<GroupId, Weight> sums = weights_.of_groups(owners);
    SpareMemory room = memory_with(owners);
    bool changed = true;
    for (unsigned pass = 0; pass < passes_max && std::exchange(changed, false); ++pass) {
      for (const Piece& piece : pieces) {
        const GroupId home = present_[piece.first], from = owners[piece.first];
        sums[from] = sums[from] - piece.weight;
        room.take(home, from, -piece.bytes);
        const double inertia = weights_.product(piece.weight, {1, 1, 1}) * difference;
        const auto price = [&](GroupId group, const Weight& sum) {
          return weights_.product(piece.weight, sum) + (group == home ? 0 : inertia);
        };
        GroupId to = from;
        double lowest = price(from, sums[from]);
        for (const auto& [group, sum] : sums) {
          if (price(group, sum) >= lowest || !room.allows(home, group, piece.bytes)) continue;
          to = group;
          lowest = price(group, sum);
        }
        sums[to] = sums[to] + piece.weight;
        room.take(home, to, piece.bytes);
        std::fill_n(&owners[piece.first], piece.count, to);
        changed |= to != from;
      }
    }
    return owners;
  }

  const state::ShardMap& map_;
  const ClusterFacts& facts_;
  const SlotWeights weights_;
  const SlotOwners present_;
};

}  // namespace

SlotOwners balanced_owners(const state::ShardMap& map, const ClusterFacts& facts) {
  return SlotBalance(map, facts).plan();
}

std::vector<std::string> reasons_of_balance(const state::ShardMap& next,
                                            const ClusterFacts& facts) {
  const SlotWeights weights(next, facts);
  const auto percent = [&](double share) {
    return fmt::format("{:.0f}%", share / weights.groups() * 100);
  };
  const std::pair<double Weight::*, const char*> measures[] = {
      {&Weight::requests, "requests"}, {&Weight::data, "data"}, {&Weight::slots, "slots"}};
  const std::map<GroupId, Weight> after = weights.of_groups(planned_owners(next));
  std::vector<std::string> reasons;
  for (const auto& [group, before] : weights.of_groups(state::slot_owners(next))) {
    std::vector<std::string> changes;
    for (const auto& [measure, name] : measures) {
      const std::string old_share = percent(before.*measure),
                        share = percent(after.at(group).*measure);
      if (share != old_share)
        changes.push_back(fmt::format("from {} to {} of the {}", old_share, share, name));
    }
    if (!changes.empty())
      reasons.push_back(fmt::format("group {} goes {}", group, fmt::join(changes, ", and ")));
  }
  for (size_t slot = 0; slot < state::slots; ++slot) {
    for (const auto& [measure, name] : measures) {
      constexpr double too_much = 1.2;
      if (weights.of_slot[slot].*measure < too_much) continue;
      reasons.push_back(fmt::format("slot {} alone has {} of the {}, and a slot cannot be divided",
                                    slot, percent(weights.of_slot[slot].*measure), name));
    }
  }
  return reasons;
}

}  // namespace coterie::shard
