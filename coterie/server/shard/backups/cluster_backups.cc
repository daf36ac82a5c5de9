// See cluster_backups.h.
#include "coterie/server/shard/backups/cluster_backups.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/server/node/replica/backup_readers.h"

namespace coterie::shard {

namespace {
constexpr size_t group_piece_bytes = 512u << 10;
}  // namespace

ClusterBackups::ClusterBackups(Groups& groups, Coordinator& coordinator,
                               const RouterOptions& options, size_t piece_bytes_max)
    : groups_(groups),
      coordinator_(coordinator),
      options_(options),
      copies_(groups, std::min(group_piece_bytes, piece_bytes_max)) {
  groups_.listen(Topic::backups,
                 [this](NodeId from, const Payload& bytes) { on_message(from, bytes); });
}

void ClusterBackups::begin(node::Ticket ticket, uint64_t id, ClusterId cluster) {
  end(id);
  if (readers_.size() >= node::BackupReaders::readers_max) {
    answers_.emplace_back(ticket, reply_error(node::BackupReaders::too_many_error()));
    return;
  }
  Reader& reader = readers_[id];
  reader.cut = std::make_unique<Cut>(groups_, coordinator_, copies_, options_);
  reader.about.cluster = cluster;
  reader.about.until_ms = groups_.now().wall.ms;
  reader.about.sharded = true;
  reader.ticket = ticket;
}

void ClusterBackups::next(node::Ticket ticket, uint64_t id) {
  Reader& reader = readers_.at(id);
  reader.ticket = ticket;
  if (reader.cut == nullptr) return answer(reader, {});
  reader.deadline = groups_.now().monotonic + options_.request_timeout;
  ask_holder(reader);
}

void ClusterBackups::ask_holder(Reader& reader) {
  send_copy_message(groups_, reader.cut->holders().at(reader.group).node,
                    {CopyMessage::Kind::read, reader.cut->id(), reader.group, reader.pieces + 1});
  reader.ask_at = groups_.now().monotonic + options_.patience;
}

void ClusterBackups::on_message(NodeId from, const Payload& bytes) {
  using enum CopyMessage::Kind;
  const Result<CopyMessage> message = from_wire<CopyMessage>(bytes);
  if (!message) return;
  if (message->kind < frozen) return copies_.serve(from, *message);
  for (auto& [id, reader] : readers_) {
    if (reader.cut == nullptr || reader.cut->id() != message->cut) continue;
    if (message->kind == frozen) return reader.cut->on_frozen(from, *message);
    if (reader.ticket == 0 || reader.group != message->group) return;
    if (message->kind == lost) {
      if (message->number == 1) return refuse(reader, node::no_memory_for_backup_error);
      return refuse(reader, fmt::format("TRYAGAIN node {} has lost its frozen copy of group {}: "
                                        "begin the backup again",
                                        from, reader.group));
    }
    if (message->kind == piece && message->number == reader.pieces + 1) on_piece(reader, *message);
  }
}

void ClusterBackups::on_piece(Reader& reader, const CopyMessage& message) {
  ++reader.pieces;
  if (message.piece.last) {
    const auto later = reader.cut->holders().upper_bound(reader.group);
    reader.about.last = later == reader.cut->holders().end();
    reader.pieces = 0;
    if (reader.about.last) {
      reader.cut.reset();
    } else {
      reader.group = later->first;
    }
  }
  answer(reader, to_wire(message.piece).view());
}

// The position is the control group's. Its index rises with each cut, so it orders the backups.
void ClusterBackups::send_list(Reader& reader) {
  const state::State& control = *groups_.local_state(state::control_group);
  reader.about.position = {control.applied(), control.applied_term(), 0, reader.cut->time_ms()};
  node::GroupList list;
  list.groups.reserve(reader.cut->holders().size());
  for (const auto& [group, holder] : reader.cut->holders()) {
    list.groups.push_back(group);
    reader.about.keys += holder.keys;
  }
  reader.group = list.groups.front();
  answer(reader, std::string(node::groups_magic) + to_wire(list).text());
}

void ClusterBackups::drive(Reader& reader, Instant now) {
  if (reader.cut != nullptr) reader.cut->turn(now);
  if (!reader.group) {
    if (!reader.cut->failure().empty()) return refuse(reader, reader.cut->failure());
    if (reader.cut->is_made()) send_list(reader);
  } else if (reader.ticket == 0) {
    reader.failed = reader.failed || now >= reader.deadline;
  } else if (now >= reader.deadline) {
    refuse(reader, fmt::format("TRYAGAIN node {} does not send its frozen copy of group {}: begin "
                               "the backup again",
                               reader.cut->holders().at(reader.group).node, reader.group));
  } else if (now >= reader.ask_at) {
    ask_holder(reader);
  }
}

void ClusterBackups::turn() {
  if (readers_.empty() && copies_.size() == 0) return;
  const Instant now = groups_.now().monotonic;
  copies_.turn(now);
  for (auto& [id, reader] : readers_) drive(reader, now);
  std::erase_if(readers_, [](const auto& one) { return one.second.failed; });
}

Instant ClusterBackups::next_deadline() const {
  Instant next = copies_.next_deadline();
  for (const auto& [id, reader] : readers_) {
    next = std::min({next, reader.deadline, reader.ask_at});
    if (reader.cut != nullptr) next = std::min(next, reader.cut->next_deadline());
  }
  return next;
}

void ClusterBackups::answer(Reader& reader, std::string_view data) {
  answers_.emplace_back(std::exchange(reader.ticket, 0),
                        node::reply_with_piece(reader.about, {&data, 1}));
  reader.ask_at = Instant::never();
  reader.deadline = groups_.now().monotonic + node::BackupReaders::idle_limit;
}

void ClusterBackups::refuse(Reader& reader, std::string_view error) {
  answers_.emplace_back(std::exchange(reader.ticket, 0), reply_error(error));
  reader.failed = true;
  reader.deadline = {0};
}

}  // namespace coterie::shard
