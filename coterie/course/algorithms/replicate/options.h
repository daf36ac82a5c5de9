// The options of the leaderless store. The standard values are those of Dynamo: three replicas, of
// which two must answer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/course/algorithms/quorum/sizes.h"
#include "coterie/course/algorithms/replicate/merkle_tree.h"

namespace coterie::replicate {

// What becomes of two values of which neither writer had seen the other.
enum class Conflicts : uint8_t {
  siblings,          // both are kept, until somebody who has read both writes again
  last_writer_wins,  // the later one by the wall clocks of the coordinators; the other is gone
};

// How many replicas must answer a request.
enum class Level : uint8_t {
  standard,  // Options::quorums: r or w
  one,
  quorum,  // a majority of the n
  all,
};

struct Options {
  NodeId self{};
  std::vector<NodeId> nodes{};  // all of them, in the same order on each; below 2^16
  quorum::ReadWrite quorums{};  // n <= nodes.size(); of more nodes the first n on a ring hold a key
  Conflicts conflicts = Conflicts::siblings;

  bool expanding = true;  // ask all n and wait for the first answers; else ask only as many as must
                          // answer, drawn at random, and the others when one is late
  bool write_back = false;  // a read first brings what it found to a write quorum: atomic reads
  bool read_repair = true;  // after a read, replicas that answered with less get what they lack
  bool sloppy = false;      // nodes beyond the n stand in for silent ones, and count
  bool fail_fast = true;    // refuse at once while too few replicas are heard

  Duration patience = milliseconds(50);      // then a replica that has not answered is silent
  Duration timeout = seconds(1);             // then the client gets its answer in any case
  Duration retry_every = milliseconds(200);  // silent nodes are asked whether they are back
  Duration anti_entropy_every{};             // 0: never
  TreeShape tree{};  // of anti-entropy, the same on all nodes; best with some ten keys to a leaf
  // So long after a removal its tombstone is forgotten; 0: never. A replica, a hint or a message
  // that was away for longer brings the old value back.
  Duration tombstones_kept{};

  size_t keys_most = 1'000'000;
  size_t hints_most = 10'000;  // 0: none are kept
  size_t requests_most = 10'000;
  size_t siblings_most = 100;       // that a write may leave at its coordinator
  size_t bytes_most = 1024 * 1024;  // of a key and its value together
  uint64_t seed = 1;                // alike on all nodes or not
};

}  // namespace coterie::replicate
