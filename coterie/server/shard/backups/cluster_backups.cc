// See cluster_backups.h.
#include "coterie/server/shard/backups/cluster_backups.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/server/node/messages/tiering_status.h"

namespace coterie::shard {

namespace {
constexpr Duration empty_piece_pause = milliseconds(1);
}  // namespace

ClusterBackups::ClusterBackups(NodeGroups& groups, Coordinator& coordinator,
                               const RouterOptions& options, size_t piece_bytes_max)
    : groups_(groups),
      coordinator_(coordinator),
      options_(options),
      copies_(groups, piece_bytes_max),
      logs_(groups, options) {
  groups_.listen(Topic::backups,
                 [this](NodeId from, const Payload& bytes) { on_message(from, bytes); });
}

std::string ClusterBackups::refusal_of(const node::BackupRequest& request) const {
  using enum node::BackupRequest::Kind;
  if (std::string error = groups_.control().refusal(); !error.empty()) return error;
  const bool needs_shards =
      (request.kind != snapshot && request.kind != log) || !request.left_out.empty();
  if (needs_shards && groups_.map() == nullptr) return "ERR this request is for a sharded cluster";
  for (const GroupId group : request.left_out) {
    if (group == state::control_group || groups_.map()->find(group) == nullptr)
      return fmt::format(
          "ERR group {} is no data group of this sharded cluster: see `coterie shard list`", group);
  }
  if (request.kind == group_log || readers_.size() < node::backup_readers_max) return {};
  return fmt::format("TRYAGAIN {} backups are reading from this node: wait, or use another node",
                     node::backup_readers_max);
}

void ClusterBackups::read(node::Ticket ticket, uint64_t id, const node::BackupRequest& request) {
  if (request.kind == node::BackupRequest::Kind::next) return next(ticket, id);
  end(id);
  if (const std::string error = refusal_of(request); !error.empty()) {
    answers_.emplace_back(ticket, reply_error(error));
    return;
  }
  if (request.kind == node::BackupRequest::Kind::group_log) return logs_.read(ticket, request);
  Reader& reader = readers_[id];
  reader.id = id;
  reader.request = request;
  reader.about.cluster = groups_.control().cluster();
  reader.ticket = ticket;
  keep_log(id, request.first);
  begin_cut(reader);
}

void ClusterBackups::end(uint64_t reader) {
  if (readers_.erase(reader) > 0) keep_log(reader, {});
}

void ClusterBackups::keep_log(uint64_t id, Index first) {
  groups_.find(state::control_group)->obey(node::KeepLog{first, id});
}

void ClusterBackups::begin_cut(Reader& reader) {
  reader.cut = std::make_unique<Cut>(groups_, coordinator_, copies_, options_, reader.request);
  reader.group = {};
  reader.about.until_ms = groups_.now().wall.ms;
  reader.about.last = false;
}

void ClusterBackups::next(node::Ticket ticket, uint64_t id) {
  const auto found = readers_.find(id);
  if (found == readers_.end() || found->second.ended) {
    answers_.emplace_back(ticket,
                          reply_error(fmt::format("ERR this connection reads no backup, or has not "
                                                  "asked for a piece for {} seconds: begin "
                                                  "with COTERIE BACKUP SNAPSHOT or LOG",
                                                  node::backup_idle_limit.ms() / 1'000)));
    return;
  }
  Reader& reader = found->second;
  reader.ticket = ticket;
  if (const std::string error = groups_.control().refusal(); !error.empty())
    return refuse(reader, error);
  if (reader.request.kind == node::BackupRequest::Kind::log) {
    reader.deadline = Instant::never();
    return reader.about.last ? begin_cut(reader) : send_entries(reader);
  }
  if (reader.cut == nullptr) return answer(reader, {});
  reader.deadline = groups_.now().monotonic + options_.request_timeout;
  ask_holder(reader);
}

// The control group must not pass for a whole sharded cluster.
void ClusterBackups::on_cut_of_one_group(Reader& reader) {
  const Cut::Holder& holder = reader.cut->holders().at(state::control_group);
  node::BackupPiece& about = reader.about;
  reader.group = state::control_group;
  about.keys = holder.keys;
  about.position = holder.position;
  about.sharded = !holder.has_frozen && groups_.map() != nullptr;
  about.has_points = about.sharded;
  if (about.sharded && reader.request.first)
    return refuse(reader,
                  fmt::format("{} {}", node::no_log_error, node::sharded_cluster_has_no_log));
  if (!reader.request.first) reader.request.first = about.position.index.next();
  keep_log(reader.id, reader.request.first);
  next(reader.ticket, reader.id);
}

void ClusterBackups::send_entries(Reader& reader) {
  const auto send = [this, id = reader.id,
                     ticket = reader.ticket](const Result<node::LogPiece>& piece) {
    const auto found = readers_.find(id);
    if (found == readers_.end() || found->second.ticket != ticket) return;
    Reader& own = found->second;
    Index& first = own.request.first;
    if (!piece) {
      return refuse(own, fmt::format("{} this node's log does not reach back to entry {}",
                                     node::no_log_error, first));
    }
    PayloadBuilder data;
    for (const Entry& entry : piece->entries) data.append(entry.bytes.view());
    first = Index(first.value + piece->entries.size());
    keep_log(id, first);
    own.about.last = first > own.about.position.index;
    own.about.digests = piece->digests;
    answer(own, data.view());
  };
  groups_.find(reader.group)->read_entries(reader.request.first, reader.about.position.index, send);
}

void ClusterBackups::ask_holder(Reader& reader) {
  send_copy_message(
      groups_, reader.cut->holders().at(reader.group).node,
      {CopyMessage::Kind::read, reader.cut->id(), reader.group, reader.pieces[reader.group] + 1});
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
    if (message->kind == lost) return on_loss(reader, from, *message);
    if (message->kind == piece && message->number == reader.pieces[reader.group] + 1)
      on_piece(reader, *message);
  }
}

void ClusterBackups::on_loss(Reader& reader, NodeId holder, const CopyMessage& message) {
  const std::string_view keys = message.piece.data.view();
  if (message.number == 1) return refuse(reader, node::no_memory_for_backup_error);
  if (keys.empty()) {
    return refuse(reader, fmt::format("TRYAGAIN node {} has lost its frozen copy of group {}: "
                                      "begin the backup again",
                                      holder, reader.group));
  }
  if (!reader.about.sharded)
    return refuse(reader, fmt::format("{} {}", node::damaged_value_error, keys));
  refuse(reader, fmt::format("TRYAGAIN values are damaged on node {}, and no peer has "
                             "supplied them. Start its peers, or overwrite or delete {}",
                             holder, keys));
}

void ClusterBackups::on_piece(Reader& reader, const CopyMessage& message) {
  ++reader.pieces[reader.group];
  // The holder is fetching stored values. The client gets an empty piece only as a sign of life.
  const Instant now = groups_.now().monotonic;
  if (!reader.file && message.piece.data.empty() && !message.piece.last &&
      reader.deadline - now > options_.request_timeout / 2) {
    reader.ask_at = now + empty_piece_pause;
    return;
  }
  const auto later = reader.cut->holders().upper_bound(reader.group);
  const bool ends_pass = message.piece.last && later == reader.cut->holders().end();
  if (message.piece.last) reader.group = ends_pass ? state::control_group : later->first;
  reader.about.last = ends_pass && (!reader.file || reader.file->has_begun());
  if (reader.about.last) reader.cut.reset();
  if (reader.file) return on_rdb_piece(reader, message.piece, ends_pass);
  if (reader.about.sharded) return answer(reader, to_wire(message.piece).view());
  reader.about.digest = message.piece.digest;
  answer(reader, message.piece.data.view());
}

void ClusterBackups::on_rdb_piece(Reader& reader, const node::GroupPiece& piece, bool ends_pass) {
  state::RdbFile& file = *reader.file;
  if (file.has_begun()) return answer(reader, file.add(piece.data.text(), ends_pass));
  if (piece.last) {
    const auto manifest = from_wire<state::rdb::Manifest>(piece.data);
    if (!manifest) return refuse(reader, "ERR a node has sent a malformed manifest");
    file.expect(static_cast<uint16_t>(piece.digest), *manifest);
  }
  answer(reader, ends_pass ? file.begin() : "");
}

// The position is the control group's, so its index orders the backups.
void ClusterBackups::send_first(Reader& reader) {
  using enum node::BackupRequest::Kind;
  const node::StateSnapshot frozen = groups_.snapshot(state::control_group);
  const state::State& control = *frozen;
  node::BackupPiece& about = reader.about;
  node::GroupList list;
  about.sharded = about.has_points = true;
  bool is_point = reader.request.left_out.empty();
  const int64_t time_ms = reader.cut->time_ms();
  for (const auto& [group, holder] : reader.cut->holders()) {
    list.groups.push_back(group);
    about.keys += holder.keys;
    about.point.push_back({group, holder.identity, holder.position});
    is_point = is_point && holder.position.index;
  }
  about.position = {control.applied(), control.applied_term()};
  if (is_point) about.position = about.point.front().position;
  if (!is_point) about.point.clear();
  about.position.stamp_ms = time_ms;
  reader.group = list.groups.front();
  reader.ended = about.last = reader.request.kind == point;
  if (reader.request.kind == rdb)
    reader.file.emplace(control.data(), time_ms,
                        state::rdb::Target::of_number(reader.request.rdb_target));
  answer(reader, reader.request.kind == snapshot
                     ? std::string(node::groups_magic) + to_wire(list).text()
                     : "");
  about.point.clear();
}

void ClusterBackups::drive(Reader& reader, Instant now) {
  if (reader.cut != nullptr) reader.cut->turn(now);
  if (!reader.group) {
    if (!reader.cut->failure().empty()) return refuse(reader, reader.cut->failure());
    if (reader.cut->is_made())
      reader.cut->is_of_one_group() ? on_cut_of_one_group(reader) : send_first(reader);
  } else if (reader.ticket == 0) {
    reader.ended = reader.ended || now >= reader.deadline;
  } else if (now >= reader.deadline) {
    refuse(reader, fmt::format("TRYAGAIN node {} does not send its frozen copy of group {}: begin "
                               "the backup again",
                               reader.cut->holders().at(reader.group).node, reader.group));
  } else if (now >= reader.ask_at) {
    ask_holder(reader);
  }
}

void ClusterBackups::turn() {
  if (logs_.next_deadline() != Instant::never()) logs_.turn(groups_.now().monotonic);
  if (readers_.empty() && copies_.size() == 0) return;
  const Instant now = groups_.now().monotonic;
  copies_.turn(now);
  // Long work of this node is not the holder's silence.
  const Duration work = groups_.busy_time(groups_.self());
  for (auto at = readers_.begin(); at != readers_.end();) {
    Reader& reader = (at++)->second;
    const Duration extension = work - std::exchange(reader.own_work, work);
    if (reader.deadline != Instant::never()) reader.deadline = reader.deadline + extension;
    drive(reader, now);
    if (reader.ended) end(reader.id);
  }
}

Instant ClusterBackups::next_deadline() const {
  Instant next = std::min(copies_.next_deadline(), logs_.next_deadline());
  for (const auto& [id, reader] : readers_) {
    next = std::min({next, reader.deadline, reader.ask_at});
    if (reader.cut != nullptr) next = std::min(next, reader.cut->next_deadline());
  }
  return next;
}

std::vector<std::pair<node::Ticket, Response>> ClusterBackups::take_answers() {
  for (auto& answer : logs_.take_answers()) answers_.push_back(std::move(answer));
  return std::exchange(answers_, {});
}

void ClusterBackups::answer(Reader& reader, std::string_view data) {
  const char tag = reader.about.last ? node::rdb_ends : node::rdb_goes_on;
  answers_.emplace_back(std::exchange(reader.ticket, 0),
                        reader.file ? Payload::copy_of(tag + std::string(data))
                                    : node::reply_with_piece(reader.about, {&data, 1}));
  reader.ask_at = Instant::never();
  reader.deadline = groups_.now().monotonic + node::backup_idle_limit;
}

void ClusterBackups::refuse(Reader& reader, std::string_view error) {
  answers_.emplace_back(std::exchange(reader.ticket, 0), reply_error(error));
  reader.ended = true;
  reader.deadline = {0};
}

}  // namespace coterie::shard
