// The first minute of the incident: East is cut off, its application writes on for a while, the
// network returns, and the application writes to whichever site is the primary by then.
//
// GitHub, "October 21 post-incident analysis", 2018. README.md says which numbers are from there
// and which are assumed.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/course/labs/31-incident/databases.h"

namespace coterie::labs::outage_2018 {

// The application is simulated for so long before the partition, and after it.
inline constexpr Duration lead_in = seconds(2), aftermath = seconds(7);

// How often a client outside East tries whether the database is back.
inline Duration probe_interval(Duration timeout) { return timeout / 50; }

struct Script {
  Duration partition = {};
  Duration writes_on = {};             // how long into the partition the application still has work
  double rate = 0;                     // writes a second; they arrive at random
  Duration batch = milliseconds(100);  // those of so much time travel as one log entry
};

struct Replay {
  // Confirmed writes that one site alone has, at the same times in every replay of a script.
  struct Moment {
    double at_s = 0;  // since the partition began
    uint64_t only_east = 0, only_west = 0;
  };
  std::vector<Moment> moments;
  uint64_t missing = 0;                // confirmed, and not at the primary in the end
  Duration away;                       // until a client outside East has a write confirmed
  Duration write_before, write_after;  // as the application sees one
};

Replay replay(const Deployment& deployment, const Script& script);
picture::Run draw_replay(const Deployment& deployment, const Script& script);

}  // namespace coterie::labs::outage_2018
