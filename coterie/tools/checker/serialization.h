// The relations between the reads and writes of a small history, as sets of bits, and the search
// for a legal serialization: an order in which every read returns the last write to its key. Since
// no value is written twice, each read names the write that it has read (its source).
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/tools/checker/check_result.h"
#include "coterie/tools/checker/history.h"

namespace coterie::checker {

using OperationSet = uint64_t;                 // bit i: operation i of the history
using Precedence = std::vector<OperationSet>;  // for each operation, those that come before it

constexpr OperationSet only(size_t operation) { return OperationSet{1} << operation; }

// for (const size_t operation : Members{set}): in rising order.
struct Members {
  OperationSet rest = 0;

  Members begin() const { return *this; }
  Members end() const { return {}; }
  size_t operator*() const { return static_cast<size_t>(std::countr_zero(rest)); }
  void operator++() { rest &= rest - 1; }
  bool operator==(const Members&) const = default;
};

struct Accesses {
  // Of the operations in `among`, those that are known to have happened.
  // REQUIRES: check_small_history(history) passes
  Accesses(const History& history, OperationSet among);

  OperationSet all() const { return reads | writes; }
  OperationSet sources_of(OperationSet operations) const;

  OperationSet reads = 0, writes = 0;
  OperationSet unwritten = 0;          // reads of a value that nobody wrote
  std::vector<OperationSet> clients;   // the operations of each
  std::vector<OperationSet> same_key;  // by operation, itself included
  std::vector<OperationSet> source;    // of a read: one write; none if it found nothing
  Precedence client_order, real_time;  // both transitive
};

// Makes the relation transitive. False: it has a cycle.
bool close_transitively(Precedence& before);

// The operations in an order that keeps to `before`. REQUIRES: it is transitive, without a cycle
std::vector<size_t> sorted_by(const Precedence& before, OperationSet operations);

struct Serialization {
  Verdict verdict = Verdict::holds;
  std::vector<size_t> order = {};
};

// A legal order of all writes and of `reads` that keeps to `before`.
Serialization serialize(const Accesses& accesses, OperationSet reads, Precedence before,
                        uint64_t steps_max);

}  // namespace coterie::checker
