// The two pictures of the lab.
#pragma once

#include <string>
#include <vector>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/labs/07-batching/theory.h"

namespace coterie::labs::batch {

// The server and who comes to it, as the settings have it.
struct Shop {
  Cost cost;
  double rate = 0;
  double linger_s = 0;
};

std::string time_text(double seconds);  // three digits: "3.02 ms"

// Latency over the size of batches, at one rate: a bathtub. Measured already: `natural_s`, and
// `best_s` of the best fixed size.
picture::Plot sizes_plot(const Shop& shop, const Cost& done, double natural_s, double best_s,
                         uint64_t runs, uint64_t seed);
// Latency over the rate: a curve for each size, and the natural one below them.
picture::Plot rates_plot(const Shop& shop, const Cost& done, uint64_t runs, uint64_t seed);

}  // namespace coterie::labs::batch
