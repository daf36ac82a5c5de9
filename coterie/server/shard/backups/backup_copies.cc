// See backup_copies.h.
#include "coterie/server/shard/backups/backup_copies.h"

#include <algorithm>

#include "coterie/base/codec.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::shard {

void send_copy_message(NodeGroups& groups, NodeId to, const CopyMessage& message) {
  groups.send(to, Topic::backups, to_wire(message));
}

bool BackupCopies::can_freeze(GroupId group, const state::TransactionId& cut) const {
  const node::StateSnapshot state = groups_.snapshot(group);
  if (state == nullptr || state->keys_dropped()) return false;
  if (state->data().shard == nullptr) return groups_.map() == nullptr && cut.node == groups_.self();
  const state::GroupTransaction* holder = state->data().shard->locks.find(cut);
  return holder != nullptr && holder->stage == state::GroupTransaction::Stage::holding;
}

void BackupCopies::freeze_replica(const CopyMessage& request) {
  node::Group& group = *groups_.find(request.group);
  const node::StateSnapshot state = group.snapshot();
  Copy& copy = copies_[{request.cut, request.group}];
  if (request.for_rdb) {
    copy.rdb.emplace(state->data(), state::rdb::Target::of_number(request.rdb_target));
  } else {
    copy.source.emplace(*state);
  }
  copy.registration = group.add_frozen_copy(node::FrozenCopies::Use::backup, [&copy] {
    copy.source.reset();
    copy.rdb.reset();
    copy.unsent = {};
    copy.registration.reset();
  });
  copy.position = group.position();
  copy.applied_bytes = group.consensus().applied_bytes;
  copy.keys = state->keys();
  copy.values = state->data().stored_values;
  copy.newest.group = request.group;
  if (groups_.map() == nullptr) return;
  copy.position.checksum = 0;  // it is compared with points, and probes do not know it
  group.obey(node::KeepLog{copy.position.index});
}

// Pieces grow with the writes of the clients, since the copy must not take long while it costs memory.
// One for another node also costs a round trip.
size_t BackupCopies::next_piece_bytes(Copy& copy, NodeId reader) const {
  constexpr uint64_t bytes_per_log_byte = 4;
  const uint64_t least = reader == groups_.self() ? 256u << 10 : 512u << 10;
  const node::Group* group = groups_.find(copy.newest.group);
  const uint64_t applied = group != nullptr ? group->consensus().applied_bytes : 0;
  const uint64_t written = applied - std::min(applied, std::exchange(copy.applied_bytes, applied));
  const auto bytes =
      std::clamp<uint64_t>(written * bytes_per_log_byte, least, node::backup_piece_bytes_max);
  return std::min(static_cast<size_t>(bytes), piece_bytes_max_);
}

void BackupCopies::serve(NodeId from, const CopyMessage& request) {
  using enum CopyMessage::Kind;
  const std::pair key(request.cut, request.group);
  if (request.kind == release) copies_.erase(key);
  if (request.kind == freeze && !copies_.contains(key) && can_freeze(request.group, request.cut))
    freeze_replica(request);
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
  if ((copy.source && copy.source->is_damaged()) || copy.rdb_values.is_damaged() ||
      (copy.rdb && !copy.rdb->lost_key().empty())) {
    // The pieces are empty until the keys are found.
    const node::StateSnapshot state = groups_.snapshot(request.group);
    if (state != nullptr) copy.lost_keys.step(*state, 1, copy.asked_at);
    loss.piece.data = Payload::copy_of(copy.lost_keys.names());
    if (state == nullptr || !copy.lost_keys.is_searching())
      return send_copy_message(groups_, from, loss);
  }
  if (!copy.source && !copy.rdb)
    return send_copy_message(groups_, from, {lost, request.cut, request.group, 1});
  if (request.number == copy.pieces + 1) make_piece(copy, next_piece_bytes(copy, from));
  if (request.number == copy.pieces)
    send_copy_message(groups_, from, {piece, request.cut, request.group, copy.pieces, copy.newest});
}

void BackupCopies::make_piece(Copy& copy, size_t piece_bytes) const {
  ++copy.pieces;
  if (copy.source) {
    copy.newest.data = copy.source->next(piece_bytes);
    copy.newest.digest = copy.source->digest();
    copy.newest.last = copy.source->is_read();
  } else if (copy.values != nullptr && !copy.rdb_values.is_ready(*copy.rdb, piece_bytes)) {
    copy.newest.data = {};
    copy.newest.last = false;
    return;
  } else if (!copy.rdb->version()) {
    copy.rdb_values.go_on();
    copy.rdb->survey(piece_bytes);
    copy.newest.digest = copy.rdb->version().value_or(0);
    copy.newest.last = copy.rdb->version().has_value();
    if (copy.newest.last) copy.newest.data = to_wire(copy.rdb->manifest());
    return;
  } else {
    copy.rdb_values.go_on();
    if (copy.unsent.empty()) copy.unsent = Payload::copy_of(copy.rdb->next(piece_bytes));
    const size_t bytes = std::min<size_t>(copy.unsent.size(), 2 * piece_bytes);
    copy.newest.data = copy.unsent.slice(0, bytes);
    copy.unsent = copy.unsent.slice(bytes, copy.unsent.size() - bytes);
    copy.newest.last = copy.rdb->complete() && copy.unsent.empty();
  }
  copy.sent_bytes += copy.newest.data.size();
  if (copy.newest.last) copy.registration.reset();
  // The groups are read one after the other, so those that wait for their turn share the progress.
  const auto unread = std::ranges::count_if(
      copies_, [](const auto& one) { return one.second.registration != nullptr; });
  for (const auto& [key, other] : copies_) {
    if (other.registration != nullptr)
      other.registration->pace->advance(copy.newest.data.size() / static_cast<size_t>(unread));
  }
}

std::vector<node::CopyProgress> BackupCopies::progress() const {
  std::vector<node::CopyProgress> all;
  for (const auto& [key, copy] : copies_) {
    if (!copy.source && !copy.rdb) continue;
    all.push_back({key.first.node, key.first.number, copy.rdb.has_value(), copy.keys,
                   copy.source ? copy.source->keys_left() : 0, copy.sent_bytes});
  }
  return all;
}

void BackupCopies::turn(Instant now) {
  std::erase_if(copies_, [&](const auto& one) { return now >= one.second.asked_at + idle_limit; });
}

Instant BackupCopies::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [key, copy] : copies_) next = std::min(next, copy.asked_at + idle_limit);
  return next;
}

}  // namespace coterie::shard
