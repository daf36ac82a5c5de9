// How the slots of one group get to another. The leader of the source tells all nodes, after each batch
// and once a second. A new leader counts from zero. Fields are only appended.
#pragma once

#include <cstdint>
#include <string>

#include "coterie/base/ids.h"

namespace coterie::node {

struct MoveReport {
  GroupId from = {};
  GroupId to = {};
  uint64_t slots = 0;  // that were handed over
  uint64_t keys = 0;   // likewise
  uint64_t sent_bytes = 0;
  uint64_t longest_pause_us = 0;  // for which slots were locked
  std::string error = {};         // why the last batch has failed; empty: it has not
};

}  // namespace coterie::node
