// See frozen_copies.h.
#include "coterie/server/shard/backups/frozen_copies.h"

#include <algorithm>

#include "coterie/base/codec.h"
#include "coterie/base/mutant.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::shard {

void send_copy_message(Groups& groups, NodeId to, const CopyMessage& message) {
  groups.send(to, Topic::backups, to_wire(message));
}

bool FrozenCopies::can_freeze(GroupId group, const state::TransactionId& cut) const {
  const state::State* state = groups_.local_state(group);
  if (state == nullptr || state->data().shard == nullptr || state->keys_dropped()) return false;
  const state::GroupTransaction* holder = state->data().shard->locks.find(cut);
  return (holder != nullptr && holder->stage == state::GroupTransaction::Stage::holding) ||
         COTERIE_MUTANT("shard-backup-without-locks");
}

void FrozenCopies::serve(NodeId from, const CopyMessage& request) {
  using enum CopyMessage::Kind;
  const std::pair key(request.cut, request.group);
  if (request.kind == release) copies_.erase(key);
  if (request.kind == freeze && !copies_.contains(key) && can_freeze(request.group, request.cut)) {
    const state::State& state = *groups_.local_state(request.group);
    Copy& copy = copies_[key];
    if (request.for_rdb) {
      copy.rdb.emplace(state.data(), state::rdb::Target::of_number(request.rdb_target));
    } else {
      copy.source.emplace(state);
    }
    copy.position = {state.applied(), state.applied_term(), 0, state.now_ms()};
    copy.pace = groups_.add_frozen_copy(request.group);
    copy.keys = state.keys();
    copy.values = state.data().stored_values;
    copy.newest.group = request.group;
  }
  const auto found = copies_.find(key);
  if (found == copies_.end()) {
    if (request.kind == read) send_copy_message(groups_, from, {lost, request.cut, request.group});
    return;
  }
  Copy& copy = found->second;
  copy.asked_at = groups_.now().monotonic;
  if (request.kind == freeze)
    send_copy_message(groups_, from,
                      {frozen, request.cut, request.group, copy.keys, {}, copy.position});
  if (request.kind != read) return;
  // The value files go with the replica.
  CopyMessage loss{lost, request.cut, request.group};
  if (copy.values != nullptr && copy.values->storage() == nullptr)
    return send_copy_message(groups_, from, loss);
  if ((copy.source && copy.source->is_damaged()) || copy.rdb_values.is_damaged()) {
    // The pieces are empty until the keys are found.
    const state::State* state = groups_.local_state(request.group);
    if (state != nullptr) copy.lost_keys.step(*state, 1, copy.asked_at);
    loss.piece.data = Payload::copy_of(copy.lost_keys.names());
    if (state == nullptr || !copy.lost_keys.is_searching())
      return send_copy_message(groups_, from, loss);
  }
  if (!copy.source && !copy.rdb)
    return send_copy_message(groups_, from, {lost, request.cut, request.group, 1});
  if (request.number == copy.pieces + 1) make_piece(copy);
  if (request.number == copy.pieces)
    send_copy_message(groups_, from, {piece, request.cut, request.group, copy.pieces, copy.newest});
}

void FrozenCopies::make_piece(Copy& copy) const {
  ++copy.pieces;
  if (copy.source) {
    copy.newest.data = copy.source->next(piece_bytes_);
    copy.newest.digest = copy.source->digest();
    copy.newest.last = copy.source->is_read();
  } else if (copy.values != nullptr && !copy.rdb_values.is_ready(*copy.rdb, piece_bytes_)) {
    copy.newest.data = {};
    copy.newest.last = false;
    return;
  } else if (!copy.rdb->version()) {
    copy.rdb_values.go_on();
    copy.rdb->survey(piece_bytes_);
    copy.newest.digest = copy.rdb->version().value_or(0);
    copy.newest.last = copy.rdb->version().has_value();
    if (copy.newest.last) copy.newest.data = to_wire(copy.rdb->manifest());
    return;
  } else {
    copy.rdb_values.go_on();
    if (copy.unsent.empty()) copy.unsent = Payload::copy_of(copy.rdb->next(piece_bytes_));
    const size_t bytes = std::min<size_t>(copy.unsent.size(), 2 * piece_bytes_);
    copy.newest.data = copy.unsent.slice(0, bytes);
    copy.unsent = copy.unsent.slice(bytes, copy.unsent.size() - bytes);
    copy.newest.last = copy.rdb->complete() && copy.unsent.empty();
  }
  if (copy.newest.last) copy.pace.reset();
  // The groups are read one after the other, so those that wait for their turn share the progress.
  const auto unread =
      std::ranges::count_if(copies_, [](const auto& one) { return one.second.pace != nullptr; });
  for (const auto& [key, other] : copies_) {
    if (other.pace != nullptr)
      other.pace->advance(copy.newest.data.size() / static_cast<size_t>(unread));
  }
}

void FrozenCopies::turn(Instant now) {
  std::erase_if(copies_, [&](const auto& one) { return now >= one.second.asked_at + idle_limit; });
  if (groups_.memory_pressure() != node::MemoryPressure::critical ||
      COTERIE_MUTANT("shard-backup-ignores-pressure"))
    return;
  for (auto& [key, copy] : copies_) {
    if (std::exchange(copy.pace, nullptr) == nullptr) continue;
    copy.source.reset();
    copy.rdb.reset();
    copy.unsent = {};
  }
}

Instant FrozenCopies::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [key, copy] : copies_) next = std::min(next, copy.asked_at + idle_limit);
  return next;
}

}  // namespace coterie::shard
