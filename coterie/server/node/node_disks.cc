// See node.h. Nodes tell each other how much room their disks have. What a majority has decides which
// requests are refused (replica/disk_room.h), and whether a leader with a full disk hands over.
#include <algorithm>
#include <functional>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/node/node.h"
#include "coterie/server/node/sites.h"

namespace coterie::node {

namespace {
// Equal disks fill up together, so a leader first waits to hear of the others. If its own writes are
// stuck meanwhile, Raft makes it step down sooner.
constexpr Duration full_leader_patience = seconds(1);
constexpr Duration full_leader_retry = seconds(5);
}  // namespace

void Node::check_own_disk() {
  const DiskRoom room = replica_->measure_room();
  if (room.full != room_.full) COTERIE_COVERAGE_MARK("node: its disk is full, or has room again");
  if (std::exchange(room_, room) != room) hello_at_ = {0};
  std::string line(disk_full_log_.observe(room.full, world_.now().monotonic));
  if (line.empty()) return;
  if (!recovery_refusal().empty()) {
    line += ". After an unclean stop, the log needs room to copy its last segment";
  } else if (const auto free_bytes = log_->space().free_bytes; room.full && free_bytes) {
    line += fmt::format(", or delete keys. {} MiB are free, and a snapshot takes about {} MiB",
                        *free_bytes >> 20, (replica_->disk_budget().snapshot_bytes() >> 20) + 1);
  }
  world_.log(world::LogLevel::warning, line);
}

Duration Node::recent_sync() const { return log_->recent_sync(); }

void Node::excuse_requests(Duration time) {
  if (replica_) replica_->excuse_requests(time, world_.now());
}

// A commit needs a majority of those that answer.
DiskRoom Node::room_of_majority() const {
  const auto is_limited = [](const auto& one) {
    return one.second.hello.disk_full || one.second.hello.log_room != 0;
  };
  if (!room_.is_limited() && std::ranges::none_of(peers_, is_limited)) return {};
  const raft::Membership& membership = replica_->raft().membership();
  const uint64_t segment_bytes = log_->space().segment_bytes;
  std::vector<uint64_t> log_bytes;
  size_t not_full = 0;
  const auto count = [&](NodeId node, const DiskRoom& room) {
    const raft::Member* member = membership.find(node);
    if (size_.may_change && (member == nullptr || !member->voter)) return;
    log_bytes.push_back(room.log_bytes);
    if (!room.full) ++not_full;
  };
  count(options_.node, room_);
  for (const auto& [node, peer] : peers_) {
    if (!silent(peer))
      count(node, DiskRoom::heard(peer.hello.disk_full, peer.hello.log_room, segment_bytes));
  }
  const size_t majority = membership.majority();
  if (log_bytes.size() < majority) return {};
  std::ranges::sort(log_bytes, std::greater<>());
  return DiskRoom::of(not_full < majority, log_bytes[majority - 1], segment_bytes);
}

// 0: there is none.
NodeId Node::successor_with_room() const {
  const raft::Progress* best = nullptr;
  for (const auto& [node, follower] : replica_->raft().progress()) {
    const auto peer = peers_.find(node);
    if (peer == peers_.end() || peer->second.hello.disk_full || sites_->is_drained(node) ||
        !follower.member.voter || !follower.recently_active || follower.damaged)
      continue;
    if (best == nullptr || follower.match > best->match) best = &follower;
  }
  return best == nullptr ? NodeId() : best->member.node;
}

void Node::check_disks() {
  replica_->set_majority_room(room_of_majority());
  if (!room_.full || replica_->majority_room().full ||
      replica_->raft().role() != raft::Role::leader) {
    leave_full_disk_at_ = Instant::never();
    return;
  }
  const Instant now = world_.now().monotonic;
  if (leave_full_disk_at_ == Instant::never())
    leave_full_disk_at_ = now + in_proportion(full_leader_patience);
  if (now < leave_full_disk_at_) return;
  leave_full_disk_at_ = now + in_proportion(full_leader_retry);
  if (const NodeId successor = successor_with_room()) transfer_leadership(successor);
}

std::string_view Node::recovery_refusal() const {
  if (!room_.full || log_->recovered_is_durable() || room_.log_bytes > 0) return {};
  return "DISKFULL not executed: the disk of this node is full, and its log needs room to recover "
         "from an unclean stop: make room";
}

Ticket Node::refuse_in_recovery() {
  refused_.emplace_back(next_ticket_, reply_error(recovery_refusal()));
  world_.want_turn();
  return next_ticket_++;
}

}  // namespace coterie::node
