// See contest.h.
#include "coterie/course/labs/19-mutual-exclusion/contest.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/course/algorithms/exclusion/request_sets.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/picture/recorder/run_recorder.h"

namespace coterie::labs::critical_section {

namespace {

using exclusion::Algorithm;
using exclusion::Mutex;

constexpr Duration stay = milliseconds(15);  // inside
constexpr uint64_t waiting_colour = 2, inside_colour = 3;

// A Mutex that can be made to disregard the order in which messages were sent.
class Member : public Mutex {
 public:
  Member(const exclusion::MutexOptions& options, bool unordered, Now now)
      : Mutex(options, now), unordered_(unordered) {}

  void step(Input&& input, Now now, Effects& out) {
    auto* received = std::get_if<Received<Message>>(&input);
    if (received != nullptr && unordered_) received->message.number = ++arrived_[received->from];
    Mutex::step(std::move(input), now, out);
  }

 private:
  bool unordered_;
  std::map<NodeId, uint64_t> arrived_;
};

struct Simulation {
  Simulation(const Group& group, const sim::MessageSimulatorOptions& network) : world(network) {
    for (const exclusion::MutexOptions& options : group.machines)
      world.add(options.self,
                [&](NodeId, Now now) { return Member(options, group.unordered, now); });
    world.on_effects([this](NodeId node, const Mutex::Effects& effects) {
      if (effects.entered) enter(node);
    });
  }

  void ask(NodeId node, uint64_t entries) {
    entries_left[node] = entries;
    draw(node, "waits", waiting_colour);
    world.input(node, exclusion::Acquire{});
  }
  void enter(NodeId node) {
    overlaps += inside++ > 0 ? 1 : 0;
    sent_at_entry.push_back(world.sent());
    draw(node, "inside", inside_colour);
    world.after(stay, [this, node] { leave(node); });
  }
  void leave(NodeId node) {
    inside -= 1;
    if (diagram != nullptr) diagram->rests(world.now(), node);
    world.input(node, exclusion::Release{});
    if (const uint64_t left = entries_left.extract(node).mapped() - 1; left > 0) ask(node, left);
  }
  // Until all have had their entries, or nothing happens any more.
  void run() {
    while (!entries_left.empty() && world.step()) continue;
  }
  void draw(NodeId node, const char* text, uint64_t colour) {
    if (diagram != nullptr)
      diagram->stands(world.now(), node, picture::Standing::Role::other, text, colour);
  }

  sim::MessageSimulator<Member> world;
  picture::RunRecorder* diagram = nullptr;
  std::map<NodeId, uint64_t> entries_left;
  std::vector<uint64_t> sent_at_entry;
  uint64_t inside = 0, overlaps = 0;
};

// The first nodes ask for one entry each. The title says the situation, and what came of it.
picture::Run record_entries(Simulation& simulation, uint64_t wanting,
                            const std::string& situation) {
  picture::RunRecorder recorder(simulation.world.size());
  simulation.diagram = &recorder;
  picture::record(simulation.world, recorder, [](const Mutex::Message& message) {
    return picture::MessageName{kind_name(message.kind)};
  });
  for (uint64_t node = 1; node <= wanting; ++node) simulation.ask(NodeId(node), 1);
  simulation.run();
  std::string result =
      fmt::format("They enter in turn, at a cost of {} messages", simulation.world.sent());
  if (!simulation.entries_left.empty()) result = "They wait for ever";
  if (simulation.overlaps > 0) result = "More than one is inside";
  simulation.world.run_for(stay);
  picture::Run run = recorder.finish(simulation.world.now());
  run.title = fmt::format("{}. {}", situation, result);
  return run;
}

}  // namespace

const char* design_name(Design design) {
  static constexpr const char* names[] = {"Lamport", "Ricart-Agrawala", "Maekawa", "token ring",
                                          "lock server"};
  return names[static_cast<size_t>(design)];
}

Group::Group(Design chosen, uint64_t nodes, const LockMistakes& mistakes)
    : design(chosen), unordered(mistakes.unordered) {
  if (design == Design::maekawa) {
    for (std::vector<NodeId>& set : exclusion::request_sets(nodes)) {
      if (mistakes.small_sets) set.pop_back();
      machines.push_back(
          {mistakes.no_yield ? Algorithm::maekawa_basic : Algorithm::maekawa, set.front(), set});
    }
    return;
  }
  const std::vector<NodeId> all = lab::node_ids(design == Design::server ? nodes + 1 : nodes);
  for (const NodeId self : all) {
    exclusion::MutexOptions options{Algorithm::token_ring, self, all};
    if (design == Design::server) {
      options = {Algorithm::maekawa_basic, self, {all.back()}};
    } else if (design != Design::token_ring) {
      options.algorithm =
          design == Design::lamport ? Algorithm::lamport : Algorithm::ricart_agrawala;
      if (mistakes.old_list && self != all.back()) options.nodes.pop_back();
    } else if (mistakes.second_token && self == all[all.size() / 2]) {
      options.nodes = {self, self.next()};  // it takes itself for the first of the ring
    }
    machines.push_back(std::move(options));
  }
}

Contest run_contest(const Group& group, uint64_t wanting, uint64_t entries, uint64_t seed) {
  Simulation simulation(group, {seed, {sim::Delay::exponential(milliseconds(1), milliseconds(4))}});
  for (uint64_t node = 1; node <= wanting; ++node) simulation.ask(NodeId(node), entries);
  simulation.run();
  const std::vector<uint64_t>& sent = simulation.sent_at_entry;
  Contest contest{0, simulation.overlaps, simulation.entries_left.size()};
  if (group.design == Design::token_ring) {  // it never rests, so whole laps are counted
    const size_t counted = sent.size() - static_cast<size_t>(wanting);
    contest.messages = static_cast<double>(sent[counted] - sent[0]) / static_cast<double>(counted);
  } else {
    simulation.world.run_for(seconds(60));  // the last replies
    contest.messages = static_cast<double>(simulation.world.sent()) /
                       static_cast<double>(std::max<size_t>(sent.size(), 1));
  }
  return contest;
}

uint64_t count_indispensable(const Group& group) {
  uint64_t count = 0;
  for (uint64_t victim = 2; victim <= group.machines.size(); ++victim) {
    Simulation simulation(group, {});
    simulation.world.crash(NodeId(victim));
    simulation.world.run_for(seconds(1));
    simulation.ask(NodeId(1), 1);
    simulation.run();
    count += simulation.entries_left.size();
  }
  return count;
}

picture::Run draw_contest(Design design, const LockMistakes& mistakes) {
  const Group group(design, 3, mistakes);
  Simulation simulation(group, {.path = {sim::Delay::uniform(milliseconds(7), milliseconds(13))}});
  return record_entries(simulation, 3, fmt::format("Three ask at once ({})", design_name(design)));
}

picture::Run draw_split_votes(const LockMistakes& mistakes) {
  const NodeId first(1), second(2), voter_a(3), voter_b(4);
  Group group(Design::maekawa, 4, mistakes);
  group.machines[0].nodes = {voter_a, voter_b};
  group.machines[1].nodes = {voter_b, voter_a};
  if (mistakes.small_sets) {
    group.machines[0].nodes.pop_back();
    group.machines[1].nodes.pop_back();
  }
  Simulation simulation(group, {.path = {sim::Delay::constant(milliseconds(8))}});
  simulation.world.set_path(first, voter_b, {sim::Delay::constant(milliseconds(20))});
  simulation.world.set_path(second, voter_a, {sim::Delay::constant(milliseconds(32))});
  picture::Run run =
      record_entries(simulation, 2, "Two ask at once, and each gets one vote (Maekawa)");
  run.nodes = {{1, "node 1"}, {3, "voter A"}, {4, "voter B"}, {2, "node 2"}};
  return run;
}

}  // namespace coterie::labs::critical_section
