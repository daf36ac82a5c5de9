// See script_runner.h.
#include "coterie/tools/trial/cluster/script_runner.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace coterie::trial {

ScriptRunner::ScriptRunner(sim::Simulation& simulation, Seen& seen,
                           std::unique_ptr<workload::Script> script, uint32_t number,
                           std::shared_ptr<SimClient> connection)
    : Runner(simulation, number, std::move(connection)), seen_(seen), script_(std::move(script)) {}

std::string ScriptRunner::describe() const {
  return fmt::format("{} at node {}", script_->describe(), connection_->at());
}

void ScriptRunner::go_on() {
  if (done_) return;
  std::optional<workload::Step> step = script_->next();
  if (!step) {
    done_ = true;
    return;
  }
  chosen_ = true;
  Duration pause = step->pause;
  if (step->start) pause = std::max(started_ + *step->start - simulation_.now(), Duration());
  if (pause.ns == 0) return send(*step);
  simulation_.after(pause, [this, step = *std::move(step), pause = ++pauses_] {
    if (!done_ && pause == pauses_) send(step);
  });
}

void ScriptRunner::finish() {
  script_->finish();
  if (done_ || !chosen_ || asked_at_) return;
  // It pauses before a command: that is not sent any more.
  ++pauses_;
  take({{}, false, 0, {}}, simulation_.now());
  go_on();
}

void ScriptRunner::send(const workload::Step& step) {
  if (script_->conversations() != conversation_) {
    conversation_ = script_->conversations();
    begin_conversation();
    record_conversation(step.words);
  }
  asked_at_ = simulation_.now();
  const auto ahead = std::make_shared<std::vector<workload::Answer>>(step.ahead.size());
  for (size_t i = 0; i < step.ahead.size(); ++i) {
    connection_->command({{}, {}, step.ahead[i], step.patience, step.same_connection},
                         [ahead, i](workload::Answer answer) { (*ahead)[i] = std::move(answer); });
  }
  connection_->command(step, [this, ahead, called = *asked_at_](workload::Answer answer) {
    if (done_) return;
    answer.ahead = *ahead;
    take(answer, called);
    go_on();
  });
}

void ScriptRunner::take(const workload::Answer& answer, Instant called) {
  chosen_ = false;
  asked_at_.reset();
  script_->answered(answer, called.ns, simulation_.now().ns);
  collect();
  if (seen_.surprise.empty()) seen_.surprise = script_->surprise().value_or("");
}

void ScriptRunner::collect() {
  for (checker::Operation& operation : script_->take()) {
    seen_.acknowledged += operation.outcome == checker::Outcome::ok ? 1 : 0;
    seen_.unknown += operation.outcome == checker::Outcome::unknown ? 1 : 0;
    seen_.refused += operation.outcome == checker::Outcome::failed ? 1 : 0;
    seen_.history.push_back(std::move(operation));
    seen_.nodes.push_back(connection_->asked());
  }
}

void ScriptRunner::abandon() {
  if (done_) return;
  done_ = true;
  if (chosen_) take({{}, asked_at_.has_value(), 0, {}}, asked_at_.value_or(simulation_.now()));
  script_->abandon();
  collect();
}

}  // namespace coterie::trial
