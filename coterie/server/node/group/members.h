// What a node knows about the members of its cluster, and whom it therefore talks to. It learns the
// roster (roster.h) from its log, from its file (roster_file.h), and from any node that knows a newer
// one. So a node that was away finds the members of today, or finds that it is none of them.
//
// The roster alone says who is a member. Addresses come from the roster, from the peer's own word,
// from --cluster and from --join, and are tried in that order: a wrong one does no harm, because the
// two ends of a link check each other's id.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "coterie/server/node/group/roster_file.h"
#include "coterie/server/node/messages/roster.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/replica/group_io.h"
#include "coterie/server/raft/raft.h"

namespace coterie::node {

class Members {
 public:
  using Addresses = std::map<NodeId, std::string>;

  // Reads the file, so it is made before the first turn. `named`: as in NodeOptions. `farewell`: how
  // long a removed node stays a peer, so that the commands of its clients can finish. For as long, a
  // node that starts with data tries each address of its peers, to hear whether it is still a member.
  // `joins`: it also waits for the first suggest().
  Members(GroupIo& io, NodeId self, Addresses named, Duration farewell, bool joins);

  // The data directory belongs to this cluster, and was made for this generation of its node.
  void belong_to(ClusterId cluster, uint64_t generation);
  // It is like an empty directory again, which only that cluster may take in. It keeps the addresses.
  void await_roster_of(ClusterId cluster);
  // Cheap enough for every turn.
  void follow(const raft::Raft& raft);
  // A committed roster, as a peer has told it.
  void learn(const Roster& roster);
  void heard(const Hello& hello);
  // All members, as --join has found them. None: it got no answer.
  void suggest(Addresses addresses);
  void end_turn(Instant now);

  // True once after each change of what the functions below return.
  bool take_news() { return std::exchange(news_, false); }
  const Roster& committed() const { return committed_; }
  // The same, or a later one that is in the log.
  const Roster& newest() const {
    return in_log_.version > committed_.version ? in_log_ : committed_;
  }
  // Of this node. An empty directory would be made for its present seat.
  uint64_t generation() const;
  bool removed() const { return removed_; }
  // It has data, and may be about to hear that it was removed: it has just started, or the list that
  // --join has found lacks it.
  bool is_in_doubt() const { return in_doubt_ || unlisted_; }
  bool saved() const { return file_.saved(); }

  // The nodes that an operator is shown, this one included.
  Addresses listed() const;
  world::Peers peers() const;
  const Addresses& named() const { return named_; }
  // Where the others expect this node; empty: that is not known.
  std::string own_address() const;
  // The sender holds the data of a node that was removed.
  bool bars(const Hello& hello) const;
  // The sender's replica may take its node's place in the Raft group.
  bool admits(const Hello& hello) const;
  // This node is empty, and its id was removed and added again `patience` ago. If it was given a
  // place before the removal, Raft bars its replica identity, so it needs a new one. True once for
  // each generation.
  bool is_passed_over(Instant now, Duration patience);
  bool is_leaving(NodeId node) const { return leaving_.contains(node); }

 private:
  struct Leaving {
    std::string address;
    Instant until;
  };

  Duration time_of_doubt() const;
  void mark_removed();
  void save();

  GroupIo& io_;
  const NodeId self_;
  const Addresses named_;
  const Duration farewell_;
  bool awaits_join_;
  std::optional<Instant> asking_since_;  // from the first turn on
  RosterFile file_{io_};
  std::optional<RosterRecord> found_;  // in the file, until it is known whose directory this is
  ClusterId cluster_;                  // zero: the directory is empty
  uint64_t generation_ = 0;
  Roster committed_;
  Roster in_log_;
  Addresses stated_;
  Addresses suggested_;
  std::map<NodeId, Leaving> leaving_;
  // What the log was when it was last looked at.
  Index followed_index_{UINT64_MAX};
  uint64_t followed_truncations_ = 0;
  bool followed_committed_ = false;
  bool removed_ = false;
  bool in_doubt_ = true;
  bool unlisted_ = false;
  uint64_t version_heard_of_ = 0;  // the highest that a peer of this cluster has
  bool news_ = false;
  uint64_t waiting_generation_ = 0;
  Instant passed_over_at_ = Instant::never();
};

}  // namespace coterie::node
