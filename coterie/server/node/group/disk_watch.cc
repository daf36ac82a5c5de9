// See disk_watch.h.
#include "coterie/server/node/group/disk_watch.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"

namespace coterie::node {

namespace {
// Equal disks fill up together, so a leader first waits to hear of the others. If its own writes are
// stuck meanwhile, Raft makes it step down sooner.
constexpr Duration full_leader_patience = seconds(1);
constexpr Duration full_leader_retry = seconds(5);
}  // namespace

bool DiskWatch::check_own_disk(Replica& replica) {
  const FreeSpace space = replica.snapshotter().measure_space();
  if (space.full != space_.full) COTERIE_COVERAGE_MARK("node: its disk is full, or has room again");
  const bool is_news = std::exchange(space_, space) != space;
  std::string line(disk_full_log_.observe(space.full, io_.now().monotonic));
  if (line.empty()) return is_news;
  if (!recovery_refusal().empty()) {
    line += ". After an unclean stop, the log needs room to copy its last segment";
  } else if (const auto free_bytes = log_.space().free_bytes; space.full && free_bytes) {
    line += fmt::format(", or delete keys. {} MiB are free, and a snapshot takes about {} MiB",
                        *free_bytes >> 20,
                        (replica.snapshotter().disk_budget().snapshot_bytes() >> 20) + 1);
  }
  io_.log(world::LogLevel::warning, line);
  return is_news;
}

// A commit needs a majority of those that answer.
FreeSpace DiskWatch::space_of_majority(const Replica& replica, bool members_may_change) const {
  const auto is_limited = [](const auto& one) {
    return one.second.hello.disk_full || one.second.hello.log_space != 0;
  };
  if (!space_.is_limited() && std::ranges::none_of(peers_, is_limited)) return {};
  const raft::Membership& membership = replica.raft().membership();
  const uint64_t segment_bytes = log_.space().segment_bytes;
  std::vector<uint64_t> log_bytes;
  size_t not_full = 0;
  const auto count = [&](NodeId node, const FreeSpace& space) {
    const raft::Member* member = membership.find(node);
    if (members_may_change && (member == nullptr || !member->voter)) return;
    if (member != nullptr && member->standby) return;
    log_bytes.push_back(space.log_bytes);
    if (!space.full) ++not_full;
  };
  count(replica.raft().node(), space_);
  for (const auto& [node, peer] : peers_) {
    if (!peer.is_silent(io_.now().monotonic, election_timeout_))
      count(node, FreeSpace::heard(peer.hello.disk_full, peer.hello.log_space, segment_bytes));
  }
  const size_t majority = membership.majority();
  if (log_bytes.size() < majority) return {};
  std::ranges::sort(log_bytes, std::greater<>());
  FreeSpace space = FreeSpace::of(not_full < majority, log_bytes[majority - 1], segment_bytes);
  if (space.full) space.absent = awaited_by_full_witness(membership);
  return space;
}

NodeId DiskWatch::awaited_by_full_witness(const raft::Membership& membership) const {
  const auto witness = peers_.find(membership.witness());
  if (witness == peers_.end() || !witness->second.hello.disk_full) return {};
  for (const auto& [node, peer] : peers_) {
    const raft::Member* member = membership.find(node);
    if (member != nullptr && member->voter && !member->witness &&
        peer.is_silent(io_.now().monotonic, election_timeout_))
      return node;
  }
  return {};
}

NodeId DiskWatch::successor_with_space(const Replica& replica,
                                       const std::function<bool(NodeId)>& is_drained) const {
  const raft::Progress* best = nullptr;
  for (const auto& [node, follower] : replica.raft().progress()) {
    const auto peer = peers_.find(node);
    if (peer == peers_.end() || peer->second.hello.disk_full || is_drained(node) ||
        !follower.member.voter || follower.member.witness || !follower.recently_active ||
        follower.damaged)
      continue;
    if (best == nullptr || follower.match > best->match) best = &follower;
  }
  return best == nullptr ? NodeId() : best->member.node;
}

bool DiskWatch::check_majority(Replica& replica, bool members_may_change) {
  replica.set_majority_space(space_of_majority(replica, members_may_change));
  if (!space_.full || replica.majority_space().full ||
      replica.raft().role() != raft::Role::leader) {
    leave_full_disk_at_ = Instant::never();
    return false;
  }
  const Instant now = io_.now().monotonic;
  if (leave_full_disk_at_ == Instant::never())
    leave_full_disk_at_ = now + in_proportion(full_leader_patience, election_timeout_);
  if (now < leave_full_disk_at_) return false;
  leave_full_disk_at_ = now + in_proportion(full_leader_retry, election_timeout_);
  return true;
}

std::string_view DiskWatch::recovery_refusal() const {
  if (!space_.full || log_.recovered_is_durable() || space_.log_bytes > 0) return {};
  return "DISKFULL not executed: the disk of this node is full, and its log needs room to recover "
         "from an unclean stop: make room";
}

}  // namespace coterie::node
