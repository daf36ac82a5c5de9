// See read_validation.h.
#include "coterie/server/shard/router/read_validation.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::shard {

namespace {
constexpr unsigned read_conflicts_max = 5;
constexpr unsigned stale_refusals_max = 5;  // a replica that lags could keep a lock for long
}  // namespace

ReadValidation::ReadValidation(Parts parts, Moment moment, uint64_t reply_bytes_max)
    : parts_(std::move(parts)), moment_(moment), reply_bytes_max_(reply_bytes_max) {
  COTERIE_ASSERT(!parts_.empty());
  if (reply_bytes_max == 0 || parts_.size() <= 2) return;
  for (auto& [group, part] : parts_) {
    part.request.reply_bytes_max = 2 * reply_bytes_max / parts_.size();
    part.has_only_a_share = true;
  }
}

bool ReadValidation::may_be_stale() const {
  return !is_decisive_ && moment_ != Moment::of_each_group && parts_.size() > 1 &&
         refusals_ <= stale_refusals_max;
}

Payload ReadValidation::ask(GroupId group, const GroupRead& way, bool ignores_locks) {
  Part& part = parts_.at(group);
  COTERIE_ASSERT(part.stage == Part::Stage::due);
  part.stage = Part::Stage::asked;
  part.last_way = way;
  part.request.ignores_locks = ignores_locks;
  return state::encode(part.request);
}

void ReadValidation::take(GroupId group, state::PartAnswer answer) {
  Part& part = parts_.at(group);
  COTERIE_ASSERT(part.stage == Part::Stage::asked);
  if (answer.unchanged && part.request.since.fingerprint) {
    answer.contents = std::move(part.answer.contents);
  } else {
    part.way = part.last_way;
  }
  part.request.since = answer.mark;
  part.stage = answer.unchanged ? Part::Stage::answered : Part::Stage::changed;
  part.answer = std::move(answer);
}

void ReadValidation::take(GroupId group, const state::RoutedOutcome& refusal) {
  Part& part = parts_.at(group);
  COTERIE_ASSERT(part.stage == Part::Stage::asked);
  part.stage = Part::Stage::due;
  if (refusal.refusal == state::Refusal::locked && !part.lock_wait.meets(refusal.holder))
    conflicts_ = read_conflicts_max;
}

bool ReadValidation::take_overflow(GroupId group) {
  Part& part = parts_.at(group);
  part.stage = Part::Stage::needs_room;
  return std::exchange(part.has_only_a_share, false);
}

GroupId ReadValidation::give_room() {
  for (auto& [group, part] : parts_) {
    if (part.stage != Part::Stage::needs_room) continue;
    uint64_t taken = 0;
    for (const auto& [other, own] : parts_)
      taken += other == group ? 0 : own.answer.contents.replies.size();
    part.request.reply_bytes_max = reply_bytes_max_ - std::min(taken, reply_bytes_max_ - 1);
    part.stage = Part::Stage::due;
    return group;
  }
  return {};
}

ReadValidation::Validity ReadValidation::end_fanout(bool stale) {
  size_t refused = 0, changed = 0;
  GroupId pivot;
  for (auto& [group, part] : parts_) {
    COTERIE_ASSERT(part.stage != Part::Stage::asked);
    refused += part.stage == Part::Stage::due ? 1 : 0;
    if (part.stage != Part::Stage::changed) continue;
    part.stage = Part::Stage::answered;
    pivot = ++changed == 1 && !part.last_way.stale ? group : GroupId();
  }
  if (refused > 0) {
    is_decisive_ = false;
    if (conflicts_ >= read_conflicts_max) return Validity::overtaken;
    ++refusals_;
    return Validity::refused;
  }
  if (stale || moment_ == Moment::of_each_group || parts_.size() == 1 ||
      (is_decisive_ && changed == 0))
    return Validity::valid;
  if (++conflicts_ >= read_conflicts_max) return Validity::overtaken;
  if (is_decisive_)
    COTERIE_COVERAGE_MARK("transaction: a read has changed, and is validated again");
  ask_all_but(pivot);
  return Validity::changed;
}

void ReadValidation::ask_all_but(GroupId group) {
  for (auto& [id, part] : parts_)
    part.stage = id == group ? Part::Stage::answered : Part::Stage::due;
  is_decisive_ = true;
}

void ReadValidation::forget_conflicts() {
  conflicts_ = refusals_ = 0;
  for (auto& [group, part] : parts_) part.lock_wait = {};
}

uint64_t ReadValidation::newest_catalog() const {
  uint64_t catalog = 0;
  for (const auto& [group, part] : parts_) catalog = std::max(catalog, part.answer.catalog);
  return catalog;
}

bool ReadValidation::covers_all_slots() const {
  if (parts_.begin()->second.request.extent == state::ReadPart::Extent::keys) return true;
  state::SlotSet all;
  for (const auto& [group, part] : parts_) {
    const state::SlotSet own = state::slot_set_of(part.answer.owned);
    if ((all & own).any() || part.answer.prefix_rules != parts_.begin()->second.answer.prefix_rules)
      return false;
    all |= own;
  }
  return all.all();
}

bool ReadValidation::has_overdue_keys() const {
  if (moment_ != Moment::common_with_time) return false;
  int64_t time_ms = 0, deadline_ms = INT64_MAX;
  for (const auto& [group, part] : parts_) {
    time_ms = std::max(time_ms, part.answer.time_ms);
    deadline_ms = std::min(deadline_ms, part.answer.next_deadline_ms);
  }
  return deadline_ms <= time_ms;
}

std::map<GroupId, state::Lock> ReadValidation::locks() const {
  std::map<GroupId, state::Lock> all;
  for (const auto& [group, part] : parts_) {
    all[group].keys = state::keys_of(part.request);
    all[group].all = part.request.extent == state::ReadPart::Extent::all_keys;
  }
  return all;
}

}  // namespace coterie::shard
