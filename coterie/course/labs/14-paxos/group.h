// Multi-Paxos, Viewstamped Replication and the server's Raft behind one interface, on the same
// network and with the same timeouts, so that one experiment can be run on all three.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/tools/picture/recorder/run_recorder.h"

namespace coterie::labs::consensus {

enum class Protocol : uint8_t { multi_paxos, viewstamped, raft };
inline constexpr std::array protocols{Protocol::multi_paxos, Protocol::viewstamped, Protocol::raft};
std::string name_of(Protocol protocol);

struct Given {
  size_t nodes = 3;
  size_t dead = 1;  // in a failover: the leader and the nodes after it
  Duration delay = milliseconds(10);
  Duration timeout = milliseconds(300);
  Duration backoff = milliseconds(20);  // in a duel
  // The mistakes.
  bool prepares_each = false;  // Multi-Paxos runs phase 1 for every command
  bool same_seed = false;      // all nodes draw the same random numbers
  bool forgets = false;        // a node restarts as if it were new
  bool own_value = false;      // a proposer does not read what the promises report

  Duration heartbeat() const { return timeout * 2 / 15; }  // as in the server
};

struct Counts {
  uint64_t messages = 0;     // without heartbeats and their answers
  uint64_t disk_writes = 0;  // of all nodes
  uint64_t commands = 0;     // committed
  uint64_t overwritten = 0;  // positions of the log at which two different commands were committed
};

class Group {
 public:
  // Half a timeout after its start, with node 1 as the leader. REQUIRES: timeout >= 20 delay
  static std::unique_ptr<Group> make(Protocol protocol, const Given& given, uint64_t seed);
  virtual ~Group() = default;

  virtual Instant now() const = 0;
  virtual bool run_until(const std::function<bool()>& condition, Duration at_most) = 0;
  void run_for(Duration duration) {
    run_until([] { return false; }, duration);
  }

  virtual void submit() = 0;  // a new command, to the leader; without one it is dropped
  virtual void crash(NodeId node) = 0;
  virtual void restart(NodeId node) = 0;
  virtual void cut_off(const std::set<NodeId>& side) = 0;  // ends the cut before it

  // Of the live nodes in that role the one with the highest ballot, view or term; 0: none.
  virtual NodeId find(picture::Standing::Role role) const = 0;
  NodeId leader() const { return find(picture::Standing::Role::leader); }
  virtual const Counts& counts() const = 0;

  // From now on, in the lanes after `lanes_before`. The recorder outlives the group.
  virtual void record(picture::RunRecorder& recorder, size_t lanes_before) = 0;
};

}  // namespace coterie::labs::consensus
