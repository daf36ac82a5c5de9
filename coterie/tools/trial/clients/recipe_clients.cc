// See recipe_clients.h.
#include "coterie/tools/trial/clients/recipe_clients.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/checks/judged_state.h"
#include "coterie/tools/trial/clients/recipe_client.h"
#include "coterie/tools/trial/cluster/group_replicas.h"

namespace coterie::trial {

namespace {

constexpr uint32_t first_recipe_client = 600;

std::unique_ptr<RecipeJudge> judge_for(std::string_view function) {
  const auto is = [function](std::string_view recipe) {
    return function.starts_with(fmt::format("coterie_{}_", recipe));
  };
  if (is("queue")) return queue_judge();
  if (is("barrier")) return barrier_judge();
  if (is("schedule")) return schedule_judge();
  if (is("limiter")) return limiter_judge();
  if (is("cache")) return cache_judge();
  if (is("registry")) return registry_judge();
  return lock_judge();
}

// The function has not run, or what it did was undone.
bool was_without_effect(const resp::Value& reply) {
  return reply.is_error() &&
         (reply.text.starts_with("ERR Function not found") || reply.text.starts_with("OOM") ||
          reply.text.find("undone") != std::string::npos);
}

}  // namespace

RecipeClients::RecipeClients(sim::Simulation& simulation, const Plan& plan, Oracle& oracle,
                             const std::function<void(std::string&)>& edit)
    : oracle_(oracle) {
  clients_.reserve(plan.recipes);
  for (uint32_t i = 0; i < plan.recipes; ++i) {
    clients_.push_back(std::make_unique<RecipeClient>(
        simulation, first_recipe_client + i, plan.founder_ids(),
        mix_seed(mix_seed(plan.seed, 3'701), i), plan.dependent_jobs, edit));
  }
  oracle_.follow_transactions(std::bind_front(&RecipeClients::committed, this));
  oracle_.follow_all_groups(std::bind_front(&RecipeClients::executed, this));
}

RecipeClients::~RecipeClients() = default;

void RecipeClients::start() {
  for (const auto& client : clients_) client->begin();
}

void RecipeClients::finish() {
  for (const auto& client : clients_) client->finish();
}

void RecipeClients::move_to(const std::vector<NodeId>& nodes) {
  for (const auto& client : clients_) client->move_to(nodes);
}

// The commands of a function end before the function itself.
void RecipeClients::executed(const workload::model::Command& command, const resp::Value& reply,
                             int64_t now_ms) {
  if (command.name == "xadd" && command.args.at(0).starts_with("coterie:"))
    woken_.insert(command.args[0]);
  if (command.name != "fcall" || !command.args.at(0).starts_with("coterie_")) return;
  const std::string& function = command.args[0];
  const RecipeCall call{.key = command.args.at(2),
                        .verb = function.substr(function.rfind('_') + 1),
                        .arguments = {command.args.begin() + 3, command.args.end()},
                        .reply = reply,
                        .now_ms = now_ms,
                        .woken = std::exchange(woken_, {})};
  if (was_without_effect(reply) || oracle_.broken()) return;
  std::unique_ptr<RecipeJudge>& judge = judges_[call.key];
  if (!judge) judge = judge_for(function);
  const bool foreseen = !reply.is_error() || call.refused_with("LOST") ||
                        call.refused_with("FULL") || call.refused_with("TAKEN") ||
                        (call.verb == "link" && call.refused_with("NOTFOUND"));
  if (const BrokenPromise broken = foreseen ? judge->judge(call) : "no such error is foreseen") {
    oracle_.fail(fmt::format("{} {} {} answers {}: {}", call.key, call.verb,
                             fmt::join(call.arguments, " "), resp::describe(reply), *broken));
  }
  if (call.verb == "ack" && !reply.is_error()) ++acknowledged_jobs_;
}

// A call across groups leaves its writes in the logs, and the reply that ONCE keeps.
void RecipeClients::committed(const LoggedTransaction& transaction) {
  int64_t now_ms = transaction.time_ms;
  woken_.clear();
  for (const state::Step& step : transaction.steps) {
    const auto* write = std::get_if<state::CommandStep>(&step);
    if (write == nullptr || write->time_ms == 0) continue;
    now_ms = std::min(now_ms, write->time_ms);
    const auto command = state::CommandView::trusted(write->command.view());
    if (state::command_by_number(command.command())->name == "xadd") woken_.emplace(command.arg(0));
  }
  for (const state::Step& step : transaction.steps) {
    const auto* once = std::get_if<state::OnceStep>(&step);
    if (once == nullptr) continue;
    for (const auto& client : clients_) {
      const std::vector<std::string>* words = client->sent_once(once->client, once->number);
      if (words != nullptr && words->front() == "FCALL")
        executed({0, "fcall", {words->begin() + 1, words->end()}}, as_received(once->reply.view()),
                 now_ms);
    }
  }
}

std::optional<std::string> RecipeClients::check(const GroupReplicas& groups) const {
  const state::State& state = groups.state_with(RecipeClient::jobs_counter);
  const resp::Value counter = value_from(state, 0, {"GET", RecipeClient::jobs_counter});
  const std::string writes = counter.is_null() ? "0" : counter.text;
  if (writes == std::to_string(acknowledged_jobs_)) return std::nullopt;
  return fmt::format("{} jobs are acknowledged, but the writes of {} are made", acknowledged_jobs_,
                     writes);
}

}  // namespace coterie::trial
