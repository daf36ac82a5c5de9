// See bare_cluster.h: calls, faults and time. The operator is in bare_cluster_map.cc.
#include "coterie/tools/trial/shards/bare/bare_cluster.h"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/format/cancellation.h"
#include "coterie/server/state/sharding/admission.h"
#include "coterie/server/state/sharding/parallel_commit.h"
#include "coterie/tools/trial/checks/data_commands.h"

namespace coterie::trial {

namespace {

constexpr Duration bare_step_time = microseconds(20);

// Kinds are told apart by the first byte of an operation, which is the index of its alternative.
uint64_t kind_of_call(const BareNode::Call& call, GroupId group) {
  if (call.command.empty()) return 0;
  const auto view = state::CommandView::trusted(call.command.view());
  const bool is_operation = view.command() == state::number::shard_operation ||
                            view.command() == state::number::parallel_commit;
  return mix_seed(hash_of(is_operation ? view.arg(0).substr(0, 1) : "", view.command()),
                  group == state::control_group ? 1 : 0);
}

bool only_prepares_a_move(const BareNode::Call& call) {
  if (call.command.empty()) return false;
  const auto operation = state::operation_of(state::CommandView::trusted(call.command.view()));
  return operation && (std::holds_alternative<state::BeginImport>(*operation) ||
                       std::holds_alternative<state::ImportRecords>(*operation) ||
                       std::holds_alternative<state::MergeNames>(*operation));
}

bool is_of_a_resolver(const BareNode::Call& call) {
  if (call.command.empty()) return false;
  const auto view = state::CommandView::trusted(call.command.view());
  const auto staging = state::parallel_commit_operation_of(view);
  const auto operation = state::operation_of(view);
  return (staging && std::holds_alternative<state::Poll>(*staging)) ||
         (operation && std::holds_alternative<state::Abort>(*operation));
}

void refuse_first_call(BareNode::Link& link, std::deque<BareNode::Call>& calls, GroupId group) {
  link.arrivals.push_back(
      {nullptr, calls.front().id,
       reply_error(fmt::format("CLUSTERDOWN not executed: group {} does not answer", group))});
  calls.pop_front();
}

}  // namespace

node::Ticket BareCluster::submit(NodeId at, uint64_t connection, const Payload& command,
                                 bool past_log) {
  using Route = node::GroupRequest::Way;
  BareNode& node = *(nodes_.contains(at) ? nodes_.at(at) : nodes_.begin()->second);
  const auto [definition, db, args] = parts_of_request(command.view());
  unanswered_[++last_ticket_] = node.self();
  node.queues().submit({last_ticket_, past_log ? Route::read : Route::log, &definition, db, args},
                       {connection});
  return last_ticket_;
}

void BareCluster::unblock(node::Ticket ticket) {
  if (unanswered_.contains(ticket)) nodes_.at(unanswered_.at(ticket))->queues().unblock(ticket);
}

std::vector<std::pair<node::Ticket, node::Response>> BareCluster::take_answers() {
  return std::exchange(answers_, {});
}

void BareCluster::turn(BareNode& node) {
  node.turn();
  for (auto& answer : node.queues().take_answers()) {
    if (unanswered_.erase(answer.first) == 0) world_.fail("a request is answered twice");
    answers_.push_back(std::move(answer));
  }
}

// Returns when something else can happen.
Instant BareCluster::find_ways() {
  Instant next = restart_at_;
  const auto is_due = [&](Instant at) {
    if (at > now()) next = std::min(next, at);
    return at <= now();
  };
  ways_.clear();
  for (const auto& [node_id, node] : nodes_) {
    const bool runs = is_due(node->paused_until);
    if (runs && node->next_deadline() <= now()) turn(*node);
    if (runs) next = std::min(next, node->next_deadline());
    for (const auto& [id, link] : node->links) {
      if (runs && !link.arrivals.empty()) ways_.push_back({Way::Kind::arrival, node.get(), id});
      const auto is_ready = [&](const std::deque<BareNode::Call>& calls) {
        if (calls.empty() || !is_due(link.held_until)) return false;
        const Instant back = group(id).down_until, asked = calls.front().asked;
        // The end of a wait has no timeout.
        if (calls.front().command.empty()) return back == Instant::never() || is_due(back);
        return is_due(std::min(back, asked + world_.router.request_timeout));
      };
      if (is_ready(link.writes)) ways_.push_back({Way::Kind::write, node.get(), id});
      if (is_ready(link.reads)) ways_.push_back({Way::Kind::read, node.get(), id});
    }
  }
  return next;
}

void BareCluster::step() {
  world_.now = now() + bare_step_time;
  if (now() >= restart_at_) {
    const NodeId id = *world_.dead.begin();
    world_.dead.clear();
    restart_at_ = Instant::never();
    nodes_[id] = std::make_unique<BareNode>(world_, id, random_.next());
  }
  for (const BareWorld::Message& message : std::exchange(world_.messages, {})) {
    const auto to = nodes_.find(message.to);
    if (to != nodes_.end() && to->second->paused_until <= now()) to->second->take(message);
  }
  const Instant next = find_ways();
  if (!ways_.empty()) return deliver(ways_[random_.below(ways_.size())]);
  if (answers_.empty() && world_.messages.empty()) world_.now = std::max(now(), next);
}

void BareCluster::deliver(const Way& way) {
  Link& link = way.node->links.at(way.group);
  if (way.kind == Way::Kind::arrival) {
    const BareNode::Arrival arrival = std::move(link.arrivals.front());
    link.arrivals.pop_front();
    way.node->take(arrival);
    return turn(*way.node);
  }
  std::deque<BareNode::Call>& calls = way.kind == Way::Kind::read ? link.reads : link.writes;
  if (group(way.group).down_until > now()) return refuse_first_call(link, calls, way.group);
  const auto count = ++calls_of_kind_[kind_of_call(calls.front(), way.group)];
  const double rarity = std::min(0.3, std::pow(static_cast<double>(count), -0.7));
  const bool is_struck = !calls.front().command.empty() && random_.chance(fault_density_ * rarity);
  if (way.kind == Way::Kind::read)
    return is_struck ? refuse_first_call(link, calls, way.group) : serve_read(link, way.group);
  if (uint64_t& left = group(way.group).refusals; left > 0 && is_of_a_resolver(calls.front())) {
    --left;
    return refuse_first_call(link, calls, way.group);
  }
  if (is_struck) return strike(*way.node, way.group);

  execute_write(link, way.group);
  BareLog& log = group(way.group).log;
  if (!log.is_frozen()) return random_.chance(rarity / 3) ? log.freeze() : void();
  if (random_.chance(0.7)) return;
  if (const auto reason = log.reload(1 + random_.below(5'000)))
    world_.fail(fmt::format("a snapshot of group {}: {}", way.group, *reason));
}

void BareCluster::serve_read(Link& link, GroupId id) {
  const BareNode::Call call = std::move(link.reads.front());
  link.reads.pop_front();
  const state::State& state = group(id).log.state();
  const auto view = state::CommandView::trusted(call.command.view());
  const auto [command, db, args] = parts_of_request(call.command.view());
  const std::optional<Reply> refusal =
      state.data().shard->catalog_version < call.catalog
          ? state::refusal_answer(state::Refusal::behind)
          : state::refuse_misrouted_read(state.data(), state::command_table(), command, view, args);
  link.arrivals.push_back({nullptr, call.id, refusal ? *refusal : state.read(command, db, args)});
}

void BareCluster::execute_write(Link& link, GroupId id) {
  const BareNode::Call call = std::move(link.writes.front());
  link.writes.pop_front();
  BareLog& log = group(id).log;
  if (call.command.empty()) {
    const auto waiter =
        std::ranges::find(link.waiting, call.id, [](const auto& one) { return one.second; });
    if (waiter == link.waiting.end()) return;
    return spread(id, log.run(link.session,
                              bare_command(state::number::cancel_request, state::db_of_unblocking,
                                           {std::to_string(waiter->first)})));
  }
  if (!link.session) link.session = log.open_session(NodeId(1 + log.state().applied().value));
  const uint64_t number = log.next_number(link.session);
  link.waiting[number] = call.id;
  spread(id, log.run(link.session, call.command));
}

void BareCluster::spread(GroupId id, const state::ApplyEffects& effects) {
  const state::State& state = group(id).log.state();
  if (state.data().shard->mismatches != 0)
    world_.fail(fmt::format("a step in group {} has another reply than in its rehearsal", id));
  published_.append_range(effects.published);
  const node::StateSnapshot copy = id == state::control_group ? node::snapshot_of(state) : nullptr;
  for (const auto& [node_id, node] : nodes_) {
    Link& link = node->links[id];
    if (copy != nullptr) link.arrivals.push_back({copy});
    for (const state::SessionReply& one : effects.replies) {
      if (one.session != link.session) continue;
      if (const auto call = link.waiting.extract(one.number))
        link.arrivals.push_back({nullptr, call.mapped(), one.reply});
    }
  }
}

// The fault concerns the first write of that link.
void BareCluster::strike(BareNode& node, GroupId id) {
  enum Kind : uint8_t { refused, lost, unanswered, late, held, hangs, dies, down, deposed, kinds };
  Link& link = node.links.at(id);
  const shard::CallId call = link.writes.front().id;
  const Instant end = now() + milliseconds(random_.between(1, random_.chance(0.5) ? 30 : 2'500));
  // Its death then leaves a step taken in only some groups.
  const bool asks_several = std::ranges::any_of(
      node.links, [&](const auto& one) { return one.first != id && !one.second.writes.empty(); });
  const auto kind =
      random_.chance(asks_several ? 0.4 : 0.05) ? dies : static_cast<Kind>(random_.below(kinds));
  if (kind == refused) return refuse_first_call(link, link.writes, id);
  if (kind == lost || kind == unanswered || kind == late) {
    link.arrivals.push_back({nullptr, call, node::Response::unknown()});
    link.writes.push_back({call});
  }
  if (kind == lost) return link.writes.pop_front();
  if (kind == late || kind == held) {
    link.held_until = end;
    return;
  }
  if (kind == unanswered || random_.chance(0.75)) execute_write(link, id);
  if (kind == hangs) node.paused_until = end;
  if (kind == down) group(id).down_until = end;
  if (kind == down || kind == deposed) group(id).leader = living_node();
  if (kind != dies || !world_.dead.empty()) return;
  restart_at_ = end;
  kill(node.self());
}

NodeId BareCluster::living_node() {
  return std::next(nodes_.begin(), static_cast<ptrdiff_t>(random_.below(nodes_.size())))->first;
}

void BareCluster::kill(NodeId id) {
  for (auto& [to, link] : nodes_.at(id)->links) {
    while (!link.writes.empty() && group(to).down_until <= now() && random_.chance(0.2))
      execute_write(link, to);
    // Whoever resolves its transactions then meets a further fault.
    if (!link.writes.empty()) group(to).refusals = random_.below(4);
    if (link.session) spread(to, group(to).log.close_session(link.session));
  }
  nodes_.erase(id);
  world_.dead.insert(id);
  ++world_.deaths;
  for (auto& [to, one] : world_.groups) one.leader = one.leader == id ? living_node() : one.leader;
  std::erase_if(unanswered_, [&](const auto& one) {
    if (one.second == id) answers_.emplace_back(one.first, node::Response());
    return one.second == id;
  });
}

std::vector<const state::State*> BareCluster::states() const {
  std::vector<const state::State*> all;
  for (const auto& [id, one] : world_.groups) {
    if (one.down_until != Instant::never()) all.push_back(&one.log.state());
  }
  return all;
}

bool BareCluster::is_quiet() const {
  const auto is_applied = [](const auto& one) {
    return one.second.stage == state::GroupTransaction::Stage::committed;
  };
  const auto is_at_rest = [&](const state::State* one) {
    return std::ranges::all_of(one->data().shard->locks.all(), is_applied);
  };
  const auto is_calm = [](const auto& link) {
    return link.second.waiting.empty() &&
           std::ranges::all_of(link.second.writes, only_prepares_a_move);
  };
  return std::ranges::all_of(states(), is_at_rest) &&
         std::ranges::all_of(nodes_, [&](const auto& node) {
           return std::ranges::all_of(node.second->links, is_calm);
         });
}

void BareCluster::set_log_time(int64_t now_ms) {
  for (auto& [id, one] : world_.groups) spread(id, one.log.stamp(now_ms));
  world_.now = now() + milliseconds(5);
}

}  // namespace coterie::trial
