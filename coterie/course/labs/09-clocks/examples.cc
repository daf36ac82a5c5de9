// See examples.h.
#include "coterie/course/labs/09-clocks/examples.h"

#include <fmt/format.h>

#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/09-clocks/course.h"
#include "coterie/course/labs/09-clocks/site.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::order {

using clock::Order;

namespace {

constexpr NodeId new_york{1}, london{2}, tokyo{3};
constexpr uint64_t sites = 3;

template <class Stamp>
std::string first_of(const Stamp& a, const Stamp& b) {
  return a < b ? "1st" : b < a ? "2nd" : "neither";
}

std::string first_of(Order order) {
  return order == Order::before ? "1st" : order == Order::after ? "2nd" : order_name(order);
}

}  // namespace

lab::Table which_came_first(Duration skew, Duration way) {
  sim::MessageSimulator<Site> simulator({1, {sim::Delay::constant(way)}});
  lab::add_nodes(simulator, sites, [](NodeId self, Now) { return Site({self, sites}); });
  simulator.step_wall_clock(london, Duration{} - skew);
  const auto happens = [&](NodeId site, Site::Input input) {
    simulator.run_for(milliseconds(5));
    simulator.input(site, std::move(input));
    return simulator.machine(site).last();
  };
  lab::Table table{
      "Which of the two came first? London's clock is " + lab::spoken(skew) + " behind",
      {"", "in truth", "wall", "Lamport", "vector", "course"}};
  const auto add = [&](std::string what, std::string truth, const Stamps& a, const Stamps& b) {
    table.lines.push_back({std::move(what), std::move(truth), first_of(a.wall, b.wall),
                           fmt::format("{} ({}, {})", first_of(a.lamport.time, b.lamport.time),
                                       a.lamport.time, b.lamport.time),
                           first_of(a.vector.compare(b.vector)),
                           first_of(course_compare(a.vector, b.vector, sites))});
  };
  const Stamps written = happens(new_york, Site::Think{}), read = happens(new_york, Site::Think{});
  add("a value written, then read there", "1st", written, read);

  const Stamps sent = happens(new_york, Site::Say{london});
  simulator.run_for(way);
  const Stamps received = simulator.machine(london).last();
  add("a mail sent to London, received", "1st", sent, received);

  const Stamps here = happens(new_york, Site::Think{}), there = happens(tokyo, Site::Think{});
  add("a click in New York, one in Tokyo", "concurrent", here, there);
  add("a change, the same one again", "equal", sent, sent);
  return table;
}

}  // namespace coterie::labs::order
