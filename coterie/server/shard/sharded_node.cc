// See sharded_node.h.
#include "coterie/server/shard/sharded_node.h"

#include <algorithm>

#include "coterie/server/shard/backups/cluster_backups.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/shard/health_watch.h"
#include "coterie/server/shard/moves/mover.h"
#include "coterie/server/shard/placement/placement.h"
#include "coterie/server/shard/router/router.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {

namespace {
constexpr Duration usual_drain_time = milliseconds(1'500);  // for the commands under way at a stop

RouterOptions router_options(world::World& world, const node::ReplicaOptions& replica,
                             node::ClientSink& clients, bool was_running) {
  const Duration election_timeout = replica.raft.election_timeout_min;
  return {.run = world.entropy(),
          .request_timeout = replica.request_timeout,
          .patience = node::in_proportion(RouterOptions().patience, election_timeout),
          .clients = &clients,
          .follows_direct_requests = was_running};
}

Mover::Options mover_options(world::World& world, const NodeGroups& groups) {
  const auto log = [&world](bool is_warning, std::string_view line) {
    world.log(is_warning ? world::LogLevel::warning : world::LogLevel::info, line);
  };
  const auto nodes = [&groups] {
    std::vector<NodeId> all = groups.node_of(state::control_group)->peers();
    all.push_back(groups.self());
    return all;
  };
  const node::ReplicaOptions& replica = groups.replicas().options().replica;
  // With small entries, as the simulator has them, pieces and batches are small too.
  BatchLimits limits;
  limits.piece_work =
      static_cast<size_t>(std::min<uint64_t>(limits.piece_work, replica.entry_bytes));
  limits.bytes = std::min(limits.bytes, 4 * replica.entry_bytes);
  return {log, nodes,
          node::in_proportion(RouterOptions().patience, replica.raft.election_timeout_min), limits};
}

void add_encryption(node::EncryptionStatus& all, const node::EncryptionStatus& one) {
  all.plaintext_files += one.plaintext_files;
  all.old_key_files += one.old_key_files;
  all.up_to_date = all.up_to_date && one.up_to_date;
}

void add_saves(node::SaveStatus& all, const node::SaveStatus& one) {
  all.last.ms = std::min(all.last.ms, one.last.ms);
  all.changes += one.changes;
  all.failed = all.failed || one.failed;
  all.running_for = std::max(all.running_for, one.running_for);
}

void add_group(node::NodeStatus& status, const GroupStatus& group) {
  status.keys += group.keys;
  status.data_bytes += group.bytes;
  status.databases.resize(std::max(status.databases.size(), group.databases.size()));
  for (size_t db = 0; db < group.databases.size(); ++db) {
    status.databases[db].keys += group.databases[db].keys;
    status.databases[db].expiring += group.databases[db].expiring;
  }
}
}  // namespace

// What exists only in a sharded cluster.
struct ShardedNode::Parts {
  Parts(world::World& world, NodeGroups& groups, node::ClientSink& clients, bool was_running)
      : options(router_options(world, groups.replicas().options().replica, clients, was_running)),
        router(groups, options),
        mover(groups, router.coordinator(), mover_options(world, groups)),
        backups(groups, router.coordinator(), options,
                groups.replicas().options().replica.snapshot_step_bytes_max),
        watch(groups, router, mover) {}
  ~Parts() { router.coordinator().close(); }

  const RouterOptions options;
  Router router;
  Mover mover;
  ClusterBackups backups;
  HealthWatch watch;
};

ShardedNode::ShardedNode(world::World& world, node::ClientSink& clients)
    : world_(world), clients_(clients) {}

ShardedNode::~ShardedNode() = default;

Result<std::unique_ptr<ShardedNode>> ShardedNode::start(world::World& world,
                                                        node::NodeOptions options,
                                                        node::ClientSink& clients) {
  std::unique_ptr<ShardedNode> node(new ShardedNode(world, clients));
  COTERIE_TRY(control, node::Node::start(world, options, *node));
  node->control_ = std::move(control);
  node->groups_ = std::make_unique<NodeGroups>(world, *node->control_, std::move(options), clients);
  COTERIE_CHECK(node->groups_->open());
  const node::ReplicaOptions& replica = node->groups_->replicas().options().replica;
  const auto move_reports = [&parts = node->parts_] {
    return parts ? parts->mover.reports() : std::vector<node::MoveReport>();
  };
  const auto health = [own = node.get()]() -> std::shared_ptr<const node::ShardHealth> {
    if (!own->parts_) return nullptr;
    return std::make_shared<const node::ShardHealth>(own->parts_->watch.health(*own->placement_));
  };
  node->placement_ = std::make_unique<Placement>(
      world, *node->control_, *node->groups_, *node->groups_,
      Placement::Options{replica.raft.election_timeout_min, replica.request_timeout, move_reports,
                         health});
  if (node->groups_->map() != nullptr)
    node->parts_ = std::make_unique<Parts>(world, *node->groups_, clients, false);
  return node;
}

const Router* ShardedNode::router() const { return parts_ ? &parts_->router : nullptr; }

void ShardedNode::follow_map() {
  groups_->follow_map();
  if (!parts_ && groups_->map() != nullptr)
    parts_ = std::make_unique<Parts>(world_, *groups_, clients_, true);
}

bool ShardedNode::only_forwards() const {
  return !groups_->in_use() && !placement_->has_requests() && answers_.empty();
}

node::Shards* ShardedNode::shards() { return placement_.get(); }

// Requests ------------------------------------------------------------------------------------------

// The control group says why a node that was removed, or has diverged, serves nobody.
bool ShardedNode::routes() const {
  return parts_ && !control_->removed() && !control_->has_diverged();
}

node::Ticket ShardedNode::write_for(node::Asker asker, const state::CommandDefinition& definition,
                                    uint8_t db, Words args, state::Caller caller) {
  if (!routes()) return control_->write(definition, db, args, caller);
  const Ticket ticket = control_->take_ticket();
  parts_->router.write(ticket, asker, definition, db, args, caller);
  return ticket;
}

node::Ticket ShardedNode::read_for(node::Asker asker, const state::CommandDefinition& definition,
                                   uint8_t db, Words args, bool stale, state::Caller caller) {
  if (!routes()) return control_->read(definition, db, args, stale, caller);
  const Ticket ticket = control_->take_ticket();
  parts_->router.read(ticket, asker, definition, db, args, stale, caller);
  return ticket;
}

node::Ticket ShardedNode::refuse(std::string_view error) {
  answers_.emplace_back(control_->take_ticket(), reply_error(error));
  world_.want_turn();
  return answers_.back().first;
}

node::Ticket ShardedNode::write_eventually(const state::CommandDefinition& definition, uint8_t db,
                                           Words args, state::Caller caller,
                                           std::string_view user) {
  if (!parts_) return control_->write_eventually(definition, db, args, caller, user);
  return refuse("ERR EVENTUAL is not available in a sharded cluster: send the command without it");
}

// The control group answers a reader of the log, and refuses it once the cluster is sharded.
node::Ticket ShardedNode::read_backup(uint64_t reader, const node::BackupRequest& request) {
  using enum node::BackupRequest::Kind;
  if (!parts_) return control_->read_backup(reader, request);
  if (request.kind != next) end_backup(reader);
  const bool begins = request.kind == snapshot && routes() && control_->local_state() != nullptr;
  if (!begins && !parts_->backups.serves(reader)) return control_->read_backup(reader, request);
  const Ticket ticket = control_->take_ticket();
  begins ? parts_->backups.begin(ticket, reader, cluster()) : parts_->backups.next(ticket, reader);
  world_.want_turn();
  return ticket;
}

void ShardedNode::end_backup(uint64_t reader) {
  control_->end_backup(reader);
  if (!parts_) return;
  parts_->backups.end(reader);
  world_.want_turn();
}

size_t ShardedNode::frozen_copies() const { return parts_ ? parts_->backups.frozen_copies() : 0; }

std::optional<node::Ticket> ShardedNode::save() {
  if (!parts_) return control_->save();
  const Ticket ticket = control_->take_ticket();
  const auto done = [this, ticket](Reply reply) {
    answers_.emplace_back(ticket, std::move(reply));
  };
  return groups_->save(done) ? std::optional(ticket) : std::nullopt;
}

// What holds for every acknowledged write, in whichever group: a majority has written it. They have synced
// it only under --fsync always.
Reply ShardedNode::copies(bool synced) const {
  if (!parts_) return control_->copies(synced);
  size_t others = control_->cluster_size().nodes / 2;
  for (const state::GroupRecord& group : groups_->map()->groups) {
    if (group.id != state::control_group && !group.slots.empty())
      others = std::min(others, group.members.size() / 2);
  }
  if (synced && groups_->replicas().options().log.fsync != store::FsyncMode::always)
    return Gateway::copies(synced);
  ReplyBuilder reply;
  if (synced) {
    reply.array(2);
    reply.integer(1);
  }
  reply.integer(static_cast<int64_t>(others));
  return reply.take();
}

node::Ticket ShardedNode::await_copies(const node::CopiesWanted& wanted) {
  return parts_ ? 0 : control_->await_copies(wanted);
}

void ShardedNode::cancel(Ticket ticket) {
  if (!parts_ || !parts_->router.cancel(ticket)) control_->cancel(ticket);
}

bool ShardedNode::unblock(Ticket ticket) {
  return (parts_ && parts_->router.unblock(ticket)) || control_->unblock(ticket);
}

uint64_t ShardedNode::pending_bytes() const {
  return control_->pending_bytes() + (parts_ ? parts_->router.pending_bytes() : 0);
}

void ShardedNode::on_reply(Ticket ticket, Reply reply) {
  std::pair one(ticket, std::move(reply));
  on_replies({&one, 1});
}

void ShardedNode::on_replies(std::span<std::pair<Ticket, Reply>> replies) {
  follow_map();  // it may have come in the entries that these replies are from
  if (!groups_->in_use()) return clients_.on_replies(replies);
  for (auto& [ticket, reply] : replies) {
    if (groups_->take_control_reply(ticket, reply)) continue;
    if (parts_ && state::is_shard_answer(reply)) {
      parts_->router.adopt(ticket, reply);
    } else {
      answers_.emplace_back(ticket, std::move(reply));
    }
  }
}

// Turns ---------------------------------------------------------------------------------------------

void ShardedNode::on_frame(NodeId from, Payload frame) {
  if (has_envelope(frame)) return groups_->on_frame(from, std::move(frame));
  if (groups_->in_use() && is_busy_sign(frame)) groups_->on_peer_busy(from);
  control_->on_frame(from, std::move(frame));
}

void ShardedNode::on_link(NodeId peer, world::LinkChange change) {
  control_->on_link(peer, change);  // first, because nothing counts before its Hello
  groups_->on_link(peer, change);
}

void ShardedNode::turn_parts() {
  placement_->turn();
  if (!parts_) return;
  if (stop_ != Stop::none) parts_->mover.stop();
  parts_->mover.turn();
  parts_->backups.turn();
  parts_->watch.turn(world_.now().monotonic);
  parts_->router.turn();
}

Instant ShardedNode::next_deadline_of_parts() const {
  Instant next = stop_ == Stop::draining ? drain_until_ : Instant::never();
  next = std::min(next, placement_->next_deadline());
  if (!parts_) return next;
  next = std::min(next, parts_->router.next_deadline());
  next = std::min(next, parts_->mover.next_deadline());
  next = std::min(next, parts_->backups.next_deadline());
  return next;
}

void ShardedNode::answer_clients() {
  if (parts_) {
    for (auto& answer : parts_->router.take_answers()) answers_.push_back(std::move(answer));
    for (auto& answer : parts_->backups.take_answers()) answers_.push_back(std::move(answer));
  }
  for (auto& answer : placement_->take_answers()) answers_.push_back(std::move(answer));
  clients_.on_key_accesses();
  auto answers = std::exchange(answers_, {});
  if (!answers.empty()) clients_.on_replies(answers);
}

void ShardedNode::end_turn() {
  follow_map();
  if (only_forwards()) {
    control_->end_turn();
  } else {
    groups_->begin_turn();
    turn_parts();
    groups_->run_replicas();  // with the control group's
  }
  follow_map();
  if (!caught_up_ && control_->freshness().complete_at)
    caught_up_ = !parts_ || !first_replica_behind(*groups_);
  if (only_forwards() && stop_ == Stop::none) return;
  turn_parts();  // what the replies lead to leaves in this turn
  answer_clients();
  drive_shut_down();
  const Instant next = std::min(groups_->finish_turn(), next_deadline_of_parts());
  if (next <= world_.now().monotonic || (parts_ && parts_->router.has_work())) {
    world_.want_turn();
  } else if (next < control_->wakes_at()) {
    world_.wake_at(next);
  }
}

// The node as a whole -------------------------------------------------------------------------------

std::string ShardedNode::not_ready_reason() const {
  std::string reason = control_->not_ready_reason();
  if (!reason.empty() || !parts_ || caught_up_) return reason;
  const GroupId behind = first_replica_behind(*groups_);
  const GroupReplica* replica = groups_->replicas().find(behind);
  const bool is_full = replica != nullptr && replica->node()->disk_is_full();
  return fmt::format("its replica of group {} is catching up{}",
                     behind ? behind : state::control_group,
                     is_full ? ", but the disk is full: make room" : "");
}

std::string ShardedNode::full_disk_warning() const {
  bool majority = groups_->has_full_disks(state::control_group), own = control_->disk_is_full();
  if (const state::ShardMap* map = groups_->map()) {
    for (const state::GroupRecord& group : map->groups) {
      const node::Node* replica = groups_->node_of(group.id);
      majority = majority || groups_->has_full_disks(group.id);
      own = own || (replica != nullptr && replica->disk_is_full());
    }
  }
  if (majority) return "the disks of a majority are full: delete keys or make room";
  return own ? "the disk of this node is full: make room" : "";
}

node::NodeStatus ShardedNode::status() const {
  node::NodeStatus status = control_->status();
  if (const state::State* control = control_->local_state()) {
    status.log_time = WallTime{control->now_ms()};
    if (const auto& import = control->data().current_import)
      status.import_silent_ms = control->now_ms() - import->heard_ms;
  }
  if (!parts_) return status;
  status.not_ready_reason = not_ready_reason();
  status.ready = status.not_ready_reason.empty();
  status.waiting += parts_->router.waiting();
  for (const state::GroupRecord& record : groups_->map()->groups) {
    if (const HeardStatus* heard = groups_->status_of(record.id)) add_group(status, heard->status);
  }
  for (const auto& [group, replica] : groups_->replicas().all()) {
    // Files that are being deleted may be under any key.
    if (status.encryption && replica->node() == nullptr) status.encryption->up_to_date = false;
    if (replica->node() == nullptr) continue;
    const node::NodeStatus own = replica->node()->status();
    status.log_bytes += own.log_bytes;
    if (const state::State* local = replica->node()->local_state())
      status.log_time = std::max(status.log_time, WallTime{local->now_ms()});
    if (replica->node()->replica() != nullptr) add_saves(status.saves, own.saves);
    status.disk_full = status.disk_full || own.disk_full;
    if (status.encryption && own.encryption) add_encryption(*status.encryption, *own.encryption);
    if (status.divergence.empty() && !own.divergence.empty())
      status.divergence = fmt::format("group {}: {}", group, own.divergence);
  }
  return status;
}

void ShardedNode::set_parameters(const node::NodeParameters& parameters) {
  control_->set_parameters(parameters);
  groups_->replicas().set_parameters(parameters);
}

void ShardedNode::set_keys(const std::shared_ptr<const store::Keyring>& keys) {
  control_->set_keys(keys);
  groups_->replicas().set_keys(keys);
}

bool ShardedNode::misplaced() const {
  return control_->misplaced() ||
         std::ranges::any_of(groups_->replicas().all(), [](const auto& one) {
           return one.second->node() != nullptr && one.second->node()->misplaced();
         });
}

bool ShardedNode::rejoins() const {
  return control_->rejoins() || std::ranges::any_of(groups_->replicas().all(), [](const auto& one) {
           return one.second->node() != nullptr && one.second->node()->rejoins();
         });
}

// A transaction under way needs the replicas of this node, so they end when the router is idle.
void ShardedNode::shut_down(std::function<void()> done) {
  groups_->begin_to_stop();
  if (!groups_->in_use()) return control_->shut_down(std::move(done));
  shut_down_done_ = std::move(done);
  stop_ = Stop::draining;
  const Duration election_timeout = groups_->replicas().options().replica.raft.election_timeout_min;
  drain_until_ = world_.now().monotonic + node::in_proportion(usual_drain_time, election_timeout);
  world_.want_turn();
}

void ShardedNode::hurry() {
  hurried_ = true;
  control_->hurry();
  for (const auto& [group, replica] : groups_->replicas().all()) {
    if (node::Node* node = replica->node()) node->hurry();
  }
}

void ShardedNode::drive_shut_down() {
  const Replicas::All& replicas = groups_->replicas().all();
  if (stop_ == Stop::draining) {
    const bool idle =
        (!parts_ || (parts_->router.idle() && parts_->mover.idle())) && groups_->idle();
    if (!idle && !hurried_ && world_.now().monotonic < drain_until_) return;
    stop_ = Stop::closing;
    groups_->stop_calling();
    control_->shut_down([this] { control_has_ended_ = true; });
    for (const auto& [group, replica] : replicas) replica->shut_down();
    if (hurried_) hurry();
  }
  if (stop_ == Stop::closing && control_has_ended_ && shut_down_done_ &&
      std::ranges::all_of(replicas, [](const auto& one) { return one.second->has_ended(); }))
    std::exchange(shut_down_done_, nullptr)();
}

}  // namespace coterie::shard
