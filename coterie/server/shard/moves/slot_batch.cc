// See slot_batch.h.
#include "coterie/server/shard/moves/slot_batch.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/shard/moves/handover.h"
#include "coterie/server/state/sharding/slot_import.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

constexpr size_t pieces_under_way_max = 4;
constexpr unsigned batch_iterations_max =
    16;  // the iteration after these is the last, however large
// However low the rate, the target hears of an import this often, and so does not take it for abandoned.
constexpr Duration piece_interval_max = seconds(10);
constexpr Duration fetched_values_look_interval = milliseconds(2);

std::string reason_in_reply(const Response& reply) {
  if (!is_error(reply)) return "the target has sent an unexpected reply";
  return std::string(reply.view().substr(1, reply.view().find('\r') - 1));
}

constexpr const char* damaged_value_in_batch =
    "a value is damaged. If no peer repairs it, overwrite or delete its key";
}  // namespace

SlotBatch::SlotBatch(Groups& groups, Coordinator& coordinator, Source& source,
                     const BatchPlan& plan, const BatchLimits& limits, Duration patience)
    : groups_(groups),
      coordinator_(coordinator),
      source_(source),
      plan_(plan),
      piece_work_(limits.piece_work),
      patience_(patience),
      sender_(plan.rehash ? state::SlotSender(*plan.rehash) : state::SlotSender(plan.slots)),
      target_digest_(sender_.digest()),
      small_work_(limits.piece_work) {
  names_ = std::move(source.names[plan.to]);
  if (names_ == nullptr || !names_->has_same_target())
    names_ = std::make_unique<NameTransfer>(groups, plan.to, piece_work_);
  if (plan.from == plan.to) {
    lock();
  } else {
    begin_import();
  }
}

SlotBatch::~SlotBatch() {
  for (const auto& [number, call] : calls_) groups_.cancel(call);
}

void SlotBatch::ask_target(const state::Operation& operation,
                           void (SlotBatch::*answered)(const GroupReply<uint64_t>&)) {
  const uint64_t number = ++last_call_;
  calls_[number] =
      send_operation(groups_, plan_.to, operation, [this, number, answered](const Response& reply) {
        calls_.erase(number);
        progress_at_ = now();
        (this->*answered)(GroupReply<uint64_t>(reply));
        turn();
      });
}

void SlotBatch::begin_import() {
  COTERIE_ASSERT(stage_ == Stage::beginning && !has_import_);
  import_ = source_.last_import =
      std::max(source_.last_import, state::imports_base(plan_.from)) + 1;
  begun_at_ = now();
  ask_target(state::BeginImport{import_, plan_.from, state::ranges_of(plan_.slots), plan_.bytes,
                                state::encode_prefix_rules(plan_.rehash ? plan_.rehash->rules
                                                                        : plan_.rules),
                                plan_.rehash.has_value()},
             &SlotBatch::on_begun);
}

void SlotBatch::on_begun(const GroupReply<uint64_t>& reply) {
  if (const auto used = reply.answer) {  // by an earlier leader
    COTERIE_COVERAGE_MARK("move: an earlier leader has used the number of the import");
    source_.last_import = std::max(source_.last_import, *used);
    return begin_import();
  }
  // Where every commit is slow, a handover would otherwise fail before it gets more time.
  patience_ = std::clamp((now() - begun_at_) * 8, patience_, patience_ * 8);
  has_import_ = reply.is_ok();
  if (reply.is_ok()) {
    begin_iteration();
  } else {
    end(reason_in_reply(reply.bytes));
  }
}

void SlotBatch::begin_iteration() {
  COTERIE_ASSERT(calls_.empty() && (attempt_ ? stage_ == Stage::catching_up : has_import_));
  const node::StateSnapshot replica = groups_.snapshot(plan_.from);
  if (replica == nullptr || replica->keys_dropped()) return end({});
  const state::Keyspace& keyspace = replica->data().keyspace;
  // The target would find keys that are not in its slots.
  if (import_ != 0 && state::version_of(keyspace.prefix_rules()) != state::version_of(plan_.rules))
    return end({});
  sender_.begin_iteration(keyspace, replica->data().has(Feature::moved_renames));
  if (import_ == 0) return commit();  // the keys stay in this group, and have only been counted
  names_->begin_iteration(replica->data());
  ++iterations_;
  stage_ = Stage::sending;
  stored_values_ = replica->data().stored_values;
  fetch_ahead();
}

// The later iterations send what has just changed, and so is mostly in memory.
void SlotBatch::fetch_ahead() {
  state::WantedValues next;
  if (stored_values_ != nullptr && iterations_ == 1) sender_.want_values(piece_work_, next);
  next.fetch();
  wanted_ = std::move(next);
  awaits_values_ = !wanted_.are_ready();
}

void SlotBatch::turn() {
  awaits_values_ = stage_ == Stage::sending && !wanted_.are_ready();
  if (awaits_values_ && wanted_.are_beyond_repair()) return end(damaged_value_in_batch);
  if (stage_ == Stage::locking && !paused_since_ && attempt_->holds_locks_in(plan_.from))
    paused_since_ = progress_at_ = now();
  if (stage_ == Stage::catching_up && replica_has_lock()) begin_iteration();
  // Clients wait during the last iteration, so it does not leave anything to a later turn that it can do now.
  for (size_t turns = attempt_ ? pieces_under_way_max : 1;
       turns > 0 && may_send() && send_at() <= now(); --turns)
    send_piece();
  if (stage_ == Stage::sending) {
    names_->turn();
    progress_at_ = std::max(progress_at_, names_->progress_at());
    if (!names_->error().empty()) return end(names_->error());
    if (sender_.iteration_ended() && calls_.empty() && names_->iteration_ended()) end_iteration();
  }
  if (now() < lock_deadline()) return;
  const GroupId silent = stage_ == Stage::locking       ? attempt_->waits_for()
                         : stage_ == Stage::catching_up ? plan_.from
                                                        : plan_.to;
  COTERIE_COVERAGE_MARK("move: a handover waits too long for a group");
  end("the handover has waited too long for group " + std::to_string(silent.value));
}

// A lock that only waits counts too, since later transactions on its slots queue behind it.
Instant SlotBatch::lock_deadline() const {
  if (!attempt_ || stage_ == Stage::committing) return Instant::never();
  return progress_at_ + patience_ + groups_.slow_sync() * syncs_of_a_commit;
}

Instant SlotBatch::next_deadline() const {
  if (ended() || (stage_ == Stage::catching_up && replica_has_lock()) ||
      (stage_ == Stage::locking && !paused_since_ && attempt_->holds_locks_in(plan_.from)))
    return now();
  if (awaits_values_) return now() + fetched_values_look_interval;
  return std::min(
      {may_send() ? send_at() : Instant::never(), lock_deadline(), names_->next_deadline()});
}

bool SlotBatch::may_send() const {
  return stage_ == Stage::sending && !sender_.iteration_ended() && !awaits_values_ &&
         calls_.size() < pieces_under_way_max;
}

// An iteration that may be the last but one is not slowed, or else much would change meanwhile. What it sends
// too early delays the next batch.
Instant SlotBatch::send_at() const {
  if (!paced_ || attempt_ || (iterations_ > 1 && sender_.iteration_work() <= small_work_))
    return progress_at_;  // not now(), which a real clock would put after the caller's
  return std::min(source_.pace.free_at(), progress_at_ + piece_interval_max);
}

void SlotBatch::send_piece() {
  const size_t work =
      iterations_ == 1 ? static_cast<size_t>(source_.pace.piece_bytes(piece_work_)) : piece_work_;
  Payload piece;
  // A key that has been renamed or overwritten since the last iteration may have a cold value.
  if (!state::completes_without_loss(stored_values_, [&] { piece = sender_.next(work); }))
    return end(damaged_value_in_batch);
  fetch_ahead();
  progress_at_ = now();
  if (attempt_ && iterations_ <= batch_iterations_max &&
      sender_.iteration_work() > small_work_ * pieces_under_way_max) {
    unlock();
    small_work_ *= 2;
  }
  if (piece.empty()) return;
  source_.pace.charge(piece.size(), now());
  sent_bytes_ += piece.size();
  ask_target(state::ImportRecords{import_, ++sequence_, std::move(piece)},
             &SlotBatch::on_piece_taken);
}

void SlotBatch::on_piece_taken(const GroupReply<uint64_t>& reply) {
  COTERIE_ASSERT(stage_ == Stage::sending);
  const auto digest = reply.answer;
  if (!digest) return end(reason_in_reply(reply.bytes));
  target_digest_ = *digest;
}

void SlotBatch::end_iteration() {
  if (target_digest_ != sender_.digest())
    return end("the keys that have arrived differ from those that were sent, which is a bug");
  if (attempt_) return commit();
  const uint64_t work = sender_.iteration_work() + names_->iteration_work();
  if ((iterations_ > 1 && work <= small_work_) || iterations_ >= batch_iterations_max)
    return lock();
  if (iterations_ > 1 && work > previous_work_ / 2) {
    small_work_ *= 2;
    paced_ = false;
  }
  previous_work_ = work;
  begin_iteration();
}

void SlotBatch::lock() {
  COTERIE_ASSERT(!attempt_ && calls_.empty() && !ended());
  stage_ = Stage::locking;
  progress_at_ = now();
  attempt_.emplace(coordinator_, state::control_group, patience_);
  attempt_->lock(locks_of_handover(plan_, *groups_.map(), import_), Waiting::in_order,
                 [this](const Attempt::LockResult& result) { on_locked(result); });
}

// Any other refusal means that the slots or the import have changed, or that a resolver has stepped in.
void SlotBatch::on_locked(const Attempt::LockResult& result) {
  COTERIE_ASSERT(stage_ == Stage::locking);
  if (!result.error.empty()) return end(reason_in_reply(result.error));
  if (result.outcome != state::Locked::Outcome::granted) return end({});
  const node::Catalog* control = groups_.catalog();
  if (plan_.rehash && (control == nullptr || !may_rehash(plan_, result.granted, control->data())))
    return end({});
  locked_.clear();
  for (const auto& [group, locked] : result.granted) locked_.push_back(group);
  creations_ = result.granted.at(plan_.from).creations;
  progress_at_ = now();
  paused_since_ = paused_since_.value_or(now());
  stage_ = Stage::catching_up;
  turn();
}

// If this node has just lost the lead, its replica can be behind the answer to the Lock.
bool SlotBatch::replica_has_lock() const {
  const node::StateSnapshot replica = groups_.snapshot(plan_.from);
  const state::ShardState* shard = replica == nullptr ? nullptr : replica->data().shard.get();
  const auto* transaction = shard == nullptr ? nullptr : shard->locks.find(attempt_->id());
  return transaction != nullptr && transaction->stage == state::GroupTransaction::Stage::holding;
}

void SlotBatch::commit() {
  COTERIE_ASSERT(attempt_ && calls_.empty() &&
                 (stage_ == Stage::catching_up || stage_ == Stage::sending));
  stage_ = Stage::committing;
  auto parts = plan_.rehash ? steps_of_rehash(plan_, locked_, import_, keys())
                            : steps_of_handover(plan_, *groups_.map(), import_);
  for (state::Step& step : parts[plan_.to]) {
    if (auto* adoption = std::get_if<state::AdoptStep>(&step)) adoption->creations = creations_;
    if (auto* rehash = std::get_if<state::RehashStep>(&step); rehash != nullptr && import_ != 0)
      rehash->creations = creations_;
  }
  attempt_->commit(std::move(parts), [this](Attempt::Fate fate, const Reply& error) {
    moved_ = fate == Attempt::Fate::committed;
    if (!moved_) COTERIE_COVERAGE_MARK("move: the commit of a handover fails or is in doubt");
    end(moved_ || error.empty() ? "" : reason_in_reply(error));
  });
}

void SlotBatch::unlock() {
  attempt_.reset();
  if (paused_since_) longest_pause_ = std::max(longest_pause_, now() - *paused_since_);
  paused_since_.reset();
}

void SlotBatch::give_up() {
  if (stage_ != Stage::committing && !ended()) {
    COTERIE_COVERAGE_MARK("move: a batch is given up before its handover");
    end({});
  }
}

void SlotBatch::end(std::string error) {
  COTERIE_ASSERT(!ended() && (!moved_ || stage_ == Stage::committing));
  stage_ = Stage::ended;
  error_ = std::move(error);
  if (moved_) source_.names[plan_.to] = std::move(names_);
  names_.reset();
  unlock();
  for (const auto& [number, call] : std::exchange(calls_, {})) groups_.cancel(call);
  // The target refuses this if the handover may still be committed.
  if (!moved_ && has_import_)
    send_operation(groups_, plan_.to, state::CancelImport{import_}, [](const Reply&) {});
}

}  // namespace coterie::shard
