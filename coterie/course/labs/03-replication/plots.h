// The observations of the lab, and its pictures.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/labs/03-replication/placement.h"
#include "coterie/course/labs/03-replication/repair.h"
#include "coterie/course/labs/03-replication/theory.h"

namespace coterie::labs {

struct Copies {
  Failures failures;
  size_t machines = 0;
  std::vector<Placed> placed;  // by number of copies; 0 is empty
  std::vector<PlacedTheory> theory;
};

std::string copies_text(size_t copies);  // "1 copy", "3 copies"
std::string percent(double share);       // "89.4 %", "99.9997 %": as many digits as say something

// Reading and writing an item, over its copies.
picture::Plot copies_plot(const Copies& found, size_t copies);
// Something of very many items is missing, over their copies: where these are decides.
picture::Plot places_plot(const Copies& found, size_t copies);
// Three and five replicas with repair, over the share of failures that they have in common.
picture::Plot common_plot(const Group& group, uint64_t cycles, uint64_t seed);

}  // namespace coterie::labs
