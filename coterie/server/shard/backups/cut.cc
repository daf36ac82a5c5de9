// See cut.h.
#include "coterie/server/shard/backups/cut.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {
constexpr int64_t freeze_requests_max = 10;  // within the patience
constexpr int64_t round_trips_of_a_queue =
    16;  // for the locks of one group, with a batch of each node
}  // namespace

Cut::Cut(NodeGroups& groups, Coordinator& coordinator, const BackupCopies& own,
         const RouterOptions& options, node::BackupRequest request)
    : groups_(groups),
      coordinator_(coordinator),
      own_(own),
      request_(std::move(request)),
      patience_(options.patience),
      began_(groups.now().monotonic),
      deadline_(began_ + options.request_timeout),
      due_at_(request_.is_new ? Instant::never() : began_) {
  if (!request_.is_new) return;
  // This operation does nothing but take an entry.
  send_operation(groups_, state::control_group, state::Forget{},
                 [this, alive = std::weak_ptr(alive_)](const Reply& /*reply*/) {
                   if (!alive.expired()) restart(state::control_group, {});
                 });
}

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
    return enter(Stage::made, BackupCopies::idle_limit / 6);
  }
  if (stage_ == Stage::pausing && now < deadline_ + groups_.slow_sync() * syncs_of_a_request)
    return begin();
  if (stage_ == Stage::pausing) {
    stage_ = Stage::failed;
    failure_ = fmt::format("CLUSTERDOWN not executed: a backup needs all groups, and group {} {}",
                           obstacle_, groups_.leader(obstacle_) ? "is busy" : "has no leader");
    return;
  }
  if (stage_ == Stage::probing || stage_ == Stage::confirming)
    return restart(probes_.missing(), patience_ / 10);
  if (stage_ == Stage::freezing && now < give_up_at_) return freeze();
  if (stage_ == Stage::freezing) return restart(obstacle_, patience_);
  // The other groups must not stay locked while one does not answer.
  const GroupId slow = attempt_->waits_for();
  if (std::exchange(obstacle_, slow) != slow) obstacle_since_ = now;
  if (now - obstacle_since_ >= bearable_wait() || !groups_.leader(slow)) {
    COTERIE_COVERAGE_MARK("backup: locks are released because a group does not answer");
    return restart(slow, patience_);
  }
  enter(stage_, patience_ / 20);
}

// For one group, while others are locked. Points are frequent, so they begin with little patience.
Duration Cut::bearable_wait() const {
  const Duration usual = is_point() ? (patience_ + (probed_at_ - began_)) / 5 : patience_ * 2;
  // If it left a queue that moves, it would only begin again at the end.
  const Duration queue =
      waits_ ? std::min(round_trip_ * round_trips_of_a_queue, patience_ * 3) : Duration();
  return usual + queue + (round_trip_ + groups_.slow_sync()) * syncs_of_a_commit;
}

void Cut::restart(GroupId obstacle, Duration pause) {
  tell_holders(CopyMessage::Kind::release);
  holders_.clear();
  attempt_.reset();
  probes_.abandon();
  obstacle_ = obstacle;
  enter(Stage::pausing, pause);
}

void Cut::on_caught_up(const Response& reply) {
  COTERIE_ASSERT(stage_ == Stage::catching_up);
  if (is_error(reply)) {
    stage_ = Stage::failed;
    failure_ = state::error_text(reply.view());
    return;
  }
  holders_[state::control_group].position = groups_.control().position();
  if (request_.kind == node::BackupRequest::Kind::log) return enter(Stage::made, {});
  if (groups_.map() != nullptr) return restart(state::control_group, {});
  id_ = Attempt(coordinator_, state::control_group, patience_).id();
  give_up_at_ = groups_.now().monotonic + patience_;
  freeze();
}

// A reader of the log learns from the control group whether there are others.
void Cut::begin() {
  COTERIE_ASSERT(stage_ == Stage::pausing && holders_.empty());
  is_of_one_group_ = groups_.map() == nullptr || request_.kind == node::BackupRequest::Kind::log;
  if (is_of_one_group_) {
    stage_ = Stage::catching_up;
    due_at_ = Instant::never();  // the read has a timeout of its own
    catch_up_with(groups_, state::control_group,
                  [this, alive = std::weak_ptr(alive_)](const Response& reply) {
                    if (!alive.expired()) on_caught_up(reply);
                  });
    return;
  }
  unlocked_.reset();
  for (const state::GroupRecord& record : groups_.map()->groups) {
    if (std::ranges::count(request_.left_out, record.id) > 0) {
      unlocked_ |= state::slot_set_of(record.slots);
    } else if (record.repair != state::GroupRecord::Repair::none) {
      return restart(record.id, patience_ / 10);  // two groups may have the same slots
    } else if (record.id == state::control_group || !record.slots.empty()) {
      if (!groups_.leader(record.id)) return restart(record.id, patience_ / 10);
      holders_[record.id].identity = record.identity;
    }
  }
  enter(Stage::probing, patience_ * 2 + groups_.slow_sync() * syncs_of_a_commit);
  probe(&Cut::on_first_probes);
}

void Cut::probe(void (Cut::*next)(const Probes::Answers&)) {
  std::set<GroupId> asked;
  for (const auto& [group, holder] : holders_) asked.insert(group);
  probed_at_ = groups_.now().monotonic;
  probes_.ask(asked, !request_.left_out.empty(), [this, next](const Probes::Answers& probes) {
    if (const GroupId failed = probes_.missing()) return restart(failed, patience_ / 10);
    round_trip_ = groups_.now().monotonic - probed_at_;
    (this->*next)(probes);
  });
}

void Cut::on_first_probes(const Probes::Answers& probes) {
  if (!is_point()) return lock(probes);
  first_probes_ = probes;
  probe(&Cut::on_second_probes);
}

void Cut::on_second_probes(const Probes::Answers& probes) {
  const bool is_quiet = std::ranges::all_of(probes, [&](const auto& one) {
    return one.second.holders.empty() && one.second.index == first_probes_.at(one.first).index;
  });
  is_quiet ? make_point(probes) : lock(probes);
}

// It waits for a long transaction without holding locks itself. One that depends on a group which is left
// out never ends, so its slots are copied without being locked.
void Cut::lock(const Probes::Answers& probes) {
  std::map<GroupId, state::Lock> locks;
  for (const auto& [group, holder] : holders_) locks[group].all = true;
  for (auto& [group, lock] : locks) lock.shared = is_point();
  const Instant now = groups_.now().monotonic;
  const bool leaves_out = !request_.left_out.empty();
  GroupId busy;
  for (const auto& [group, probe] : probes) {
    state::Lock& lock = locks.at(group);
    for (const state::GroupProbe::Holder& holder : probe.holders) {
      waits_ = true;
      const Duration age = now - first_seen_.try_emplace(holder.id, now).first->second;
      if (leaves_out && age >= patience_) {
        const state::SlotSet owned = state::slot_set_of(probe.owned);
        unlocked_ |= state::slot_set_of(holder.slots) & owned;
        lock.all = false;
        lock.slots = state::ranges_of(owned & ~unlocked_);
      } else if (age >= bearable_wait() || (leaves_out && now - began_ < patience_ * 3 / 2)) {
        busy = group;
      }
    }
  }
  if (busy) return restart(busy, patience_ / 10);
  state::SlotSet named;
  for (const auto& [group, lock] : locks) named |= state::slot_set_of(lock.slots);
  attempt_ = std::make_unique<Attempt>(coordinator_, locks.rbegin()->first, patience_);
  id_ = attempt_->id();
  obstacle_ = {};
  enter(Stage::locking, patience_ / 20);
  attempt_->lock(
      std::move(locks), waits_ ? Waiting::in_order : Waiting::never,
      [this, named](const Attempt::LockResult& result) { on_locked(result, named | unlocked_); });
}

// `slots`: those that the answers need not account for.
void Cut::on_locked(const Attempt::LockResult& result, state::SlotSet slots) {
  using enum state::Locked::Outcome;
  COTERIE_ASSERT(stage_ == Stage::locking);
  if (result.outcome == busy && !std::exchange(waits_, true)) {
    COTERIE_COVERAGE_MARK("backup: it meets a lock, and begins again in order");
    return restart(result.refused_by, {});
  }
  if (result.outcome != granted) return restart(result.refused_by, patience_ / 10);
  if (is_point()) {
    enter(Stage::confirming, bearable_wait());
    return probe(&Cut::on_confirmed);
  }
  for (const auto& [group, locked] : result.granted) slots |= state::slot_set_of(locked.owned);
  // Slots have gone to a group that had none in this node's map.
  if (!slots.all()) {
    COTERIE_COVERAGE_MARK("backup: slots have moved to a group that it has not locked");
    return restart(state::control_group, patience_ / 10);
  }
  give_up_at_ = groups_.now().monotonic + patience_;
  freeze();
}

// Each lock is seen after the last one was granted, so no decision is needed to prove that they overlap.
void Cut::on_confirmed(const Probes::Answers& probes) {
  for (const auto& [group, probe] : probes) {
    if (!probe.is_locked_by(id_)) return restart(group, patience_ / 10);
  }
  attempt_.reset();
  make_point(probes);
}

void Cut::make_point(const Probes::Answers& probes) {
  state::SlotSet slots;
  time_ms_ = 0;
  for (const auto& [group, probe] : probes) {
    slots |= state::slot_set_of(probe.owned);
    holders_.at(group).position = {probe.index, probe.term, 0, probe.time_ms};
    time_ms_ = std::max(time_ms_, probe.time_ms);
  }
  slots.all() ? enter(Stage::made, {}) : restart(state::control_group, patience_ / 10);
}

// The node that the operator has chosen does the work where it can.
void Cut::freeze() {
  for (auto& [group, holder] : holders_) {
    if (holder.has_frozen) continue;
    obstacle_ = group;
    const NodeId node = own_.can_freeze(group, id_) ? groups_.self() : groups_.leader(group);
    if (holder.node && holder.node != node) {
      COTERIE_COVERAGE_MARK("backup: another node takes over the copy of a group");
      send_copy_message(groups_, holder.node, {CopyMessage::Kind::release, id_, group});
    }
    holder.node = node;
    if (node)
      send_copy_message(groups_, node,
                        {.kind = CopyMessage::Kind::freeze,
                         .cut = id_,
                         .group = group,
                         .for_rdb = request_.kind == node::BackupRequest::Kind::rdb,
                         .rdb_target = request_.rdb_target});
  }
  enter(Stage::freezing, patience_ / freeze_requests_max);
}

void Cut::on_frozen(NodeId from, const CopyMessage& message) {
  const auto found = holders_.find(message.group);
  if (stage_ != Stage::freezing || message.cut != id_ || found == holders_.end() ||
      found->second.node != from)
    return;
  found->second = {from, true, message.number, message.position, found->second.identity};
  if (std::ranges::all_of(holders_, [](const auto& one) { return one.second.has_frozen; }))
    is_of_one_group_ ? enter(Stage::made, {}) : commit();
}

// The decision proves that no lock was released before the last one was granted.
void Cut::commit() {
  COTERIE_ASSERT(stage_ == Stage::freezing && attempt_ != nullptr);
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
