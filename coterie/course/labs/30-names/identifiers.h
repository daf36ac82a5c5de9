// Two machines make identifiers without talking to each other: at random, or as Snowflake does.
#pragma once

#include <cstdint>
#include <vector>

namespace coterie::labs::discovery {

// For each run, the number of the first identifier that has been there before. `cloned`: both
// machines began as one image, with its state of the random generator. REQUIRES: 1 <= bits <= 24
std::vector<double> first_collisions(int bits, bool cloned, uint64_t runs, uint64_t seed);

struct SnowflakeSetup {
  int64_t clock_step_ms = 0;  // by which the first machine's clock is set back, once
  bool same_worker = false;
  bool trusts_clock = false;  // a generator begins anew when its clock has gone back
};
struct SnowflakeCounts {
  uint64_t duplicates = 0;
  uint64_t refused = 0;
};
// Each machine is asked for one identifier a millisecond, from well before the step to well after.
SnowflakeCounts observe_snowflakes(const SnowflakeSetup& setup);

}  // namespace coterie::labs::discovery
