// See deadline_index.h.
#include "coterie/server/state/keyspace/deadline_index.h"

#include <algorithm>

#include "coterie/server/state/containers/defragment.h"
#include "coterie/server/state/format/slot.h"

namespace coterie::state {

namespace {

// The first key of a slot that is apart counts in the common tree.
uint64_t without_the_first(uint64_t keys) { return std::max<uint64_t>(keys, 1) - 1; }

}  // namespace

auto DeadlineIndex::apart_for_write() -> Apart& {
  if (apart_.use_count() != 1)
    apart_ = std::make_shared<Apart>(apart_ == nullptr ? Apart() : *apart_);
  return *apart_;
}

auto DeadlineIndex::own_tree_of(std::string_view key) -> Tree* {
  if (apart_ == nullptr) return nullptr;
  const uint16_t slot = slot_under(apart_->rules.get(), key);
  return is_apart(slot) ? &apart_for_write().trees[slot] : nullptr;
}

auto DeadlineIndex::entry_at(const Tree& tree, uint64_t rank) -> Probe {
  return {Traits::deadline_of(tree.place_at(rank)), *tree.at(rank)};
}

void DeadlineIndex::insert(int64_t deadline_ms, const Record& record) {
  if (Tree* own = own_tree_of(record.key())) {
    own->insert(&record, Traits::place_of(deadline_ms));
    if (*own->at(0) != &record) return;
    if (own->size() > 1) common_.erase(entry_at(*own, 1));
  }
  common_.insert(&record, Traits::place_of(deadline_ms));
}

void DeadlineIndex::erase(int64_t deadline_ms, const Record& record) {
  const Probe probe{deadline_ms, &record};
  if (Tree* own = own_tree_of(record.key())) {
    const bool is_first = !own->empty() && *own->at(0) == &record;
    if (!own->erase(probe) || !is_first) return;
    if (!own->empty()) common_.insert(*own->at(0), own->place_at(0));
  }
  common_.erase(probe);
}

void DeadlineIndex::follow(int64_t deadline_ms, const Record& record, Address before) {
  const auto follow_in = [&](Tree& tree) {
    if (const Record** entry = tree.find_for_write(Probe{deadline_ms, &record, before}))
      *entry = &record;
  };
  if (Tree* own = own_tree_of(record.key())) {
    follow_in(*own);
    if (own->empty() || *own->at(0) != &record) return;
  }
  follow_in(common_);
}

uint64_t DeadlineIndex::passed(int64_t now_ms) const {
  const auto passed_in = [&](const Tree& tree) {
    return now_ms == INT64_MAX ? tree.size() : tree.rank_of_place(Traits::place_of(now_ms + 1));
  };
  uint64_t count = passed_in(common_);
  if (apart_ == nullptr || count == 0) return count;
  for (const auto& [slot, own] : apart_->trees) count += without_the_first(passed_in(own));
  return count;
}

auto DeadlineIndex::first_from(int64_t deadline_ms, std::string_view key) const
    -> std::optional<Entry> {
  const auto order = [](const auto& one) { return std::pair(one.deadline_ms, one.record->key()); };
  std::optional<Entry> first;
  const auto search = [&](const Tree& tree) {
    uint64_t low = 0;
    for (uint64_t high = tree.size(); low < high;) {
      const uint64_t middle = low + (high - low) / 2;
      if (order(entry_at(tree, middle)) < std::pair(deadline_ms, key)) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    if (low == tree.size()) return;
    const Probe found = entry_at(tree, low);
    if (!first || order(found) < order(*first)) first = Entry{found.deadline_ms, found.record};
  };
  search(common_);
  if (apart_ == nullptr) return first;
  for (const auto& [slot, own] : apart_->trees) search(own);
  return first;
}

const Record& DeadlineIndex::at(uint64_t rank) const {
  if (rank < common_.size()) return **common_.at(rank);
  rank -= common_.size();
  auto own = apart_->trees.begin();
  for (; rank >= without_the_first(own->second.size()); ++own)
    rank -= without_the_first(own->second.size());
  return **own->second.at(rank + 1);
}

void DeadlineIndex::set_apart(uint16_t slot, const SharedPrefixRules& rules) {
  apart_for_write().trees.try_emplace(slot);
  set_prefix_rules(rules);
}

void DeadlineIndex::set_prefix_rules(const SharedPrefixRules& rules) {
  if (apart_ != nullptr) apart_for_write().rules = rules;
}

void DeadlineIndex::move_apart(int64_t deadline_ms, const Record& record) {
  if (common_.erase(Probe{deadline_ms, &record})) insert(deadline_ms, record);
}

void DeadlineIndex::drop(uint16_t slot) {
  const auto own = apart_for_write().trees.extract(slot);
  if (!own.mapped().empty()) common_.erase(entry_at(own.mapped(), 0));
  if (apart_->trees.empty()) apart_.reset();
}

void DeadlineIndex::merge(const DeadlineIndex& other) {
  for (uint64_t rank = 0; rank < other.common_.size(); ++rank) {
    const Probe one = entry_at(other.common_, rank);
    insert(one.deadline_ms, *one.record);
  }
  if (other.apart_ == nullptr) return;
  apart_for_write().rules = other.apart_->rules;
  for (const auto& [slot, own] : other.apart_->trees) apart_for_write().trees[slot] = own;
}

bool DeadlineIndex::defragment(Mover& mover) {
  const auto move = [&](Tree& tree) { return tree.defragment(mover); };
  return mover.in_turn(
      [&] { return move(common_); },
      [&] { return apart_.use_count() != 1 || mover.each_value(apart_->trees, move); });
}

}  // namespace coterie::state
