// The formulas against a sum over all sets of machines that may be down.
#include "coterie/course/labs/03-replication/theory.h"

#include <gtest/gtest.h>

namespace coterie::labs {
namespace {

// The sum of the probabilities of all states in which `holds`, which is given a machine's state by
// its bit: 1 is down.
template <class Holds>
double sum_of_states(double down, double common, size_t machines, Holds holds) {
  const double cause = common * down, alone = 1 - (1 - down) / (1 - cause);
  const size_t all_down = (size_t{1} << machines) - 1;
  double sum = holds(all_down) ? cause : 0;
  for (size_t state = 0; state <= all_down; ++state) {
    double chance = 1 - cause;
    for (size_t i = 0; i < machines; ++i) chance *= ((state >> i) & 1) != 0 ? alone : 1 - alone;
    if (holds(state)) sum += chance;
  }
  return sum;
}

TEST(ReplicationTheory, NeighboursInARing) {
  EXPECT_NEAR(no_neighbours_down(5, 1, 0.1), 0.59049, 1e-12);    // none may be down
  EXPECT_NEAR(no_neighbours_down(3, 3, 0.2), 1 - 0.008, 1e-12);  // any of the three
  // Of four in a ring two neighbours are down: four pairs, four threes and all.
  const double d = 0.3, u = 0.7;
  EXPECT_NEAR(no_neighbours_down(4, 2, d),
              1 - (4 * d * d * u * u + 4 * d * d * d * u + d * d * d * d), 1e-12);
}

TEST(ReplicationTheory, AMachineIsDownForItsShareWhateverTheCause) {
  for (const double common : {0.0, 0.1, 0.5, 1.0}) {
    EXPECT_NEAR(expect_placed(0.6, common, 10, 1).readable, 0.4, 1e-12) << common;
    EXPECT_NEAR(expect_too_few(0.001, common, 1, 1), 0.001, 1e-15) << common;
  }
}

TEST(ReplicationTheory, IsTheSumOverAllStates) {
  constexpr size_t machines = 8;
  for (const double common : {0.0, 0.05, 0.5}) {
    for (const double down : {0.1, 0.6}) {
      for (size_t copies = 1; copies <= 4; ++copies) {
        const size_t set = (size_t{1} << copies) - 1;
        const auto held_down = [&](size_t state, size_t first) {  // on `copies` neighbours
          size_t lost = 0;
          for (size_t i = 0; i < copies; ++i) lost += (state >> ((first + i) % machines)) & 1;
          return lost == copies;
        };
        const auto sum = [&](auto holds) { return sum_of_states(down, common, machines, holds); };
        const PlacedTheory theory = expect_placed(down, common, machines, copies);
        EXPECT_NEAR(theory.readable, sum([&](size_t state) { return (state & set) != set; }),
                    1e-12);
        const auto up = [&](size_t state) {
          return copies - static_cast<size_t>(__builtin_popcountll(state & set));
        };
        EXPECT_NEAR(theory.writable, sum([&](size_t state) { return 2 * up(state) > copies; }),
                    1e-12);
        EXPECT_NEAR(theory.scattered, sum([&](size_t state) {
                      return static_cast<size_t>(__builtin_popcountll(state)) < copies;
                    }),
                    1e-12);
        EXPECT_NEAR(theory.ringed, sum([&](size_t state) {
                      for (size_t i = 0; i < machines; ++i)
                        if (held_down(state, i)) return false;
                      return true;
                    }),
                    1e-12);
        EXPECT_NEAR(theory.grouped, sum([&](size_t state) {
                      for (size_t i = 0; i + copies <= machines; i += copies)
                        if (held_down(state, i)) return false;
                      return true;
                    }),
                    1e-12);
        EXPECT_NEAR(expect_too_few(down, common, copies, copies),
                    sum([&](size_t state) { return (state & set) != 0; }), 1e-12);
      }
    }
  }
}

}  // namespace
}  // namespace coterie::labs
