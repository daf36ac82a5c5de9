// See data_shape.h.
#include "coterie/tools/workload/data_shape.h"

#include <initializer_list>

namespace coterie::workload {

namespace {
size_t any_size_of(Random& random, std::initializer_list<size_t> sizes) {
  return sizes.begin()[random.below(sizes.size())];
}

size_t next_to_any_of(Random& random, std::initializer_list<size_t> thresholds) {
  const size_t threshold = any_size_of(random, thresholds);
  return threshold - 1 + random.below(3);
}
}  // namespace

DataShape draw_data_shape(uint64_t seed) {
  Random random(mix_seed(seed, 4'900));
  DataShape shape;
  // Some workloads swap, count or flush the databases 1 to 4 and 9.
  shape.database = static_cast<uint8_t>(any_size_of(random, {0, 6, 6, 7, 15}));
  // Names have one to four further bytes, so most of these give names on both sides of a threshold.
  shape.prefix_bytes = any_size_of(random, {0, 0, 0, 13, 46, 62, 62, 125});
  shape.equal_scores = random.chance(0.4);
  shape.at_thresholds = random.chance(0.6);
  shape.large_elements = random.chance(0.5);
  return shape;
}

// Text within its object, Redis' embstr, the prefix of a stored leaf, a packed member, a packed item, a
// stored value, a string within its record, and a reply that shares the value's memory.
size_t bytes_at_threshold(Random& random) {
  return next_to_any_of(random, {15, 44, 48, 64, 127, 256, 1'000, 4'096});
}

// Full leaves, and the largest collections that are packed or that Redis calls small.
size_t count_at_threshold(Random& random) {
  return random.chance(0.9) ? next_to_any_of(random, {63, 126, 128, 136})
                            : next_to_any_of(random, {512, 528});
}

std::string large_element(Random& random) {
  std::string element(DataShape::large_bytes, 'L');
  const size_t place = random.below(element.size());
  element[place] = 'l';
  return element;
}

}  // namespace coterie::workload
