// See cut.h.
#include "coterie/server/shard/backups/cut.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/mutant.h"

namespace coterie::shard {

namespace {
constexpr int64_t freeze_requests_max = 10;  // within the patience
}  // namespace

Cut::Cut(Groups& groups, Coordinator& coordinator, const FrozenCopies& own,
         const RouterOptions& options)
    : groups_(groups),
      coordinator_(coordinator),
      own_(own),
      patience_(options.patience),
      deadline_(groups.now().monotonic + options.request_timeout),
      due_at_(groups.now().monotonic) {}

Cut::~Cut() {
  if (!coordinator_.is_closed()) tell_holders(CopyMessage::Kind::release);
}

void Cut::tell_holders(CopyMessage::Kind kind) {
  for (const auto& [group, holder] : holders_) {
    if (holder.node) send_copy_message(groups_, holder.node, {kind, id_, group});
  }
}

void Cut::enter(Stage stage, Duration time) {
  stage_ = stage;
  due_at_ = groups_.now().monotonic + time;
}

Instant Cut::next_deadline() const { return stage_ == Stage::failed ? Instant::never() : due_at_; }

void Cut::turn(Instant now) {
  if (now < next_deadline()) return;
  if (stage_ == Stage::made) {
    tell_holders(CopyMessage::Kind::keep);
    return enter(Stage::made, FrozenCopies::idle_limit / 6);
  }
  if (stage_ == Stage::pausing && now < deadline_ + groups_.slow_sync() * syncs_of_a_request)
    return lock();
  if (stage_ == Stage::pausing) {
    stage_ = Stage::failed;
    failure_ = fmt::format("CLUSTERDOWN not executed: a backup needs all groups, and group {} {}",
                           obstacle_, groups_.leader(obstacle_) ? "is busy" : "has no leader");
    return;
  }
  if (stage_ == Stage::freezing && now < give_up_at_) return freeze();
  if (stage_ == Stage::freezing) return restart(obstacle_, patience_);
  // The other groups must not stay locked while one does not answer.
  const GroupId slow = attempt_->waits_for();
  if (std::exchange(obstacle_, slow) != slow) obstacle_since_ = now;
  const Duration bearable = patience_ + groups_.slow_sync() * syncs_of_a_commit;
  if (now - obstacle_since_ >= bearable || !groups_.leader(slow)) return restart(slow, patience_);
  enter(stage_, patience_);
}

void Cut::restart(GroupId obstacle, Duration pause) {
  tell_holders(CopyMessage::Kind::release);
  holders_.clear();
  attempt_.reset();
  obstacle_ = obstacle;
  enter(Stage::pausing, pause);
}

void Cut::lock() {
  std::map<GroupId, state::Lock> locks;
  for (const state::GroupRecord& record : groups_.map()->groups) {
    if (record.id != state::control_group && record.slots.empty()) continue;
    if (!groups_.leader(record.id)) return restart(record.id, patience_ / 10);
    locks[record.id].all = !COTERIE_MUTANT("shard-backup-without-locks");
  }
  attempt_ = std::make_unique<Attempt>(coordinator_, locks.rbegin()->first, patience_);
  id_ = attempt_->id();
  obstacle_ = {};
  enter(Stage::locking, patience_);
  attempt_->lock(std::move(locks), waits_,
                 [this](const Attempt::LockResult& result) { on_locked(result); });
}

void Cut::on_locked(const Attempt::LockResult& result) {
  using enum state::Locked::Outcome;
  if (result.outcome == busy && !std::exchange(waits_, true)) return restart(result.refused_by, {});
  if (result.outcome != granted) return restart(result.refused_by, patience_ / 10);
  state::SlotSet slots;
  for (const auto& [group, locked] : result.granted) {
    slots |= state::slot_set_of(locked.owned);
    holders_[group] = {};
  }
  // Slots have gone to a group that had none in this node's map.
  if (!slots.all() && !COTERIE_MUTANT("shard-backup-without-locks"))
    return restart(state::control_group, patience_ / 10);
  give_up_at_ = groups_.now().monotonic + patience_;
  freeze();
}

// The node that the operator has chosen does the work where it can.
void Cut::freeze() {
  for (auto& [group, holder] : holders_) {
    if (holder.has_frozen) continue;
    obstacle_ = group;
    const NodeId node = own_.can_freeze(group, id_) ? groups_.self() : groups_.leader(group);
    if (holder.node && holder.node != node)
      send_copy_message(groups_, holder.node, {CopyMessage::Kind::release, id_, group});
    holder.node = node;
    if (node) send_copy_message(groups_, node, {CopyMessage::Kind::freeze, id_, group});
  }
  enter(Stage::freezing, patience_ / freeze_requests_max);
}

void Cut::on_frozen(NodeId from, const CopyMessage& message) {
  const auto found = holders_.find(message.group);
  if (stage_ != Stage::freezing || message.cut != id_ || found == holders_.end() ||
      found->second.node != from)
    return;
  found->second = {from, true, message.number};
  if (std::ranges::all_of(holders_, [](const auto& one) { return one.second.has_frozen; }))
    commit();
}

// The decision proves that no lock was released before the last one was granted.
void Cut::commit() {
  obstacle_ = {};
  time_ms_ = attempt_->time_ms();
  enter(Stage::committing, patience_);
  attempt_->commit({}, [this](Attempt::Fate fate, const Reply& /*error*/) {
    if (fate != Attempt::Fate::committed) return restart(holders_.rbegin()->first, patience_ / 10);
    attempt_.reset();
    enter(Stage::made, {});
  });
}

}  // namespace coterie::shard
