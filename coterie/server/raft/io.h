// The interface of a Raft machine: options, the state that its disk has kept, inputs, effects. The
// machine itself is in raft.h.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/raft/message.h"

namespace coterie::raft {

// The window of a snapshot's transfer to a distant follower grows up to so many chunks.
inline constexpr uint32_t distant_snapshot_chunks_max = 128;

struct Options {
  GroupId group;
  NodeId node;
  ReplicaId replica;
  uint64_t seed = 0;
  Duration heartbeat_interval = milliseconds(40);
  Duration election_timeout_min = milliseconds(300);  // each wait is uniform in [min, max)
  Duration election_timeout_max = milliseconds(600);
  uint32_t append_bytes_max = 1 << 20;     // of entries in one message, but one entry at least
  uint32_t in_flight_bytes_max = 8 << 20;  // sent to one follower and not yet answered
  uint32_t in_flight_messages_max = 64;
  uint32_t snapshot_chunk_bytes = 256 << 10;
  uint64_t promote_lag_max = 64;     // entries behind, for a learner to be promoted
  uint32_t snapshot_chunks_max = 4;  // sent to one follower and not yet answered
  // A follower may hear of a commit so much later, unless it asked (EagerCommit).
  Duration commit_notice_delay;
  // What neither a commit nor a client waits for is sent to a follower so often at most; see
  // pacing.cc. 0: at once.
  Duration pacing_interval;
  // Timeouts adapt to disks whose syncs take up to this long; see slow_disks.cc. 0: they are fixed.
  Duration sync_time_max;
  // A leader and its followers bear with each other's silence for at least this long. Unlike a longer
  // election timeout, it delays neither the first election nor one after the leader's connection closed.
  Duration tolerated_silence{};
  bool witness = false;  // it must agree with Member::witness
};

// What the machine starts from: what its disk has kept.
struct Recovered {
  HardState hard_state;
  SnapshotPoint snapshot;  // index 0: none; then membership is the bootstrap one
  // Contiguous, from snapshot.index + 1 or below it. When they do not agree with the snapshot, none
  // is used.
  std::vector<Entry> entries;
  // The log may begin with entries that stay on the disk (Raft::unload_before). These are their terms,
  // by the first index of each, and those of them that hold a membership.
  // REQUIRES, if there are any: `entries` is not empty, and the whole log agrees with the snapshot.
  std::map<Index, Term> unloaded_terms = {};
  std::vector<Entry> unloaded_memberships = {};
};

// Whether recovered entries go on where the snapshot ends, or hold its last entry. A snapshot from
// a leader may lie beyond the log, or disagree with it, when the node went down before it dropped
// its log: then the caller drops it now, and its next write starts behind the snapshot.
bool agrees(const SnapshotPoint& snapshot, const std::vector<Entry>& entries);

// Inputs -------------------------------------------------------------------------------------

// Time has passed; see next_deadline().
struct Tick {};

// All writes up to this number are durable.
struct Durable {
  uint64_t number;
};

// An entry made for this leader. REQUIRES: role() == leader, entry.term == term(), entry.index ==
// last_index() + 1, its kind is not membership.
struct Propose {
  Entry entry;
};

// A read wants an index. The answer is a ReadGrant with this number; numbers rise.
struct ReadIndex {
  uint64_t number;
};

// Its connection to us closed: if it led, the pre-vote starts early.
struct PeerDown {
  NodeId node;
};

// Our link to it is up again: what was in flight is taken as lost.
struct PeerUp {
  NodeId node;
};

// A node has said which replica it holds. A leader that finds it differs from the member's replaces
// that member. A node that is no member is taken in as a learner, unless it was removed.
struct PeerReplica {
  NodeId node;
  ReplicaId replica;
};

// To this node; 0: the most advanced follower.
struct TransferLeadership {
  NodeId to;
};

// A snapshot at `point` is durable; entries below keep_from may go. Of `point`, index and term are
// used: the machine itself knows the membership, and the stamp unless the entry was released.
// REQUIRES: the entry at point.index was given out as committed.
struct Compact {
  SnapshotPoint point;
  Index keep_from;
};

// Entries below keep_from leave memory, though no snapshot may hold them; their terms stay known.
// Whoever releases entries makes a snapshot when Raft::wants_snapshot(). REQUIRES: the entry at
// keep_from is durable and was given out as committed, or all that are released were unloaded.
struct Release {
  Index keep_from;
};

// Data for a SnapshotRead of the effects. `data` empty with total 0: the snapshot cannot be read; a
// newer one is tried.
struct SnapshotData {
  NodeId to;
  Index index;
  uint64_t offset_bytes;
  uint64_t total_bytes;
  Payload data;
};

// A received snapshot is durable and its state is in force (installed), or it was bad (not
// installed: it is asked for again).
struct SnapshotInstalled {
  SnapshotPoint point;
  bool installed;
};

// This replica has the rest of the snapshot that it is receiving. If `bytes` is what has arrived, an empty
// SnapshotWrite ends the transfer there.
struct SnapshotSuffices {
  Index index;
  uint64_t bytes;
};

// That node waits for commits up to this index: a leader tells it at once, whatever
// commit_notice_delay and pacing_interval say.
struct EagerCommit {
  NodeId node;
  Index up_to;
};

// That node is alive, but reads and answers nothing while it works; see long_work.cc.
struct PeerBusy {
  NodeId node;
  ReplicaId replica;
  Term term;
  bool leads = false;
  Index commit;  // if it leads
};

// This node has spent so much time on work, without reading messages.
struct WasBusy {
  Duration time;
};

// The link to or from that node is saturated, but bytes get through; see slow_links.cc.
struct SlowLink {
  NodeId node;
  ReplicaId replica;
  WallTime delivered_up_to;  // what it had sent by this time of its own clock has arrived
  Duration precision;        // that time moves in such steps
};

struct ReceivedMessage {
  Message message;
};

using Input =
    std::variant<Tick, Durable, Propose, ReadIndex, PeerDown, PeerUp, PeerReplica,
                 TransferLeadership, Compact, SnapshotData, SnapshotInstalled, EagerCommit,
                 ReceivedMessage, Release, PeerBusy, WasBusy, SnapshotSuffices, SlowLink>;

// Effects ------------------------------------------------------------------------------------

// One numbered write. Order on disk: hard state, then entries. Entries replace all from
// entries.front().index on.
struct Write {
  uint64_t number = 0;
  std::optional<HardState> hard_state;
  std::vector<Entry> entries;
};

struct ReadGrant {
  uint64_t number = 0;
  bool granted = false;  // false: no leader, or it changed: ask again
  Index index;           // serve when applied >= index
};

// The data of the newest snapshot, from this offset, is wanted for a follower.
struct SnapshotRead {
  NodeId to;
  Index index;
  uint64_t offset_bytes;
  uint32_t size_bytes_max;
};

// A chunk of a snapshot arrived; in order, offset 0 starts anew. When offset + data reaches total:
// install it, and answer with SnapshotInstalled.
struct SnapshotWrite {
  SnapshotPoint point;
  uint64_t offset_bytes;
  uint64_t total_bytes;
  Payload data;
};

// Something an operator wants a line about, with its reason.
struct Note {
  bool warning = false;
  std::string text;
};

struct Effects {
  std::vector<Message> messages;
  std::vector<Write> writes;
  // Next in order; each exactly once per incarnation of the machine, after the snapshot's.
  // Unloaded entries are left out: their owner reads them back.
  std::vector<Entry> committed;
  std::vector<ReadGrant> reads;
  std::vector<SnapshotRead> snapshot_reads;
  std::vector<SnapshotWrite> snapshot_writes;
  std::vector<Note> notes;

  void clear();
  bool empty() const;
};

}  // namespace coterie::raft
