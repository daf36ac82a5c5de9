// See eventual_clients.h.
#include "coterie/tools/trial/eventual_clients.h"

#include <algorithm>
#include <cstdlib>
#include <set>

#include <fmt/format.h>

#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/checks/judged_state.h"
#include "coterie/tools/trial/cluster/group_replicas.h"
#include "coterie/tools/trial/cluster/stall.h"

namespace coterie::trial {

namespace {
constexpr uint32_t first_eventual_client = 700;
constexpr const char* eventual_list = "eventual-list";
constexpr const char* eventual_twin = "eventual-twin";  // in a sharded run, often in another group
}  // namespace

void EventualClients::start() {
  nodes_ = members_.members();
  writers_.reserve(plan_.eventual);
  for (uint32_t i = 0; i < plan_.eventual; ++i) {
    const uint64_t seed = mix_seed(mix_seed(plan_.seed, 3'601), i);
    go_on(*writers_.emplace_back(
        new Writer{SimClient(simulation_, first_eventual_client + i, nodes_, seed),
                   Random(mix_seed(seed, 0))}));
  }
}

void EventualClients::move_to(const std::vector<NodeId>& nodes) {
  nodes_ = nodes;
  for (const auto& writer : writers_) writer->connection.move_to(nodes);
}

// A long pause lets the node remove its file, and begin another.
void EventualClients::go_on(Writer& writer) {
  const int64_t pause_ms = writer.random.between(0, writer.random.chance(0.02) ? 2'000 : 80);
  simulation_.after(milliseconds(pause_ms), [this, &writer] {
    if (finished_) return;
    // Otherwise a new node would get writers only by a fault.
    if (plan_.changes_members() && writer.random.chance(0.1))
      writer.connection.begin(writes_.size(), nodes_[writer.random.below(nodes_.size())]);
    for (int64_t left = writer.random.between(1, 3); left > 0; --left) write(writer, left == 1);
  });
}

void EventualClients::write(Writer& writer, bool last_of_pipeline) {
  const bool has_twin = plan_.shards > 0 && writer.random.chance(0.2);
  const std::string text = fmt::format("{}-{}", has_twin ? "twin" : "write", writes_.size());
  const NodeId node = writer.connection.at();
  Write& record = writes_[text] = {node, simulation_.now(), members_.removals_behind(node)};
  workload::Step step;
  step.words = {"EVENTUAL", "RPUSH", eventual_list, text};
  if (has_twin) {
    step.words = {"EVENTUAL",
                  "EVAL",
                  "redis.call('RPUSH', KEYS[1], ARGV[2]) redis.call('RPUSH', ARGV[1], ARGV[2])",
                  "1",
                  eventual_list,
                  eventual_twin,
                  text};
  }
  step.patience = seconds(1);
  // This one fails when it is applied, so that snapshots hold failures too.
  const bool fails = writer.random.chance(0.05);
  if (fails) step.words = {"EVENTUAL", "LSET", "eventual-absent", "0", text};
  writer.connection.command(
      step, [this, &writer, &record, fails, last_of_pipeline](const workload::Answer& answer) {
        record.refused = fails || (answer.value && answer.value->is_error());
        if (answer.value && !record.refused) {
          record.acknowledged = simulation_.now();
          record.id = answer.value->text;
          ++acknowledged_;
        }
        if (last_of_pipeline) go_on(writer);
      });
}

std::optional<std::string> EventualClients::unfinished() const {
  if (writers_.empty()) return std::nullopt;
  if (std::ranges::any_of(writers_, [](const auto& one) { return one->connection.busy(); }))
    return "a client of EVENTUAL still waits";
  for (const NodeId id : members_.members()) {
    const node::ControlGroup* node = node_of(simulation_, id);
    const node::EventualStatus backlog = node ? node->status().eventual : node::EventualStatus();
    if (backlog.commands == 0) continue;
    return fmt::format("node {} does not get its {} writes of EVENTUAL applied: {}", id,
                       backlog.commands, backlog.waits_for);
  }
  return std::nullopt;
}

std::optional<std::string> EventualClients::check(const GroupReplicas& groups) const {
  if (writers_.empty()) return std::nullopt;
  const auto elements_of = [&](const char* key) {
    return as_received(read_from(groups.state_with(key), 0, {"LRANGE", key, "0", "-1"}).view())
        .elements;
  };
  const std::vector<resp::Value> list = elements_of(eventual_list);
  std::vector<resp::Value> twinned = list;
  std::erase_if(twinned, [](const resp::Value& one) { return !one.text.starts_with("twin"); });
  if (!std::ranges::equal(twinned, elements_of(eventual_twin), {}, &resp::Value::text,
                          &resp::Value::text))
    return "a script of EVENTUAL has pushed to only one of its lists";
  std::set<std::string> applied;
  for (const resp::Value& element : list) {
    if (!applied.insert(element.text).second)
      return fmt::format("{} of EVENTUAL is applied twice", element.text);
    if (writes_.at(element.text).refused)
      return fmt::format("{} of EVENTUAL is applied although it was refused", element.text);
  }
  std::set<NodeId> wiped;
  for (const PlannedFault& fault : plan_.faults) {
    if (fault.kind == FaultKind::wipe) wiped.insert(fault.node);
  }
  for (const auto& [text, write] : writes_) {
    if (!write.acknowledged || applied.contains(text) || wiped.contains(write.node)) continue;
    if (!plan_.faults.empty() && members_.removals(write.node) > write.removals_before) continue;
    return fmt::format("{} of EVENTUAL is lost, although node {} acknowledged it at {:.3f} s", text,
                       write.node, (*write.acknowledged - Instant{0}).seconds());
  }
  return check_order(list);
}

// By the clients' times, and within a pipeline by the ids that the node has given out.
std::optional<std::string> EventualClients::check_order(
    const std::vector<resp::Value>& list) const {
  std::map<NodeId, Instant> latest_sent;
  std::map<std::string, uint64_t> last_of_stream;
  for (const resp::Value& element : list) {
    const Write& write = writes_.at(element.text);
    Instant& latest = latest_sent[write.node];
    if (write.acknowledged) {
      const size_t dash = write.id.find('-');
      const uint64_t number = std::strtoull(write.id.c_str() + dash + 1, nullptr, 10);
      if (*write.acknowledged < latest ||
          std::exchange(last_of_stream[write.id.substr(0, dash)], number) >= number) {
        return fmt::format("{} of EVENTUAL is applied after a later write of node {}", element.text,
                           write.node);
      }
    }
    latest = std::max(latest, write.sent);
  }
  return std::nullopt;
}

}  // namespace coterie::trial
