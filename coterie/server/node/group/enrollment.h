// How the files of a group come to hold a replica. Empty ones get a new replica identity, which is synced
// before anyone hears of it. Then the group is bootstrapped, or its leader takes this replica in
// (bootstrap.h). Files that cannot be relied on are given up, and take the second way.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/node/group/bootstrap.h"
#include "coterie/server/node/group/directory_history.h"
#include "coterie/server/node/group/members.h"
#include "coterie/server/node/group/node_options.h"
#include "coterie/server/node/group/peer.h"

namespace coterie::node {

class Enrollment {
 public:
  struct Callbacks {
    std::function<void()> identified;  // a new identity is durable
    std::function<void(const BootstrapRecord&)>
        enrolled;  // so is this record: the replica can start
  };

  // All references outlive it.
  Enrollment(GroupIo& io, const NodeOptions& options, store::Log& log, Members& members,
             const PeerTable& peers, Callbacks callbacks)
      : io_(io),
        options_(options),
        log_(log),
        members_(members),
        peers_(peers),
        callbacks_(std::move(callbacks)) {}

  // Goes on from what the log has found. Returns a record if that is a replica which may start.
  Result<std::optional<BootstrapRecord>> open(const store::Recovery& recovery,
                                              DirectoryHistory& history);
  // Clears the files, and makes a new identity.
  void begin_empty();
  void on_hello(const Hello& hello) {
    if (bootstrap_) bootstrap_->heard(hello);
  }
  // True if the message comes from a leader that has taken this replica in. It is then used up.
  bool takes(NodeId from, const raft::Message& message);
  // In each turn while is_empty(). `level_max`: as in NodeParameters.
  void try_bootstrap(uint16_t level_max);
  // From now on only the group with this record may take it in. False: its replica is not given up.
  bool await_successor(const BootstrapRecord& record);

  bool replaces(ClusterId identity) const;  // see BootstrapRecord
  bool was_founded_alone() const { return founded_alone_; }
  const store::ReplicaIdentity& identity() const { return identity_; }
  // Zero: the files are empty, and no cluster has taken this replica in yet.
  ClusterId belongs_to() const { return identity_.cluster ? identity_.cluster : former_; }
  bool is_empty() const { return phase_ == Phase::empty; }
  // Others may hear of an identity, and of a bootstrap record, only when they are durable.
  bool is_durable() const { return phase_ != Phase::clearing && phase_ != Phase::bootstrap; }
  void add_to(Hello& hello) const;
  std::string waiting_for() const;  // in words

 private:
  enum class Phase { clearing, empty, given_up, bootstrap, enrolled };

  std::vector<NodeId> founders() const;
  bool survives_unclean_stop(const store::Recovery& recovery);
  void draw_identity();
  void give_up(ClusterId former, const std::string& why);
  void adopt(const BootstrapRecord& record);

  GroupIo& io_;
  const NodeOptions& options_;
  store::Log& log_;
  Members& members_;
  const PeerTable& peers_;
  const Callbacks callbacks_;
  Phase phase_ = Phase::empty;
  store::ReplicaIdentity identity_;
  ClusterId former_;  // whose data the files hold, if they were given up
  std::vector<ClusterId> replaces_;
  bool founded_alone_ = false;
  std::unique_ptr<Bootstrap> bootstrap_;
  std::string objection_;  // why this node does not found the cluster
};

}  // namespace coterie::node
