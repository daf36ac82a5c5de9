// The one heartbeat between two nodes, which stands for those of all their quiescent groups
// (docs/decisions/0107-resting-groups.md).
//
// A node has a table with a report for each of its idle replicas. Every node heartbeat asserts the whole table as of
// that moment, but carries only what has changed. A peer that has missed a change ignores the node heartbeats until
// it has got it. Node heartbeats may be lost, repeated and reordered.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/base/time.h"

namespace coterie::shard {

// This replica leads or follows in `term`, and has applied its whole log, which ends at `index`.
struct IdleReport {
  GroupId group = {};
  Term term = {};  // 0: the report is withdrawn
  Index index = {};
  ClusterId identity = {};
  ReplicaId replica = {};
  uint64_t hellos = 0;  // a digest of its own Hello and of those that it has heard
  Payload status = {};  // of a leader that is quiescent: its GroupStatus, as a GroupMessage

  static constexpr size_t wire_fields_min = 1;
  bool operator==(const IdleReport&) const = default;
};

// This is format (docs/formats/frame.md#node-heartbeats).
struct NodeHeartbeat {
  uint64_t run = 0;     // a random number of the sender's process
  uint64_t number = 0;  // rises
  WallTime wall = {};
  uint64_t heard_run =
      0;  // these two name the newest node heartbeat that has come from the receiver
  uint64_t heard = 0;
  uint64_t since = 0;  // `changes` are all that were made after the node heartbeat with this number
  uint64_t wanted_from = 0;  // not 0: the sender lacks the changes from that node heartbeat on
  std::vector<IdleReport> changes = {};

  static constexpr size_t wire_fields_min = 6;
};

class NodeHeartbeats {
 public:
  // What the newest complete node heartbeat of a peer has shown. Times are by this node's clocks.
  struct Contact {
    Now heard_at = {};
    WallTime wall = {};  // the peer's clock, at `heard_at`
    Instant answered_at = {INT64_MIN /
                           2};  // when the peer last named a newer node heartbeat of this node
    std::optional<Now> holds_after = {};  // the peer's reports were all true at some later time
    bool link_broke = false;              // since `heard_at`
    bool is_partner = false;              // the two nodes share a group
    bool in_touch = false;  // the peer is a partner, and node heartbeats get through both ways
  };
  using IdleReports = std::map<NodeId, IdleReport>;
  struct Options {
    Duration interval;     // between node heartbeats for partners
    Duration silence_max;  // the longest silence of a peer that is in touch
  };

  explicit NodeHeartbeats(const Options& options) : options_(options) {}

  // No node heartbeat is sent or taken before this call. REQUIRES: run != 0
  void start(uint64_t run) { run_ = run; }
  bool has_started() const { return run_ != 0; }
  void set_peers(const std::vector<NodeId>& peers, const std::set<NodeId>& partners);

  // A report must be replaced or withdrawn before the next node heartbeat after it has ceased to be true.
  void idle_report(const IdleReport& idle_report);
  void withdraw(GroupId group);
  const IdleReport* own_idle_report(GroupId group) const;  // nullptr: there is none

  // `before_change` is called for each group whose report changes, while all is still as before the node heartbeat.
  void on_heartbeat(NodeId from, NodeHeartbeat&& heartbeat, Now now,
                    const std::function<void(GroupId)>& before_change);
  void on_link_broken(NodeId peer);
  // Brings Contact::in_touch up to date. True: that flag or Contact::is_partner has changed for some peer.
  bool check_contacts(Instant now);
  // A node heartbeat may be a little early or late, so that it can share the turn and frame of other messages.
  std::vector<std::pair<NodeId, NodeHeartbeat>> take_due(Now now);
  Instant next_deadline() const;

  const IdleReports& idle_reports_of_peers(GroupId group) const;
  const Contact& contact(NodeId peer) const;
  std::optional<Now> last_heartbeat_at() const {
    return sent_at_.empty() ? std::nullopt : std::optional(sent_at_.front());
  }

 private:
  struct Peer {
    Contact contact;
    bool is_listed = false;
    // The peer's node heartbeats.
    uint64_t run = 0;
    uint64_t newest = 0;
    uint64_t complete = 0;  // the peer's table is known as of this number
    // This node's node heartbeats.
    uint64_t answered = 0;
    uint64_t told = 0;  // the changes up to this number were sent
    uint64_t repeated_in = 0;
    Instant sent_at{INT64_MIN / 2};
  };
  struct OwnReport {
    IdleReport idle_report;
    uint64_t heartbeat = 0;  // the number of the first one that asserts the report
  };

  void meet_new_run(NodeId node, uint64_t run, const std::function<void(GroupId)>& before_change);
  NodeHeartbeat heartbeat_for(Peer& peer, Now now);

  const Options options_;
  uint64_t run_ = 0;
  uint64_t number_ = 0;
  std::deque<Now> sent_at_;           // of the last node heartbeats, the newest first
  std::map<GroupId, OwnReport> own_;  // including withdrawn reports
  uint64_t changed_in_ = 0;           // the highest OwnReport::heartbeat
  std::map<NodeId, Peer> peers_;
  std::map<GroupId, IdleReports> heard_;
  bool partners_changed_ = false;
};

}  // namespace coterie::shard
