// PageRank, a job that reads its own result again and again: as a chain of MapReduce jobs that meet
// in storage, or from memory (Zaharia et al., "Resilient Distributed Datasets", 2012, section 3.2.2).
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/course/algorithms/mapreduce/datasets.h"

namespace coterie::labs::word_counting {

namespace mr = coterie::mapreduce;

inline constexpr uint32_t rank_workers = 4;

// Pages, each with the names of those that it links to. Each is linked to by some page.
mr::Records random_links(uint64_t seed);

enum class Keep : uint8_t {
  in_storage,
  in_memory,
  nothing,     // a mistake: persist() was forgotten
  no_lineage,  // a mistake: in memory, and what a dead worker had is left out
};

struct Iterations {
  Keep keep = Keep::in_memory;
  uint32_t count = 10;
  uint32_t death_after = 5;  // so many of them, a worker dies
};

struct Ranked {
  mr::Records ranks;                     // in millionths; 1 on average
  std::vector<mr::Datasets::Work> work;  // up to the end of each iteration
};
Ranked page_rank(const mr::Records& links, const Iterations& iterations);

}  // namespace coterie::labs::word_counting
