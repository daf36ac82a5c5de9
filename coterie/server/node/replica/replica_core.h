// What the parts of a replica (replica.h) share: its options, Raft, the log and the state.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "coterie/server/log/log.h"
#include "coterie/server/node/frozen/frozen_copies.h"
#include "coterie/server/node/messages/memory_pressure.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/replica/applying.h"
#include "coterie/server/node/replica/free_space.h"
#include "coterie/server/node/replica/group_io.h"
#include "coterie/server/node/requests/reply_pace.h"
#include "coterie/server/node/snapshots/increment_policy.h"
#include "coterie/server/node/snapshots/snapshots.h"
#include "coterie/server/node/tiering/tiering_options.h"
#include "coterie/server/raft/raft.h"
#include "coterie/server/state/scripting/long_scripts.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

class Tiering;  // tiering/tiering.h

// Those of the server: with pacing, and timeouts that adapt to slow disks.
raft::Options default_raft_options();

// For a replica of a data group. Its node keeps no session in it: the sessions of all nodes are served
// by the leader (server/shard/groups/group_service.h).
class RemoteSessions {
 public:
  // After each entry, with the replies of all sessions.
  virtual void applied(const state::State& state, const state::ApplyEffects& effects) = 0;
  virtual void refused(NodeId from, const ForwardRefused& refusal) = 0;
  // With each heartbeat, while writes wait for a follower that is catching up (catch_up.h).
  virtual void holds_writes() = 0;
  // Whether the node of this session has lately shown, outside the log, that it still uses it.
  virtual bool is_in_use(SessionId session, Instant now) const = 0;
  virtual bool reaches(
      NodeId node) const = 0;  // this one, or one that was heard in the last seconds

 protected:
  ~RemoteSessions() = default;
};

struct ReplicaOptions {
  raft::Options raft = default_raft_options();  // group, node, replica, seed and timing
  Duration request_timeout = seconds(10);
  Duration busy_limit = seconds(120);     // a leader whose turn takes longer is replaced
  uint64_t memory_log_bytes = 32u << 20;  // for all replicas of a node together (log_window.h)
  // How far a follower that catches up may fall behind, unless the data are large (catch_up.h)
  uint64_t catch_up_log_bytes = 128u << 20;
  // A snapshot is due when the log has this size, and has grown by this share of the last one's.
  uint64_t snapshot_log_bytes = 64u << 20;
  uint64_t snapshot_log_percent = 50;
  // During a burst of writes it waits until a replay would take this long. It is due at any size when
  // a replay would take ten times as long. 0: only sizes count.
  Duration snapshot_replay_time = {};
  IncrementPolicy increments = {};
  // Between two checks of the files, at least (scrubber.h). 0: they are never checked.
  Duration scrub_pause = {};
  // Of the log kept behind a snapshot, for followers a little behind
  uint64_t keep_log_bytes = 8u << 20;
  uint64_t snapshot_bytes_max = store::snapshot_body_bytes_max;
  size_t snapshot_step_bytes_max = SIZE_MAX;  // tests make steps smaller than SnapshotPace does
  const world::BlockCodec* codec = nullptr;   // for snapshots; null: none is compressed
  uint64_t entry_bytes = 4u << 20;            // a batch is closed above this
  uint64_t apply_bytes_a_turn = 512u << 10;
  uint16_t feature_level = feature_level_known;  // the highest that this node says it knows
  state::Activity* activity = nullptr;           // ClientSink::key_activity
  state::LongScripts* long_scripts = nullptr;    // ClientSink::long_scripts
  uint16_t founding_level = 0;                   // BootstrapRecord::feature_level
  bool resumes = false;          // the directory held this replica before this process
  uint64_t memory_ceiling = 0;   // of this node: NodeCeiling::cautious
  uint64_t ceiling_of_node = 0;  // likewise, if `memory_ceiling` is only this group's part
  uint16_t ceiling_percent = 0;  // NodeCeiling::percent
  Applying* applying = nullptr;  // kept up to date if it is set; outlives the replica
  RemoteSessions* remote_sessions = nullptr;  // likewise
  ReplyPace* reply_pace = nullptr;            // likewise; all replicas of a node have the same
  // Is told each new value of Applying::index, and how much memory that entry may take beyond all limits.
  std::function<void(uint64_t index, uint64_t unbounded_bytes)> on_applying = {};
  // An earlier process may have run in a cluster with read leases. Only a simulation can know better.
  bool may_have_promised_leases = false;
  bool resets_time = true;  // its node follows clocks that have gone back (state/time_reset.h)
  // The simulator lets entries take time in it.
  std::function<void(const Entry&)> after_apply = {};
  TieringOptions tiering = {};
};

// `io` and `log` outlive it.
std::shared_ptr<Tiering> make_tiering(GroupIo& io, const store::Log& log,
                                      const ReplicaOptions& options);

struct ReplicaCore {
  GroupIo& io;
  store::Log& log;
  const ReplicaOptions options;
  const std::shared_ptr<Tiering> tiering;
  raft::Raft raft;
  state::State state;
  raft::Membership applied_membership;
  raft::Effects effects = {};  // that have not been carried out yet
  uint64_t applied_bytes = 0;  // of all entries since the start
  Duration apply_time = {};    // since the snapshotter last looked
  uint64_t replicas_of_node = 1;
  FreeSpace majority_space = {};
  MemoryPressure pressure = MemoryPressure::none;
  FrozenCopies frozen = {};
  bool entries_wait = false;  // committed ones, because of their pace

  void step(raft::Input&& input) { raft.step(std::move(input), io.now(), effects); }
};

}  // namespace coterie::node
