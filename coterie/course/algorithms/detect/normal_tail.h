// Tail probabilities of the normal distribution, the same bits everywhere, as far out as one likes.
#pragma once

namespace coterie::detect {

// The natural logarithm of the probability that a standard normal value is above z. Off by less
// than 1e-13, or for large z by less than 1e-15 of its value.
double log_normal_tail(double z);

// The z above which a standard normal value lies with probability exp(log_probability): the
// inverse, by bisection. REQUIRES: log_probability < 0.
double normal_tail_point(double log_probability);

}  // namespace coterie::detect
