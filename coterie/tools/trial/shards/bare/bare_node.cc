// See bare_node.h.
#include "coterie/tools/trial/shards/bare/bare_node.h"

#include <algorithm>

#include "coterie/server/state/format/batch.h"

namespace coterie::trial {

namespace {

shard::RouterOptions router_of_run(shard::RouterOptions options, uint64_t run) {
  options.run = run;
  return options;
}

shard::Mover::Options bare_mover_options(BareWorld& world, NodeId id) {
  const auto log = [&world](bool /*is_warning*/, std::string_view line) {
    if (line.contains("which is a bug") || line.contains("malformed"))
      world.fail(std::string(line));
  };
  return {log, [id] { return std::vector{id}; }, world.router.patience, world.batches};
}

}  // namespace

BareNode::BareNode(BareWorld& world, NodeId id, uint64_t run)
    : world_(world),
      id_(id),
      control_(node::snapshot_of(world.groups.at(state::control_group).log.state())),
      queues_(*this, router_of_run(world.router, run)),
      mover_(*this, queues_.coordinator(), bare_mover_options(world, id)),
      repair_(*this, queues_.coordinator(),
              {[](std::string_view) {}, [] { return true; }, world.router.patience}),
      controller_(*this,
                  {[&world] { return world.facts; }, [](std::string_view) {}, milliseconds(300)}) {
  links[state::control_group];
}

void BareNode::take(const Arrival& arrival) {
  if (arrival.control != nullptr) {
    control_ = arrival.control;
    return catalogs_.state_changed();
  }
  if (const auto open = calls_.extract(arrival.call)) open.mapped().done(arrival.reply);
}

void BareNode::take(const BareWorld::Message& message) {
  listeners_.at(message.topic)(message.from, message.bytes);
}

void BareNode::turn() {
  queues_.turn();
  mover_.turn();
  repair_.turn(world_.now);
  controller_.turn();
}

Instant BareNode::next_deadline() const {
  if (queues_.has_work()) return world_.now;
  return std::min({queues_.next_deadline(), mover_.next_deadline(), controller_.next_deadline()});
}

shard::CallId BareNode::write(GroupId group, const state::CommandDefinition& command,
                              std::span<const std::string_view> args, shard::Done done,
                              std::span<const uint64_t> /*tickets*/) {
  PayloadBuilder bytes;
  state::encode_command(bytes, command.number, 0, args);
  calls_[++last_call_] = {group, std::move(done)};
  links[group].writes.push_back({last_call_, bytes.take(), world_.now});
  return last_call_;
}

shard::CallId BareNode::read(GroupId group, const shard::GroupRead& read, shard::Done done) {
  PayloadBuilder bytes;
  state::encode_command(bytes, read.command->number, read.db, read.args, read.caller);
  calls_[++last_call_] = {group, std::move(done)};
  links[group].reads.push_back({last_call_, bytes.take(), world_.now, read.catalog});
  return last_call_;
}

void BareNode::cancel(shard::CallId call) {
  if (const auto open = calls_.extract(call)) links[open.mapped().group].writes.push_back({call});
}

bool BareNode::unblock(shard::CallId call) {
  const auto open = calls_.find(call);
  if (open == calls_.end()) return false;
  Link& link = links[open->second.group];
  if (std::ranges::none_of(link.waiting, [&](const auto& one) { return one.second == call; }))
    return false;
  link.writes.push_back({call});
  return true;
}

const state::State* BareNode::replica(GroupId group) const {
  if (group == state::control_group) return control_.get();
  const BareGroup& held = world_.groups.at(group);
  const bool is_here = held.leader == id_ || (group.value + id_.value) % 3 == 0;
  return is_here && held.down_until != Instant::never() ? &held.log.state() : nullptr;
}

node::StateSummary BareNode::summary(GroupId group) const {
  return replica(group) != nullptr ? node::summary_of(replica(group)->data())
                                   : node::StateSummary();
}

node::StateSnapshot BareNode::snapshot(GroupId group) const {
  return replica(group) != nullptr ? node::snapshot_of(*replica(group)) : nullptr;
}

Reply BareNode::speculate(GroupId group, const state::Speculate& request) const {
  return replica(group)->speculate(request);
}

std::shared_ptr<const void> BareNode::register_move(GroupId /*group*/,
                                                    const std::function<void()>& drop) {
  return std::make_shared<std::function<void()>>(drop);
}

std::vector<GroupId> BareNode::led_here() const {
  std::vector<GroupId> led;
  for (const state::GroupRecord& group : map()->groups) {
    if (leader(group.id) == id_) led.push_back(group.id);
  }
  return led;
}

NodeId BareNode::leader(GroupId group) const {
  const auto found = world_.groups.find(group);
  const bool is_up = found != world_.groups.end() && found->second.down_until <= world_.now;
  return is_up ? found->second.leader : NodeId();
}

void BareNode::send(NodeId to, shard::Topic topic, Payload message) {
  world_.messages.push_back({id_, to, topic, std::move(message)});
}

void BareNode::listen(shard::Topic topic, Listener listener) {
  listeners_[topic] = std::move(listener);
}

}  // namespace coterie::trial
