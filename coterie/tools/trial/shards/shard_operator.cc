// See shard_operator.h.
#include "coterie/tools/trial/shards/shard_operator.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::trial {

void ShardOperator::start() {
  for (const PlannedShardChange& change : setting_.plan.shard_changes) {
    setting_.simulation.after(change.at, [this, &change] {
      if (finished_) return;
      const state::ShardMap* map = groups_.map();
      map == nullptr ? shard_if_needed() : send(words_for(change, *map));
    });
  }
}

void ShardOperator::shard_if_needed() {
  if (groups_.map() != nullptr || !idle()) return;
  // Members may have been removed by now, and more copies than members are refused.
  const auto copies = std::min<size_t>({3, setting_.plan.nodes, groups_.member_count()});
  send({"ADD", std::to_string(setting_.plan.shards), "COPIES",
        std::to_string(setting_.plan.witness ? 2 : copies)});
}

void ShardOperator::move_to(const std::vector<NodeId>& nodes) {
  for (const auto& connection : connections_) connection->move_to(nodes);
}

bool ShardOperator::idle() const { return std::ranges::none_of(connections_, &SimClient::busy); }

Talk::Words ShardOperator::words_for(const PlannedShardChange& change,
                                     const state::ShardMap& map) const {
  using Kind = PlannedShardChange::Kind;
  const auto& numbers = change.numbers;
  const size_t count = map.groups.size() - 1;
  if (count == 0) return {};
  const auto record = [&](size_t further) -> const state::GroupRecord& {
    return map.groups[1 + (numbers[0] + further) % count];
  };
  const std::string group = std::to_string(record(0).id.value);
  const auto move = [&](uint32_t first, uint32_t last) {
    const bool is_there = std::ranges::any_of(record(0).slots, [&](const state::SlotRange& range) {
      return range.first <= first && last <= range.last;
    });
    return Talk::Words{"MOVE", fmt::format("{}-{}", first, last),
                       std::to_string(record(is_there ? 1 : 0).id.value)};
  };
  switch (change.kind) {
    case Kind::add:
      // Idle groups cost time, and show nothing new.
      if (count > setting_.plan.shards) return {};
      return {"ADD", "1", "COPIES", std::to_string(numbers[0])};
    case Kind::remove:
      return {"REMOVE", group};
    case Kind::move:
      return move(numbers[1], numbers[2]);
    case Kind::move_used: {
      const checker::History& history = setting_.seen.history;
      if (history.empty() || history.back().calls.empty()) return {};
      const uint32_t slot = state::key_slot(history.back().calls.back().key);
      return move(slot, slot);
    }
    case Kind::rebalance:
      return {"REBALANCE", "RATE", std::to_string(numbers[0])};
    case Kind::copies:
      return {"SET", group, "COPIES", std::to_string(numbers[1])};
    case Kind::pin:
      return {"PIN", shared_tag(numbers[1]), group};
    case Kind::unpin:
      return {"UNPIN", shared_tag(numbers[0])};
    case Kind::add_prefix:
      return {"PREFIX", "ADD", used_prefix(numbers[0])};
    case Kind::drop_prefix:
      return {"PREFIX", "DROP", used_prefix(numbers[0])};
    case Kind::zone:
      return {"SET", group, "ZONES", std::string(near_zone)};
    case Kind::replace_after:
      return {"SET", "REPLACEAFTER", std::to_string(numbers[0])};
  }
  return {};
}

void ShardOperator::send(Talk::Words words) {
  if (words.empty()) return;
  words.insert(words.begin(), {"COTERIE", "SHARD"});
  auto free = std::ranges::find_if_not(connections_, &SimClient::busy);
  if (free == connections_.end()) {
    const auto number = static_cast<uint32_t>(first_client + connections_.size());
    free = connections_.insert(free, setting_.connect(number));
  }
  (*free)->command({{}, {}, words, milliseconds(500)}, [this](const workload::Answer& answer) {
    if (answer.value && !answer.value->is_error()) ++acknowledged_;
  });
}

}  // namespace coterie::trial
