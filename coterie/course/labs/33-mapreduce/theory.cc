// See theory.h.
#include "coterie/course/labs/33-mapreduce/theory.h"

#include <cmath>

#include "coterie/base/random.h"

namespace coterie::labs::word_counting {

double phase_with_backups(uint32_t tasks, uint32_t workers, double patience) {
  return std::floor((tasks - 2.0) / (workers - 1.0)) + patience + 1;
}

double distinct_words(uint32_t words, uint32_t vocabulary) {
  double harmonic = 0, distinct = 0;
  for (uint32_t k = 1; k <= vocabulary; ++k) harmonic += 1.0 / k;
  for (uint32_t k = 1; k <= vocabulary; ++k)
    distinct += 1 - portable_pow(1 - 1 / (k * harmonic), words);
  return distinct;
}

double local_share(uint32_t tasks, uint32_t workers) {
  const double miss = 1 - 3.0 / workers;
  return 1 - miss * (1 - portable_pow(miss, tasks)) / (1 - miss) / tasks;
}

double all_in_rack(uint32_t racks, uint32_t size) {
  const auto triples = [](double n) { return n * (n - 1) * (n - 2); };
  return triples(size) / triples(racks * size);
}

double in_rack_and_machine(uint32_t racks, uint32_t size) {
  return 1.0 / (racks * (racks - 1) * size);
}

}  // namespace coterie::labs::word_counting
