// See identifiers.h.
#include "coterie/course/labs/30-names/identifiers.h"

#include <set>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/naming/snowflake.h"

namespace coterie::labs::discovery {

std::vector<double> first_collisions(int bits, bool cloned, uint64_t runs, uint64_t seed) {
  Random seeds(seed);
  std::vector<bool> taken(size_t{1} << bits);
  std::vector<size_t> drawn;
  std::vector<double> firsts(runs);
  for (double& first : firsts) {
    const Random image = seeds.fork();
    Random machines[] = {image, cloned ? image : seeds.fork()};
    for (;;) {
      const auto id = static_cast<size_t>(machines[drawn.size() % 2].next() >> (64 - bits));
      drawn.push_back(id);
      if (taken[id]) break;
      taken[id] = true;
    }
    first = static_cast<double>(drawn.size());
    for (const size_t id : drawn) taken[id] = false;
    drawn.clear();
  }
  return firsts;
}

SnowflakeCounts observe_snowflakes(const SnowflakeSetup& setup) {
  using naming::Snowflake;
  Snowflake first(1), second(setup.same_worker ? 1 : 2);
  SnowflakeCounts counts;
  std::set<uint64_t> seen;
  const auto ask = [&](Snowflake& generator, WallTime clock) {
    const Result<uint64_t> id = generator.next(clock);
    if (!id) counts.refused += 1;
    if (id && !seen.insert(*id).second) counts.duplicates += 1;
  };
  const int64_t steps_at = setup.clock_step_ms + 100;
  for (int64_t ms = 0; ms < 2 * steps_at; ++ms) {
    const WallTime right{Snowflake::epoch.ms + ms};
    const WallTime stepped{right.ms - (ms >= steps_at ? setup.clock_step_ms : 0)};
    if (setup.trusts_clock && stepped < first.used_until()) first = Snowflake(1);
    ask(first, stepped);
    ask(second, right);
  }
  return counts;
}

}  // namespace coterie::labs::discovery
