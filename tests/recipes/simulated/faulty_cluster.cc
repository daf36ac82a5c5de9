// See faulty_cluster.h.
#include "tests/recipes/simulated/faulty_cluster.h"

#include <memory>
#include <utility>

#include "coterie/tools/trial/served_test_util.h"

namespace coterie::trial {

namespace {

constexpr Duration patience_when_healed = seconds(60);

}  // namespace

FaultyCluster::FaultyCluster(uint64_t seed)
    : random_(seed), cluster_({.nodes = nodes, .seed = seed, .host = served_node}) {
  simulation_.run_for(seconds(3));
}

SimClient& FaultyCluster::client_at(uint64_t node) { return add_client({NodeId(node)}); }

SimClient& FaultyCluster::roaming_client() { return add_client(simulation_.nodes()); }

SimClient& FaultyCluster::add_client(std::vector<NodeId> known) {
  const auto number = static_cast<uint32_t>(clients_.size());
  return clients_.emplace_back(simulation_, number, std::move(known), random_.next());
}

void FaultyCluster::ask(SimClient& client, const std::vector<Words>& commands, const Then& then) {
  const Duration patience = milliseconds(500);
  ++under_way_;
  for (size_t i = 0; i + 1 < commands.size(); ++i)
    client.command({{}, {}, commands[i], patience}, [](const workload::Answer&) {});
  const auto answered = [this, &client, commands, then](const workload::Answer& answer) {
    --under_way_;
    if (answer.value && !answer.value->is_error()) return then(*answer.value);
    if (answer.value) last_error_ = answer.value->text;
    if (!answer.value && answer.sent) count("unanswered request");
    pause(200, [this, &client, commands, then] { ask(client, commands, then); });
  };
  client.command({{}, {}, commands.back(), patience}, answered);
}

resp::Value FaultyCluster::await(SimClient& client, const Words& command) {
  const auto reply = std::make_shared<resp::Value>();
  ask(client, {command}, [reply](const resp::Value& value) { *reply = value; });
  if (!simulation_.run_until([this] { return under_way_ == 0; }, patience_when_healed))
    fail(command.front() + " is not answered. The last error was: " + last_error_);
  return *reply;
}

void FaultyCluster::pause(int64_t most_ms, const std::function<void()>& then) {
  ++under_way_;
  simulation_.after(milliseconds(random_.between(0, most_ms)), [this, then] {
    --under_way_;
    then();
  });
}

void FaultyCluster::run(Duration duration) {
  repeat_fault(5'000, [this] { cut_or_heal(); });
  repeat_fault(2'500, [this] { crash_or_restart(); });
  simulation_.run_until([this] { return !report_.failure.empty(); }, duration);
  healed_ = true;
  if (cut_off_) cut_or_heal();
  if (crashed_) crash_or_restart();
  if (!simulation_.run_until([this] { return under_way_ == 0; }, patience_when_healed))
    fail("a client still waits after all is healed. The last error was: " + last_error_);
}

void FaultyCluster::repeat_fault(int64_t most_ms, const std::function<void()>& change) {
  simulation_.after(milliseconds(random_.between(1, most_ms)), [this, most_ms, change] {
    if (healed_) return;
    if (simulation_.now() >= unchanged_until_) change();
    repeat_fault(most_ms, change);
  });
}

void FaultyCluster::cut_or_heal() {
  if (std::exchange(cut_off_, NodeId())) return simulation_.heal();
  cut_off(any_node());
}

void FaultyCluster::cut_off(NodeId node) {
  cut_off_ = node;
  simulation_.partition({cut_off_});
  count("partition");
}

void FaultyCluster::crash_or_restart() {
  if (crashed_) return simulation_.start(std::exchange(crashed_, NodeId()));
  if (random_.chance(0.5)) crash(any_node());
}

void FaultyCluster::crash_soon(NodeId node) {
  simulation_.after(microseconds(random_.between(100, 700)), [this, node] {
    if (is_open_to_faults()) crash(node);
  });
}

void FaultyCluster::restart_cut_off(NodeId node) {
  if (!is_open_to_faults()) return;
  simulation_.heal();
  cut_off(node);
  crash(node);
  crash_or_restart();
  unchanged_until_ = simulation_.now() + seconds(4);  // a new process refuses writes at first
}

bool FaultyCluster::is_open_to_faults() const {
  return !healed_ && !crashed_ && simulation_.now() >= unchanged_until_;
}

void FaultyCluster::crash(NodeId node) {
  crashed_ = node;
  if (const auto reason = simulation_.stop_reason(crashed_)) fail("a node has stopped: " + *reason);
  simulation_.crash(
      crashed_, {.kind = random_.chance(0.5) ? sim::CrashKind::power : sim::CrashKind::process});
  count("crash");
}

void FaultyCluster::fail(const std::string& reason) {
  if (report_.failure.empty()) report_.failure = reason;
}

RecipeRun FaultyCluster::report() const {
  RecipeRun report = report_;
  report.digest = simulation_.digest();
  return report;
}

}  // namespace coterie::trial
