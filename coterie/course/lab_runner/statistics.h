// Means with their standard errors, shares and quantiles. Independent runs go into a Sample;
// successive values of a single run are not independent, and go through batch_means() first (batch
// means: Law and Kelton, "Simulation Modeling and Analysis", section 9.5.3).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace coterie::lab {

class Sample {
 public:
  void add(double value);
  uint64_t count() const { return count_; }
  double mean() const { return mean_; }
  double variance() const;        // unbiased; 0 for fewer than two
  double standard_error() const;  // of the mean; 0 for fewer than two
  double least() const { return least_; }
  double most() const { return most_; }

 private:
  uint64_t count_ = 0;
  double mean_ = 0, squares_ = 0;  // Welford 1962
  double least_ = 0, most_ = 0;
};

// What theory says of a random value.
struct Moments {
  double mean = 0, variance = 0;
};

// How often something was so.
struct Share {
  uint64_t hits = 0;
  uint64_t count = 0;

  void add(bool hit) { hits += hit ? 1 : 0, count += 1; }
  double share() const {
    return count == 0 ? 0 : static_cast<double>(hits) / static_cast<double>(count);
  }
  // Of a share that is truly `truth`: what is observed cannot hide that it was seen too rarely.
  double standard_error(double truth) const;
  // Fewer than 25 hits, or misses, are expected: too few for a bell shape.
  bool is_rare(double truth) const;
  // How far share() may be from `truth` by chance, but for 3 in 100,000 on either side; from the
  // binomial distribution. REQUIRES: is_rare(truth)
  double rare_tolerance(double truth) const;
};

// Means of consecutive stretches of a series, as a Sample of `batches` values.
// REQUIRES: as many values as batches.
Sample batch_means(const std::vector<double>& series, size_t batches = 32);

// The value below which the share `q` of them lies; sorts them. REQUIRES: not empty, 0 <= q <= 1.
double quantile(std::vector<double>& values, double q);

}  // namespace coterie::lab
