// See group_member.h.
#include "coterie/course/algorithms/raft_member/group_member.h"

#include <utility>

namespace coterie::raft {

namespace {

// No disk is ever wiped, so a node holds one replica for ever.
ReplicaId only_replica(NodeId node) { return {{0, node.value}}; }

Options options_of(const MemberOptions& given, Now now) {
  Options options;
  options.node = given.self;
  // With the time in the seed each restart is another incarnation.
  options.seed = mix_seed(given.seed, static_cast<uint64_t>(now.monotonic.ns) + given.self.value);
  options.heartbeat_interval = given.heartbeat_interval;
  options.election_timeout_min = given.election_timeout;
  options.election_timeout_max = given.election_timeout * 2;
  return options;
}

Raft start(Options options, const std::vector<NodeId>& members, const MemberDisk& disk, Now now) {
  options.replica = only_replica(options.node);
  Recovered recovered{disk.hard_state, {}, disk.entries};
  for (const NodeId node : members)
    recovered.snapshot.membership.members.push_back({node, only_replica(node), true});
  const bool stands_at_once = !disk.hard_state.term && options.node == members.front();
  if (stands_at_once) now.monotonic = now.monotonic - options.election_timeout_max;
  return Raft(options, std::move(recovered), now);
}

}  // namespace

void MemberDisk::store(const std::vector<Write>& writes) {
  for (const Write& write : writes) {
    if (write.hard_state) hard_state = *write.hard_state;
    if (write.entries.empty()) continue;
    entries.resize(static_cast<size_t>(write.entries.front().index.value - 1));
    entries.insert(entries.end(), write.entries.begin(), write.entries.end());
  }
}

GroupMember::GroupMember(const MemberOptions& options, const MemberDisk& disk, Now now)
    : GroupMember(options_of(options, now), options.members, disk, now) {}

GroupMember::GroupMember(const Options& options, const std::vector<NodeId>& members,
                         const MemberDisk& disk, Now now)
    : raft_(start(options, members, disk, now)) {}

void GroupMember::step(Input&& input, Now now, Effects& out) {
  if (auto* received = std::get_if<Received<Message>>(&input)) {
    raft_.step(ReceivedMessage{std::move(received->message)}, now, effects_);
  } else if (const auto* command = std::get_if<Command>(&input)) {
    if (!serves()) return;
    Entry header;
    header.kind = EntryKind::commands;
    header.term = raft_.term();
    header.index = raft_.last_index().next();
    raft_.step(Propose{make_entry(header, command->bytes.view())}, now, effects_);
  } else {
    raft_.step(raft::Tick{}, now, effects_);
  }
  raft_.flush(now, effects_);
  for (size_t i = 0; i < effects_.writes.size(); ++i) {  // a durable write may lead to another
    raft_.step(Durable{effects_.writes[i].number}, now, effects_);
    raft_.flush(now, effects_);
  }
  for (Write& write : effects_.writes) out.writes.push_back(std::move(write));
  for (Message& message : effects_.messages) {
    const NodeId to = message.to_node;
    out.messages.push_back({to, std::move(message)});
  }
  for (const Entry& entry : effects_.committed)
    if (entry.kind == EntryKind::commands) out.committed.push_back(entry.body());
  effects_.clear();
}

}  // namespace coterie::raft
