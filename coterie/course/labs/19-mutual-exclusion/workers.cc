// See workers.h.
#include "coterie/course/labs/19-mutual-exclusion/workers.h"

#include <map>
#include <utility>

#include "coterie/course/algorithms/exclusion/barrier.h"
#include "coterie/tools/picture/recorder/run_recorder.h"

namespace coterie::labs::critical_section {

namespace {

using exclusion::DoubleBarrier;
using Kind = exclusion::BarrierMessage::Kind;

constexpr int64_t patience_in_works = 40;  // no worker that lives takes so long
constexpr uint64_t waiting_colour = 2, working_colour = 3;

// As a counter it takes each arrival, a repeated one too, for that of one more worker.
class Member : public DoubleBarrier {
 public:
  Member(const exclusion::BarrierOptions& options, const Workers& workers)
      : DoubleBarrier(options), counts_to_(workers.counter ? workers.count : 0) {}

  void step(Input&& input, Now now, Effects& out) {
    auto* received = std::get_if<Received<Message>>(&input);
    if (counts_to_ > 0 && received != nullptr && received->message.kind == Kind::arrive &&
        received->message.generation > state().opened)
      received->from = NodeId(1 + arrivals_++ % counts_to_);
    DoubleBarrier::step(std::move(input), now, out);
  }

 private:
  uint64_t counts_to_, arrivals_ = 0;
};

struct Simulation {
  Simulation(const Workers& given, uint64_t round_count)
      : workers(given),
        rounds(round_count),
        world({given.seed, {sim::Delay::constant(given.delay)}}),
        random(given.seed) {
    exclusion::BarrierOptions options;
    for (uint64_t i = 1; i <= workers.count; ++i) options.members.emplace(i);
    options.retry_interval = workers.work;
    options.patience =
        workers.no_deadline ? seconds(1'000'000'000) : workers.work * patience_in_works;
    for (uint64_t i = 1; i <= workers.count + 1; ++i) {
      options.coordinator = NodeId(workers.own_barrier ? i : workers.count + 1);
      world.add(NodeId(i), [this, options](NodeId, Now) { return Member(options, workers); });
    }
    world.on_effects([this](NodeId node, const DoubleBarrier::Effects& effects) {
      result.told_broken += effects.broken ? 1 : 0;
      if (effects.passed) pass(node);
    });
  }

  void arrive(NodeId node, DoubleBarrier::Input input) {
    draw(node, "waits", waiting_colour);
    world.input(node, std::move(input));
  }
  void pass(NodeId node) {
    const uint64_t round = (world.machine(node).state().passed + 1) / 2;
    if (world.machine(node).inside()) {
      draw(node, "works", working_colour);
      const Duration work{
          static_cast<int64_t>(random.exponential(static_cast<double>(workers.work.ns)))};
      return world.after(
          work, [this, node, round] { done[round] += 1, arrive(node, exclusion::Leave{}); });
    }
    draw(node, "has left", 0);
    result.left_early += done[round] < workers.count ? 1 : 0;
    if (node == NodeId(1))
      result.round_ms.add((world.now() - std::exchange(round_began, world.now())).seconds() * 1e3);
    if (round < rounds) arrive(node, exclusion::Enter{});
  }
  void draw(NodeId node, const char* text, uint64_t colour) {
    if (diagram != nullptr)
      diagram->stands(world.now(), node, picture::Standing::Role::other, text, colour);
  }

  Workers workers;
  uint64_t rounds;
  sim::MessageSimulator<Member> world;
  Random random;
  picture::RunRecorder* diagram = nullptr;
  std::map<uint64_t, uint64_t> done;  // workers, by round
  Instant round_began;
  Rounds result;
};

}  // namespace

Rounds run_rounds(const Workers& workers, uint64_t rounds, bool one_dead) {
  Simulation simulation(workers, rounds);
  if (one_dead) simulation.world.crash(NodeId(workers.count));
  for (uint64_t i = 1; i <= workers.count; ++i) simulation.arrive(NodeId(i), exclusion::Enter{});
  simulation.world.run_for(workers.work * (patience_in_works * static_cast<int64_t>(rounds + 1)));
  return simulation.result;
}

picture::Run draw_round(Workers workers) {
  workers.count = 3;
  workers.work = milliseconds(40);
  workers.seed = 1;
  Simulation simulation(workers, 1);
  picture::RunRecorder recorder(4);
  recorder.name(NodeId(4), "barrier");
  simulation.diagram = &recorder;
  picture::record(simulation.world, recorder, [](const DoubleBarrier::Message& message) {
    return picture::MessageName{message.kind != Kind::arrive ? "PASS"
                                : message.generation == 1    ? "ENTER"
                                                             : "LEAVE"};
  });
  for (uint64_t i = 1; i <= workers.count; ++i) {
    recorder.name(NodeId(i), "worker " + std::to_string(i));
    simulation.arrive(NodeId(i), exclusion::Enter{});
    simulation.world.run_for(milliseconds(12));
  }
  const bool worked = simulation.world.run_until(
      [&] { return simulation.done[1] == workers.count; }, milliseconds(300));
  simulation.world.run_for(milliseconds(30));
  picture::Run run = recorder.finish(simulation.world.now());
  run.title =
      !worked ? "Each waits at a barrier of its own"
      : simulation.result.left_early > 0
          ? "An arrival is counted twice, and two leave while the third still works"
          : "A double barrier: all start when the last arrives, and leave when the slowest is done";
  return run;
}

}  // namespace coterie::labs::critical_section
