// See account.h.
#include "coterie/course/labs/09-clocks/account.h"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/09-clocks/site.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::order {

namespace {

constexpr NodeId new_york{1}, london{2}, tokyo{3};
constexpr Duration opening = milliseconds(500);  // before New York's change, which is at 10:00:00
constexpr WallTime ten_o_clock{1'697'364'000'000};  // of 15 October 2023

sim::MessageSimulatorOptions options_of(const Deletion& deletion) {
  sim::MessageSimulatorOptions options{.path = {sim::Delay::constant(deletion.way)}};
  options.clock.start = {ten_o_clock.ms - opening.ms()};
  return options;
}

void play(const Deletion& deletion, sim::MessageSimulator<Site>& simulator) {
  lab::add_nodes(simulator, 3, [&](NodeId self, Now) {
    return Site({self, 3, deletion.wall_only});
  });
  simulator.step_wall_clock(london, Duration{} - deletion.skew);
  simulator.run_for(opening);
  simulator.input(new_york, Site::Write{"changed"});
  simulator.run_for(deletion.later);
  simulator.input(london, Site::Write{"deleted"});
  simulator.run_for(deletion.way + opening);
}

std::string clock_text(WallTime time) {
  const int64_t ms = time.ms % 86'400'000;
  return fmt::format("{:02}:{:02}:{:02}.{:03}", ms / 3'600'000, ms / 60'000 % 60, ms / 1000 % 60,
                     ms % 1000);
}

}  // namespace

uint64_t Remains::alive(const std::array<std::string, 3>& sites) {
  return static_cast<uint64_t>(std::count(sites.begin(), sites.end(), "changed"));
}

Remains delete_account(const Deletion& deletion) {
  sim::MessageSimulator<Site> simulator(options_of(deletion));
  play(deletion, simulator);
  Remains remains;
  for (size_t i = 0; i < 3; ++i) {
    const Account& account = simulator.machine(NodeId(i + 1)).account();
    remains.by_wall[i] = account.by_wall.value();
    remains.by_lamport[i] = account.by_lamport.value;
    remains.by_hybrid[i] = account.by_hybrid.value;
    remains.versions[i] = fmt::to_string(fmt::join(account.versions.values(), " | "));
  }
  return remains;
}

lab::Story tell_deletion(const Deletion& deletion) {
  sim::MessageSimulator<Site> simulator(options_of(deletion));
  picture::RunRecorder story(3);
  lab::Story told;
  picture::record(simulator, story, [](const Site::Message& message) {
    const std::string what = message.stamps.lamport.node == london ? "deleted" : "changed";
    return picture::MessageName{what, what + " " + clock_text(message.stamps.wall)};
  });
  const std::array<std::string, 4> names = {"", "New York", "London", "Tokyo"};
  const auto tell = [&](NodeId site, const std::string& text) {
    told.events.push_back({(simulator.now() - Instant{}).seconds(), 0, names[site.value] + text});
  };
  std::array<std::string, 4> held;  // by wall time
  WallTime deleted_at;              // by London's clock
  simulator.on_effects([&](NodeId site, const Site::Effects& out) {
    const Account& account = simulator.machine(site).account();
    const std::string& value = account.by_wall.value();
    if (held[site.value] != value)
      story.stands(simulator.now(), site, picture::Standing::Role::other, "account " + value,
                   value == "changed" ? 1 : 2);
    held[site.value] = value;
    const Stamps& stamps = out.happened.front().stamps;
    if (site == london && !out.messages.empty()) deleted_at = stamps.wall;
    if (!out.messages.empty())
      tell(site, fmt::format(" {} the account at {} by its clock",
                             site == new_york ? "changes" : "deletes", clock_text(stamps.wall)));
    if (account.by_hybrid.value == "deleted" && value == "changed") {
      tell(site, " keeps it: the change has the later wall time");
      story.note(simulator.now(), site, clock_text(deleted_at) + " is earlier: ignored");
    }
  });
  play(deletion, simulator);
  simulator.run_for(opening);
  for (const NodeId site : {new_york, london, tokyo}) story.name(site, names[site.value]);
  story.run().clocks = {{static_cast<uint32_t>(london.value), 0, -deletion.skew.ns, false}};
  story.run().title =
      deletion.skew > deletion.later
          ? "The account that rises from the dead: its deletion has the earlier timestamp."
          : "The account is deleted, and stays deleted.";
  told.run = story.finish(simulator.now());
  return told;
}

// Both write in whole milliseconds, as fine as a wall clock tells time here. In each of them New
// York has written with the same probability, so the age of its last write has no memory.
lab::Share lost_writes(double writes_per_s, Duration skew, uint64_t writes, uint64_t seed) {
  Random random(seed);
  lab::Share lost;
  for (uint64_t write = 0; write < writes; ++write) {
    const auto age_ms = static_cast<int64_t>(random.exponential(1000 / writes_per_s));
    crdt::LwwRegister<uint64_t> there, here;
    there.set(new_york, {ten_o_clock.ms - age_ms}, 1);
    here.set(london, {ten_o_clock.ms - skew.ms()}, 2);
    here.merge(there);
    lost.add(here.value() != 2);
  }
  return lost;
}

double expected_lost_writes(double writes_per_s, Duration skew) {
  return 1 - portable_exp(-writes_per_s * skew.seconds());
}

}  // namespace coterie::labs::order
