// See enrollment.h.
#include "coterie/server/node/group/enrollment.h"

#include <algorithm>

#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/node/group/force_new_cluster.h"

namespace coterie::node {

Result<std::optional<BootstrapRecord>> Enrollment::open(const store::Recovery& recovery,
                                                        DirectoryHistory& history) {
  if (!recovery.identity && !recovery.former && !recovery.orphaned) {
    begin_empty();
    return std::nullopt;
  }
  if (recovery.orphaned) {
    give_up({}, "the record of which replica these data belong to is lost");
    return std::nullopt;
  }
  identity_ = recovery.identity ? *recovery.identity : *recovery.former;
  io_.set_identity(identity_.cluster);
  if (identity_.node != options_.node) {
    return fail(Fault::invalid, "the data directory belongs to node " +
                                    std::to_string(identity_.node.value) + ", not to node " +
                                    std::to_string(options_.node.value) +
                                    ": use another --data or --node");
  }
  if (!identity_.cluster && !recovery.identity) {
    begin_empty();  // nobody ever relied on it
    return std::nullopt;
  }
  auto record = from_wire<BootstrapRecord>(Payload::copy_of(identity_.bootstrap));
  if (record) replaces_ = record->replaces;
  founded_alone_ = record && record->founded_alone;
  if (identity_.cluster) members_.belong_to(identity_.cluster, record ? record->generation : 0);
  if (members_.removed())
    return std::nullopt;  // it starts no replica, and leaves in its first turn
  if (record && record->witness != options_.replica.raft.witness) {
    return fail(Fault::invalid,
                record->witness
                    ? "the data directory is that of a witness, and holds no data: start this node "
                      "with --witness"
                    : "the data directory is that of a node with data: leave out --witness, or "
                      "remove this node and add it again with an empty --data");
  }
  if (!recovery.identity) {
    give_up(identity_.cluster, "its term and vote are lost");
    return std::nullopt;
  }
  if (!identity_.cluster) {
    bootstrap_ = std::make_unique<Bootstrap>(options_.node, identity_.replica, founders());
    phase_ = Phase::empty;
    return std::nullopt;
  }
  if (history.found_earlier(identity_.cluster, identity_.replica)) {
    give_up(identity_.cluster, "this data directory went back in time, or its group was recovered");
    return std::nullopt;
  }
  if (!record) return fail(Fault::corrupt, "the identity file's bootstrap record is malformed");
  if (!recovery.clean && !survives_unclean_stop(recovery)) return std::nullopt;
  phase_ = Phase::enrolled;
  return *std::move(record);
}

bool Enrollment::survives_unclean_stop(const store::Recovery& recovery) {
  COTERIE_COVERAGE_MARK("node: an unclean stop under a weaker fsync mode");
  const std::string why =
      "stopped uncleanly under a weaker --fsync: what was acknowledged last may be missing";
  const raft::Membership membership = newest_membership(recovery, identity_);
  const raft::Member* self = membership.find(identity_.replica);
  if (membership.voters() != 1 || self == nullptr || !self->voter) {
    give_up(identity_.cluster, why);
    return false;
  }
  // Nobody else has what is missing, and nobody else has voted.
  io_.log(world::LogLevel::warning, why);
  return true;
}

void Enrollment::draw_identity() {
  identity_ = {};
  identity_.node = options_.node;
  identity_.replica.high = io_.entropy();
  identity_.replica.low = io_.entropy();
}

// What the directory holds cannot be relied on, but it may be all that is left of its cluster: it
// is kept until the rest of that cluster takes this node in as a new replica. Until then the new
// identity is nowhere but in memory: nothing is promised in its name.
void Enrollment::give_up(ClusterId former, const std::string& why) {
  COTERIE_COVERAGE_MARK("node: a replica given up, its data kept");
  io_.log(world::LogLevel::warning,
          why +
              ": this replica is given up and returns as a new one when its cluster takes it "
              "in; until then its data are kept");
  phase_ = Phase::given_up;
  former_ = former;
  draw_identity();
  bootstrap_ = std::make_unique<Bootstrap>(options_.node, identity_.replica, founders(), true);
}

// A directory that is empty, or on whose content nobody has ever relied, gets a new identity; the
// log clears it first.
void Enrollment::begin_empty() {
  phase_ = Phase::clearing;
  draw_identity();
  log_.write_identity(identity_, [this](Result<void> written) {
    if (!written) return io_.stop("the identity cannot be written: " + written.error().message);
    phase_ = Phase::empty;
    bootstrap_ = std::make_unique<Bootstrap>(options_.node, identity_.replica, founders());
    for (const auto& [node, peer] : peers_) {
      if (peer.heard) bootstrap_->heard(peer.hello);
    }
    callbacks_.identified();
  });
}

bool Enrollment::takes(NodeId from, const raft::Message& message) {
  const bool waits = bootstrap_ && (phase_ == Phase::empty || phase_ == Phase::given_up);
  if (!waits || message.to != identity_.replica) return false;
  const auto record = bootstrap_->record_of(from);
  if (record && (!former_ || former_ == record->cluster) && !members_.removed()) adopt(*record);
  return true;
}

bool Enrollment::await_successor(const BootstrapRecord& record) {
  if (phase_ != Phase::given_up) return false;
  former_ = record.cluster;
  replaces_ = record.replaces;
  members_.await_roster_of(record.cluster);
  return true;
}

bool Enrollment::replaces(ClusterId identity) const {
  return std::ranges::count(replaces_, identity) > 0;
}

void Enrollment::try_bootstrap(uint16_t level_max) {
  if (!bootstrap_) return;
  const bool belongs_elsewhere = !options_.may_found || members_.committed().version != 0 ||
                                 (options_.joins && options_.named.size() == 1);
  if (auto record = bootstrap_->invitation()) {
    adopt(*record);
  } else if (!belongs_elsewhere && bootstrap_->may_bootstrap()) {
    ClusterId cluster;
    cluster.high = io_.entropy();
    cluster.low = io_.entropy();
    BootstrapRecord founded =
        bootstrap_->found(cluster, allowed_level(options_.replica.feature_level, level_max),
                          options_.replica.raft.witness);
    founded.founded_alone =
        options_.claim_patience && options_.named.size() == 1 && io_.group() == only_group;
    if (const std::string why = why_not_founded(founded); !why.empty()) {
      if (std::exchange(objection_, why) != why) io_.log(world::LogLevel::error, why);
      return;
    }
    io_.log(world::LogLevel::info, "bootstrapping cluster " + cluster.text() + " of " +
                                       std::to_string(options_.named.size()) + " nodes");
    adopt(founded);
  }
}

// The record is durable before anyone hears of it.
void Enrollment::adopt(const BootstrapRecord& record) {
  phase_ = Phase::bootstrap;
  former_ = {};
  replaces_ = record.replaces;
  founded_alone_ = record.founded_alone;
  identity_.cluster = record.cluster;
  io_.set_identity(record.cluster);
  BootstrapRecord own = record;
  own.generation = members_.generation();
  own.witness = options_.replica.raft.witness;
  identity_.bootstrap = to_wire(own).text();
  log_.write_identity(identity_, [this, own](Result<void> written) {
    if (!written)
      return io_.stop("the bootstrap record cannot be written: " + written.error().message);
    bootstrap_.reset();
    members_.belong_to(own.cluster, own.generation);
    phase_ = Phase::enrolled;
    callbacks_.enrolled(own);
  });
}

std::string Enrollment::waiting_for() const {
  if (!bootstrap_) return "the data directory is being prepared";
  if (!objection_.empty()) return objection_;
  const Roster& known = members_.committed();
  const bool may_found = !options_.joins || options_.named.size() > 1;
  if (phase_ == Phase::given_up || (known.version == 0 && may_found))
    return bootstrap_->waiting_for();
  if (known.find(options_.node) != nullptr) return "waiting to be taken in by the leader";
  return "waiting to be added to the cluster, by --join or `coterie member add`. A new cluster "
         "needs --cluster";
}

std::vector<NodeId> Enrollment::founders() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, address] : options_.named) {
    if (options_.may_found || node == options_.node) nodes.push_back(node);
  }
  return nodes;
}

void Enrollment::add_to(Hello& hello) const {
  hello.replica = identity_.replica;
  hello.cluster = identity_.cluster;
  hello.bootstrap = identity_.bootstrap;
  hello.named = founders();
  hello.given_up = phase_ == Phase::given_up;
  hello.former = former_;
}

}  // namespace coterie::node
