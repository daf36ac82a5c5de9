// See calls.h.
#include "coterie/course/labs/08-lost-update/calls.h"

#include "coterie/base/assert.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/08-lost-update/host.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::lost {

namespace {

constexpr NodeId server{2};

Host::View view_for(OnSilence what) {
  // Whoever asks again claims that it does no harm; with a number that is true.
  if (what == OnSilence::give_up) return {Way::increment, guard::Repeat::unsafe};
  return {what == OnSilence::numbered ? Way::numbered : Way::increment, guard::Repeat::safe};
}

}  // namespace

Calls call_store(double loss, OnSilence what, uint64_t views, uint64_t seed, bool answers_arrive) {
  sim::MessageSimulator<Host> simulator({seed, {sim::Delay::constant(milliseconds(1)), loss}});
  lab::add_nodes(simulator, 2, [&](NodeId self, Now now) {
    HostOptions options{.self = self, .seed = seed};
    options.policy.attempts = 1'000'000;  // as many as it takes
    options.policy.attempt_timeout = milliseconds(10);
    return Host(options, now);
  });
  if (answers_arrive) simulator.set_path(store_id, server, {sim::Delay::constant(milliseconds(1))});
  std::optional<guard::Outcome> outcome;
  simulator.on_effects([&](NodeId, const Host::Effects& out) {
    if (!out.done.empty()) outcome = out.done.front().outcome;
  });
  Calls calls;
  calls.views = views;
  int64_t before = 0;
  for (uint64_t view = 0; view < views; ++view) {
    outcome.reset();
    simulator.input(server, view_for(what));
    while (!outcome) COTERIE_ASSERT(simulator.step());
    const int64_t count = simulator.machine(store_id).count();
    calls.per_view.add(static_cast<double>(count - before));
    const bool failed = *outcome != guard::Outcome::done;
    calls.failed.add(failed);
    if (failed) calls.done_after_all.add(count > before);
    before = count;
  }
  calls.counted = static_cast<uint64_t>(before);
  return calls;
}

double expected_failures(double loss) { return 1 - (1 - loss) * (1 - loss); }

double expected_done_after_all(double loss) { return (1 - loss) * loss / expected_failures(loss); }

}  // namespace coterie::labs::lost
