// See group_cluster.h.
#include "coterie/course/algorithms/commit/cluster/group_cluster.h"

#include <utility>

#include "coterie/base/assert.h"

template class coterie::sim::MessageSimulator<coterie::commit::Replica>;

namespace coterie::commit {

namespace {

using Kind = checker::CommitEvent::Kind;

void add_decision(GroupCluster::Observed& seen, uint64_t site, Decision decision) {
  seen.votes.events.push_back({site, decision.commit ? Kind::committed : Kind::aborted});
  if (decision.commit) seen.stamped.timestamp = decision.timestamp;
}

}  // namespace

GroupCluster::GroupCluster(const GroupClusterOptions& options)
    : options_(options), world_(options.network) {
  const NodeId last(options.groups * options.replicas);
  options_.replica.seed = options.network.seed;
  for (NodeId node(1); node <= last; node = node.next())
    options_.replica.groups[group_of(node)].push_back(node);
  for (NodeId node(1); node <= last; node = node.next()) {
    world_.add(node, [this](NodeId self, Now now) {
      ReplicaOptions own = options_.replica;
      own.self = self;
      own.group = group_of(self);
      return Replica(std::move(own), disks_[self], now);
    });
  }
  world_.on_effects([this](NodeId node, const Replica::Effects& effects) {
    disks_[node].store(effects.writes);
    for (const TransactionId id : effects.applied) observe_ledger(node, id);
    for (const Replica::Answer& answer : effects.answers) observe_answer(answer);
    for (const TransactionId id : effects.refused) observed_[id].refused = true;
  });
  for (GroupId group(1); group.value <= options.groups; group = group.next()) {
    const bool elected =
        world_.run_until([&] { return leader(group) != NodeId(); }, options.replica.timeout * 1000);
    COTERIE_ASSERT(elected);
  }
}

NodeId GroupCluster::leader(GroupId group) const {
  for (const NodeId node : options_.replica.groups.at(group))
    if (world_.running(node) && world_.machine(node).leads()) return node;
  return {};
}

void GroupCluster::submit(const Transaction& transaction) {
  if (!observed_.contains(transaction.id)) {
    Observed& seen = observed_[transaction.id];
    seen.stamped.began = world_.now();
    for (const Change& change : transaction.changes) {
      seen.votes.participants.insert(change.group.value);
      seen.stamped.amounts[change.account] += change.amount;
      accounts_[change.account] = 0;
    }
  }
  if (const NodeId node = leader(transaction.coordinator)) world_.input(node, Submit{transaction});
}

void GroupCluster::read(NodeId node, TransactionId id) {
  observed_[id].stamped = {.began = world_.now(), .read_only = true};
  world_.input(node, Read{id});
}

std::optional<Replica::Answer> GroupCluster::await(TransactionId id) {
  const Observed& seen = observed(id);
  world_.run_until([&] { return seen.answer.has_value(); }, options_.replica.timeout * 100);
  return seen.answer;
}

void GroupCluster::observe_ledger(NodeId node, TransactionId id) {
  const Ledger& ledger = world_.machine(node).ledger();
  const uint64_t site = group_of(node).value;
  Observed& seen = observed_[id];
  if (ledger.prepared().contains(id)) seen.votes.events.push_back({site, Kind::voted_yes});
  for (const std::optional<Decision>& decision : {ledger.decided(id), ledger.finished(id)})
    if (decision) add_decision(seen, site, *decision);
}

void GroupCluster::observe_answer(const Replica::Answer& answer) {
  Observed& seen = observed_[answer.id];
  add_decision(seen, 0, answer.decision);
  if (seen.answer) return;
  seen.answer = answer;
  seen.stamped.ended = world_.now();
  if (!seen.stamped.read_only) return;
  seen.stamped.amounts = answer.balances;
  seen.stamped.amounts.insert(accounts_.begin(), accounts_.end());
}

std::vector<checker::StampedTransaction> GroupCluster::stamped_history() const {
  std::vector<checker::StampedTransaction> history;
  for (const auto& [id, seen] : observed_)
    if (seen.stamped.timestamp != 0) history.push_back(seen.stamped);
  return history;
}

}  // namespace coterie::commit
