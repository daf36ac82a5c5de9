// Who came first? New York and London share accounts. London's clock is two seconds behind, and
// nobody knows.
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "coterie/course/algorithms/clock/dotted_version.h"
#include "coterie/course/algorithms/clock/hybrid.h"
#include "coterie/course/algorithms/clock/lamport.h"
#include "coterie/course/algorithms/clock/marzullo.h"
#include "coterie/course/algorithms/clock/offset.h"
#include "coterie/course/algorithms/clock/vector.h"

using namespace coterie;
using namespace coterie::clock;

namespace {

constexpr NodeId new_york{1}, london{2};

// Of two writes the one with the later stamp counts.
template <class Stamp>
struct LastWriteWins {
  Stamp stamp{};
  std::string value;

  void write(Stamp when, std::string what) {
    if (when > stamp) stamp = when, value = std::move(what);
  }
};

std::string time_of_day(WallTime wall) {
  const int64_t second = wall.ms / 1'000;
  return fmt::format("{:02}:{:02}:{:02}.{:03}", second / 3'600, second / 60 % 60, second % 60,
                     wall.ms % 1'000);
}

void lamport_stamps() {
  fmt::print("Lamport clocks count: an effect has a higher number than its cause.\n");
  LamportClock here(new_york), there(london);
  const LamportStamp sent = here.tick();
  const LamportStamp received = there.receive(sent);
  fmt::print("  New York sends at {}, London receives at {}\n\n", sent.time, received.time);
}

void vector_clocks() {
  fmt::print("Vector clocks also notice when neither knew of the other: a conflict.\n");
  VectorClock here(new_york), there(london);
  const VersionVector draft = here.tick();
  there.receive(draft);
  const VersionVector one = here.tick(), other = there.tick();
  fmt::print("  draft {} against London's edit {}: {}\n", draft.text(), other.text(),
             order_name(draft.compare(other)));
  fmt::print("  New York's edit {} against London's {}: {}\n\n", one.text(), other.text(),
             order_name(one.compare(other)));
}

// New York changes the profile at 10:00:00. London sees the change and deletes the account half a
// second later, when its clock shows 09:59:58.500.
void deleted_account() {
  const WallTime changed{36'000'000}, deleted{35'998'500};

  fmt::print("London deletes an account after New York has changed it.\n");
  LastWriteWins<WallTime> by_wall_clock;
  by_wall_clock.write(changed, "alive");
  by_wall_clock.write(deleted, "deleted");
  fmt::print("  wall clock:   changed {}, deleted {} -> {}\n", time_of_day(changed),
             time_of_day(deleted), by_wall_clock.value);

  HybridClock here(seconds(5)), there(seconds(5));
  const HybridStamp change = here.tick(changed);
  const auto seen = there.receive(change, deleted);
  if (!seen) return fmt::print("{}\n", seen.error().message);
  const HybridStamp deletion = there.tick(deleted);
  LastWriteWins<HybridStamp> by_hybrid_clock;
  by_hybrid_clock.write(change, "alive");
  by_hybrid_clock.write(deletion, "deleted");
  fmt::print("  hybrid clock: changed {}+{}, deleted {}+{} -> {}\n\n", time_of_day(change.wall()),
             change.counter(), time_of_day(deletion.wall()), deletion.counter(),
             by_hybrid_clock.value);
}

void siblings() {
  fmt::print("And had London not seen the change, no clock could say who is right.\n");
  Siblings<std::string> here, there;
  here.update(new_york, {}, "created");
  there.sync(here);
  here.update(new_york, here.context(), "changed");
  there.update(london, there.context(), "deleted");
  here.sync(there);
  fmt::print("  a store with dotted versions keeps both:");
  for (const std::string& value : here.values()) fmt::print(" {}", value);
  fmt::print("\n");
}

// How far each server's clock is from London's, and how long question and answer are under way.
struct Server {
  Duration ahead, there, back;
};

void set_the_clock() {
  fmt::print("\nSo London asks three servers for the time. The last one is wrong.\n");
  std::vector<Interval> intervals;
  for (const Server& server : {Server{seconds(2), milliseconds(40), milliseconds(30)},
                               Server{seconds(2), milliseconds(5), milliseconds(9)},
                               Server{seconds(7), milliseconds(10), milliseconds(10)}}) {
    const Instant asked, arrived = asked + server.there;
    const Instant read = arrived + server.ahead;  // by the server's clock
    const auto estimate = estimate_offset({asked, read, read, arrived + server.back});
    if (!estimate) return fmt::print("{}\n", estimate.error().message);
    intervals.push_back({estimate->offset - estimate->error, estimate->offset + estimate->error});
    fmt::print("  {:.3f} s behind, give or take {:.3f} s\n", estimate->offset.seconds(),
               estimate->error.seconds());
  }
  const Agreement agreed = most_agree(intervals);
  fmt::print("  {} of 3 agree: {:.3f} to {:.3f} s behind\n", agreed.sources,
             agreed.interval.low.seconds(), agreed.interval.high.seconds());
}

}  // namespace

int main() {
  lamport_stamps();
  vector_clocks();
  deleted_account();
  siblings();
  set_the_clock();
}
