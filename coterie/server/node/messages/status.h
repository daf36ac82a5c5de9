// What a node reports about itself and the other members, for INFO, COTERIE STATUS and the monitor.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/duration_histogram.h"
#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/node/messages/memory_pressure.h"
#include "coterie/server/node/messages/tiering_status.h"

namespace coterie::node {

// The clients that are still connected to a draining node. Administrators do not count.
struct DrainProgress {
  uint64_t old_clients = 0;  // were there when the drain began
  uint64_t new_clients = 0;
};

// One node as another sees it, or as it sees itself.
struct MemberStatus {
  NodeId node;
  std::string peer_address;  // host:port
  std::string resp_address;  // where clients are served; empty: not heard yet
  std::string http_address;
  bool voter = true;
  bool connected = false;     // our link to it is up
  Index match;                // leader only: durable there
  bool read_replica = false;  // it is not promoted when it has caught up
  bool awaited = false;       // it was added, and has not been taken in yet
  Index reported;             // committed and durable there, as it says every second; 0: not known
  // As it last said: the commands in its backlog of EVENTUAL, and its feature-level-max.
  uint64_t eventual_commands = 0;
  uint16_t feature_level_max = 0;
  bool silent = false;    // it has said nothing for seconds
  bool diverged = false;  // its data differ from the majority's, and it serves no clients
  std::string zone = {};  // empty: it has none, or has not been heard yet
  bool draining = false;  // it or its zone is drained
  // It answers, is up to date, has room on its disk and is not stopping. Known only while something
  // is drained or a zone is preferred.
  bool healthy = false;
  std::optional<DrainProgress> drain = {};  // none: it has not said that it is draining
  // Of the frames that were sent to it while compression was on: before and after compression.
  uint64_t frame_bytes = 0;
  uint64_t frame_bytes_sent = 0;
  uint16_t cluster_port = 0;  // on the host of `resp_address`; 0: it has none
  bool standby = false;  // a full member of a sharded cluster, without a vote in the control group
  bool witness = false;
  Duration round_trip = {};  // both as in world::Latency
  bool slow = false;
};

// Of one node's replica of a data group. Replicas with the same identity and index hold the same data.
struct GroupDigest {
  GroupId group;
  ClusterId identity;
  Index applied;
  uint64_t digest = 0;
};

// What the node's process takes of the machine's memory. In the simulator there is no process of
// its own, and nothing may depend on it: all but the estimate is left out.
struct MemoryUse {
  uint64_t allocated_bytes = 0;  // what the allocator has given out, now and at most
  uint64_t allocated_peak_bytes = 0;
  uint64_t resident_bytes = 0;      // as the kernel counts it; 0: not known
  uint64_t machine_bytes = 0;       // what there is
  std::string_view allocator = {};  // empty: not known
  MemoryPressure pressure = MemoryPressure::none;
  bool defragmenting = false;
  uint64_t defragmentation_passes = 0;
};

// Of this node's snapshots, since it was started.
struct SaveStatus {
  WallTime last;         // when the last one was durable; else the start
  uint64_t changes = 0;  // commands that have changed something since that one
  uint64_t made = 0;
  bool failed = false;  // the last attempt
  std::optional<Duration> last_took;
  std::optional<Duration> running_for;  // none: none is being made, or asked for
  // Of all files that a start needs.
  uint64_t damaged_files = 0, replaced_files = 0, scrub_passes = 0;
};

// Of this node's data directory.
struct EncryptionStatus {
  uint64_t key_id = 0;  // of the master key for new files; 0: they are not encrypted
  // Files that are still to be replaced.
  uint64_t plaintext_files = 0;
  uint64_t old_key_files = 0;
  bool up_to_date = false;  // none is left, and none can come back after a loss of power
};

// Of the writes that this node has accepted with EVENTUAL (eventual_writes.h).
struct EventualStatus {
  uint64_t commands = 0;  // on its disk, and not known to be applied
  uint64_t bytes = 0;
  std::optional<WallTime> oldest = {};  // when the first of them was accepted
  uint64_t accepted = 0;                // since the node was started
  uint64_t failed = 0;                  // answered with an error when they were applied, ever
  std::string waits_for = {};           // why the backlog stands still; empty: it does not
};

struct FeatureLevelStatus {
  uint16_t in_force = 0;  // as far as this node has applied the log; 0: it is in no cluster yet
  uint16_t known = 0;     // the highest that this program knows
  uint16_t held_at = 0;   // the lowest feature-level-max of any member; 0: none has one
};

// Up to when the cluster is backed up, as `coterie backup` has recorded it there. None: it has not.
struct BackupStatus {
  std::optional<WallTime> last;
  std::optional<WallTime> last_verified;
};

// Of a cluster that is a standby (state/data/standby.h).
struct StandbyStatus {
  std::string primary = {};            // its cluster's id
  std::optional<WallTime> until = {};  // it has all writes from before. None: no copy has ended
  bool is_consistent = false;          // its data are those of one moment
  bool is_fenced = false;              // it was the primary until a promotion, and is not followed

  int64_t lag_ms(WallTime now) const {
    return until && now.ms > until->ms ? now.ms - until->ms : 0;
  }
};

// Of a job that the cluster runs (state/data/jobs.h).
struct JobStatus {
  std::string_view name;
  NodeId node;          // that runs it, or has run it last
  std::string problem;  // empty: it works
};

// Of the requests to erase deleted data from all disks of the cluster.
struct ErasureStatus {
  WallTime asked = {};  // the last one; 0: there has been none
  // Data that were deleted before this are on no node's disk, as far as this node knows.
  WallTime done = {};
  std::vector<NodeId> unfinished = {};
  std::string waits_for = {};  // on this node; empty: nothing
  bool is_overdue = false;     // by `erase-deleted-within`
};

// Beyond these, the log, the console and `coterie doctor` warn. A running import takes a step every minute.
inline constexpr int64_t log_time_ahead_ms_tolerated = 10'000;
inline constexpr int64_t import_silence_ms_tolerated = 120'000;
inline constexpr int64_t standby_lag_ms_tolerated = 60'000;

struct NodeStatus {
  NodeId node;
  int64_t process_id = 0;
  std::string cluster;  // hex; empty: not bootstrapped
  std::string replica;  // hex
  std::string role;     // leader | follower | candidate | learner | starting | damaged
  NodeId leader;        // 0: none known
  Term term;
  Index commit, applied, first, last;
  Index snapshot;
  SaveStatus saves;
  BackupStatus backups;
  ErasureStatus erasure = {};
  EventualStatus eventual;
  FeatureLevelStatus feature_level;
  std::optional<EncryptionStatus> encryption;  // none: the node has no source of keys
  uint64_t waiting = 0;  // requests of its clients that have their place in a queue (BLPOP)
  uint64_t keys = 0;
  uint64_t log_bytes = 0;
  uint64_t data_bytes = 0;  // an estimate, from keys and values alone
  MemoryUse memory;         // without a process of its own `data_bytes` stand for it
  TieringStatus tiering = {};
  double recent_sync_ms = 0;
  DurationHistogram sync_times;  // of all logs, since the start
  bool disk_full = false;
  bool loads_snapshot = false;  // the figures of the data are those from before
  bool ready = false;           // linearizable reads can be served now
  std::string not_ready_reason;
  std::string zone;                      // empty: it has none
  std::string preferred_zone;            // for the leader; empty: none
  bool draining = false;                 // /readyz then fails, although `ready` may be true
  std::optional<uint64_t> state_digest;  // at `applied`; only filled in when it was asked for
  uint64_t fingerprint = 0;  // of this build's behaviour; see divergence.h for all three
  Index agreed_at;         // the newest index at which a majority had the same digest as this node
  std::string divergence;  // which nodes differ, in words; empty: none
  std::vector<MemberStatus> members;
  uint64_t roster_version = 0;  // 0: the members are those of --cluster
  struct Database {
    uint64_t keys = 0;
    uint64_t expiring = 0;  // of them those that have a time to live
  };
  std::vector<Database> databases;  // by number; empty: not known
  WallTime log_time = {};           // the latest of this node's replicas; 0: not known
  std::optional<int64_t> import_silent_ms =
      {};                                     // since its last step; none: no import is unfinished
  std::optional<StandbyStatus> standby = {};  // none: the cluster takes writes
  std::optional<WallTime> copied_until = {};  // by its standby, as last reported. None: it has none
  std::vector<JobStatus> jobs = {};
  std::vector<GroupDigest> group_digests = {};  // only filled in with `state_digest`
};

}  // namespace coterie::node
