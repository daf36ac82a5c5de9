// A member of a Raft group in the shape of base/machine.h, for algorithms that are built on a
// replicated log: commands go in at the leader, and come out in one order at every member. Inside
// is the server's own machine (server/raft/raft.h).
//
// The members are fixed, the log is never compacted, and disks take no time: whoever runs the
// machine stores Effects::writes before the messages of the same step leave.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/payload.h"
#include "coterie/server/raft/raft.h"

namespace coterie::raft {

struct MemberOptions {
  NodeId self = {};
  std::vector<NodeId> members = {};  // in rising order. In a new group the first stands at once
  uint64_t seed = 1;
  Duration heartbeat_interval = milliseconds(40);
  Duration election_timeout = milliseconds(300);  // each wait is between this and twice as much
};

// What outlives a crash.
struct MemberDisk {
  HardState hard_state;
  std::vector<Entry> entries;

  void store(const std::vector<Write>& writes);
};

class GroupMember {
 public:
  using Message = raft::Message;
  // Ignored unless serves(). It may be lost when the leader changes.
  struct Command {
    Payload bytes;
  };
  using Input = std::variant<coterie::Tick, Received<Message>, Command>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<Write> writes;
    std::vector<Payload> committed;  // next in order; after a restart from the first one again
    void clear() { messages.clear(), writes.clear(), committed.clear(); }
  };

  // REQUIRES: options.members holds options.self; 2 heartbeat_interval < election_timeout
  GroupMember(const MemberOptions& options, const MemberDisk& disk, Now now);
  // With all of Raft's own options, but for the replica. Each restart needs another seed.
  GroupMember(const Options& options, const std::vector<NodeId>& members, const MemberDisk& disk,
              Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return raft_.next_deadline(); }

  // It leads, and has given out all that earlier leaders committed.
  bool serves() const { return raft_.role() == Role::leader && raft_.committed_in_term(); }
  Term term() const { return raft_.term(); }
  const Raft& machine() const { return raft_; }

 private:
  Raft raft_;
  raft::Effects effects_;  // empty between steps
};

}  // namespace coterie::raft
