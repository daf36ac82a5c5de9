// The replication state that a leader keeps of a peer: where logs agree, what is in flight.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/raft/message.h"

namespace coterie::raft {

// A silence that is put down to a slow link (slow_links.cc).
struct LinkExtension {
  Instant heard_at = Instant::never();  // never: there has been none
  WallTime since = {};                  // SlowLink::delivered_up_to at its beginning
};

// For status and flow control. A peer is probed (where do the logs agree?), then replicated to with
// several messages in flight, or brought forward by a snapshot.
struct Progress {
  Index match;          // durable there
  Index next;           // to be sent
  bool probing = true;  // where the logs agree is not known yet: one message at a time
  bool snapshotting = false;
  bool damaged = false;
  bool recently_active = false;  // heard within an election timeout, and not down
  uint64_t in_flight_bytes = 0;

  // The machine's own.
  struct Sent {
    Index last;
    uint64_t bytes = 0;
  };
  struct Snapshot {
    SnapshotPoint point;          // index 0: none reaches the stored entries yet
    uint64_t acked_bytes = 0;     // the follower has it up to here
    uint64_t sent_bytes = 0;      // and was sent it up to here
    uint64_t reported_bytes = 0;  // where it last said it is
    uint64_t total_bytes = 0;     // 0: not known yet
    bool reading = false;         // a SnapshotRead is out
    Instant moved_at;             // of the last answer, or the start
    Instant acked_at;             // when acked_bytes last rose, or the start
    Duration patience;            // until chunks are sent again, where the usual time is too short
    // For a distant follower.
    Duration round_trip;          // the least during this transfer, since its own queue adds to it
    uint64_t window_bytes = 0;    // twice what was acknowledged in the last round trip
    uint64_t lap_from_bytes = 0;  // `acked_bytes` when the present one began
    Instant lap_began_at;
  };
  Member member;
  uint64_t incarnation = 0;  // of its last reply; 0: none yet
  bool down = false;         // its connection has closed, and it has not been heard since
  Instant heard_at;
  Instant answered_at;          // its last AppendReply
  std::vector<Sent> in_flight;  // oldest first; at most in_flight_messages_max
  bool probe_sent = false;      // and not yet answered
  uint64_t round_acked = 0;
  bool round_wanted = false;  // this flush's message to it shall carry the round
  Index commit_told;
  Index eager_up_to;
  Instant notice_at = Instant::never();  // when it must hear of the commit
  Index heal_index;                      // proposed after its damage was heard of
  Index applied;
  Snapshot snapshot;

  // For pacing.cc: when `match`, `next` and `commit_told` last rose, and the last EagerCommit came.
  static constexpr Instant long_ago{INT64_MIN / 2};
  Instant matched_at = long_ago;
  Instant entries_sent_at = long_ago;
  Instant commit_told_at = long_ago;
  Instant eager_at = long_ago;
  Instant paced_until = Instant::never();  // something waits to be sent then

  // While it is many entries behind, the leader times how long it takes to reach the log's end of a moment.
  Index lap_end;  // 0: it is not that far behind
  Instant lap_began_at;
  bool keeps_pace = false;  // its last lap was short, and so far this one is too

  // Not 0: that entry has removed it. It is kept as a learner until forget_at, to be told so.
  Index removed_at;
  Instant forget_at = Instant::never();

  LinkExtension extension = {};
  uint64_t queued_bytes = 0;  // both as in Raft::set_link()
  Duration round_trip = {};
};

}  // namespace coterie::raft
