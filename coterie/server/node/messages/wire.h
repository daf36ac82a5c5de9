// The messages between nodes besides those of Raft, and the encoding of both. A frame is one byte
// of kind and a body in the wire form of base/codec.h (docs/formats/frame.md). A Raft message with
// entries is its header followed by the records as they stand in the log: nothing is encoded twice.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/server/node/messages/roster.h"
#include "coterie/server/raft/message.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/values/stored_value.h"

namespace coterie::node {

inline constexpr uint32_t wire_version = 1;

// There is one Raft group today; every frame and entry names it.
inline constexpr GroupId only_group{1};

// The record that bootstraps a cluster: who is in it from the beginning. Made once, by the node
// with the least id, when all named nodes have answered and are empty.
struct BootstrapRecord {
  ClusterId cluster;
  raft::Membership membership;
  uint16_t feature_level = 0;  // that all of them knew then; 0: not recorded
  uint64_t generation = 0;     // of the directory that holds this copy: see Seat
  // The identities that this group of a sharded cluster had before each `coterie recover`.
  std::vector<ClusterId> replaces = {};
  bool witness = false;  // the directory that holds this copy is that of a witness
  // An empty node has founded it by itself, which may have been an accident: see group/claims.h.
  bool founded_alone = false;

  static constexpr size_t wire_fields_min = 3;
};

// The digest of some parts of the state after the entry `index`. See state_checks.h.
struct StateDigest {
  Index index;
  uint64_t parts = 0;  // a hash of which parts they are
  uint64_t value = 0;

  bool operator==(const StateDigest&) const = default;
};

// A replica whose digest at `index` differed from the majority's. See divergence.h.
struct DivergedReplica {
  NodeId node;
  ReplicaId replica;
  Index index;

  bool operator==(const DivergedReplica&) const = default;
};

// How far a replica's data directory has come. See directory_history.h.
struct DirectoryMark {
  ReplicaId replica;
  uint64_t run = 0;       // counts its starts; 0: there is no mark
  uint64_t nonce = 0;     // a random number of that run
  Index index;            // of a committed entry that is durable there
  Term term;              // of that entry
  uint32_t checksum = 0;  // its CRC; 0: not known

  bool operator==(const DirectoryMark&) const = default;
};

// Sent first on every new connection and again when something in it has changed.
struct Hello {
  uint32_t version = wire_version;
  NodeId node;
  ReplicaId replica;
  ClusterId cluster;          // zero: not bootstrapped yet
  std::string bootstrap;      // wire form of the BootstrapRecord; empty: not bootstrapped yet
  std::vector<NodeId> named;  // the nodes its --cluster names
  std::string resp_address;
  std::string http_address;
  WallTime wall;
  bool disk_full = false;
  uint16_t feature_level = 0;
  bool given_up = false;     // not empty: it still holds the data of a replica that was given up
  ClusterId former;          // whose data those are; zero: that is lost too
  uint64_t fingerprint = 0;  // of the build's behaviour; 0: not known
  std::vector<StateDigest> digests;       // its newest
  std::vector<DivergedReplica> diverged;  // all that it knows of
  uint64_t memory_ceiling = 0;     // what the data may take there (memory_ceiling.h); 0: not known
  DirectoryMark mark;              // the sender's own
  DirectoryMark mark_of_receiver;  // the newest that the sender has heard from it
  std::string peer_address;        // NodeOptions::peer_address
  uint64_t roster_version = 0;     // of the newest committed roster that it knows
  uint64_t generation = 0;         // of its directory: see Seat
  uint16_t feature_level_max = 0;  // it holds the cluster at this level; 0: at none
  uint64_t eventual_commands = 0;  // in its backlog (eventual_writes.h)
  // See control/zones.h.
  std::string zone;
  bool takes_compressed_frames = false;
  bool healthy = false;       // it is up to date and could lead
  bool knows_drains = false;  // some node or zone is drained
  bool draining = false;
  uint64_t old_clients = 0;  // both as in DrainProgress
  uint64_t new_clients = 0;
  uint64_t ceiling_of_node = 0;  // for all its groups together; 0: `memory_ceiling` is all of it
  uint16_t cluster_port = 0;     // as in MemberStatus
  uint64_t log_space = 0;        // FreeSpace::told()
  uint16_t ceiling_percent = 0;  // NodeCeiling::percent, for both ceilings above
  bool tiering = false;
  bool witness = false;
  uint64_t rules_digest = 0;  // of a witness; 0: it has got no WitnessRules since its start
  int64_t erased_ms = 0;      // the last request for an erasure that the node has finished
  uint32_t safeguards = 0;    // these three as in NodeSafeguards
  uint32_t lacked_safeguards = 0;
  bool demands_secret = false;

  static constexpr size_t wire_fields_min = 19;

  // Whose data it holds.
  ClusterId belongs_to() const { return cluster ? cluster : former; }
};

// Of all but the time, and what it says about its receiver.
uint64_t digest_of_news(Hello hello);

// Commands of a node's session, for the leader: blocks as in server/state/format/batch.h, one after the
// other.
struct Forward {
  GroupId group;
  uint64_t pass = 0;  // rises with each time the sender started to send again
  Payload blocks;
};

// The leader could not take a block: it wants the numbers from `expected` on, or the sender does
// not know the leader.
struct ForwardRefused {
  GroupId group;
  uint64_t pass = 0;
  SessionId session;
  uint64_t expected = 0;  // 0: not leading, or not ready: send again when a leader is known
};

// See questions.h.
struct Question {
  uint64_t number = 0;
  int64_t asked_ns = 0;            // by the sender's monotonic clock
  std::vector<std::string> words;  // none: only the round trip is measured
};
struct Answer {
  uint64_t number = 0;  // both as in the question
  int64_t asked_ns = 0;
  Payload reply;  // RESP3
};

// How far the sender's log has the committed entries. See peer_progress.h.
struct LogProgress {
  Index written;
  Index synced;
};
struct ProgressWanted {
  LogProgress progress;
};

// See key_reports.h.
struct KeysRead {
  std::vector<state::KeyUse> uses;
};

// The sender is alive, but keeps others waiting. See long_work.h.
struct Busy {
  Term term;
  bool leads = false;
  Index commit;  // if it leads; the world fills it in as the last eight bytes of the frame
};

// The newest committed roster that the sender knows. See members.h.
struct RosterNotice {
  Roster roster;
};

// See member_changes.h.
struct MemberRequest {
  GroupId group;
  uint64_t number = 0;
  int64_t asked_ns = 0;  // by the sender's monotonic clock
  uint64_t version = 0;  // of the newest committed roster that the sender knows
  MemberChange change;
};
struct MemberReply {
  enum class Outcome : uint8_t { wait, accepted, done, refused };
  uint64_t number = 0;  // both as in the request
  int64_t asked_ns = 0;
  Outcome outcome = Outcome::wait;
  uint64_t version = 0;  // of the leader's committed roster
  std::string reason;
};

// See read_leases.h.
struct LeaseMessage {
  enum class Kind : uint8_t { promise_wanted, promise, lease_wanted, lease };
  Kind kind = Kind::promise_wanted;
  Term term;
  ReplicaId replica;  // the sender's
  // Of the replica that asks, and by its monotonic clock. The answer repeats both.
  uint64_t incarnation = 0;
  int64_t asked_ns = 0;
  int64_t length_ns = 0;  // of a promise or lease, by the sender's clock
  Index commit;           // of a lease: the leader's commit index
  Index membership;       // of a lease: the index of the leader's membership
};

// See removal_notices.h.
struct RemovalNotice {
  enum class Kind : uint8_t { notice, delivering, ready };
  Kind kind = Kind::notice;
  int64_t given_ns = 0;  // by the leader's monotonic clock. The answer repeats it
};

// For these two see tiering/value_exchange.h.
struct ValuesWanted {
  uint64_t number = 0;
  std::vector<state::ValueName> names = {};
  bool repairs = false;  // false: they are for a snapshot
};
struct ValuesSent {
  uint64_t number = 0;
  std::vector<Payload> contents = {};  // of those that the sender has, in any order
  bool may_vote = false;               // both about the sender
  bool has_damage = false;
};

// The answer to a witness's Hello with another digest. See replica/witness.h.
struct WitnessRules {
  Payload snapshot;  // of a state that holds nothing else
};

using NodeMessage =
    std::variant<Hello, Forward, ForwardRefused, Question, Answer, LogProgress, ProgressWanted,
                 KeysRead, Busy, RosterNotice, MemberRequest, MemberReply, LeaseMessage,
                 RemovalNotice, ValuesWanted, ValuesSent, WitnessRules>;

std::vector<Payload> encode_frame(const NodeMessage& message);
std::vector<Payload> encode_frame(const raft::Message& message);

using AnyMessage = std::variant<NodeMessage, raft::Message>;
// Faces bytes from a peer.
Result<AnyMessage> decode_frame(const Payload& frame);

}  // namespace coterie::node
