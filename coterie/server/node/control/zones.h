// Zones, and who should lead. Each node names its zone in its Hello. The replicated settings say
// which zone is preferred, and which nodes and zones are drained. Raft elects whom it likes; a leader
// that should not lead then hands over to a healthy voter that should:
//
//   - a drained leader does so at once, to any voter that is not drained;
//   - a leader outside the preferred zone waits until a voter there has been healthy for a while;
//   - a slow leader (links/latencies.h) does likewise, for a voter that is not slow and of no lower rank.
//
// Each attempt doubles the pause before the next, so a node that cannot keep the leadership does
// not disturb the cluster again and again. None of this is needed for safety.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/state/data/drains.h"
#include "coterie/server/world/world.h"

namespace coterie::node {

class Zones {
 public:
  // With the usual election timeout; they grow with a longer one.
  static constexpr Duration usual_settle_time = seconds(5);  // longer than a node takes to stop
  static constexpr Duration usual_drain_pause =
      seconds(1);  // after a drained leader's first attempt

  // `zone`: this node's; empty: it has none. `world` and `sink` outlive this object.
  Zones(world::World& world, ClientSink& sink, NodeId self, std::string zone,
        Duration election_timeout);

  void on_hello(const Hello& hello);  // of a node of this cluster
  void on_link(NodeId peer, world::LinkChange change);
  void forget(NodeId peer) { peers_.erase(peer); }  // it has left the cluster
  // When the replica has ended its turn. `unfit`: this node should not lead, whatever its log holds.
  // Returns true if the peers should get a new Hello.
  bool end_turn(Replica& replica, ClusterId cluster, bool unfit);
  Instant next_deadline() const { return in_use() ? look_at_ : Instant::never(); }

  // For both: `replica` is null while the node is in no cluster.
  void add_to(Hello& hello, const Replica* replica) const;
  void add_to(NodeStatus& status, const Replica* replica) const;

  // The time that this node's clients have to leave. None: it is not drained.
  std::optional<Duration> grace() const { return grace_; }
  // Why clients should not be sent here; empty: they may.
  std::string drain_reason(const Replica* replica) const;
  bool is_drained(NodeId node) const { return grace_of(node).has_value(); }
  // Whether `node` is slow, and `other` should lead in its place.
  bool gives_way(NodeId node, NodeId other) const;
  // Whom this leader should hand over to if it must. 0: Raft may choose.
  NodeId successor(const raft::Raft& raft) const;

 private:
  enum class Rank { drained, ordinary, preferred };
  struct Peer {
    std::string zone;
    bool healthy = false;
    bool knows_drains = false;
    std::optional<DrainProgress> drain;
  };

  bool in_use() const { return !drains_.empty() || !preferred_zone_.empty() || any_is_slow_; }
  bool is_slow(NodeId node) const { return world_.network().latency(node).is_slow; }
  void follow_settings(Replica& replica, ClusterId cluster);
  const std::string& zone_of(NodeId node) const;
  std::optional<Duration> grace_of(NodeId node) const;
  Rank rank_of(NodeId node) const;
  bool is_healthy(const Replica* replica) const;
  void watch_followers(const raft::Raft& raft, Instant now);
  NodeId best_follower(const raft::Raft& raft, Rank least, Instant healthy_since) const;
  void hand_over_if_due(Replica& replica, Instant now);
  Duration scaled(Duration usual) const { return in_proportion(usual, election_timeout_); }

  world::World& world_;
  ClientSink& sink_;
  const NodeId self_;
  const std::string zone_;
  const Duration election_timeout_;
  std::map<NodeId, Peer> peers_;
  // The settings as this node has last seen them. The drains are those of this cluster.
  state::Drains drains_;
  std::string preferred_zone_;
  Index followed_at_;
  std::optional<Duration> grace_;
  bool unfit_ = false;
  bool any_is_slow_ = false;  // as of the last Hello
  bool told_healthy_ = false, told_moved_ = false;
  Instant look_at_{0};

  // A leader's, of the term in `watched_term_`.
  Term watched_term_;
  Index recent_commit_, older_commit_;  // a follower that has the older one counts as caught up
  Instant sample_commit_at_{0};
  std::map<NodeId, Instant> healthy_since_;

  // These outlast a term.
  unsigned attempts_ = 0;
  Instant next_attempt_at_{INT64_MIN / 2};
};

}  // namespace coterie::node
