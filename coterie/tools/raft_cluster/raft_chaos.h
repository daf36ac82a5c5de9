// A randomized fault test of a Raft cluster: every kind of fault, in an order drawn from a seed,
// while clients propose and read. At the end the network is healed and every node is up: then a
// leader must emerge, what is proposed must be committed everywhere, and every wiped node must have
// come back as a voter.
#pragma once

#include <cstdint>
#include <string>

#include "coterie/base/result.h"
#include "coterie/tools/raft_cluster/raft_cluster.h"

namespace coterie::raft {

struct ChaosOptions {
  uint64_t seed = 1;
  Duration length = seconds(8);      // of the time with faults
  Duration peace_max = seconds(30);  // within which a healed cluster must be whole again
  bool promises = true;              // as in ClusterOptions; false: only the result is checked
  bool keep_notes = false;
  bool changes_members = false;  // six nodes are added, promoted and removed: member_chaos.h
  // Followers commit early, requests are dense, and the faults are short holds of disks and links.
  bool early_commits = false;
  bool slow_disks = false;  // many syncs outlast an election timeout, and the timeouts adapt
  // Nodes vouch for each other as those of resting groups do. In the end the leader is cut off, and must be replaced.
  bool beats = false;
  // The last node is a witness. In the end one node stays down, and the others must serve without it.
  bool has_witness = false;
};

struct ChaosReport {
  uint64_t events = 0;
  uint64_t committed = 0;
  uint64_t digest = 0;  // equal seeds, equal digests
  std::vector<RaftCluster::NoteLine> notes;
  uint64_t member_changes = 0;  // that a leader has accepted
};

// The first broken promise as Fault::corrupt; Fault::timed_out when the healed cluster did not
// become whole.
Result<ChaosReport> run_chaos(const ChaosOptions& options);

}  // namespace coterie::raft
