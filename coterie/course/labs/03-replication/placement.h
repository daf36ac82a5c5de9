// Machines that are down at a moment, and what that means for data with copies on some of them.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs {

// With the beta-factor model (Fleming 1975) a share of all failures has one cause in common, a
// power supply or a bad release, and takes every machine at once.
struct Failures {
  double down = 0.2;  // a machine is down with this probability, whatever the cause
  double common = 0;  // this share of it is common to all
};

enum class Counting : uint8_t {
  right,
  any_machine,  // the course's: data are there while any machine is, whether it has a copy or not
  half,         // half of the copies are taken for a majority
  one_item,     // one item is looked at, and is taken for all
};

struct Placed {
  lab::Share readable;  // an item: one of its copies is up
  lab::Share writable;  // an item: a majority of its copies is up
  // Of very many items each is readable, when their copies are
  lab::Share scattered;  // on machines picked at random, anew for each item
  lab::Share ringed;     // on neighbours in a ring, as consistent hashing has them
  lab::Share grouped;    // on machines that have the same items: few sets of copies, not all
};

// REQUIRES: copies <= machines
Placed observe(const Failures& failures, size_t machines, size_t copies, Counting counting,
               uint64_t moments, uint64_t seed);

}  // namespace coterie::labs
