// See deadline_index.h.
#include "coterie/server/state/keyspace/deadline_index.h"

#include <algorithm>

#include "coterie/base/mutant.h"
#include "coterie/server/state/format/slot.h"

namespace coterie::state {

namespace {

// The first key of a slot that is apart counts in the common tree.
uint64_t without_the_first(uint64_t keys) { return std::max<uint64_t>(keys, 1) - 1; }

}  // namespace

auto DeadlineIndex::apart_for_write() -> Trees& {
  if (apart_.use_count() != 1)
    apart_ = std::make_shared<Trees>(apart_ == nullptr ? Trees() : *apart_);
  return *apart_;
}

auto DeadlineIndex::own_tree_of(std::string_view key) -> Tree* {
  if (apart_ == nullptr) return nullptr;
  const uint16_t slot = key_slot(key);
  return is_apart(slot) ? &apart_for_write()[slot] : nullptr;
}

void DeadlineIndex::insert(int64_t deadline_ms, std::string_view key) {
  if (Tree* own = own_tree_of(key)) {
    own->insert({deadline_ms, Bytes(key)});
    if (DeadlineTraits::probe(*own->at(0)) != DeadlineTraits::Probe{deadline_ms, key}) return;
    if (own->size() > 1) common_.erase(DeadlineTraits::probe(*own->at(1)));
  }
  common_.insert({deadline_ms, Bytes(key)});
}

void DeadlineIndex::erase(int64_t deadline_ms, std::string_view key) {
  const DeadlineTraits::Probe probe{deadline_ms, key};
  if (Tree* own = own_tree_of(key)) {
    const bool is_first = !own->empty() && DeadlineTraits::probe(*own->at(0)) == probe;
    own->erase(probe);
    if (!is_first) return;
    if (!own->empty() && !COTERIE_MUTANT("shard-crowded-slot-never-expires"))
      common_.insert(*own->at(0));
  }
  common_.erase(probe);
}

uint64_t DeadlineIndex::passed(int64_t now_ms) const {
  uint64_t count = count_passed(common_, now_ms);
  if (apart_ == nullptr || count == 0) return count;
  for (const auto& [slot, own] : *apart_) count += without_the_first(count_passed(own, now_ms));
  return count;
}

const Deadline& DeadlineIndex::at(uint64_t rank) const {
  if (rank < common_.size()) return *common_.at(rank);
  rank -= common_.size();
  auto own = apart_->begin();
  for (; rank >= without_the_first(own->second.size()); ++own)
    rank -= without_the_first(own->second.size());
  return *own->second.at(rank + 1);
}

void DeadlineIndex::set_apart(uint16_t slot) { apart_for_write().try_emplace(slot); }

void DeadlineIndex::move_apart(int64_t deadline_ms, std::string_view key) {
  if (common_.erase(DeadlineTraits::Probe{deadline_ms, key})) insert(deadline_ms, key);
}

void DeadlineIndex::drop(uint16_t slot) {
  const auto own = apart_for_write().extract(slot);
  if (!own.mapped().empty()) common_.erase(DeadlineTraits::probe(*own.mapped().at(0)));
  if (apart_->empty()) apart_.reset();
}

void DeadlineIndex::merge(const DeadlineIndex& other) {
  other.common_.visit(
      0, [&](const Deadline& one) { return insert(one.deadline_ms, one.key.view()), true; });
  if (other.apart_ == nullptr) return;
  for (const auto& [slot, own] : *other.apart_) apart_for_write()[slot] = own;
}

}  // namespace coterie::state
