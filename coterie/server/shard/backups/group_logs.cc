// See group_logs.h.
#include "coterie/server/shard/backups/group_logs.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/codec.h"

namespace coterie::shard {

GroupLogs::GroupLogs(NodeGroups& groups, const RouterOptions& options)
    : groups_(groups), options_(options) {
  groups_.listen(Topic::logs,
                 [this](NodeId from, const Payload& bytes) { on_message(from, bytes); });
}

void GroupLogs::read(node::Ticket ticket, const node::BackupRequest& request) {
  const state::GroupRecord* record = groups_.map()->find(request.group);
  const NodeId leader = groups_.leader(request.group);
  if (record == nullptr || !leader) {
    return answer(ticket, reply_error(fmt::format("TRYAGAIN group {} {}", request.group,
                                                  record ? "has no leader" : "does not exist")));
  }
  Read& read = reads_[ticket] = {
      {Message::Kind::read, options_.run, ticket, request.group, request.first, request.last},
      leader};
  std::vector<NodeId> nodes{groups_.self(), leader};
  nodes.insert(nodes.end(), record->members.begin(), record->members.end());
  for (const NodeId node : nodes) {
    if (std::ranges::count(read.nodes, node) == 0) read.nodes.push_back(node);
  }
  ask(read);
}

void GroupLogs::ask(Read& read) {
  read.deadline = groups_.now().monotonic + options_.request_timeout / 2;
  groups_.send(read.nodes.front(), Topic::logs, to_wire(read.request));
}

void GroupLogs::ask_next(Read& read) {
  read.nodes.erase(read.nodes.begin());
  if (!read.nodes.empty()) return ask(read);
  const Message& request = read.request;
  answer(
      request.ticket,
      reply_error(read.leader_has_dropped
                      ? fmt::format("{} no log of group {} reaches back to entry {}",
                                    node::no_log_error, request.group, request.first)
                      : fmt::format("TRYAGAIN no node sends the log of group {}", request.group)));
}

void GroupLogs::answer(node::Ticket ticket, Response reply) {
  answers_.emplace_back(ticket, std::move(reply));
  reads_.erase(ticket);
}

void GroupLogs::on_message(NodeId from, const Payload& bytes) {
  using Kind = Message::Kind;
  const Result<Message> message = from_wire<Message>(bytes);
  if (!message || groups_.map() == nullptr) return;
  if (message->kind == Kind::read) return serve(from, *message);
  const auto found = reads_.find(message->ticket);
  if (message->run != options_.run || found == reads_.end()) return;
  Read& read = found->second;
  if (message->kind == Kind::entries || (message->kind == Kind::not_yet && from == read.leader))
    return answer(message->ticket, message->reply);
  if (message->kind == Kind::dropped && from == read.leader) read.leader_has_dropped = true;
  if (from == read.nodes.front()) ask_next(read);
}

void GroupLogs::serve(NodeId from, Message request) {
  using Kind = Message::Kind;
  node::Group* log = groups_.find(request.group);
  const state::GroupRecord* record = groups_.map()->find(request.group);
  if (log == nullptr || !log->is_enrolled() || record == nullptr || !request.first) {
    request.kind = Kind::no_replica;
    return groups_.send(from, Topic::logs, to_wire(request));
  }
  const auto send = [&groups = groups_, from, request,
                     identity = record->identity](const Result<node::LogPiece>& piece) {
    Message message = request;
    message.kind = !piece ? Kind::dropped : piece->entries.empty() ? Kind::not_yet : Kind::entries;
    if (piece) {
      node::BackupPiece about;
      about.cluster = identity;
      about.position.index = piece->applied;
      about.digests = piece->digests;
      about.sharded = about.has_points = true;
      std::vector<std::string_view> data;
      data.reserve(piece->entries.size());
      for (const Entry& entry : piece->entries) data.push_back(entry.bytes.view());
      message.reply = node::reply_with_piece(about, data);
    }
    groups.send(from, Topic::logs, to_wire(message));
  };
  log->obey(node::KeepLog{request.first.previous()});  // a reader may ask for its last entry again
  log->read_entries(request.first, request.last, send);
}

void GroupLogs::turn(Instant now) {
  for (auto next = reads_.begin(); next != reads_.end();) {
    Read& read = (next++)->second;
    if (now >= read.deadline) ask_next(read);
  }
}

Instant GroupLogs::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [ticket, read] : reads_) next = std::min(next, read.deadline);
  return next;
}

}  // namespace coterie::shard
