// The start of a node, its admission to a cluster, its status and its stop. See node.h.
#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/node/eventual_writes.h"
#include "coterie/server/node/force_new_cluster.h"
#include "coterie/server/node/member_changes.h"
#include "coterie/server/node/node.h"
#include "coterie/server/node/sites.h"
#include "coterie/server/state/data/cluster_settings.h"

namespace coterie::node {

namespace {
constexpr Duration ready_within = seconds(1);            // a read index was granted this lately
constexpr Duration farewell_time = seconds(2);           // a removed node stays a peer for so long
constexpr Duration member_change_patience = seconds(2);  // for an election
constexpr Duration shut_down_time = milliseconds(1'500);
}  // namespace

Result<std::unique_ptr<Node>> Node::start(world::World& world, NodeOptions options,
                                          ClientSink& sink) {
  COTERIE_ASSERT(options.named.contains(options.node));
  std::unique_ptr<Node> node(new Node(world, std::move(options), sink));
  COTERIE_CHECK(node->open());
  node->follow_members();
  return node;
}

Node::Node(world::World& world, NodeOptions options, ClientSink& sink)
    : world_(world),
      options_(std::move(options)),
      sink_(sink),
      eventual_(std::make_unique<EventualWrites>(world, options_.node, next_ticket_)),
      early_(options_.replica.request_timeout),
      sites_(std::make_unique<Sites>(world, sink, options_.node, options_.zone,
                                     options_.replica.raft.election_timeout_min)) {
  for (const auto& [node, address] : options_.named) {
    if (node == options_.node) continue;
    peers_[node].linked = world_.network().connected(node);
  }
}

Node::~Node() = default;

std::unique_ptr<store::Log> Node::make_log() {
  return std::make_unique<store::Log>(
      world_.disk(), options_.log,
      [this](uint64_t number) {
        if (replica_) replica_->on_durable(number);
      },
      [this](Error error) { world_.stop("the log cannot be written: " + error.message); });
}

Result<void> Node::open() {
  COTERIE_CHECK(eventual_->backlog().open(options_.log.keys));
  log_ = make_log();
  StateTaker taker(options_.replica.codec);
  COTERIE_TRY(recovery, log_->open(&taker));
  if (recovery.snapshot) recovery.snapshot->plain_bytes = taker.plain_bytes();
  history_.emplace(world_);
  members_ = std::make_unique<Members>(world_, options_.node, options_.named,
                                       in_proportion(farewell_time), options_.joins);
  for (const std::string& note : recovery.notes) world_.log(world::LogLevel::warning, note);
  if (!recovery.identity && !recovery.former && !recovery.orphaned) {
    begin_empty();
    return {};
  }
  if (recovery.orphaned) {
    give_up({}, "the record of which replica these data belong to is lost");
    return {};
  }
  identity_ = recovery.identity ? *recovery.identity : *recovery.former;
  if (identity_.node != options_.node) {
    return fail(Fault::invalid, "the data directory belongs to node " +
                                    std::to_string(identity_.node.value) + ", not to node " +
                                    std::to_string(options_.node.value) +
                                    ": use another --data or --node");
  }
  if (!identity_.cluster && !recovery.identity) {
    begin_empty();  // nobody ever relied on it
    return {};
  }
  auto record = from_wire<BootstrapRecord>(Payload::copy_of(identity_.bootstrap));
  if (identity_.cluster) members_->belong_to(identity_.cluster, record ? record->generation : 0);
  if (members_->removed()) return {};  // it starts no replica, and leaves in its first turn
  if (!recovery.identity) {
    give_up(identity_.cluster, "its term and vote are lost");
    return {};
  }
  if (!identity_.cluster) {
    bootstrap_ = std::make_unique<Bootstrap>(options_.node, identity_.replica, own_hello().named);
    phase_ = Phase::empty;
    return {};
  }
  if (history_->found_earlier(identity_.cluster, identity_.replica)) {
    give_up(identity_.cluster, "this data directory went back in time");
    return {};
  }
  if (!record) return fail(Fault::corrupt, "the identity file's bootstrap record is malformed");
  if (!recovery.clean) {
    COTERIE_COVERAGE_MARK("node: an unclean stop under a weaker fsync mode");
    const std::string why =
        "stopped uncleanly under a weaker --fsync: what was acknowledged last may be missing";
    const raft::Membership membership = newest_membership(recovery, identity_);
    const raft::Member* self = membership.find(identity_.replica);
    if (membership.voters() != 1 || self == nullptr || !self->voter) {
      give_up(identity_.cluster, why);
      return {};
    }
    // Nobody else has what is missing, and nobody else has voted.
    world_.log(world::LogLevel::warning, why);
  }
  std::optional<LoadedSnapshot> snapshot;
  if (recovery.snapshot) snapshot = taker.loaded();
  start_replica(std::move(recovery), std::move(snapshot), *record);
  return {};
}

// What the directory holds cannot be relied on, but it may be all that is left of its cluster: it
// is kept until the rest of that cluster takes this node in as a new replica. Until then the new
// identity is nowhere but in memory: nothing is promised in its name.
void Node::give_up(ClusterId former, const std::string& why) {
  COTERIE_COVERAGE_MARK("node: a replica given up, its data kept");
  world_.log(world::LogLevel::warning,
             why +
                 ": this replica is given up and returns as a new one when its cluster takes it "
                 "in; until then its data are kept");
  phase_ = Phase::given_up;
  former_ = former;
  identity_ = {};
  identity_.node = options_.node;
  identity_.replica.high = world_.entropy();
  identity_.replica.low = world_.entropy();
  bootstrap_ =
      std::make_unique<Bootstrap>(options_.node, identity_.replica, own_hello().named, true);
}

// A directory that is empty, or on whose content nobody has ever relied, gets a new identity; the
// log clears it first.
void Node::begin_empty() {
  phase_ = Phase::clearing;
  identity_ = {};
  write_empty_identity();
}

void Node::write_empty_identity() {
  identity_.node = options_.node;
  identity_.replica.high = world_.entropy();
  identity_.replica.low = world_.entropy();
  identity_.cluster = {};
  log_->write_identity(identity_, [this](Result<void> written) {
    if (!written) return world_.stop("the identity cannot be written: " + written.error().message);
    phase_ = Phase::empty;
    bootstrap_ = std::make_unique<Bootstrap>(options_.node, identity_.replica, own_hello().named);
    for (const auto& [node, peer] : peers_) {
      if (peer.heard) bootstrap_->heard(peer.hello);
    }
    say_hello_to_all();
    world_.want_turn();
  });
}

void Node::try_bootstrap() {
  if (!bootstrap_) return;
  const bool belongs_elsewhere = !options_.may_found || members_->committed().version != 0 ||
                                 (options_.joins && options_.named.size() == 1);
  if (auto record = bootstrap_->invitation()) {
    adopt(*record);
  } else if (!belongs_elsewhere && bootstrap_->may_bootstrap()) {
    ClusterId cluster;
    cluster.high = world_.entropy();
    cluster.low = world_.entropy();
    world_.log(world::LogLevel::info, "bootstrapping cluster " + cluster.text() + " of " +
                                          std::to_string(options_.named.size()) + " nodes");
    adopt(bootstrap_->found(
        cluster, allowed_level(options_.replica.feature_level, parameters_.feature_level_max)));
  }
}

// The record is durable before anyone hears of it.
void Node::adopt(const BootstrapRecord& record) {
  phase_ = Phase::bootstrap;
  former_ = {};
  identity_.cluster = record.cluster;
  BootstrapRecord own = record;
  own.generation = members_->generation();
  identity_.bootstrap = to_wire(own).text();
  log_->write_identity(identity_, [this](Result<void> written) {
    if (!written)
      return world_.stop("the bootstrap record cannot be written: " + written.error().message);
    bootstrapped();
  });
}

void Node::bootstrapped() {
  bootstrap_.reset();
  auto record = from_wire<BootstrapRecord>(Payload::copy_of(identity_.bootstrap));
  COTERIE_ASSERT(record.has_value());
  members_->belong_to(identity_.cluster, record->generation);
  start_replica({}, {}, *record);
  world_.log(world::LogLevel::info,
             "in cluster " + identity_.cluster.text() + " as replica " + identity_.replica.text());
  say_hello_to_all();
  world_.want_turn();
}

void Node::start_replica(store::Recovery&& recovery, std::optional<LoadedSnapshot>&& snapshot,
                         const BootstrapRecord& record) {
  history_->begin_run(identity_.cluster, identity_.replica);
  ReplicaOptions options = options_.replica;
  options.resumes = recovery.identity.has_value();
  options.founding_level = record.feature_level;
  options.raft.group = options_.group;
  options.raft.node = options_.node;
  options.raft.replica = identity_.replica;
  options.raft.seed = world_.entropy();
  options.activity = sink_.key_activity();
  replica_ = Replica::start(
      world_, *log_, std::move(recovery), std::move(snapshot), record, options,
      {.published = [this](const Payload& channel,
                           const Payload& message) { sink_.on_published(channel, message); },
       .shard_published =
           [this](const Payload& channel, const Payload& message) {
             sink_.on_shard_published(channel, message);
           },
       .note = [this](world::LogLevel level, std::string text) { world_.log(level, text); }});
  replica_->observe_by(sink_.observer());
  replica_->set_parameters(parameters_);
  if (auto& reencryption = replica_->reencryption())
    reencryption->also_wait_for([this] { return eventual_->backlog().master_keys(); });
  divergence_.set_replica(identity_.replica);
  phase_ = Phase::running;
  member_changes_ = std::make_unique<MemberChanges>(
      world_, *members_, *replica_, *eventual_,
      MemberChanges::Options{options_.node, identity_.cluster, options_.peer_address,
                             options_.default_peer_address, options_.replica.request_timeout,
                             in_proportion(member_change_patience)});
  for (const auto& [node, peer] : peers_) {
    if (peer.heard && same_cluster(node))
      replica_->on_hello(peer.hello, members_->admits(peer.hello));
  }
  ask_early_requests();
}

// Their time begins anew: what they waited for so far was not a majority.
void Node::ask_early_requests() {
  for (const EarlyRequest& early : early_.take()) {
    const std::vector<std::string_view> args(early.args.begin(), early.args.end());
    if (early.way == EarlyRequest::Way::write) {
      replica_->write(early.ticket, *early.definition, early.db, args, world_.now());
    } else {
      const bool stale = early.way == EarlyRequest::Way::stale_read;
      replica_->read(early.ticket, *early.definition, early.db, args, stale, world_.now());
    }
  }
}

void Node::shut_down(std::function<void()> done) {
  shut_down_done_ = std::move(done);
  shut_down_by_ = world_.now().monotonic + in_proportion(shut_down_time);
  if (has_successor()) transfer_leadership(NodeId(0));
  if (!replica_) early_.give_up();
  if (!removed_) eventual_->stop();
  history_->save_now();
  world_.want_turn();
}

void Node::set_keys(std::shared_ptr<const store::Keyring> keys) {
  options_.log.keys = std::move(keys);
  log_->set_keys(options_.log.keys);
  eventual_->backlog().set_keys(options_.log.keys);
  if (replica_) replica_->reencryption()->keys_changed();
  world_.want_turn();
}

void Node::hurry() {
  shut_down_by_ = world_.now().monotonic;
  world_.want_turn();
}

void Node::drive_shut_down() {
  if (!shut_down_done_ || phase_ == Phase::closing) return;
  const bool late = world_.now().monotonic >= shut_down_by_;
  // A removed node will not be back to deliver its writes of EVENTUAL.
  if (removed_) {
    const Backlog& backlog = eventual_->backlog();
    const bool delivers = backlog.stored() > backlog.dropped() || backlog.uses_disk();
    if (!late && delivers && replica_ && replica_->raft().leader()) return;
    eventual_->stop();
  }
  const bool leads = has_successor() && replica_->raft().role() == raft::Role::leader;
  if (!late && (!members_->saved() || (replica_ && !member_changes_->idle()))) return;
  if (!late && replica_ && (leads || !replica_->idle() || !questions_.idle() || !history_->saved()))
    return;
  if (!late && eventual_->backlog().uses_disk()) return;
  if (const uint64_t left = eventual_->backlog().stored() - eventual_->backlog().dropped();
      removed_ && left > 0) {
    world_.log(world::LogLevel::warning,
               std::to_string(left) +
                   " writes of EVENTUAL may not have been applied: to deliver them, move the "
                   "*.eventual files into the data directory of a stopped member");
  }
  phase_ = Phase::closing;
  if (replica_) replica_->retire();
  log_->close(std::exchange(shut_down_done_, nullptr));
}

std::string Node::role_text() const {
  if (removed_) return "removed";
  if (!replica_) return "starting";
  const raft::Raft& raft = replica_->raft();
  if (raft.hard_state().damaged) return "damaged";
  if (raft.role() == raft::Role::leader) return "leader";
  const raft::Member* self = raft.membership().find(identity_.replica);
  if (self == nullptr || !self->voter) return "learner";
  return raft.role() == raft::Role::follower ? "follower" : "candidate";
}

std::string Node::not_ready_reason() const {
  if (removed_) return "this node was removed from the cluster";
  if (!replica_) return waiting_for_cluster();
  if (!divergence_.refusal().empty()) return divergence_.refusal();
  if (!recovery_refusal().empty())
    return "the disk is full, and the log needs room to recover from an unclean stop: make room";
  std::string reason;
  if (!replica_->raft().leader()) {
    reason = "no leader is known: a majority may be unreachable";
  } else if (world_.now().monotonic - replica_->last_read_granted() > in_proportion(ready_within)) {
    reason = "the leader has not confirmed a read lately";
  }
  if (reason.empty()) return reason;
  if (replica_->majority_room().full) return reason + "; the disks of a majority are full";
  return room_.full ? reason + "; the disk of this node is full" : reason;
}

std::optional<uint64_t> Node::state_digest() const {
  if (!replica_) return {};
  return replica_->state().digest();
}

namespace {
void add_replica_status(Replica& replica, NodeStatus& status) {
  const raft::Raft& raft = replica.raft();
  status.leader = raft.leader();
  status.term = raft.term();
  status.commit = raft.commit();
  status.first = raft.first_index();
  status.last = raft.last_index();
  status.snapshot = raft.snapshot().index;
  status.saves = replica.save_status();
  const state::BackupTimes& backups = replica.state().settings().backups;
  if (backups.taken_ms > 0) status.backups.last = WallTime{backups.taken_ms};
  if (backups.verified_ms > 0) status.backups.last_verified = WallTime{backups.verified_ms};
  status.waiting = replica.session().waiting() + replica.copies().waiting();
  status.log_bytes = raft.log_bytes();
  status.applied = replica.state().applied();
  status.keys = replica.state().keys();
  for (uint8_t db = 0; db < state::databases; ++db) {
    status.databases.push_back({replica.state().keys_in(db), replica.state().expiring_in(db)});
  }
  status.data_bytes = replica.state().memory_bytes();
}
}  // namespace

NodeStatus Node::status() const {
  NodeStatus status;
  status.node = options_.node;
  status.process_id = options_.process_id;
  if (identity_.cluster) status.cluster = identity_.cluster.text();
  status.replica = identity_.replica.text();
  status.role = role_text();
  status.not_ready_reason = not_ready_reason();
  status.ready = status.not_ready_reason.empty();
  status.recent_sync_ms = log_->recent_sync().seconds() * 1e3;
  status.sync_times = log_->sync_times();
  status.disk_full = room_.full;
  status.eventual = eventual_->status(replica_.get());
  status.feature_level = {replica_ ? replica_->state().feature_level() : uint16_t{0},
                          options_.replica.feature_level,
                          replica_ ? replica_->level_held_at() : parameters_.feature_level_max};
  if (const store::Keyring* keys = log_->keys()) {
    status.encryption =
        replica_ ? replica_->reencryption()->status() : EncryptionStatus{.key_id = keys->current()};
  }
  const raft::Raft* raft = replica_ ? &replica_->raft() : nullptr;
  if (replica_) add_replica_status(*replica_, status);
  status.memory = options_.memory_use ? options_.memory_use()
                                      : MemoryUse{.allocated_bytes = status.data_bytes,
                                                  .allocated_peak_bytes = status.data_bytes};
  status.roster_version = members_->committed().version;
  for (const auto& [node, address] : members_->listed()) {
    MemberStatus member;
    member.node = node;
    member.peer_address = address;
    const raft::Member* known = raft == nullptr ? nullptr : raft->membership().find(node);
    member.voter = known != nullptr && known->voter;
    member.awaited = known == nullptr || !known->replica;
    const Seat* seat = members_->newest().find(node);
    member.read_replica = seat != nullptr && seat->read_replica;
    if (node == options_.node) {
      member.resp_address = options_.resp_address;
      member.http_address = options_.http_address;
      member.cluster_port = options_.cluster_port;
      member.connected = true;
      member.eventual_commands = status.eventual.commands;
      member.feature_level_max = parameters_.feature_level_max;
      if (raft != nullptr) member.match = raft->last_index();
    } else if (const auto found = peers_.find(node); found != peers_.end()) {
      const Peer& peer = found->second;
      member.resp_address = peer.hello.resp_address;
      member.http_address = peer.hello.http_address;
      member.cluster_port = peer.hello.cluster_port;
      member.connected = peer.linked;
      member.eventual_commands = peer.hello.eventual_commands;
      member.feature_level_max = peer.hello.feature_level_max;
      member.reported = peer.hello.mark.index;
      member.silent = silent(peer);
      if (raft != nullptr && raft->role() == raft::Role::leader) {
        const auto progress = raft->progress().find(node);
        if (progress != raft->progress().end()) member.match = progress->second.match;
      }
    }
    status.members.push_back(std::move(member));
  }
  divergence_.add_to(status);
  sites_->add_to(status, replica_.get());
  return status;
}

}  // namespace coterie::node
