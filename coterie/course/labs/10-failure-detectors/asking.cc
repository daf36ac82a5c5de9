// See asking.h.
#include "coterie/course/labs/10-failure-detectors/asking.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/10-failure-detectors/time_text.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs {

namespace {

constexpr NodeId client{1}, server{2};

double cube(double x) { return x <= 0 ? 0 : x * x * x; }

struct Cause {
  std::string name;
  bool dead = false;
  sim::Path there, back;
  Duration work;
};

// None of them can know how long a client will wait, and it would change nothing if it did: there
// is always something that takes a little longer.
std::vector<Cause> causes(Duration patience) {
  const sim::Path usual{sim::Delay::constant(milliseconds(50))};
  const sim::Path slow{sim::Delay::constant(patience + seconds(1))};
  const sim::Path lossy{sim::Delay::constant(milliseconds(50)), 1};
  const Duration work = milliseconds(10);
  return {{"it has crashed", true, usual, usual, work},
          {"the network is slow", false, usual, slow, work},
          {"it is overloaded", false, usual, usual, patience + seconds(2)},
          {"the question was lost", false, lossy, usual, work}};
}

}  // namespace

void Asker::step(Input&& input, Now now, Effects& out) {
  if (const auto* ask = std::get_if<Ask>(&input)) {
    out.messages.push_back({ask->whom, {}});
    patient_until_ = now.monotonic + ask->patience;
  } else if (const auto* received = std::get_if<Received<Message>>(&input)) {
    if (received->message.answer) {
      out.seen.push_back(Saw::answer);
      patient_until_ = Instant::never();
    } else {
      asked_by_ = received->from;
      answer_at_ = now.monotonic + (always_ ? work_ : Duration{random_.between(0, work_.ns)});
    }
  }
  if (answer_at_ <= now.monotonic) {
    out.messages.push_back({asked_by_, {true}});
    answer_at_ = Instant::never();
  }
  if (patient_until_ <= now.monotonic) {
    out.seen.push_back(Saw::nothing);
    patient_until_ = Instant::never();
  }
}

lab::Share taken_for_dead(const Bounds& bounds, Duration patience, uint64_t questions,
                          uint64_t seed) {
  sim::MessageSimulator<Asker> simulator({seed, {sim::Delay::uniform({}, bounds.way)}});
  lab::add_nodes(simulator, 2,
                 [&](NodeId, Now) { return Asker(bounds.work, false, mix_seed(seed, 1)); });
  lab::Share share;
  simulator.on_effects([&](NodeId, const Asker::Effects& out) {
    for (const Asker::Saw saw : out.seen) share.hits += saw == Asker::Saw::nothing ? 1 : 0;
  });
  for (; share.count < questions; ++share.count) {
    simulator.input(client, Asker::Ask{server, patience});
    simulator.run_for(bounds.round_trip() + nanoseconds(1));
  }
  return share;
}

// The volume of a box above a plane: that of the corner below it, with the parts cut off that stick
// out of the box (inclusion and exclusion).
double expected_taken_for_dead(const Bounds& bounds, Duration patience) {
  const double way = bounds.way.seconds(), work = bounds.work.seconds();
  const double wait = patience.seconds();
  const double below = cube(wait) - 2 * cube(wait - way) - cube(wait - work) +
                       cube(wait - 2 * way) + 2 * cube(wait - way - work) -
                       cube(wait - 2 * way - work);
  return 1 - below / (6 * way * way * work);
}

std::vector<Silence> four_silences(Duration patience) {
  std::vector<Silence> silences;
  for (const Cause& cause : causes(patience)) {
    sim::MessageSimulator<Asker> simulator({});
    lab::add_nodes(simulator, 2, [&](NodeId, Now) { return Asker(cause.work, true, 1); });
    simulator.set_path(client, server, cause.there);
    simulator.set_path(server, client, cause.back);
    Silence silence{cause.name, cause.dead, {}, {}};
    std::string* seen = &silence.before;
    const auto tell = [&](std::string_view what) {
      if (!seen->empty()) *seen += ", ";
      *seen += fmt::format("{} at {}", what, in_seconds(simulator.now() - Instant{}));
    };
    simulator.on_effects([&](NodeId node, const Asker::Effects& out) {
      if (node != client) return;
      if (!out.messages.empty()) tell("asked");
      for (const Asker::Saw saw : out.seen) tell(saw == Asker::Saw::answer ? "answer" : "gave up");
    });
    if (cause.dead) simulator.crash(server);
    simulator.input(client, Asker::Ask{server, patience});
    simulator.run_for(patience);
    seen = &silence.after;
    simulator.run_for(seconds(60));
    silences.push_back(std::move(silence));
  }
  return silences;
}

}  // namespace coterie::labs
