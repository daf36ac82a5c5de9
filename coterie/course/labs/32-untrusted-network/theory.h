// Formulas for tokens and floods. The experiments use none of them.
//
// A token is renewed when half of its lifetime is over, so at a random moment what is left of it is
// uniform between a half and the whole.
#pragma once

#include <algorithm>

namespace coterie::labs::untrusted {

// Both count in lifetimes from the moment at which renewals end.
inline constexpr double expected_token_rest = 0.75;
inline double expect_token_valid(double after) { return std::clamp(2 * (1 - after), 0.0, 1.0); }

// Requests that come at random all have the same chance, whoever sends them (Wolff, "Poisson
// Arrivals See Time Averages", 1982).
inline double expect_served(double capacity, double offered) {
  return std::min(1.0, capacity / offered);
}

}  // namespace coterie::labs::untrusted
