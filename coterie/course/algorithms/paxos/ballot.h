// Ballots and proposals of Paxos. Lamport, "Paxos Made Simple", 2001, section 2.2, calls a ballot a
// proposal number.
#pragma once

#include <compare>
#include <cstdint>
#include <string>

#include "coterie/base/ids.h"

namespace coterie::paxos {

// Totally ordered, and no two proposers have the same. The default is below all that are used.
struct Ballot {
  uint64_t round = 0;
  NodeId proposer = {};

  auto operator<=>(const Ballot&) const = default;
};

struct Proposal {
  Ballot ballot = {};  // round 0: there is none
  std::string value = {};

  bool operator==(const Proposal&) const = default;
};

// An input: the user wants this value to be chosen.
struct Propose {
  std::string value;
};

}  // namespace coterie::paxos
