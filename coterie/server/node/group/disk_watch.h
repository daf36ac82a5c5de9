// Nodes tell each other how much room their disks have. What a majority has decides which requests are
// refused (replica/free_space.h), and whether a leader with a full disk hands over.
#pragma once

#include <functional>
#include <string_view>

#include "coterie/server/node/group/disk_full_log.h"
#include "coterie/server/node/group/peer.h"
#include "coterie/server/node/replica/replica.h"

namespace coterie::node {

class DiskWatch {
 public:
  // `io`, `log` and `peers` outlive it.
  DiskWatch(GroupIo& io, const store::Log& log, const PeerTable& peers, Duration election_timeout)
      : io_(io), log_(log), peers_(peers), election_timeout_(election_timeout) {}

  // Once in each turn. Returns true if the peers should get a new Hello.
  bool check_own_disk(Replica& replica);
  // Tells the replica the majority's room. Returns true if it should try to hand over now.
  // `members_may_change`: as in ClusterSize.
  bool check_majority(Replica& replica, bool members_may_change);
  // 0: there is none.
  NodeId successor_with_space(const Replica& replica,
                              const std::function<bool(NodeId)>& is_drained) const;

  const FreeSpace& space() const { return space_; }  // of this node's disk
  std::string_view recovery_refusal() const;  // empty unless the log's recovery waits for room

 private:
  NodeId awaited_by_full_witness(const raft::Membership& membership) const;  // 0: nobody
  FreeSpace space_of_majority(const Replica& replica, bool members_may_change) const;

  GroupIo& io_;
  const store::Log& log_;
  const PeerTable& peers_;
  const Duration election_timeout_;
  FreeSpace space_;
  Instant leave_full_disk_at_ = Instant::never();  // when this leader next tries to hand over
  DiskFullLog disk_full_log_;
};

}  // namespace coterie::node
