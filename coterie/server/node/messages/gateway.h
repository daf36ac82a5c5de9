// The interface between a client's connection and its node: requests, and callbacks with the
// replies. The connection machine (server/connection) knows this and not how the node does it; a test
// gives it a gateway that answers from a State directly.
//
// A ticket stands for one request. Its reply comes once, in a later call of on_reply, never from
// within the request. Tickets rise. Writes of one node are applied in the order in which they were
// asked.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/duration_histogram.h"
#include "coterie/base/ids.h"
#include "coterie/base/reply.h"
#include "coterie/base/time.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::state {
class Activity;
class Observer;
class State;
}  // namespace coterie::state

namespace coterie::node {

using Ticket = uint64_t;
struct MemberChange;  // roster.h
class Shards;         // shards.h

// A question or an answer is not sent if more than this would then wait on its link.
inline constexpr size_t question_bytes_max = 16u << 20;
inline constexpr Duration question_timeout_min = milliseconds(50);

struct CopiesWanted {
  int64_t others = 0;   // nodes
  bool synced = false;  // on those; else written is enough
  bool synced_here = false;
  std::optional<Duration> timeout = {};
};

// Of a program that backs up the cluster (backup_readers.h).
struct BackupRequest {
  enum class Kind : uint8_t { snapshot, log, next };  // `next`: a further piece of either
  Kind kind = Kind::next;
  Index first = {};  // of the log; 0: the entry after the newest
};

// The clients that are still connected to a draining node. Administrators do not count.
struct DrainProgress {
  uint64_t old_clients = 0;  // were there when the drain began
  uint64_t new_clients = 0;
};

class ClientSink {
 public:
  virtual ~ClientSink() = default;
  virtual void on_reply(Ticket ticket, Reply reply) = 0;
  // Those of a turn, in their order; they may be moved from.
  virtual void on_replies(std::span<std::pair<Ticket, Reply>> replies) {
    for (auto& [ticket, reply] : replies) on_reply(ticket, std::move(reply));
  }
  // Another node asks about the clients here (Gateway::ask_others). The answer is one RESP3 reply.
  virtual Payload on_question(const std::vector<std::string>& /*words*/) { return {}; }
  // Those that came in time, in the order of their nodes; not checked.
  virtual void on_answers(Ticket /*ticket*/, const std::vector<Payload>& /*answers*/) {}
  // As on_published, for SPUBLISH.
  virtual void on_shard_published(const Payload& /*channel*/, const Payload& /*message*/) {}
  // Who is told of the commands that are executed; it outlives the node. nullptr: nobody.
  virtual state::Observer* observer() { return nullptr; }
  // A message published anywhere in the cluster, at its place in the log.
  virtual void on_published(const Payload& channel, const Payload& message) = 0;
  // Where the node notes what is done to keys; it outlives the node. nullptr: nobody asks.
  virtual state::Activity* key_activity() { return nullptr; }
  // Before the replies of a turn: its lists are to be taken. The origins of accesses are tickets.
  virtual void on_key_accesses() {}
  // Asked while the node is draining.
  virtual DrainProgress drain_progress() const { return {}; }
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
};

// What the node's process takes of the machine's memory. In the simulator there is no process of
// its own, and nothing may depend on it: all but the estimate is left out.
struct MemoryUse {
  uint64_t allocated_bytes = 0;  // what the allocator has given out, now and at most
  uint64_t allocated_peak_bytes = 0;
  uint64_t resident_bytes = 0;      // as the kernel counts it; 0: not known
  uint64_t machine_bytes = 0;       // what there is
  std::string_view allocator = {};  // empty: not known
};

// Of this node's snapshots, since it was started.
struct SaveStatus {
  WallTime last;         // when the last one was durable; else the start
  uint64_t changes = 0;  // commands that have changed something since that one
  uint64_t made = 0;
  bool failed = false;  // the last attempt
  std::optional<Duration> last_took;
  std::optional<Duration> running_for;  // none: none is being made, or asked for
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

// The parameters of CONFIG SET that the node itself goes by.
struct NodeParameters {
  uint16_t feature_level_max = 0;  // 0: none
  uint64_t eventual_backlog_bytes_max = 32u << 20;
  bool snapshot_compression = true;
  // In which roles this node answers reads under a lease (server/node/replica/read_leases.h).
  enum class ReadLeases : uint8_t { off, leader, all };
  ReadLeases read_leases = ReadLeases::off;
};

// Up to when the cluster is backed up, as `coterie backup` has recorded it there. None: it has not.
struct BackupStatus {
  std::optional<WallTime> last;
  std::optional<WallTime> last_verified;
};

// Beyond these, the log, the console and `coterie doctor` warn. A running import takes a step every minute.
inline constexpr int64_t log_time_ahead_ms_tolerated = 10'000;
inline constexpr int64_t import_silence_ms_tolerated = 120'000;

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
  EventualStatus eventual;
  FeatureLevelStatus feature_level;
  std::optional<EncryptionStatus> encryption;  // none: the node has no source of keys
  uint64_t waiting = 0;  // requests of its clients that have their place in a line (BLPOP)
  uint64_t keys = 0;
  uint64_t log_bytes = 0;
  uint64_t data_bytes = 0;  // an estimate, from keys and values alone
  MemoryUse memory;         // without a process of its own `data_bytes` stand for it
  double recent_sync_ms = 0;
  DurationHistogram sync_times;  // of the log, since the start
  bool disk_full = false;
  bool ready = false;  // linearizable reads can be served now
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
      {};  // since its last step; none: no import is unfinished
};

// How far this node is known to have caught up. Its rounds of reads (reads.h) are numbered, and an idle
// node has a few every second. Once `applied_round` has reached what `next_round` was at some moment,
// the local state holds all that the cluster had acknowledged by that moment.
struct Freshness {
  uint64_t next_round = 0;
  uint64_t applied_round = 0;
  // The log that this node found at its start changes users, and is not applied so far yet.
  bool users_pending = false;
  // The local state holds all that had been acknowledged by this time, on this node's clocks.
  std::optional<Now> complete_at = {};
};

struct ClusterSize {
  size_t nodes = 0;         // this one included; 0: as status() has said at the start
  bool may_change = false;  // while the node runs
};

// The connection that a request comes from. A sharded cluster keeps the order of each one's requests.
struct Asker {
  uint64_t connection = 0;
  // It has come in by the cluster port. Its requests keep their order only within a group, and commands
  // about all keys concern only the groups that are shown at this node.
  bool direct = false;
  std::span<const GroupId> shown = {};  // those groups, ascending; valid during the call
};

class Gateway {
 public:
  virtual ~Gateway() = default;

  // Through the log: exactly once, replied when applied here. Also takes commands of class read,
  // which are then executed at their place in the log: for pipelines that mix reads with writes,
  // whose order must be kept. For both: the state checks what `caller` may do when it executes it.
  virtual Ticket write(const state::CommandDefinition& definition, uint8_t db,
                       std::span<const std::string_view> args, state::Caller caller = {}) = 0;
  // Linearizable, from the local state at a read index; `stale`: from the local state as it is
  // (READONLY).
  virtual Ticket read(const state::CommandDefinition& definition, uint8_t db,
                      std::span<const std::string_view> args, bool stale,
                      state::Caller caller = {}) = 0;
  // The same two for a client. The node's own requests above go to the control group.
  virtual Ticket write_for(Asker /*asker*/, const state::CommandDefinition& definition, uint8_t db,
                           std::span<const std::string_view> args, state::Caller caller) {
    return write(definition, db, args, caller);
  }
  virtual Ticket read_for(Asker /*asker*/, const state::CommandDefinition& definition, uint8_t db,
                          std::span<const std::string_view> args, bool stale,
                          state::Caller caller) {
    return read(definition, db, args, stale, caller);
  }
  // For commands about the groups of the cluster. nullptr: this gateway cannot be sharded.
  virtual Shards* shards() { return nullptr; }
  // Answered when the write is on this node's disk; it is applied later (eventual_writes.h). `user`
  // is the name of the caller. 0: this gateway has no disk.
  virtual Ticket write_eventually(const state::CommandDefinition& /*definition*/, uint8_t /*db*/,
                                  std::span<const std::string_view> /*args*/,
                                  state::Caller /*caller*/, std::string_view /*user*/) {
    return 0;
  }
  // Answered as WAITEVENTUAL is, when all those so far are applied or the time is over. 0: as above.
  virtual Ticket await_eventual(std::optional<Duration> /*timeout*/) { return 0; }
  virtual void set_parameters(const NodeParameters& /*parameters*/) {}
  // The client is gone: no reply is wanted. A waiting BLPOP is taken out of the line by an entry; a
  // write already on its way is still applied.
  virtual void cancel(Ticket ticket) = 0;
  // Takes a request that waits in the state out of its line, by an entry. It is answered -UNBLOCKED,
  // unless it is served before. False: it does not wait there.
  virtual bool unblock(Ticket /*ticket*/) { return false; }
  // Answered when a snapshot with all that is applied now is durable. It is made even if the ticket
  // is cancelled. None: the node is in no cluster yet.
  virtual std::optional<Ticket> save() { return {}; }
  // Answered with a piece of a backup (backup_piece.h). `reader` names the connection, which has one
  // request under way at a time. 0: the node is in no cluster yet.
  virtual Ticket read_backup(uint64_t /*reader*/, const BackupRequest& /*request*/) { return 0; }
  // Releases what is held for the reader.
  virtual void end_backup(uint64_t /*reader*/) {}
  // For the observer: of the request of this node's session that is being applied. 0: none.
  virtual Ticket ticket_of(uint64_t /*number*/) const { return 0; }
  // Bytes of requests that wait for an answer: connections stop reading from their clients above a
  // bound.
  virtual uint64_t pending_bytes() const = 0;
  // Of one command; rises when all members run a version that can read so many from the log.
  virtual size_t arguments_max() const { return state::batch_arguments_max; }
  // As far as it has been applied here; valid within the turn. nullptr: in no cluster yet.
  virtual const state::State* local_state() const { return nullptr; }
  // Cheap. The default is that of a state which is never behind.
  virtual Freshness freshness() const { return {}; }
  // This node's clocks, read anew.
  virtual Now now() const { return {}; }
  // Cheap. Zero: the node is in no cluster yet.
  virtual ClusterId cluster() const { return {}; }
  // Cheap. How long the clients of this node have to leave. None: it is not draining.
  virtual std::optional<Duration> drain_grace() const { return {}; }
  // Cheap: without the state's digest.
  virtual NodeStatus status() const = 0;
  // Of the state at `applied`; none: it is in no cluster yet. Costs what has changed since it was
  // last asked, which can be all keys.
  virtual std::optional<uint64_t> state_digest() const = 0;
  // Puts a question to the other nodes that can answer within `timeout`, question_timeout_min at
  // least. on_answers is called once; the ticket cannot be cancelled. 0: there is nobody to ask.
  virtual Ticket ask_others(const std::vector<std::string>& /*words*/, Duration /*timeout*/) {
    return 0;
  }
  // How many other nodes are known to have written all that is applied here, as WAIT answers; or
  // whether this one and how many others have synced it, as WAITAOF does.
  virtual Reply copies(bool synced) const {
    return Payload::copy_of(synced ? "*2\r\n:0\r\n:0\r\n" : ":0\r\n");
  }
  // The same reply when they are enough, or the time is over. 0: there is nothing to wait for.
  virtual Ticket await_copies(const CopiesWanted& /*wanted*/) { return 0; }
  // Answered 1 when the change is committed, 0 if the cluster already was as asked, or with the
  // reason why not. The ticket cannot be cancelled. 0: this node is in no cluster yet.
  virtual Ticket change_members(const MemberChange& /*change*/) { return 0; }
  virtual ClusterSize cluster_size() const { return {}; }  // cheap
  // Cheap. 0: none is known or reached, or this node is handing over.
  virtual NodeId leader() const { return status().leader; }
  // Hands leadership to `to` (0: the most advanced follower). Returns false when this node does not
  // lead, or `to` is drained.
  virtual bool transfer_leadership(NodeId to) = 0;
};

}  // namespace coterie::node
