// See diagram.h.
#include "coterie/course/labs/07-batching/diagram.h"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/course/lab_runner/simulation.h"

namespace coterie::labs::batch {

namespace {

constexpr uint64_t requests = 22;
constexpr size_t full = 8;
constexpr double in_a_batch = 4;  // requests that come in the time of one, at most
constexpr double lingers = 1.5;   // batches

int64_t ns(double seconds) { return std::llround(seconds * 1e9); }

// A server's lane: the time in which it waits though somebody is there, and its work.
void add_lane(picture::Run& run, uint32_t node, const std::vector<Batch>& batches) {
  using Role = picture::Standing::Role;
  double free_s = 0, latency_s = 0;
  uint64_t answered = 0;
  for (const Batch& batch : batches) {
    const size_t size = batch.came_s.size();
    const double waits_s = std::max(free_s, batch.came_s.front());
    if (batch.begins_s > waits_s)
      run.standings.push_back(
          {node, {ns(waits_s), ns(batch.begins_s)}, Role::other, 2, 0, "waits"});
    run.standings.push_back({node,
                             {ns(batch.begins_s), ns(batch.ends_s)},
                             Role::other,
                             1,
                             0,
                             fmt::format("writes {}", size)});
    free_s = batch.ends_s;
    for (size_t i = 0; i < size; ++i) latency_s += batch.latency_s(i);
    answered += size;
  }
  std::string text =
      fmt::format("{:.1f} ms on average", 1e3 * latency_s / static_cast<double>(answered));
  if (answered < requests) text = fmt::format("{} wait for ever", requests - answered);
  run.marks.push_back({node, picture::Mark::Kind::note, ns(free_s), std::move(text)});
}

}  // namespace

picture::Run tell_batches(const Cost& cost, double real_rate, uint64_t seed) {
  constexpr uint32_t door = 1;
  const double rate = std::min(real_rate, std::round(in_a_batch / cost.batch_s));
  picture::Run run;
  run.title = fmt::format("The same {} requests arrive at three servers{}", requests,
                          rate < real_rate ? ", in slow motion" : "");
  run.nodes = {{door, "requests"},
               {2, "natural"},
               {3, "lingering"},
               {4, fmt::format("batches of {}", full)}};
  const std::vector<Batch> natural = batches_of({}, cost, rate, requests, seed);
  add_lane(run, 2, natural);
  add_lane(run, 3,
           batches_of({Plan::Policy::lingering, requests, lingers * cost.batch_s}, cost, rate,
                      requests, seed));
  add_lane(run, 4, batches_of({Plan::Policy::fixed, full}, cost, rate, requests, seed));
  // Nobody waits for ever at the first: all requests are there.
  uint64_t request = 0;
  for (const Batch& batch : natural) {
    for (const double came_s : batch.came_s) {
      request += 1;
      const picture::Span at{ns(came_s), ns(came_s)};
      for (uint32_t node = door + 1; node <= run.nodes.size(); ++node)
        lab::add_message(run, door, node, at, "request", std::to_string(request)).routine = true;
    }
  }
  for (const picture::Standing& one : run.standings)
    run.span.end_ns = std::max(run.span.end_ns, one.span.end_ns);
  run.span.end_ns += run.span.end_ns / 6;  // room for the notes
  return run;
}

}  // namespace coterie::labs::batch
