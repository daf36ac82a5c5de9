// What theory says of gossip among n nodes, and of comparing Merkle trees. The formulas of the
// literature hold for large n; the Markov chains here are exact for every n, and are tested against
// those formulas.
#pragma once

#include <cstddef>
#include <vector>

#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::rumours {

struct Spreading {
  lab::Moments rounds;           // until all know
  std::vector<double> informed;  // the expected share after round 0, 1, 2 ..., until all know
};

// Nobody loses interest. A push needs one message to arrive, a pull two.
// REQUIRES: nodes >= 2; push or pull; loss < 1
Spreading spreading(size_t nodes, bool push, bool pull, double loss);

// The share that never hears a pushed rumour, if a node that tells it in vain stops with
// probability `stop` (Maki & Thompson 1973). REQUIRES: nodes >= 2; stop > 0
lab::Moments residue(size_t nodes, double stop);

// Expected counts when `changed` of `keys` keys differ, and keys fall into leaves at random.
struct Comparison {
  double hashes = 0;
  double listed = 0;  // keys in the leaves that differ
};
Comparison comparison(double keys, double changed, size_t branches, size_t depth);

}  // namespace coterie::labs::rumours
