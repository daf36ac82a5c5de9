// See block_rules.h.
#include "coterie/tools/trial/checks/block_rules.h"

#include <fmt/format.h>

#include "coterie/base/digest.h"
#include "coterie/base/random.h"
#include "coterie/server/state/values/collection_trees.h"

namespace coterie::trial {

namespace {

uint64_t digest_of_claims(const state::tree::StoredLeaf& leaf) {
  const uint64_t places = mix_seed(leaf.first_place, leaf.last_place);
  return hash_of(leaf.prefix(), mix_seed(leaf.block->name.low, places) + leaf.is_prefix_whole);
}

// nullptr: nothing.
const char* wrong_with_leaf(const state::tree::StoredLeaf& leaf, const state::LeafType& type,
                            const state::tree::Node* elements) {
  if (leaf.count != elements->count || leaf.digest != type.digest(elements))
    return "has another count or digest than its block";
  if (leaf.first_place != type.place(elements, 0) ||
      leaf.last_place != type.place(elements, elements->count - 1u))
    return "has other places than its block";
  if (!type.is_second_order()) return nullptr;
  const std::string_view name = type.parts(elements, 0).name;
  if (!name.starts_with(leaf.prefix()) || leaf.is_prefix_whole != (name == leaf.prefix()))
    return "is wrong about the name of its first element";
  return nullptr;
}

}  // namespace

std::optional<std::string> BlockRules::look(const state::StateData& replica) {
  const state::Keyspace& keys = replica.keyspace;
  std::optional<std::string> reason;
  for (uint8_t db = 0; db < state::databases; ++db) {
    if (keys.records(db) == 0) continue;
    for (uint16_t slot = 0; slot < state::slots && !reason; slot = keys.next_used_slot(db, slot)) {
      keys.visit_slot(db, slot, 0, [&](const state::Record& record) {
        if (const char* wrong = wrong_with(record.value))
          reason = fmt::format("a stored leaf of {} {}", record.key(), wrong);
        return !reason;
      });
    }
  }
  return reason;
}

const char* BlockRules::wrong_with(const state::Value& value) {
  const auto trees = state::CollectionTrees::of(value);
  const uint64_t stored = trees.empty() ? 0 : trees.stored().elements;
  if (stored == 0 || !checked_.insert(mix_seed(value.digest(), stored)).second) return nullptr;
  for (const auto& [root, type] : trees.all()) {
    uint64_t last_place = 0;
    for (auto at = state::tree::next_leaf(*root, 0, true); at.leaf != nullptr;
         at = state::tree::next_leaf(*root, at.end(), true)) {
      const state::tree::StoredLeaf& leaf = state::tree::stored_leaf(at.leaf);
      if (leaf.first_place < last_place) return "is out of order";
      last_place = leaf.last_place;
      if (!checked_.insert(digest_of_claims(leaf)).second) continue;
      const auto content = written_.find(leaf.block->name);
      if (content == written_.end()) return "has a block that no node has written";
      state::tree::Node* elements = type->decode(leaf.block->summary(), content->second.view());
      if (elements == nullptr) return "has a block that does not fit its summary";
      const char* wrong = wrong_with_leaf(leaf, *type, elements);
      type->release(elements);
      if (wrong != nullptr) return wrong;
    }
  }
  return nullptr;
}

}  // namespace coterie::trial
