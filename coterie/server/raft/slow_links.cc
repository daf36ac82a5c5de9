// On a saturated link, heartbeats wait behind entries, which may be those of other groups. An election
// would only add to the queue. So:
//
//   1. Bytes that arrive from a node count as word of it. A follower answers them as it would answer a
//      heartbeat, because its leader cannot see them arrive.
//   2. That ends when the link has delivered what the node sent during a whole election timeout, and
//      nothing of it was for this group. Then the silence is real.
//   3. The groups that share a link keep its queue short, since a full queue breaks the link.
//
// Only timeouts move. The answers confirm no round, so reads and leases gain nothing from them.
#include <cstdlib>

#include "coterie/base/mutant.h"
#include "coterie/server/raft/raft.h"

namespace coterie::raft {

namespace {
constexpr uint64_t busy_queue_bytes = 2u << 20;
constexpr uint64_t full_queue_bytes = 16u << 20;  // the largest request still fits behind it

// `heard_at` differs from the extension's if a message has come since the last call.
bool link_extensions(LinkExtension& extension, Instant heard_at, const SlowLink& link,
                     Duration timeout) {
  if (extension.heard_at != heard_at) extension = {heard_at, link.delivered_up_to};
  return std::abs(link.delivered_up_to.ms - extension.since.ms) <=
             (timeout + link.precision).ms() ||
         COTERIE_MUTANT("flow-slow-link-hides-silence");
}
}  // namespace

void Raft::on(SlowLink&& input, Turn& turn) {
  if (COTERIE_MUTANT("flow-slow-link-is-silence")) return;
  if (role_ == Role::follower) return wait_for_leaders_link(input, turn);
  const auto at = progress_.find(input.node);
  if (at == progress_.end() || at->second.member.replica != input.replica || at->second.down)
    return;
  Progress& peer = at->second;
  const Instant now = turn.now.monotonic;
  if (!link_extensions(peer.extension, peer.heard_at, input, options_.election_timeout_max)) return;
  peer.extension.heard_at = peer.heard_at = now;
  if (peer.snapshotting && peer.snapshot.sent_bytes > peer.snapshot.acked_bytes)
    peer.snapshot.moved_at = now;
}

// The candidate that has its vote may have won, and the news may be in the queue.
void Raft::wait_for_leaders_link(const SlowLink& link, Turn& turn) {
  const Instant now = turn.now.monotonic;
  const bool is_awaited = leader_.node ? leader_.replica == link.replica && !leader_down_
                                       : hard_state_.vote == link.replica;
  if (!is_awaited || now - heard_leader_at_ < options_.heartbeat_interval ||
      !link_extensions(leaders_extension_, heard_leader_at_, link, options_.election_timeout_max))
    return;
  if (leader_.node) leaders_extension_.heard_at = heard_leader_at_ = now;
  expect_leader_until(now, options_.election_timeout_min, options_.election_timeout_max);
  send({link.node, link.replica}, term(), HeartbeatReply{0, hard_state_.damaged, incarnation_},
       turn);
}

void Raft::set_link(NodeId follower, uint64_t queued_bytes, Duration round_trip) {
  const auto at = progress_.find(follower);
  if (at == progress_.end()) return;
  at->second.queued_bytes = queued_bytes;
  at->second.round_trip = round_trip;
}

// A busy link still takes one message of each group, so that none can keep the others out.
bool Raft::link_has_room(const Progress& peer) {
  return peer.queued_bytes < (peer.in_flight.empty() ? full_queue_bytes : busy_queue_bytes) ||
         COTERIE_MUTANT("flow-groups-overfill-link");
}

}  // namespace coterie::raft
