// See scatter.h.
#include "coterie/course/labs/02-scaling/scatter.h"

#include <cmath>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::scale {

// All parts together are the whole, to the last nanosecond.
Duration ScatterGather::part(size_t number) const {
  const auto n = static_cast<int64_t>(machines_), i = static_cast<int64_t>(number);
  return job_.work * i / n - job_.work * (i - 1) / n;
}

void ScatterGather::hand_over_next(Instant now) {
  if (next_ == 1) now = now + job_.alone;
  next_ += 1;
  if (next_ <= machines_) {
    handed_over_ = now + job_.handover;
  } else {
    handed_over_ = Instant::never();
    work(part(1), now);
  }
}

void ScatterGather::work(Duration part, Instant now) {
  took_ = part;
  if (job_.uneven) took_ = {std::llround(random_.exponential(static_cast<double>(part.ns)))};
  worked_ = now + took_;
}

void ScatterGather::have(Duration took, Effects& out) {
  results_ += 1;
  slowest_ = std::max(slowest_, took);
  if (results_ == machines_) out.slowest = slowest_;
}

void ScatterGather::step(Input&& input, Now now, Effects& out) {
  if (std::holds_alternative<Begin>(input)) {
    next_ = 1, results_ = 0, slowest_ = {};
    hand_over_next(now.monotonic);
  } else if (const auto* received = std::get_if<Received<Message>>(&input)) {
    const Message& message = received->message;
    if (message.kind == Message::Kind::result) return have(message.time, out);
    work(message.time, now.monotonic);
  }
  // Due at once may be more than one thing: a handover that costs nothing.
  while (handed_over_ <= now.monotonic) {
    out.messages.push_back({NodeId(next_), {Message::Kind::part, part(next_)}});
    hand_over_next(now.monotonic);
  }
  if (worked_ <= now.monotonic) {
    worked_ = Instant::never();
    if (self_ == NodeId(1)) return have(took_, out);
    out.messages.push_back({NodeId(1), {Message::Kind::result, took_}});
  }
}

namespace {

// Parts and results are small: the way itself takes no time that counts here.
constexpr Duration way = {};

}  // namespace

Finished do_job(const Job& job, size_t machines, uint64_t runs, uint64_t seed) {
  sim::MessageSimulator<ScatterGather> simulator({seed, {sim::Delay::constant(way)}});
  lab::add_nodes(simulator, machines, [&](NodeId self, Now) {
    return ScatterGather(self, machines, job, mix_seed(seed, self.value));
  });
  std::optional<Duration> slowest;
  simulator.on_effects([&](NodeId, const ScatterGather::Effects& out) {
    if (out.slowest) slowest = out.slowest;
  });
  Finished shared;
  const double mean_s = job.work.seconds() / static_cast<double>(machines);
  for (uint64_t run = 0; run < runs; ++run) {
    const Instant begun = simulator.now();
    slowest.reset();
    simulator.input(NodeId(1), ScatterGather::Begin{});
    while (!slowest) COTERIE_ASSERT(simulator.step());
    shared.seconds.add((simulator.now() - begun).seconds());
    shared.slowest.add(slowest->seconds() / mean_s);
  }
  return shared;
}

// The last part to be handed out and the first machine's own begin together, the others earlier by
// one handover each. After that moment the job takes longer than u unless each part, with its lead,
// is done by then.
double expected_s(const Job& job, size_t machines) {
  const auto n = static_cast<double>(machines);
  const double mean_s = job.work.seconds() / n, handover_s = job.handover.seconds();
  const double handing_s = job.alone.seconds() + (n - 1) * handover_s;
  if (!job.uneven) return handing_s + mean_s;
  const double lead = portable_exp(-handover_s / mean_s);
  const auto later_than = [&](double u) {  // u in mean parts
    double undone = portable_exp(-u), all = 1 - undone;
    for (size_t other = 2; other <= machines && undone > 1e-17; ++other) {
      all *= 1 - undone;
      undone *= lead;
    }
    return 1 - all;
  };
  // Simpson's rule; beyond the end less than 1e-15 is left.
  const int steps = 2 * static_cast<int>(4 * (portable_log(n) + 35));
  const double end = portable_log(n) + 35, step = end / steps;
  double sum = later_than(0) + later_than(end);
  for (int i = 1; i < steps; ++i) sum += (i % 2 == 1 ? 4 : 2) * later_than(i * step);
  return handing_s + mean_s * sum * step / 3;
}

lab::Story draw_sharing(const Job& job, size_t machines, uint64_t seed) {
  // Here the way is seen, a fifth of a handover long.
  sim::MessageSimulator<ScatterGather> simulator({seed, {sim::Delay::constant(job.handover / 5)}});
  picture::RunRecorder story(machines);
  picture::record(simulator, story, [](const ScatterGather::Message& message) {
    // Who works when is the picture; the messages stay in the background.
    return picture::MessageName{
        message.kind == ScatterGather::Message::Kind::part ? "part" : "result", "", true};
  });
  lab::add_nodes(simulator, machines, [&](NodeId self, Now) {
    return ScatterGather(self, machines, job, mix_seed(seed, self.value));
  });
  constexpr auto role = picture::Standing::Role::other;
  lab::Story drawn;
  const auto tell = [&](NodeId node, std::string text) {
    drawn.events.push_back(
        {(simulator.now() - Instant{}).seconds(), static_cast<uint32_t>(node.value), text});
  };
  bool done = false;
  size_t finished = 0;
  Instant before;  // when the last but one was done
  std::vector<bool> works(machines + 1);
  simulator.on_effects([&](NodeId id, const ScatterGather::Effects& out) {
    const bool worked = works[id.value];
    works[id.value] = simulator.machine(id).working();
    if (!worked && works[id.value]) {
      story.stands(simulator.now(), id, role, "works", 1);
      if (id == NodeId(1))
        tell(id, fmt::format("has handed out the last part; {} of {} machines are done already",
                             finished, machines));
    } else if (worked && !works[id.value]) {
      story.rests(simulator.now(), id);
      finished += 1;
      if (finished == machines)
        tell(id, fmt::format("is done at last; the others have waited for it, {:.3f} s",
                             (simulator.now() - before).seconds()));
      before = simulator.now();
    }
    done |= out.slowest.has_value();
  });
  story.stands(simulator.now(), NodeId(1), role, "hands out", 2);
  simulator.input(NodeId(1), ScatterGather::Begin{});
  while (!done) COTERIE_ASSERT(simulator.step());
  story.note(simulator.now(), NodeId(1), "all results are in");
  // Room for the note
  drawn.run = story.finish(simulator.now() + (simulator.now() - Instant{}) / 8);
  drawn.run.title = fmt::format("{} machines share a job, and all wait for the slowest", machines);
  return drawn;
}

}  // namespace coterie::labs::scale
