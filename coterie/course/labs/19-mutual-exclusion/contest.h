// Nodes compete for a critical section, and an observer counts messages and who is inside.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/course/algorithms/exclusion/mutex.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::critical_section {

enum class Design : uint8_t { lamport, ricart_agrawala, maekawa, token_ring, server };
const char* design_name(Design design);

struct LockMistakes {
  bool no_yield = false;      // Maekawa's votes are never given back
  bool small_sets = false;    // each of his request sets lacks a node
  bool old_list = false;      // the last node is new: it asks all, but nobody asks it
  bool unordered = false;     // messages are taken in the order of their arrival
  bool second_token = false;  // a node in the middle of the ring has made one too
};

// How every machine is set up. A lock server is one more machine, the last.
struct Group {
  Group(Design chosen, uint64_t nodes, const LockMistakes& mistakes);

  Design design;
  bool unordered;
  std::vector<exclusion::MutexOptions> machines;
};

struct Contest {
  double messages = 0;    // for each entry
  uint64_t overlaps = 0;  // entries while another node was inside
  uint64_t stuck = 0;     // nodes that wait for ever
};

// The nodes 1 to `wanting` ask at once, and again whenever they leave. REQUIRES: entries >= 2
Contest run_contest(const Group& group, uint64_t wanting, uint64_t entries, uint64_t seed);

// Each other machine is down in turn: without how many of them does node 1 not get in?
uint64_t count_indispensable(const Group& group);

// Three nodes ask at the same moment.
picture::Run draw_contest(Design design, const LockMistakes& mistakes);
// Maekawa's hard case: two nodes need the same two votes, and each is nearer to one of the voters.
picture::Run draw_split_votes(const LockMistakes& mistakes);

}  // namespace coterie::labs::critical_section
