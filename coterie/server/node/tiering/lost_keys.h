// Finds the keys whose stored values are damaged. A value does not know its keys, so this takes a pass
// over the keyspace, in short steps.
#pragma once

#include <cstdint>
#include <string>

#include "coterie/base/time.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

class LostKeys {
 public:
  // In each turn while `damaged` values are beyond repair. True: names() has changed.
  bool step(const state::State& state, uint64_t damaged, Instant now);
  bool is_searching() const { return is_searching_; }
  // Of the last pass, as one line of text, which names only the first of many. Empty: there are none.
  const std::string& names() const { return names_; }

 private:
  struct Pass {
    uint8_t db = 0;
    uint64_t cursor = 0;
    uint64_t unnamed = 0;
    std::string names = {};
  };

  Pass pass_;
  bool is_searching_ = false;
  uint64_t damaged_ = 0;  // when the pass began
  Instant again_at_{0};   // keys may have been deleted or renamed
  std::string names_;
};

}  // namespace coterie::node
