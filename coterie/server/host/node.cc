// See node.h.
#include "coterie/server/host/node.h"

#include <algorithm>
#include <utility>

#include "coterie/base/features.h"
#include "coterie/server/host/erasures.h"
#include "coterie/server/journal/journaled_disk.h"
#include "coterie/server/node/links/peer_paths.h"
#include "coterie/server/node/memory/governor.h"
#include "coterie/server/shard/backups/cluster_backups.h"
#include "coterie/server/shard/groups/replica_waits.h"
#include "coterie/server/shard/placement/placement.h"
#include "coterie/server/shard/sharding.h"

namespace coterie::node {

namespace {
constexpr uint64_t queue_of_backlog = uint64_t{1} << 62;    // no connection has this number
constexpr Duration usual_drain_time = milliseconds(1'500);  // for the commands under way at a stop
void append_answers(Group::Answers& all, Group::Answers more) {
  if (all.empty()) return all.swap(more);
  std::ranges::move(more, std::back_inserter(all));
}

shard::RouterOptions router_options(ControlGroup& control, ClientSink& clients) {
  return {.request_timeout = control.options().replica.request_timeout,
          .patience = in_proportion(shard::RouterOptions().patience, control.election_timeout()),
          .linger = milliseconds(1),
          .clients = &clients,
          .port = &control};
}

}  // namespace

Node::Node(std::unique_ptr<journal::JournaledWorld> storage,
           std::unique_ptr<WorldWithPaths> own_world, std::unique_ptr<Tickets> tickets,
           std::unique_ptr<ControlGroup> control, ClientSink& clients)
    : storage_(std::move(storage)),
      own_world_(std::move(own_world)),
      world_(*own_world_),
      clients_(clients),
      tickets_(std::move(tickets)),
      control_(*control),
      groups_(std::make_unique<shard::NodeGroups>(world_, held_, control_, clients, *tickets_)),
      replica_waits_(std::make_unique<shard::ReplicaWaits>(*groups_, control_)),
      router_(std::make_unique<shard::Router>(*groups_, *tickets_, *replica_waits_,
                                              router_options(control_, clients))),
      backups_(std::make_unique<shard::ClusterBackups>(
          *groups_, router_->queues().coordinator(), router_->queues().options(),
          control_.options().replica.snapshot_step_bytes_max)),
      erasures_(std::make_unique<Erasures>(control_, *groups_, storage_->disk().journal())) {
  held_[state::control_group] = std::move(control);
  if (Allocator* allocator = control_.options().allocator)
    governor_ = std::make_unique<Governor>(world_, *allocator, held_);
  const auto move_reports = [this] {
    return sharding_ ? sharding_->mover.reports() : std::vector<MoveReport>();
  };
  const auto health = [this]() -> std::shared_ptr<const ShardHealth> {
    if (!sharding_) return nullptr;
    return std::make_shared<const ShardHealth>(sharding_->watch.health(*placement_));
  };
  const auto loads = [this] { return sharding_ ? sharding_->loads.loads() : SlotLoads(); };
  placement_ = std::make_unique<shard::Placement>(
      world_, *tickets_, control_, *groups_, *groups_,
      shard::Placement::Options{control_.election_timeout(),
                                control_.options().replica.request_timeout, move_reports, health,
                                loads});
  listen_to_paths();
}

Node::~Node() { router_->queues().coordinator().close(); }

Result<std::unique_ptr<Node>> Node::start(world::World& world, NodeOptions options,
                                          ClientSink& clients) {
  options.replica.tiering.memory = std::make_shared<TieredMemory>();
  const Duration silence_max =
      options.hello_interval * 2 + options.replica.raft.election_timeout_min;
  auto storage = std::make_unique<journal::JournaledWorld>(world);
  COTERIE_CHECK(storage->disk().open());
  if (options.log.keys) storage->disk().journal().set_key(options.log.keys->current());
  auto own_world = std::make_unique<WorldWithPaths>(
      *storage, PeerPaths::Options{options.node, silence_max, options.asks_for_detours,
                                   options.distant_from});
  auto tickets = std::make_unique<Tickets>();
  COTERIE_TRY(control, ControlGroup::start(*own_world, std::move(options), clients, *tickets));
  std::unique_ptr<Node> node(new Node(std::move(storage), std::move(own_world), std::move(tickets),
                                      std::move(control), clients));
  COTERIE_CHECK(node->groups_->open());
  node->start_sharding(false);
  return node;
}

void Node::start_sharding(bool was_running) {
  if (sharding_ || groups_->map() == nullptr) return;
  router_->queues().set_run(world_.entropy());
  sharding_ = std::make_unique<shard::Sharding>(world_, *groups_, router_->queues(), was_running);
  control_.eventual_writes().route_by([this](Ticket ticket, const state::CommandDefinition& command,
                                             std::span<const std::string_view> args) {
    router_->queues().submit({ticket, GroupRequest::Way::log, &command, 0, args},
                             {queue_of_backlog});
  });
  router_->relay_subscribers_by(sharding_->subscribers);
}

void Node::follow_map() {
  groups_->follow_map();
  start_sharding(true);
}

Shards* Node::shards() { return placement_.get(); }

void Node::set_parameters(const NodeParameters& parameters) {
  for (const auto& [id, group] : held_) group->set_parameters(parameters);
}

void Node::set_keys(const std::shared_ptr<const store::Keyring>& keys) {
  for (const auto& [id, group] : held_) group->set_keys(keys);
  storage_->disk().journal().set_key(keys->current());
}

const DurationHistogram& Node::sync_times() const { return storage_->disk().sync_times(); }

// Copies of the data ------------------------------------------------------------------------------

Reply Node::count_replicas(bool synced) const { return replica_waits_->count(synced); }

Ticket Node::await_replicas(const ReplicasWanted& wanted) {
  world_.want_turn();
  return replica_waits_->await(wanted);
}

std::optional<Ticket> Node::save() {
  const Ticket ticket = tickets_->take();
  const auto done = [this, ticket](Reply reply) {
    answers_.emplace_back(ticket, std::move(reply));
  };
  return groups_->save(done) ? std::optional(ticket) : std::nullopt;
}

Ticket Node::erase(bool waits) {
  const Ticket ticket = tickets_->take();
  erasures_->ask(ticket, waits);
  world_.want_turn();
  return ticket;
}

Ticket Node::read_backup(uint64_t reader, const BackupRequest& request) {
  if (!control_.is_enrolled()) return 0;
  const Ticket ticket = tickets_->take();
  backups_->read(ticket, reader, request);
  world_.want_turn();
  return ticket;
}

void Node::end_backup(uint64_t reader) {
  backups_->end(reader);
  world_.want_turn();
}

size_t Node::frozen_copies() const { return backups_->frozen_copies(); }

std::vector<CopyProgress> Node::progress_of_copies() const { return backups_->progress(); }

// Turns -------------------------------------------------------------------------------------------

void Node::on_frame(NodeId from, Payload frame) {
  own_world_->network().on_frame(from, std::move(frame));
}

void Node::on_link(NodeId peer, world::LinkChange change) {
  own_world_->network().on_link(peer, change);
}

void Node::on_slow_link(NodeId from) { own_world_->network().on_slow_link(from); }

void Node::listen_to_paths() {
  PeerPaths::Owner owner;
  owner.on_frame = [this](NodeId from, Payload frame) {
    if (has_envelope(frame)) return groups_->on_frame(from, std::move(frame));
    if (sharding_ && shard::is_busy_sign(frame)) groups_->extensions().on_peer_busy(from);
    control_.on_frame(from, frame);
  };
  // The control group comes first, because nothing counts before its Hello.
  owner.on_link = [this](NodeId peer, world::LinkChange change) {
    for (const auto& [id, group] : held_) group->on_link(peer, change);
    groups_->on_link(peer, change);
  };
  owner.on_slow_link = [this](NodeId peer) {
    const Hello* hello = control_.hello_of(peer);
    if (hello == nullptr) return;
    for (const auto& [id, group] : held_) group->on_slow_link(peer, hello->wall);
    groups_->extensions().on_slow_link(peer);
  };
  owner.sync_times = &sync_times();
  owner.peers = [this] { return control_.peers(); };
  owner.knows_paths = [this](NodeId peer) { return control_.hello_of(peer) != nullptr; };
  own_world_->network().set_owner(std::move(owner));
}

void Node::end_turn() {
  own_world_->network().tend();
  if (governor_) governor_->turn();
  const state::WriteWatch watch(governor_.get());
  follow_map();
  groups_->begin_turn();
  if (stop_ == Stop::none) erasures_->turn(world_.now().monotonic);
  if (stop_ == Stop::none && control_.options().replica.resets_time) {
    clock_watch_.look(*groups_, [this](GroupId group) {
      router_->queues().coordinator().send_catalog(group, [](const Reply& /*reply*/) {});
    });
  }
  work_across_groups();
  run_groups();
  watch_readiness();
  work_across_groups();  // what the replies lead to leaves in this turn
  answer_clients();
  control_.end_turn();
  drive_shut_down();
  send_and_sync();
}

void Node::work_across_groups() {
  placement_->turn();
  if (sharding_) {
    if (stop_ != Stop::none) sharding_->mover.stop();
    sharding_->turn(world_.now().monotonic);
  }
  if (!backups_->is_idle()) backups_->turn();
  router_->queues().turn();
}

void Node::run_groups() {
  groups_->run_replicas();
  Group::Answers replies = control_.run_turn();
  follow_map();  // it may have come in the entries that these replies are from
  groups_->take_control_replies(replies);
  router_->queues().on_replies(replies);
  append_answers(answers_, std::move(replies));
  groups_->take_replies();
}

void Node::answer_clients() {
  append_answers(answers_, router_->queues().take_answers());
  if (sharding_) sharding_->take_answers(answers_);
  if (control_.eventual_writes().has_work()) control_.eventual_writes().take_own_reply(answers_);
  if (!backups_->is_idle()) append_answers(answers_, backups_->take_answers());
  append_answers(answers_, erasures_->take_answers());
  replica_waits_->take_answers(answers_);
  append_answers(answers_, placement_->take_answers());
  clients_.on_key_accesses();
  auto answers = std::exchange(answers_, {});
  if (!answers.empty()) clients_.on_replies(answers);
}

// An older version would ignore the journal, but refuses a log with an entry of this level. So that
// entry must be durable first.
Instant Node::sync_logs() {
  journal::Journal& shared = storage_->disk().journal();
  if (held_.size() > 1 && !shared.is_allowed() && control_.has(Feature::baseline) &&
      control_.count_replicas(control_.last_applied(), true).synced_here)
    shared.allow(control_.options().log.segment_bytes);
  return storage_->disk().end_turn();
}

void Node::send_and_sync() {
  Instant next = std::min({groups_->finish_turn(), sync_logs(), placement_->next_deadline(),
                           router_->queues().next_deadline(), replica_waits_->next_deadline()});
  if (!backups_->is_idle()) next = std::min(next, backups_->next_deadline());
  own_world_->network().end_turn(sharding_ && control_.has(Feature::baseline));
  if (sharding_) next = std::min(next, sharding_->next_deadline());
  if (stop_ == Stop::none) next = std::min(next, erasures_->next_deadline());
  if (stop_ == Stop::draining) next = std::min(next, drain_until_);
  if (router_->queues().has_work() || next <= world_.now().monotonic) return world_.want_turn();
  if (governor_) next = std::min(next, governor_->next_deadline());
  world_.wake_at(std::min(next, control_.wakes_at()));
}

// The end -----------------------------------------------------------------------------------------

// A transaction under way needs the replicas of this node, so they end when the router is idle.
void Node::shut_down(std::function<void()> done) {
  groups_->begin_to_stop();
  shut_down_done_ = std::move(done);
  stop_ = Stop::draining;
  drain_until_ =
      world_.now().monotonic + in_proportion(usual_drain_time, control_.election_timeout());
  if (held_.size() == 1) drive_shut_down();  // data groups first need a turn to hand over
  world_.want_turn();
}

void Node::hurry() {
  hurried_ = true;
  for (const auto& [id, group] : held_) group->hurry();
}

void Node::drive_shut_down() {
  if (stop_ == Stop::draining) {
    const bool idle =
        router_->queues().idle() && (!sharding_ || sharding_->mover.idle()) && groups_->idle();
    if (!idle && !hurried_ && world_.now().monotonic < drain_until_) return;
    stop_ = Stop::closing;
    groups_->stop_calling();
    storage_->disk().journal().close();
    for (const auto& [id, group] : held_) group->shut_down([] {});
    if (hurried_) hurry();
  }
  if (stop_ == Stop::closing && shut_down_done_ && storage_->disk().journal().is_closed() &&
      std::ranges::all_of(held_, [](const auto& one) { return one.second->has_ended(); }))
    std::exchange(shut_down_done_, nullptr)();
}

}  // namespace coterie::node
