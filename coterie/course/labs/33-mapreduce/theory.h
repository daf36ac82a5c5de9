// What to expect of a MapReduce job, from formulas alone. Times are in units of one task.
#pragma once

#include <cstdint>

namespace coterie::labs::word_counting {

// An upper bound for a phase with backup tasks, however slow one worker is. That one takes its last
// task while some still wait, so within floor((n - 2) / (w - 1)); a backup begins `patience` later
// and takes 1. REQUIRES: tasks >= workers >= 2
double phase_with_backups(uint32_t tasks, uint32_t workers, double patience);

// Different words among `words`, where the k-th of the vocabulary has a probability p ~ 1 / k (Zipf):
// the sum of 1 - (1 - p)^words.
double distinct_words(uint32_t words, uint32_t vocabulary);

// The share of map tasks that run beside a copy: the mean of 1 - (1 - 3 / w)^m over the m tasks that
// still wait. An approximation: it takes them for a fresh random sample at each choice.
double local_share(uint32_t tasks, uint32_t workers);

// That three copies on random machines are all in a given rack: C(size, 3) / C(racks size, 3).
double all_in_rack(uint32_t racks, uint32_t size);

// That a block with copies as in HDFS has two in a given rack, and the third on a given other machine.
double in_rack_and_machine(uint32_t racks, uint32_t size);

}  // namespace coterie::labs::word_counting
