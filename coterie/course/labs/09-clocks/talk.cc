// See talk.h.
#include "coterie/course/labs/09-clocks/talk.h"

#include "coterie/base/assert.h"
#include "coterie/base/random.h"
#include "coterie/course/algorithms/clock/happened_before.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/09-clocks/course.h"
#include "coterie/course/labs/09-clocks/site.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::order {

using clock::Order;

namespace {

std::vector<Site::Happened> happenings(const Talk& talk, uint64_t seed) {
  sim::MessageSimulator<Site> simulator({seed, {sim::Delay::exponential({}, talk.way)}});
  std::vector<Site::Happened> all;
  simulator.on_effects([&](NodeId, const Site::Effects& out) {
    all.insert(all.end(), out.happened.begin(), out.happened.end());
  });
  Random random(mix_seed(seed, 0));
  for (uint64_t id = 1; id <= talk.sites; ++id) {
    const NodeId site(id);
    simulator.add(site, [&](NodeId self, Now) { return Site({self, talk.sites, talk.wall_only}); });
    const auto behind = static_cast<int64_t>(id - 1);
    simulator.step_wall_clock(
        site, Duration{} - talk.skew * behind / static_cast<int64_t>(talk.sites - 1));
    Instant when;
    for (uint64_t event = 0; event < talk.events; ++event) {
      when = when +
             Duration{static_cast<int64_t>(random.exponential(static_cast<double>(talk.way.ns)))};
      const bool speaks = random.chance(talk.messages);
      const NodeId to(1 + (id + random.below(talk.sites - 1)) % talk.sites);
      simulator.at(when, [&simulator, site, speaks, to] {
        simulator.input(site, speaks ? Site::Input{Site::Say{to}} : Site::Input{Site::Think{}});
      });
    }
  }
  lab::run_until_idle(simulator);
  return all;
}

}  // namespace

void Opinions::add(const Opinions& other) {
  pairs += other.pairs;
  concurrent += other.concurrent;
  not_itself += other.not_itself;
  for (const auto clock :
       {&Opinions::wall, &Opinions::lamport, &Opinions::hybrid, &Opinions::vector}) {
    (this->*clock).reversed += (other.*clock).reversed;
    (this->*clock).invented += (other.*clock).invented;
  }
}

Opinions ask_clocks(const Talk& talk, uint64_t seed) {
  const std::vector<Site::Happened> all = happenings(talk, seed);
  std::vector<clock::Event> events;
  events.reserve(all.size());
  for (const Site::Happened& one : all) events.push_back(one.event);
  const Result<clock::HappenedBefore> run = clock::HappenedBefore::of(std::move(events));
  COTERIE_ASSERT(run);

  const auto by_vector = [&](size_t a, size_t b) {
    const clock::VersionVector &one = all[a].stamps.vector, &other = all[b].stamps.vector;
    return talk.course_compare ? course_compare(one, other, talk.sites) : one.compare(other);
  };
  Opinions opinions;
  for (size_t b = 0; b < all.size(); ++b) {
    opinions.not_itself += by_vector(b, b) != Order::equal ? 1 : 0;
    for (size_t a = 0; a < b; ++a) {
      // Events are in the order of virtual time, so that it can only be `a` that came before.
      const bool ordered = run->before(a, b);
      const Stamps &one = all[a].stamps, &other = all[b].stamps;
      opinions.pairs += 1;
      opinions.concurrent += ordered ? 0 : 1;
      const auto count = [ordered](Opinion& opinion, bool later, bool differ) {
        if (ordered)
          opinion.reversed += later ? 0 : 1;
        else
          opinion.invented += differ ? 1 : 0;
      };
      count(opinions.wall, one.wall < other.wall, one.wall != other.wall);
      count(opinions.lamport, one.lamport.time < other.lamport.time,
            one.lamport.time != other.lamport.time);
      count(opinions.hybrid, one.hybrid < other.hybrid, one.hybrid != other.hybrid);
      const Order order = by_vector(a, b);
      count(opinions.vector, order == Order::before, order != Order::concurrent);
    }
  }
  return opinions;
}

}  // namespace coterie::labs::order
