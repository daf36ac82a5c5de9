// Waiting times of three queueing systems that can do the same work for customers who come at
// random: four machines with a queue each, four with one queue, and one that is four times as fast.
//
// No clocks are needed. In each step either somebody comes, or one of the machines, picked at
// random, gets a customer done if it has any: all times are exponential, so the chain of "how many
// are there" has no memory, and its steps are alike in mean length (uniformization, Jensen 1953).
// All three systems take the same steps.
#pragma once

#include <cstddef>
#include <cstdint>

namespace coterie::labs::scale {

inline constexpr size_t shop_machines = 4;

// Mean times from coming to leaving, in services of one ordinary machine.
struct Shops {
  double separate = 0;  // each customer picks one of four queues at random, and stays in it
  double common = 0;    // one queue for four machines
  double fast = 0;      // one queue, one machine, four times as fast
  double wasted = 0;    // with separate queues: the share of time in which some machine has nothing
                        // to do while somebody waits at another
};

// `load` is how busy the machines are. REQUIRES: 0 < load < 1, steps > 0
Shops observe_shops(double load, uint64_t steps, uint64_t seed);
Shops expect_shops(double load);

// Standard errors of what observe_shops() finds. A queue remembers, for about 1 / (1 - load)^2
// customers, so they are far larger than those of as many independent customers, and a sample that
// is no longer than that would not know it. They are therefore taken from the chain itself: Whitt,
// "Asymptotic formulas for Markov processes with applications to simulation", 1992. Of
// `wasted` it is a bound, some times too large: 2 p (1 - p) / the chain's spectral gap.
Shops errors_of_shops(double load, uint64_t steps);

// That a customer has to wait, with `servers` machines and one queue (Erlang 1917).
double erlang_c(size_t servers, double load);

}  // namespace coterie::labs::scale
