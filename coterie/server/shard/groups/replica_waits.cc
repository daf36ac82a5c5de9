// See replica_waits.h.
#include "coterie/server/shard/groups/replica_waits.h"

#include <algorithm>

#include "coterie/base/codec.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

namespace {

constexpr Duration count_pause_min = milliseconds(1), count_pause_max = milliseconds(100);

// Format: docs/formats/shards.md.
struct CountMessage {
  bool is_answer = false;
  uint64_t ticket = 0;
  int64_t began_ns = 0;  // an earlier process has used the same tickets
  GroupId group = {};
  Index index = {};  // 0: all that is applied
  bool synced = false;
  node::ReplicaCount count = {};  // that is wanted, or that there is
};

node::ReplicaCount lower_count(const node::ReplicaCount& one, const node::ReplicaCount& other) {
  return {one.synced_here && other.synced_here, std::min(one.others, other.others)};
}

// Other nodes may have a weaker --fsync than this one, so such a request counts the syncs.
bool awaits_syncs(const node::ReplicasWanted& wanted) {
  return wanted.synced && (wanted.synced_here || wanted.others > 0);
}

}  // namespace

ReplicaWaits::ReplicaWaits(NodeGroups& groups, node::ControlGroup& control)
    : groups_(groups), control_(control) {
  groups_.listen(Topic::replica_counts,
                 [this](NodeId from, const Payload& bytes) { on_message(from, bytes); });
}

std::span<const state::GroupRecord> ReplicaWaits::data_groups() const {
  if (groups_.map() == nullptr) return {};
  return std::span(groups_.map()->groups).subspan(1);
}

// A majority has written what is acknowledged. It has synced that only under --fsync always.
node::ReplicaCount ReplicaWaits::guaranteed(size_t others, bool synced) const {
  if (synced && control_.options().log.fsync != store::FsyncMode::always) return {};
  return {true, static_cast<int64_t>(others)};
}

// Peers report syncs only when they are asked, which must not hide what the data groups guarantee.
node::ReplicaCount ReplicaWaits::count_in_control(const node::PeerProgress::Committed& entry,
                                                  const node::ReplicasWanted& wanted) const {
  if (wanted.synced && !awaits_syncs(wanted) && !data_groups().empty())
    return guaranteed(entry.majority - 1, true);
  return control_.count_replicas(entry, wanted.synced);
}

Reply ReplicaWaits::count(bool synced) const {
  if (!control_.is_enrolled()) return node::no_replicas(synced);
  node::ReplicaCount lowest = count_in_control(control_.last_applied(), {.synced = synced});
  for (const state::GroupRecord& group : data_groups()) {
    if (!group.slots.empty())
      lowest = lower_count(lowest, guaranteed(group.members.size() / 2, synced));
  }
  return lowest.reply(synced);
}

node::Ticket ReplicaWaits::await(const node::ReplicasWanted& wanted) {
  if (!control_.is_enrolled()) return 0;
  const bool asks_leaders = !data_groups().empty();
  const Instant now = groups_.now().monotonic;
  const node::Ticket ticket = groups_.tickets().take();
  Wait wait{wanted, control_.last_applied(), now,
            wanted.timeout ? now + *wanted.timeout : Instant::never(), now};
  if (poll_groups(ticket, wait, now).satisfies(wanted) && !asks_leaders) return 0;
  waits_.emplace(ticket, std::move(wait));
  look_at_ = now;
  return ticket;
}

bool ReplicaWaits::unblock(node::Ticket ticket) {
  const auto found = waits_.find(ticket);
  if (found == waits_.end()) return false;
  found->second.deadline = look_at_ = groups_.now().monotonic;
  return true;
}

void ReplicaWaits::take_answers(node::Group::Answers& answers) {
  if (waits_.empty()) return;
  const Instant now = groups_.now().monotonic;
  const uint64_t changes = control_.consensus().progress_changes;
  if (std::exchange(progress_changes_, changes) == changes && now < look_at_) return;
  look_at_ = Instant::never();
  for (auto at = waits_.begin(); at != waits_.end();) {
    Wait& wait = at->second;
    const node::ReplicaCount lowest = poll_groups(at->first, wait, now);
    if (lowest.satisfies(wait.wanted) || now >= wait.deadline) {
      answers.emplace_back(at->first, lowest.reply(wait.wanted.synced));
      at = waits_.erase(at);
    } else {
      look_at_ = std::min({look_at_, wait.deadline, wait.ask_at});
      ++at;
    }
  }
}

// Returns the lowest count so far, and asks the groups that have too few copies, if that is due.
node::ReplicaCount ReplicaWaits::poll_groups(node::Ticket ticket, Wait& wait, Instant now) {
  const node::ReplicasWanted& wanted = wait.wanted;
  const bool asks = now >= wait.ask_at;
  if (asks)
    wait.ask_at = now + std::clamp((now - wait.began_at) / 2, count_pause_min, count_pause_max);
  node::ReplicaCount lowest = count_in_control(wait.control_entry, wanted);
  if (asks) control_.poll_replicas(wait.control_entry, wanted);
  for (const state::GroupRecord& group : data_groups()) {
    if (group.slots.empty()) continue;
    const NodeId asked = groups_.leader(group.id);
    const Heard& heard = wait.groups[group.id];
    const bool is_counted = heard.index || (awaits_syncs(wanted) && asked);
    const node::ReplicaCount known =
        is_counted ? heard.count : guaranteed(group.members.size() / 2, wanted.synced);
    lowest = lower_count(lowest, known);
    if (!asks || !asked || known.satisfies(wanted)) continue;
    const CountMessage question{false,
                                ticket,
                                wait.began_at.ns,
                                group.id,
                                heard.index,
                                wanted.synced,
                                {wanted.synced_here, wanted.others}};
    groups_.send(asked, Topic::replica_counts, to_wire(question));
  }
  return lowest;
}

void ReplicaWaits::on_message(NodeId from, const Payload& bytes) {
  Result<CountMessage> message = from_wire<CountMessage>(bytes);
  if (!message) return;
  if (message->is_answer) {
    const auto wait = waits_.find(message->ticket);
    if (wait == waits_.end() || wait->second.began_at.ns != message->began_ns) return;
    wait->second.groups[message->group] = {message->index, message->count};
    look_at_ = Instant{INT64_MIN};
    return;
  }
  node::Group* own = groups_.find(message->group);
  if (own == nullptr || !own->consensus().proposing) return;
  if (!message->index) message->index = own->summary().applied;
  message->is_answer = true;
  message->count =
      own->poll_replicas({message->index, own->majority()},
                         {message->count.others, message->synced, message->count.synced_here});
  groups_.send(from, Topic::replica_counts, to_wire(*message));
}

}  // namespace coterie::shard
