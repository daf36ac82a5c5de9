// See slot_batch.h.
#include "coterie/server/shard/moves/slot_batch.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/base/mutant.h"
#include "coterie/server/state/sharding/slot_import.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

constexpr size_t pieces_under_way_max = 4;
constexpr unsigned batch_rounds_max = 16;  // the round after these is the last, however large
// However low the rate, the target hears of an import this often, and so does not take it for abandoned.
constexpr Duration piece_interval_max = seconds(10);

std::string reason_in_reply(const Reply& reply) {
  if (!is_error(reply)) return "the target has sent an unexpected reply";
  return std::string(reply.view().substr(1, reply.view().find('\r') - 1));
}

}  // namespace

BatchPlan plan_batch(GroupId from, GroupId to, const state::SlotSet& slots,
                     const state::Keyspace& keyspace, const BatchLimits& limits) {
  std::vector<uint8_t> used;
  for (uint8_t db = 0; db < state::databases; ++db) {
    if (keyspace.records(db) > 0) used.push_back(db);
  }
  BatchPlan plan{from, to};
  uint64_t keys = 0;
  state::Footprint bytes;
  const auto fits = [&] { return keys <= limits.keys && bytes.nominal <= limits.bytes; };
  for (auto slot = state::next_slot_in(slots, 0); slot && fits();
       slot = state::next_slot_in(slots, *slot + 1u)) {
    for (const uint8_t db : used) {
      keys += keyspace.slot_size(db, *slot);
      bytes += keyspace.footprint(db, *slot);
    }
    if (!fits() && plan.slots.any()) break;
    plan.slots[*slot] = true;
    plan.bytes = std::min(bytes.nominal, bytes.heap);  // the target may go by either
  }
  return plan;
}

SlotBatch::SlotBatch(Groups& groups, Coordinator& coordinator, Source& source,
                     const BatchPlan& plan, const BatchLimits& limits, Duration patience)
    : groups_(groups),
      coordinator_(coordinator),
      source_(source),
      plan_(plan),
      piece_work_(limits.piece_work),
      patience_(patience),
      sender_(plan.slots),
      target_digest_(sender_.digest()),
      small_work_(limits.piece_work) {
  names_ = std::move(source.names[plan.to]);
  if (names_ == nullptr || !names_->has_same_target())
    names_ = std::make_unique<NameTransfer>(groups, plan.to, piece_work_);
  begin_import();
}

SlotBatch::~SlotBatch() {
  for (const auto& [number, call] : calls_) groups_.cancel(call);
}

void SlotBatch::ask_target(const state::Operation& operation,
                           void (SlotBatch::*answered)(const GroupReply<uint64_t>&)) {
  const uint64_t number = ++last_call_;
  calls_[number] =
      send_operation(groups_, plan_.to, operation, [this, number, answered](const Reply& reply) {
        calls_.erase(number);
        progress_at_ = now();
        (this->*answered)(GroupReply<uint64_t>(reply));
        turn();
      });
}

void SlotBatch::begin_import() {
  import_ = source_.last_import =
      std::max(source_.last_import, state::imports_base(plan_.from)) + 1;
  begun_at_ = now();
  ask_target(state::BeginImport{import_, plan_.from, state::ranges_of(plan_.slots), plan_.bytes},
             &SlotBatch::on_begun);
}

void SlotBatch::on_begun(const GroupReply<uint64_t>& reply) {
  if (const auto used = reply.answer) {  // by an earlier leader
    source_.last_import = std::max(source_.last_import, *used);
    return begin_import();
  }
  // Where every commit is slow, a handover would otherwise fail before it gets more time.
  patience_ = std::clamp((now() - begun_at_) * 8, patience_, patience_ * 8);
  reply.is_ok() ? begin_round() : end(reason_in_reply(reply.bytes));
}

void SlotBatch::begin_round() {
  const state::State* replica = groups_.local_state(plan_.from);
  if (replica == nullptr || replica->keys_dropped()) return end({});
  sender_.begin_round(replica->data().keyspace);
  names_->begin_round(replica->data());
  ++rounds_;
  stage_ = Stage::sending;
}

void SlotBatch::turn() {
  if (stage_ == Stage::locking && !paused_since_ && attempt_->holds_locks_in(plan_.from))
    paused_since_ = progress_at_ = now();
  if (stage_ == Stage::catching_up && replica_has_lock())
    COTERIE_MUTANT("shard-move-skips-last-round") ? commit() : begin_round();
  // Clients wait during the last round, so it does not leave anything to a later turn that it can do now.
  for (size_t turns = attempt_ ? pieces_under_way_max : 1;
       turns > 0 && may_send() && send_at() <= now(); --turns)
    send_piece();
  if (stage_ == Stage::sending) {
    names_->turn();
    progress_at_ = std::max(progress_at_, names_->progress_at());
    if (!names_->error().empty()) return end(names_->error());
    if (sender_.round_ended() && calls_.empty() && names_->round_ended()) end_round();
  }
  if (now() < lock_deadline()) return;
  const GroupId silent = stage_ == Stage::locking       ? attempt_->waits_for()
                         : stage_ == Stage::catching_up ? plan_.from
                                                        : plan_.to;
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
  return std::min(
      {may_send() ? send_at() : Instant::never(), lock_deadline(), names_->next_deadline()});
}

bool SlotBatch::may_send() const {
  return stage_ == Stage::sending && !sender_.round_ended() && calls_.size() < pieces_under_way_max;
}

// A round that may be the last but one is not slowed, or else much would change meanwhile. What it sends
// too early delays the next batch.
Instant SlotBatch::send_at() const {
  if (!paced_ || attempt_ || (rounds_ > 1 && sender_.round_work() <= small_work_))
    return progress_at_;  // not now(), which a real clock would put after the caller's
  return std::min(source_.pace.free_at(), progress_at_ + piece_interval_max);
}

void SlotBatch::send_piece() {
  Payload piece = sender_.next(
      rounds_ == 1 ? static_cast<size_t>(source_.pace.piece_bytes(piece_work_)) : piece_work_);
  progress_at_ = now();
  if (attempt_ && rounds_ <= batch_rounds_max &&
      sender_.round_work() > small_work_ * pieces_under_way_max) {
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
  const auto digest = reply.answer;
  if (!digest) return end(reason_in_reply(reply.bytes));
  target_digest_ = *digest;
}

void SlotBatch::end_round() {
  if (target_digest_ != sender_.digest())
    return end("the keys that have arrived differ from those that were sent, which is a bug");
  if (attempt_) return commit();
  const uint64_t work = sender_.round_work() + names_->round_work();
  if ((rounds_ > 1 && work <= small_work_) || rounds_ >= batch_rounds_max) return lock();
  if (rounds_ > 1 && work > previous_work_ / 2) {
    small_work_ *= 2;
    paced_ = false;
  }
  previous_work_ = work;
  begin_round();
}

void SlotBatch::lock() {
  stage_ = Stage::locking;
  progress_at_ = now();
  std::map<GroupId, state::Lock> locks;
  locks[state::control_group];
  locks[plan_.from].slots = state::ranges_of(plan_.slots);
  locks[plan_.to].import = import_;
  attempt_.emplace(coordinator_, state::control_group, patience_);
  attempt_->lock(std::move(locks), true,
                 [this](const Attempt::LockResult& result) { on_locked(result); });
}

// Any other refusal means that the slots or the import have changed, or that a resolver has stepped in.
void SlotBatch::on_locked(const Attempt::LockResult& result) {
  if (!result.error.empty()) return end(reason_in_reply(result.error));
  if (result.outcome != state::Locked::Outcome::granted) return end({});
  progress_at_ = now();
  paused_since_ = paused_since_.value_or(now());
  stage_ = Stage::catching_up;
  turn();
}

// If this node has just lost the lead, its replica can be behind the answer to the Lock.
bool SlotBatch::replica_has_lock() const {
  const state::State* replica = groups_.local_state(plan_.from);
  const state::ShardState* shard = replica == nullptr ? nullptr : replica->data().shard.get();
  const auto* transaction = shard == nullptr ? nullptr : shard->locks.find(attempt_->id());
  return transaction != nullptr && transaction->stage == state::GroupTransaction::Stage::holding;
}

void SlotBatch::commit() {
  stage_ = Stage::committing;
  const state::SlotRanges ranges = state::ranges_of(plan_.slots);
  std::map<GroupId, std::vector<state::Step>> parts;
  const uint64_t data_groups = groups_.map()->groups.size() - 1;
  parts[plan_.from].emplace_back(state::GiveUpStep{ranges, data_groups});
  parts[plan_.to].emplace_back(state::AdoptStep{.import = import_, .data_groups = data_groups});
  parts[state::control_group].emplace_back(state::ReassignStep{ranges, plan_.to});
  attempt_->commit(std::move(parts), [this](Attempt::Fate fate, const Reply& error) {
    moved_ = fate == Attempt::Fate::committed;
    end(moved_ || error.empty() ? "" : reason_in_reply(error));
  });
}

void SlotBatch::unlock() {
  attempt_.reset();
  if (paused_since_) longest_pause_ = std::max(longest_pause_, now() - *paused_since_);
  paused_since_.reset();
}

void SlotBatch::give_up() {
  if (stage_ != Stage::committing && !ended()) end({});
}

void SlotBatch::end(std::string error) {
  stage_ = Stage::ended;
  error_ = std::move(error);
  if (moved_) source_.names[plan_.to] = std::move(names_);
  names_.reset();
  unlock();
  for (const auto& [number, call] : std::exchange(calls_, {})) groups_.cancel(call);
  // The target refuses this if the handover may still be committed.
  if (!moved_ && rounds_ > 0)
    send_operation(groups_, plan_.to, state::CancelImport{import_}, [](const Reply&) {});
}

}  // namespace coterie::shard
