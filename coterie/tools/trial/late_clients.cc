// See late_clients.h.
#include "coterie/tools/trial/late_clients.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/tools/trial/cluster/script_runner.h"
#include "coterie/tools/trial/cluster/stall.h"
#include "coterie/tools/trial/plan_scripts.h"

namespace coterie::trial {

Runner& LateClients::start(std::unique_ptr<workload::Script> script, uint32_t number,
                           const Nodes& nodes, uint64_t seed) {
  runners_.push_back(std::make_unique<ScriptRunner>(setting_.simulation, setting_.seen,
                                                    std::move(script), number,
                                                    setting_.connect(number, nodes, seed)));
  runners_.back()->start();
  return *runners_.back();
}

std::string LateClients::explain(const Nodes& healed, const std::string& symptom) const {
  return fmt::format("{}; {}{}", diagnose(setting_.simulation, healed, setting_.members.size()),
                     symptom, standing(setting_.simulation, setting_.members));
}

auto LateClients::await_end(std::span<const std::unique_ptr<Runner>> runners,
                            const Nodes& healed) const -> Obstacle {
  const auto healing_ms = static_cast<int64_t>(setting_.plan.knobs.healing_ms);
  const Duration patience = healing_ms != 0 ? milliseconds(healing_ms) : setting_.patience;
  const auto waiting = [&] { return std::ranges::find_if_not(runners, &Runner::done); };
  if (setting_.run_until([&] { return waiting() == runners.end(); }, patience)) return {};
  return explain(healed,
                 (waiting() == runners.end() ? "nobody" : (*waiting())->describe()) + " waits");
}

auto LateClients::run(std::unique_ptr<workload::Script> script, uint32_t number,
                      const Nodes& healed, uint64_t seed) -> Obstacle {
  start(std::move(script), number, healed, seed);
  return await_end(std::span(runners_).last(1), healed);
}

auto LateClients::ask_until_served(const Nodes& healed) -> Obstacle {
  const Instant end = setting_.simulation.now() + setting_.patience;
  for (uint64_t round = 0; setting_.simulation.now() <= end; ++round) {
    const uint64_t before = setting_.seen.acknowledged;
    workload::ScriptOptions script = script_options(setting_.plan, probing);
    script.seed += round;
    script.conversations_max = 3;
    script.pause_mean = milliseconds(5);
    if (Obstacle obstacle = run(workload::make_script(script), probing, healed, script.seed))
      return obstacle;
    if (setting_.seen.acknowledged == before + script.conversations_max) return {};
  }
  return explain(healed, "a new client is refused again and again");
}

auto LateClients::await_timeout(const Nodes& healed) -> Obstacle {
  constexpr Duration most = milliseconds(1'500);
  const workload::Step wait{.words = {"BLPOP", "nobody-pushes", "0.05"}, .patience = most};
  waiter_ = setting_.connect(probing, healed, setting_.plan.seed);
  const auto has_committed_all = [this](NodeId node) {
    const raft::Raft* raft = raft_of(setting_.simulation, node);
    return raft != nullptr && raft->committed_in_term() && raft->commit() == raft->last_index();
  };
  // An election may come between, or a follower that the majority needs may still be catching up.
  for (int attempt = 0; attempt < 3; ++attempt) {
    std::optional<workload::Answer> came;
    waiter_->command(wait, [&](workload::Answer answer) { came = std::move(answer); });
    if (!setting_.run_until([&] { return came.has_value(); }, most + seconds(1))) break;
    if (came->value && !came->value->is_error()) return {};
    if (!setting_.run_until([&] { return std::ranges::any_of(healed, has_committed_all); }, most))
      break;
  }
  return fmt::format("a BLPOP of 50 ms is not answered within {} ms in an idle cluster{}",
                     most.ms(), standing(setting_.simulation, setting_.members));
}

auto LateClients::go_on_without_the_rest(const Nodes& healed) -> Obstacle {
  const Duration time = milliseconds(static_cast<int64_t>(setting_.plan.frozen_ms));
  if (time.ns == 0) return {};
  const Instant end = setting_.simulation.now() + time;
  workload::ScriptOptions script = script_options(setting_.plan, probing);
  script.seed += 1'000'000;
  script.pause_mean = milliseconds(20);
  Runner& working = start(workload::make_script(script), probing, healed, script.seed);
  if (!setting_.run_until([&] { return setting_.simulation.now() >= end; }, time))
    return "nothing happens any more";
  working.finish();
  return await_end(std::span(runners_).last(1), healed);
}

}  // namespace coterie::trial
