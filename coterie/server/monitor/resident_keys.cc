// See resident_keys.h.
#include "coterie/server/monitor/resident_keys.h"

#include <algorithm>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/values/collection_trees.h"

namespace coterie::monitor {

using state::CollectionTrees;
using state::WantedValues;

ResidentKeys::Value ResidentKeys::find(std::string_view ending, state::ValueType type) {
  key_.resize(key_bytes_);
  key_ += ending;
  cost_ += 1 + key_.size() / 256;
  const state::Record* record =
      replica_.data().keyspace.find(db_, state::KeyPlace(key_), replica_.now_ms());
  return record != nullptr && record->value.is(type) ? &record->value : nullptr;
}

bool ResidentKeys::is_resident(Value value, const Want& want_leaves) {
  if (value == nullptr) return false;
  ++cost_;
  if (!value->is_stored() && !value->has_stored_leaves()) return true;
  const auto want = [&](WantedValues& values) {
    if (value->is_stored()) {
      values.add(value->stored());
    } else {
      want_leaves(CollectionTrees::of(*value), values);
    }
  };
  WantedValues needed;
  want(needed);
  if (wanted_ != nullptr) want(*wanted_);
  // A list that is full may lack some of the leaves.
  const bool is_there = needed.are_ready() && (value->is_stored() || !needed.is_full());
  is_cold_ = is_cold_ || !is_there;
  return is_there;
}

std::string ResidentKeys::short_string(std::string_view ending) {
  const Value value = find(ending, state::ValueType::string);
  if (value == nullptr || value->string_size() > text_bytes_max || !is_resident(value, {}))
    return {};
  return std::string(value->string());
}

std::optional<std::string> ResidentKeys::field(Value hash, std::string_view name) {
  const auto want = [&](const CollectionTrees& trees, WantedValues& values) {
    trees.want_named(name, values);
  };
  if (!is_resident(hash, want)) return {};
  const std::optional<state::ElementText> text = hash->hash().find(name, replica_.now_ms());
  if (!text) return {};
  return std::string(text->view().substr(0, text_bytes_max));
}

void ResidentKeys::visit_fields(
    Value hash, uint64_t most,
    const std::function<void(std::string_view, std::string_view)>& visit) {
  const uint64_t count = std::min(most, size(hash));
  const auto want = [&](const CollectionTrees& trees, WantedValues& values) {
    trees.want_ranks(0, count, values);
  };
  if (!is_resident(hash, want)) return;
  hash->hash().visit(0, count, [&](const state::FieldText& one) {
    const std::string_view value = one.value.view().substr(0, text_bytes_max);
    cost_ += 2 + value.size() / 256;
    visit(one.field.view().substr(0, text_bytes_max), value);
  });
}

std::vector<ResidentKeys::Member> ResidentKeys::range(Value sorted_set, uint64_t first,
                                                      uint64_t count) {
  count = std::min(count, size(sorted_set) - std::min(first, size(sorted_set)));
  const auto want = [&](const CollectionTrees& trees, WantedValues& values) {
    trees.want_ranks(first, count, values);
  };
  std::vector<Member> members;
  if (count == 0 || !is_resident(sorted_set, want)) return members;
  sorted_set->sorted_set().visit(first, [&](state::ScoredView one) {
    members.push_back({std::string(one.member.substr(0, text_bytes_max)), one.score});
    return members.size() < count;
  });
  return members;
}

uint64_t ResidentKeys::count_up_to(Value sorted_set, double score) {
  const auto want = [&](const CollectionTrees& trees, WantedValues& values) {
    const uint64_t above = state::place_of_score(score + 0.0) + 1;
    state::want_leaf(state::tree::leaf_of_place(*trees.all().back().root, above, {}), values);
  };
  return is_resident(sorted_set, want) ? sorted_set->sorted_set().rank_of_score(score, true) : 0;
}

std::optional<double> ResidentKeys::score(Value sorted_set, std::string_view member) {
  const auto want = [&](const CollectionTrees& trees, WantedValues& values) {
    trees.want_named(member, values);
  };
  return is_resident(sorted_set, want) ? sorted_set->sorted_set().score(member) : std::nullopt;
}

}  // namespace coterie::monitor
