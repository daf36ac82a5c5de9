// For tests: a sharded cluster without Raft or a network. Each group is one State, and each node has a real
// ConnectionQueues. Requests are delivered one at a time, in a random order that keeps that of each node and group.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "coterie/server/shard/groups/call_trace.h"
#include "coterie/server/shard/router/connection_queues.h"
#include "coterie/server/shard/router/coordinator.h"
#include "coterie/server/shard/router/testing/groups_of_states.h"
#include "coterie/server/state/access.h"
#include "coterie/server/state/feed_readers.h"
#include "coterie/server/state/sharding/admission.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::shard {

// EXEC with these commands.
inline std::string encoded_transaction(const std::vector<std::vector<std::string>>& commands,
                                       const std::vector<state::Guard>& guards = {}) {
  std::string queued;
  for (const std::vector<std::string>& words : commands) queued += state::encoded(words);
  return state::encoded({"#5", state::encode_guards(guards), queued});
}

class MemoryCluster {
 public:
  using Words = std::vector<std::string>;

  class Node final : public GroupsOfStates {
   public:
    Node(MemoryCluster& cluster, NodeId id) : cluster_(cluster), id_(id) {}

    CallId write(GroupId group, const state::CommandDefinition& command,
                 std::span<const std::string_view> args, Done done,
                 std::span<const uint64_t> /*tickets*/) override {
      PayloadBuilder bytes;
      state::encode_command(bytes, command.number, 0, args);
      return ask(group, {bytes.take(), false}, std::move(done));
    }
    CallId read(GroupId group, const GroupRead& read, Done done) override {
      PayloadBuilder bytes;
      state::encode_command(bytes, read.command->number, read.db, read.args, read.caller);
      return ask(group, {bytes.take(), true, read.catalog}, std::move(done));
    }
    void cancel(CallId call) override {
      calls_.erase(call);
      end_wait(call);
    }
    bool unblock(CallId call) override {
      return std::ranges::any_of(numbers_, [&](const auto& one) { return one.second == call; }) &&
             (end_wait(call), true);
    }
    void divert_traces(CallId call, TraceTaker&& taker) override {
      takers_[call] = std::move(taker);
    }
    bool has_lost(NodeId node) const override { return cluster_.closed_links.contains(node); }
    uint64_t links_lost() const override { return cluster_.closed_links.size(); }
    const state::State* state_of(GroupId group) const override {
      if (group == state::control_group && old_control != nullptr) return old_control.get();
      return has_replicas || group == state::control_group ? &cluster_.state(group) : nullptr;
    }
    Duration busy_time(NodeId /*peer*/) const override { return cluster_.busy_for; }
    std::vector<GroupId> led_here() const override {
      std::vector<GroupId> led;
      for (const auto& [group, log] : cluster_.groups_) {
        if (leader(group) == id_) led.push_back(group);
      }
      return led;
    }
    NodeId leader(GroupId group) const override {
      return NodeId(cluster_.down == group && !cluster_.has_leader_while_down ? 0 : 1);
    }
    void send(NodeId to, Topic /*topic*/, Payload message) override {
      cluster_.messages_.push_back({id_, to, std::move(message)});
    }
    void listen(Topic /*topic*/, Listener listener) override { listener_ = std::move(listener); }
    NodeId self() const override { return id_; }
    Now now() const override { return {cluster_.now_ - paused_for_, {}}; }

    std::unique_ptr<ConnectionQueues> queues;
    bool has_replicas = true;         // of the data groups. Node 1 must have them
    node::StateSnapshot old_control;  // its replica of the control group, until it asks that group

   private:
    friend class MemoryCluster;
    struct Call {
      Payload command;
      bool is_read = false;
      uint64_t catalog = 0;
      CallId id = 0;
      CallId cancels = 0;
      Instant asked = {};
    };
    CallId ask(GroupId group, Call call, Done done) {
      call.id = ++last_call_;
      call.asked = cluster_.now_;
      calls_[call.id] = {group, std::move(done)};
      groups_of_[call.id] = group;
      queues_[group].push_back(std::move(call));
      return last_call_;
    }
    void end_wait(CallId call) {
      queues_[groups_of_.at(call)].push_back({.command = {}, .cancels = call});
    }
    void answer(CallId call, Response reply) {
      if (const auto entry = calls_.extract(call)) entry.mapped().second(std::move(reply));
    }

    MemoryCluster& cluster_;
    const NodeId id_;
    Duration paused_for_;
    CallId last_call_ = 0;
    std::map<CallId, std::pair<GroupId, Done>> calls_;
    std::map<CallId, GroupId> groups_of_;
    std::map<CallId, TraceTaker> takers_;
    std::map<GroupId, std::deque<Call>> queues_;
    std::map<GroupId, SessionId> sessions_;
    std::map<std::pair<GroupId, uint64_t>, CallId> numbers_;  // of requests without a reply
    Listener listener_;
  };

  // Data groups 2 and up share the slots evenly. Node 1 leads them all.
  // `clients`: those of node 1. They outlive the cluster.
  MemoryCluster(uint64_t seed, unsigned groups, unsigned nodes = 2,
                node::ClientSink* clients = nullptr, uint16_t level = feature_level_known)
      : random_(seed) {
    state::ShardMap map = state::unsharded_map();
    for (uint64_t id = 1; id <= groups + 1; ++id) {
      groups_[GroupId(id)].now_ms = start_ms;
      groups_[GroupId(id)].feature_level = level;
      groups_[GroupId(id)].acknowledge_all = true;
      if (id > 1) map.groups.push_back({.id = map.last_group = GroupId(id)});
    }
    for (uint64_t id = 1; id <= nodes; ++id) {
      Node& node = *(nodes_[NodeId(id)] = std::make_unique<Node>(*this, NodeId(id)));
      for (auto& [group, log] : groups_) node.sessions_[group] = log.open(id);
      node.queues = std::make_unique<ConnectionQueues>(
          node, RouterOptions{.run = id, .clients = id == 1 ? clients : nullptr});
    }
    map.version = 1;
    send_operation(node(), state::control_group, state::SetMap{map}, [](const Reply&) {});
    settle();
    for (unsigned i = 0; i < groups; ++i) {
      hand_over({{static_cast<uint16_t>(i * state::slots / groups),
                  static_cast<uint16_t>((i + 1) * state::slots / groups - 1)}},
                GroupId(i + 2));
    }
  }

  static constexpr int64_t start_ms = 1'700'000'000'000;
  GroupId down;  // it executes nothing, and its requests time out
  bool has_leader_while_down = false;
  GroupId full;   // it refuses writes, as if its disks were full
  NodeId paused;  // it hears nothing, its clock stands, and its requests stay on their way
  uint64_t unanswered_entry =
      0;              // as entries() counts. It is executed, but its sender hears UNKNOWN
  Duration busy_for;  // Groups::busy_time()
  std::vector<std::string> published;
  std::set<NodeId> closed_links;

  Node& node(uint64_t id = 1) { return *nodes_.at(NodeId(id)); }
  const state::State& state(GroupId group) const { return groups_.at(group).state; }
  state::LogDriver& log(GroupId group) { return groups_.at(group); }
  void kill(uint64_t id) { nodes_.erase(NodeId(id)); }
  uint64_t entries() const { return entries_; }
  GroupId owner_of(std::string_view key) {
    return state::slot_owners(
        *node().map())[state(state::control_group).data().keyspace.slot_of(key)];
  }

  node::Ticket submit(const Words& words, uint64_t connection = 1, uint64_t at_node = 1) {
    return submit_encoded(state::encoded(words), connection, at_node);
  }
  node::Ticket submit_encoded(const std::string& bytes, uint64_t connection = 1,
                              uint64_t at_node = 1, bool through_log = false) {
    const auto view = state::CommandView::trusted(bytes);
    const state::CommandDefinition& command = *state::command_by_number(view.command());
    std::vector<std::string_view> args;
    view.args(args);
    using Way = node::GroupRequest::Way;
    const bool reads =
        !through_log && (class_of_request(command, args) == state::CommandClass::read ||
                         command.number == state::number::revisions);
    node(at_node).queues->submit(
        {++last_ticket_, reads ? Way::read : Way::log, &command, view.db(), args}, {connection});
    return last_ticket_;
  }
  // Empty: it is not answered yet.
  std::string reply(node::Ticket ticket) { return replies_[ticket]; }
  std::string run(const Words& words, uint64_t connection = 1) {
    return await(submit(words, connection));
  }
  std::string exec(const std::vector<Words>& commands,
                   const std::vector<state::Guard>& guards = {}) {
    return await(submit_encoded(encoded_transaction(commands, guards)));
  }
  // Each entry has a later time than the one before.
  std::string await_while_time_passes(node::Ticket ticket) {
    while (step()) {
      for (auto& [group, log] : groups_) ++log.now_ms;
    }
    return await(ticket);
  }
  std::string await(node::Ticket ticket) {
    settle();
    for (int i = 0; i < 1'000 && reply(ticket).empty(); ++i) pass(milliseconds(20));
    return reply(ticket);
  }

  // Delivers one request. False: there is none.
  bool step() {
    std::vector<std::pair<Node*, GroupId>> ready;
    for (auto& [id, node] : nodes_) {
      if (id == paused) continue;
      node->queues->turn();
      for (auto& [ticket, answer] : node->queues->take_answers()) replies_[ticket] = answer.text();
      for (auto& [group, queue] : node->queues_) {
        if (!queue.empty() && (group != down || now_ - queue.front().asked >= seconds(10)))
          ready.emplace_back(node.get(), group);
      }
    }
    const auto messages = std::exchange(messages_, {});
    for (const Message& message : messages) {
      if (nodes_.contains(message.to) && message.to != paused)
        nodes_[message.to]->listener_(message.from, message.bytes);
    }
    if (ready.empty()) return !messages.empty();
    const auto [node, group] = ready[random_.below(ready.size())];
    deliver(*node, group);
    return true;
  }
  void settle() {
    while (step()) continue;
  }
  void advance_clock(Duration time) { now_ = now_ + time; }  // of the nodes; nothing is delivered
  void pass(Duration time) {
    now_ = now_ + time;
    if (paused) nodes_.at(paused)->paused_for_ = nodes_.at(paused)->paused_for_ + time;
    for (auto& [group, log] : groups_) {
      log.now_ms += time.ns / 1'000'000;
      if (group == down || log.state.next_deadline_ms() > log.now_ms) continue;
      log.stamp(log.now_ms);
      take_effects(group);
    }
    settle();
  }

  // Of empty slots. The real mover also sends their keys.
  void hand_over(const state::SlotRanges& slots, GroupId to, bool source_goes_down = false) {
    const GroupId from = state::slot_owners(*node().map())[slots[0].first];
    const uint64_t import = (from.value << 40) + ++imports_;
    send_operation(node(), to, state::BeginImport{import, from, slots}, [](const Reply&) {});
    send_operation(node(), to, state::MergeNames{.completes = true}, [](const Reply&) {});
    Attempt attempt(node().queues->coordinator(), to, seconds(1));
    std::map<GroupId, state::Lock> locks;
    locks[state::control_group];
    locks[from].slots = slots;
    locks[to].import = import;
    attempt.lock(locks, Waiting::in_order, [&](const Attempt::LockResult& result) {
      ASSERT_EQ(result.outcome, state::Locked::Outcome::granted);
      std::map<GroupId, std::vector<state::Step>> parts;
      parts[from].emplace_back(state::GiveUpStep{slots});
      parts[to].emplace_back(state::AdoptStep{import});
      parts[state::control_group].emplace_back(state::ReassignStep{slots, to});
      if (source_goes_down) down = from;
      attempt.commit(parts, [](Attempt::Fate, const Reply&) {});
    });
    settle();
  }

  // Replaces the state of each of these groups by what is loaded from its snapshot.
  void reload(std::initializer_list<uint64_t> groups, Random& random) {
    for (const uint64_t group : groups) {
      state::State& own = log(GroupId(group)).state;
      Result<state::State> loaded = state::load(state::snapshot_of(own, random), random);
      ASSERT_TRUE(loaded) << loaded.error().message;
      ASSERT_EQ(loaded->digest(), own.digest());
      own = *std::move(loaded);
    }
  }

  void set_ceiling(GroupId group, uint64_t bytes) {
    log(group).apply(state::block_of({}, {state::encoded({"#12", std::to_string(bytes)})}));
  }

  // No lock or decision is left, and every step has answered as it did in its speculation.
  void expect_clean() {
    for (int i = 0; i < 20; ++i) pass(milliseconds(200));
    for (const auto& [group, log] : groups_) {
      EXPECT_TRUE(log.state.data().shard->locks.all().empty()) << "group " << group.value;
      EXPECT_EQ(log.state.data().shard->mismatches, 0u) << "group " << group.value;
    }
  }

 private:
  struct Message {
    NodeId from, to;
    Payload bytes;
  };

  void deliver(Node& node, GroupId group) {
    const Node::Call call = std::move(node.queues_[group].front());
    node.queues_[group].pop_front();
    if (group == down)
      return node.answer(call.id, reply_error(fmt::format("CLUSTERDOWN group {}", group)));
    if (group == state::control_group) node.old_control = nullptr;
    if (call.is_read) return node.answer(call.id, serve_read(state(group), call));
    if (group == full) return node.answer(call.id, reply_error("DISKFULL make room"));
    state::LogDriver& log = groups_.at(group);
    const SessionId session = node.sessions_.at(group);
    std::string command = call.command.text();
    if (call.cancels != 0) {
      const auto waiting = std::ranges::find_if(
          node.numbers_, [&](const auto& one) { return one.second == call.cancels; });
      if (waiting == node.numbers_.end()) return;
      command = state::encoded({"#3", std::to_string(waiting->first.second)});
    }
    node.numbers_[{group, log.last(session) + 1}] = call.id;
    const auto taker = node.takers_.extract(call.id);
    if (taker && log.state.observer() == nullptr && log.state.data().activity == nullptr) {
      run_traced(log, session, command, taker.mapped());
    } else {
      log.run_encoded(session, command);
    }
    if (++entries_ == unanswered_entry) node.answer(call.id, Response::unknown());
    take_effects(group);
  }

  static Reply serve_read(const state::State& state, const Node::Call& call) {
    const auto view = state::CommandView::trusted(call.command.view());
    const state::CommandDefinition& command = *state::command_by_number(view.command());
    std::vector<std::string_view> args;
    view.args(args);
    if (state.data().shard == nullptr || state.data().shard->catalog_version < call.catalog)
      return state::refusal_answer(state::Refusal::behind);
    if (state::needs_newer_catalog(state.data(), call.catalog, view))
      return state::refusal_answer(state::Refusal::moved);
    const auto refusal =
        state::refuse_misrouted_read(state.data(), state::command_table(), command, view, args);
    return refusal ? *refusal : state.read(command, view.db(), args);
  }

  static void run_traced(state::LogDriver& log, SessionId session, const std::string& command,
                         const Groups::TraceTaker& taker) {
    state::Activity activity;
    CallTracer tracer([] { return Instant{0}; }, activity);
    tracer.trace_log(true);
    log.state.report_to(&activity);
    log.state.observe_by(&tracer);
    log.run_encoded(session, command);
    log.state.report_to(nullptr);
    log.state.observe_by(nullptr);
    for (CallTrace& trace : tracer.take()) {
      const size_t position = trace.number >> state::routed_position_shift;
      taker(position, std::move(trace));
    }
  }

  void take_effects(GroupId group) {
    const state::ApplyEffects effects = groups_.at(group).effects;
    for (const state::Published& one : effects.published)
      published.push_back(one.channel.text() + " " + one.message.text());
    for (const state::SessionReply& reply : effects.replies) {
      for (auto& [id, node] : nodes_) {
        if (node->sessions_.at(group) != reply.session) continue;
        if (const auto entry = node->numbers_.extract({group, reply.number}))
          node->answer(entry.mapped(), reply.reply);
      }
    }
  }

  Random random_;
  Instant now_{1};
  std::map<GroupId, state::LogDriver> groups_;
  std::map<NodeId, std::unique_ptr<Node>> nodes_;
  std::vector<Message> messages_;
  std::map<node::Ticket, std::string> replies_;
  node::Ticket last_ticket_ = 0;
  uint64_t imports_ = 0, entries_ = 0;
};

}  // namespace coterie::shard
