// See node.h.
#include "coterie/server/host/node.h"

#include <algorithm>
#include <utility>

#include "coterie/base/features.h"
#include "coterie/server/journal/journaled_disk.h"
#include "coterie/server/node/links/peer_paths.h"
#include "coterie/server/node/memory/governor.h"
#include "coterie/server/shard/groups/cluster_copies.h"
#include "coterie/server/shard/placement/placement.h"
#include "coterie/server/shard/sharding.h"

namespace coterie::node {

namespace {
constexpr uint64_t lane_of_backlog = uint64_t{1} << 62;     // no connection has this number
constexpr Duration usual_drain_time = milliseconds(1'500);  // for the commands under way at a stop
constexpr Duration level_check_interval = milliseconds(100);
}  // namespace

Node::Node(std::unique_ptr<journal::JournaledWorld> storage,
           std::unique_ptr<WorldWithPaths> own_world, std::unique_ptr<ControlGroup> control,
           ClientSink& clients)
    : storage_(std::move(storage)),
      own_world_(std::move(own_world)),
      world_(*own_world_),
      clients_(clients),
      control_(*control),
      groups_(std::make_unique<shard::NodeGroups>(world_, held_, control_, clients)) {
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
      world_, control_, *groups_, *groups_,
      shard::Placement::Options{control_.election_timeout(),
                                control_.options().replica.request_timeout, move_reports, health,
                                loads});
  listen_to_paths();
}

Node::~Node() = default;

Result<std::unique_ptr<Node>> Node::start(world::World& world, NodeOptions options,
                                          ClientSink& clients) {
  options.replica.tiering.memory = std::make_shared<TieredMemory>();
  const Duration silence_max =
      options.hello_interval * 2 + options.replica.raft.election_timeout_min;
  auto storage = std::make_unique<journal::JournaledWorld>(world);
  COTERIE_CHECK(storage->disk().open());
  if (options.log.keys) storage->disk().journal().set_key(options.log.keys->current());
  auto own_world = std::make_unique<WorldWithPaths>(
      *storage, PeerPaths::Options{options.node, silence_max, options.asks_for_detours});
  COTERIE_TRY(control, ControlGroup::start(*own_world, std::move(options), clients));
  std::unique_ptr<Node> node(
      new Node(std::move(storage), std::move(own_world), std::move(control), clients));
  COTERIE_CHECK(node->groups_->open());
  node->start_sharding(false);
  return node;
}

void Node::start_sharding(bool was_running) {
  if (sharding_ || groups_->map() == nullptr) return;
  sharding_ = std::make_unique<shard::Sharding>(world_, *groups_, clients_, was_running);
  copies_ = std::make_unique<shard::ClusterCopies>(*groups_, control_, held_);
  control_.eventual_writes().route_by([this](Ticket ticket, const state::CommandDefinition& command,
                                             std::span<const std::string_view> args) {
    sharding_->lanes.write(ticket, {lane_of_backlog}, command, 0, args, {});
  });
  router_.use(sharding_->lanes, *copies_);
  router_.relay_subscribers_by(sharding_->subscribers);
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

Reply Node::copies(bool synced) const {
  return copies_ ? copies_->count(synced) : control_.copies(synced);
}

Ticket Node::await_copies(const CopiesWanted& wanted) {
  if (!copies_) return control_.await_copies(wanted);
  world_.want_turn();
  return copies_->await(wanted);
}

std::optional<Ticket> Node::save() {
  if (!sharding_) return control_.save();
  const Ticket ticket = control_.take_ticket();
  const auto done = [this, ticket](Reply reply) {
    answers_.emplace_back(ticket, std::move(reply));
  };
  return groups_->save(done) ? std::optional(ticket) : std::nullopt;
}

// The control group answers a reader of the log, and refuses it once the cluster is sharded.
Ticket Node::read_backup(uint64_t reader, const BackupRequest& request) {
  using enum BackupRequest::Kind;
  if (!sharding_) return control_.read_backup(reader, request);
  if (request.kind != next) end_backup(reader);
  const bool begins = request.kind != next && request.kind != log && router_.uses_lanes() &&
                      control_.local_state() != nullptr;
  if (!begins && !sharding_->backups.serves(reader)) return control_.read_backup(reader, request);
  const Ticket ticket = control_.take_ticket();
  begins ? sharding_->backups.begin(ticket, reader, request, cluster())
         : sharding_->backups.next(ticket, reader);
  world_.want_turn();
  return ticket;
}

void Node::end_backup(uint64_t reader) {
  control_.end_backup(reader);
  if (!sharding_) return;
  sharding_->backups.end(reader);
  world_.want_turn();
}

size_t Node::frozen_copies() const { return sharding_ ? sharding_->backups.frozen_copies() : 0; }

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
    if (groups_->in_use() && shard::is_busy_sign(frame)) groups_->on_peer_busy(from);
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
    groups_->on_slow_link(peer);
  };
  owner.peers = [this] { return control_.peers(); };
  owner.knows_paths = [this](NodeId peer) {
    const Hello* hello = control_.hello_of(peer);
    return hello != nullptr &&
           level_has(std::min(hello->feature_level, control_.options().replica.feature_level),
                     Feature::detours);
  };
  own_world_->network().set_owner(std::move(owner));
}

bool Node::only_control_works() const {
  return !groups_->in_use() && !placement_->has_requests() && answers_.empty() &&
         stop_ == Stop::none;
}

void Node::end_turn() {
  own_world_->network().tend();
  if (governor_) governor_->turn();
  const state::WriteWatch watch(governor_.get());
  follow_map();
  if (only_control_works()) {
    end_turn_of_control();
  } else {
    for (const auto& [id, group] : held_) {
      if (Replica* replica = group->replica()) replica->set_replicas_of_node(held_.size());
    }
    groups_->begin_turn();
    work_across_groups();
    groups_->run_replicas();
    end_turn_of_control();
    groups_->take_replies();
  }
  if (!caught_up_) {
    if (!first_turn_at_) first_turn_at_ = world_.now().monotonic;
    caught_up_ = !first_group_behind();
  }
  if (only_control_works()) return wake_at(std::min(sync_logs(), control_.wakes_at()));
  if (sharding_) watch_reach();
  work_across_groups();  // what the replies lead to leaves in this turn
  answer_clients();
  drive_shut_down();
  Instant next = groups_->finish_turn();
  next = std::min({next, sync_logs(), placement_->next_deadline()});
  if (sharding_) next = std::min({next, sharding_->next_deadline(), copies_->next_deadline()});
  if (stop_ == Stop::draining) next = std::min(next, drain_until_);
  if (next <= world_.now().monotonic) return world_.want_turn();
  wake_at(std::min(next, control_.wakes_at()));
}

// An older version would ignore the journal, but refuses a log with entries of this level.
Instant Node::sync_logs() {
  journal::Journal& shared = storage_->disk().journal();
  if (held_.size() > 1 && !shared.is_allowed() && world_.now().monotonic >= check_level_at_) {
    check_level_at_ = world_.now().monotonic + level_check_interval;
    if (level_has(control_.status().feature_level.in_force, Feature::shared_journal))
      shared.allow(control_.options().log.segment_bytes);
  }
  return storage_->disk().end_turn();
}

void Node::wake_at(Instant time) {
  world_.wake_at(governor_ ? std::min(time, governor_->next_deadline()) : time);
}

void Node::work_across_groups() {
  placement_->turn();
  if (!sharding_) return;
  if (stop_ != Stop::none) sharding_->mover.stop();
  sharding_->turn(world_.now().monotonic);
}

void Node::end_turn_of_control() {
  Group::Answers replies = control_.run_turn();
  follow_map();  // it may have come in the entries that these replies are from
  if (groups_->in_use()) {
    groups_->take_control_replies(replies);
    router_.take_back_refused(replies);
    for (auto& reply : replies) answers_.push_back(std::move(reply));
  } else if (!replies.empty()) {
    clients_.on_replies(replies);
  }
  control_.end_turn();
}

void Node::answer_clients() {
  if (sharding_) sharding_->take_answers(answers_);
  if (control_.eventual_writes().has_work()) control_.eventual_writes().take_own_reply(answers_);
  if (copies_) copies_->take_answers(answers_);
  for (auto& answer : placement_->take_answers()) answers_.push_back(std::move(answer));
  clients_.on_key_accesses();
  auto answers = std::exchange(answers_, {});
  if (!answers.empty()) clients_.on_replies(answers);
}

// The end -----------------------------------------------------------------------------------------

// A transaction under way needs the replicas of this node, so they end when the router is idle.
void Node::shut_down(std::function<void()> done) {
  groups_->begin_to_stop();
  if (!groups_->in_use()) return control_.shut_down(std::move(done));
  shut_down_done_ = std::move(done);
  stop_ = Stop::draining;
  drain_until_ =
      world_.now().monotonic + in_proportion(usual_drain_time, control_.election_timeout());
  world_.want_turn();
}

void Node::hurry() {
  hurried_ = true;
  for (const auto& [id, group] : held_) group->hurry();
}

void Node::drive_shut_down() {
  if (stop_ == Stop::draining) {
    const bool idle = (!sharding_ || sharding_->idle()) && groups_->idle();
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
