// Transfers in which the coordinator and each participant are a Raft group. See experiments.h.
#include <map>
#include <utility>

#include "coterie/course/algorithms/commit/cluster/group_cluster.h"
#include "coterie/course/labs/13-two-phase-commit/experiments.h"

namespace coterie::labs::bank {

namespace {

using commit::GroupCluster;
using commit::GroupMessage;
using commit::Replica;
using commit::TransactionId;

constexpr GroupId coordinator(1), payer(2);
constexpr TransactionId opening_id(1), transfer_id(2);

commit::GroupClusterOptions options_for(const Given& given, uint64_t groups,
                                        int64_t uncertainty_ms) {
  return {groups,
          given.replicas,
          {.timeout = given.timeout, .uncertainty_ms = uncertainty_ms},
          {given.seed, {sim::Delay::constant(given.delay)}}};
}

// Gives the payer the money that the transfer needs, and returns the transfer.
commit::Transaction open_account(GroupCluster& cluster, const Given& given) {
  const auto amount = static_cast<int64_t>(100 * (given.participants - 1));
  cluster.submit({opening_id, coordinator, {{payer, "payer", amount}}});
  cluster.world().run_for(given.delay * 12);
  commit::Transaction transfer{transfer_id, coordinator, {{payer, "payer", -amount}}};
  for (uint64_t i = 1; i < given.participants; ++i)
    transfer.changes.push_back({payer + i, "payee " + std::to_string(i), 100});
  return transfer;
}

// Draws the coordinator's whole group, and of the other groups the leaders.
class GroupDiagram {
 public:
  GroupDiagram(GroupCluster& cluster, picture::RunRecorder& recorder)
      : cluster_(cluster), recorder_(recorder) {}

  void observe(const sim::TraceEvent& event, const Replica::Message* message) {
    if (message == nullptr) return recorder_.observe(event);
    const picture::MessageName name{
        std::visit([](const auto& one) { return name_of(one); }, *message)};
    const bool between_groups = std::holds_alternative<GroupMessage>(*message);
    if (event.kind == sim::TraceKind::sent && !name.kind.empty() &&
        (between_groups ? leads(event.peer) : cluster_.group_of(event.node) == coordinator))
      drawn_.insert(event.number);
    if (drawn_.contains(event.number)) recorder_.observe(event, &name);
  }

  void draw_states() {
    for (NodeId node(1); node.value <= cluster_.world().size(); node = node.next()) {
      if (!leads(node)) continue;
      const commit::Ledger& ledger = cluster_.world().machine(node).ledger();
      const bool coordinates = cluster_.group_of(node) == coordinator;
      const auto decision =
          coordinates ? ledger.decided(transfer_id) : ledger.finished(transfer_id);
      if (decision) {
        draw(node, decision->commit ? "committed" : "aborted",
             decision->commit ? committed_colour : aborted_colour);
      } else if (coordinates) {
        draw(node, "leads", 0);
      } else if (!ledger.prepared().empty()) {
        draw(node, "in doubt, locked", in_doubt_colour);
      }
    }
  }

 private:
  static const char* name_of(const GroupMessage& message) {
    if (message.kind == GroupMessage::Kind::prepare) return "PREPARE";
    if (!message.decision.commit) return "ABORT";
    return message.kind == GroupMessage::Kind::vote ? "YES" : "COMMIT";
  }
  static const char* name_of(const raft::Message& message) {
    if (std::holds_alternative<raft::VoteRequest>(message.body) ||
        std::holds_alternative<raft::VoteReply>(message.body))
      return "election";
    const auto* append = std::get_if<raft::Append>(&message.body);
    return append != nullptr && !append->entries.empty() ? "append" : "";
  }
  bool leads(NodeId node) const { return cluster_.leader(cluster_.group_of(node)) == node; }
  void draw(NodeId node, const std::string& text, uint64_t colour) {
    if (std::exchange(states_[node], text) != text)
      recorder_.stands(cluster_.world().now(), node, picture::Standing::Role::other, text, colour);
  }

  GroupCluster& cluster_;
  picture::RunRecorder& recorder_;
  std::set<uint64_t> drawn_;
  std::map<NodeId, std::string> states_;
};

}  // namespace

Trial try_groups(const Given& given, Failure failure, picture::RunRecorder* recorder) {
  auto options = options_for(given, given.participants + 1, 0);
  options.network.seed = mix_seed(given.seed, failure.step);
  GroupCluster cluster(options);
  auto& world = cluster.world();
  const commit::Transaction transfer = open_account(cluster, given);
  FailureInjector<sim::MessageSimulator<Replica>> injector{
      world, failure, cluster.leader(transfer.changes.back().group), given.repair, recorder};
  std::optional<GroupDiagram> diagram;
  if (recorder != nullptr) diagram.emplace(cluster, *recorder);
  world.on_event([&](const sim::TraceEvent& event, const Replica::Message* message) {
    if (diagram) diagram->observe(event, message);
    if (message == nullptr || !std::holds_alternative<GroupMessage>(*message)) return;
    if (event.peer == cluster.leader(cluster.group_of(event.peer))) injector.observe(event);
  });
  cluster.submit(transfer);
  const GroupCluster::Observed& seen = cluster.observed(transfer_id);
  size_t judged = 0;  // events of the history
  world.run_until(
      [&] {
        if (diagram) diagram->draw_states();
        if (std::exchange(judged, seen.votes.events.size()) == seen.votes.events.size())
          return false;
        return injector.has_failed() && in_doubt(seen.votes).empty();
      },
      given.repair + given.timeout * 10);
  return {world.now() - injector.failed_at, check_atomicity(seen.votes).why, injector.steps,
          world.now()};
}

Reads read_after_commit(const Given& given, uint64_t count) {
  // A node that takes its clock for exact has nothing to wait for.
  GroupCluster cluster(options_for(given, 2, given.commit_wait ? given.uncertainty_ms : 0));
  auto& world = cluster.world();
  const NodeId writer = cluster.leader(coordinator), reader(world.size());
  Random random(mix_seed(given.seed, 100 + static_cast<uint64_t>(given.uncertainty_ms)));
  std::map<NodeId, int64_t> offsets_ms = {{writer, 0}, {reader, 0}};
  checker::StampedTransaction earlier_deposits;
  Reads reads;
  for (uint64_t i = 0; i < count; ++i) {
    for (auto& [node, offset] : offsets_ms) {
      const int64_t next = random.between(-given.uncertainty_ms, given.uncertainty_ms);
      world.step_wall_clock(node, milliseconds(next - std::exchange(offset, next)));
    }
    // At a whole millisecond, when no timestamp of the last round lies ahead of any clock.
    world.run_to(Instant() + milliseconds(world.now().ms_floor() + 2 * given.uncertainty_ms + 2));
    const TransactionId deposit(2 * i + 1), read(2 * i + 2);
    cluster.submit({deposit, coordinator, {{payer, "payer", 100}}});
    cluster.await(deposit);
    cluster.read(reader, read);
    cluster.await(read);
    const checker::StampedTransaction& written = cluster.observed(deposit).stamped;
    const checker::CheckResult checked = checker::check_external_consistency(
        {earlier_deposits, written, cluster.observed(read).stamped});
    reads.stale.add(checked.verdict != checker::Verdict::holds);
    reads.commit_ms.add((written.ended - written.began).seconds() * 1e3);
    earlier_deposits.amounts["payer"] += 100;
  }
  return reads;
}

}  // namespace coterie::labs::bank
