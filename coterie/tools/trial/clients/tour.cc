// See tour.h.
#include "coterie/tools/trial/clients/tour.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/clients/drawn_dialogues.h"
#include "coterie/tools/trial/cluster/stall.h"

namespace coterie::trial {

namespace {

constexpr uint32_t touring_operator = 421;
constexpr size_t tourists_at_once = 32;
constexpr int64_t tour_attempts_max = 4;

// nullptr: the step needs its connection, or something else that a restart takes away.
const state::CommandDefinition* data_command_in(const DialogueStep& step) {
  if (step.kind != DialogueStep::Kind::asks && step.kind != DialogueStep::Kind::repeats)
    return nullptr;
  const state::CommandDefinition* command = command_named(step.words);
  const bool uses_data = command != nullptr && command->run != nullptr &&
                         command->family <= state::Family::scripting &&
                         !command->has(state::trait_of_views);
  return uses_data ? command : nullptr;
}

}  // namespace

std::optional<std::string> node_out_of_touch(sim::Simulation& simulation,
                                             const std::vector<NodeId>& nodes) {
  for (const NodeId node : nodes) {
    const node::ControlGroup* control = node_of(simulation, node);
    if (control == nullptr || control->others_in_touch({}) + 1 < nodes.size())
      return fmt::format("node {} is not in touch with all others", node);
  }
  return {};
}

Tour::Tour(sim::Simulation& simulation, const Plan& plan, std::vector<NodeId> nodes, Begin begin)
    : simulation_(simulation),
      plan_(plan),
      nodes_(std::move(nodes)),
      begin_(std::move(begin)),
      random_(mix_seed(plan.seed, 4'005)),
      drawn_text_(draw_dialogues(random_, plan.shards == 0 && !plan.tiering)),
      drawn_(read_dialogues(drawn_text_)) {
  for (const NodeId node : nodes_)
    operators_.emplace_back(simulation_, touring_operator, std::vector{node}, random_.next());
  for (const Dialogue& dialogue : all_dialogues()) add(dialogue);
  for (const Dialogue& dialogue : drawn_) add(dialogue);
  for (size_t i = 1; i < due_.size(); ++i) std::swap(due_[i], due_[random_.below(i + 1)]);
  simulation_.after({}, [this] { go_on(); });
}

void Tour::add(const Dialogue& dialogue) {
  if (dialogue.is_alone && (plan_.shards > 0 || plan_.tiering || plan_.governor)) return;
  (dialogue.is_alone ? alone_ : due_).emplace_back([this, &dialogue] {
    begin_(dialogue, draw_breaks(dialogue));
  });
}

// The first break comes when the data have been written, and the second anywhere after it.
std::vector<size_t> Tour::draw_breaks(const Dialogue& dialogue) {
  const std::vector<DialogueStep>& steps = dialogue.steps;
  if (dialogue.needs_calm || dialogue.is_alone || !std::ranges::all_of(steps, data_command_in))
    return {};
  size_t first = 1;
  while (first + 2 < steps.size() && !data_command_in(steps[first])->has(state::flag_readonly))
    ++first;
  if (first + 1 >= steps.size()) return {};
  return {first, first + 1 + random_.below(steps.size() - first - 1)};
}

void Tour::take_break(std::function<void()> resume) {
  resting_.push_back(std::move(resume));
  simulation_.after({}, [this] { leave_place(); });
}

bool Tour::note_end(const Dialogue& dialogue, Ending ending) {
  const int64_t attempts = ++attempts_[dialogue.name];
  if (ending != Ending::complete && attempts < tour_attempts_max) {
    // It may have been too slow among the others.
    simulation_.after(milliseconds(300 * attempts * attempts), [this, &dialogue] {
      alone_.emplace_front([this, &dialogue] { begin_(dialogue, {}); });
      leave_place();
    });
    return true;
  }
  simulation_.after({}, [this] { leave_place(); });
  return ending == Ending::complete || plan_.governor;
}

void Tour::leave_place() {
  --running_;
  go_on();
}

void Tour::go_on() {
  const auto begin_first = [this](std::deque<Action>& queue) {
    const Action action = std::move(queue.front());
    queue.pop_front();
    ++running_;
    action();
  };
  while (!due_.empty() && running_ < tourists_at_once) begin_first(due_);
  if (running_ > 0) return;
  if (!resting_.empty()) return restart_nodes();
  if (!alone_.empty()) begin_first(alone_);
}

void Tour::restart_nodes() {
  ++running_;
  ask_nodes("SAVE", 0, [this] {
    for (const NodeId node : nodes_) simulation_.crash(node);
    simulation_.after(milliseconds(1), [this] {
      for (const NodeId node : nodes_) simulation_.start(node);
      ask_nodes("DBSIZE", 0, [this] { resume_when_in_touch(); });  // it needs every group
    });
  });
}

void Tour::resume_when_in_touch() {
  if (node_out_of_touch(simulation_, nodes_))
    return simulation_.after(milliseconds(25), [this] { resume_when_in_touch(); });
  due_.swap(resting_);
  leave_place();
}

void Tour::ask_nodes(const std::string& command, size_t first, const Action& then) {
  if (first == nodes_.size()) return then();
  const auto take = [this, command, first, then](const workload::Answer& answer) {
    const bool is_done = answer.value && !answer.value->is_error();
    simulation_.after(milliseconds(is_done ? 0 : 50), [this, command, first, then, is_done] {
      ask_nodes(command, first + (is_done ? 1 : 0), then);
    });
  };
  operators_[first].command({{}, {}, {command}, seconds(12), false}, take);
}

}  // namespace coterie::trial
