// See stamps_story.h.
#include "coterie/course/labs/09-clocks/stamps_story.h"

#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/09-clocks/course.h"
#include "coterie/course/labs/09-clocks/site.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::order {

using clock::Order;

namespace {

constexpr NodeId a{1}, b{2}, c{3};
constexpr uint64_t sites = 3;
constexpr Duration way = milliseconds(120);

struct Seen {
  Instant at;
  NodeId site;
  Stamps stamps;
};

// What happens, and when: a few things each, and four messages.
std::vector<Seen> play(sim::MessageSimulator<Site>& simulator) {
  std::vector<Seen> seen;
  simulator.on_effects([&](NodeId site, const Site::Effects& out) {
    for (const Site::Happened& one : out.happened)
      seen.push_back({simulator.now(), site, one.stamps});
  });
  lab::add_nodes(simulator, sites, [](NodeId self, Now) { return Site({self, sites}); });
  struct Step {
    int64_t at_ms;
    NodeId site;
    NodeId to = {};  // 0: it concerns nobody else
  };
  const Step steps[] = {{60, a},  {60, c},  {200, a, b}, {260, c},    {460, b, c}, {460, a},
                        {460, c}, {660, a}, {660, b},    {860, b, a}, {860, c},    {790, a}};
  for (const Step& step : steps) {
    simulator.at(Instant{} + milliseconds(step.at_ms), [&simulator, step] {
      simulator.input(step.site,
                      step.to ? Site::Input{Site::Say{step.to}} : Site::Input{Site::Think{}});
    });
  }
  simulator.run_for(milliseconds(1'150));
  return seen;
}

}  // namespace

picture::Run tell_stamps(bool course_compare_them) {
  sim::MessageSimulator<Site> simulator({1, {sim::Delay::constant(way)}});
  // Quick, so that it is not drawn across what stands over its beginning.
  simulator.set_path(b, a, {sim::Delay::constant(way / 4)});
  picture::RunRecorder story(sites);
  picture::record(simulator, story,
                  [](const Site::Message&) { return picture::MessageName{"message"}; });
  const std::vector<Seen> seen = play(simulator);
  // X is what B says to C.
  const Seen* x = nullptr;
  for (const Seen& one : seen)
    if (one.site == b && x == nullptr && one.at >= Instant{} + milliseconds(460)) x = &one;
  const auto compare = [&](const Seen& one) {
    const clock::VersionVector &its = one.stamps.vector, &theirs = x->stamps.vector;
    return course_compare_them ? course_compare(its, theirs, sites) : its.compare(theirs);
  };
  std::vector<std::string> stands(sites + 1);
  for (const Seen& one : seen) {
    const clock::VersionVector& vector = one.stamps.vector;
    story.note(one.at, one.site,
               fmt::format("{}  [{} {} {}]", one.stamps.lamport.time, vector.counter(a),
                           vector.counter(b), vector.counter(c)));
    const Order order = compare(one);
    const std::string text = order == Order::before  ? "before X"
                             : order == Order::after ? "after X"
                             : order == Order::equal ? "X"
                                                     : "neither";
    std::string& last = stands[one.site.value];
    if (text == last) continue;
    // A lane begins as its first event is.
    const Instant from = last.empty() ? Instant{} : one.at;
    story.stands(from, one.site, picture::Standing::Role::other, text,
                 order == Order::concurrent ? 0 : static_cast<uint64_t>(order) + 1);
    last = text;
  }
  for (const NodeId site : {a, b, c})
    story.name(site, std::string(1, static_cast<char>('A' + site.value - 1)));
  picture::Run run = story.finish(simulator.now());
  run.title = fmt::format(
      "X has Lamport number {}. Events with lower numbers happened before it, or are unrelated to "
      "it: only the vectors say which.",
      x->stamps.lamport.time);
  return run;
}

}  // namespace coterie::labs::order
