// Limits how often a node logs that its disk is full, and that it has room again. On a nearly full
// disk both may be true in turns, many times a minute: the first is logged at once, the second when
// it has held for a while, and nothing in between.
#pragma once

#include <string_view>

#include "coterie/base/time.h"

namespace coterie::node {

class DiskFullLog {
 public:
  static constexpr Duration room_holds_for = seconds(30);

  // The line to log; empty: none. To be asked once a second or more often, with a time that does
  // not go back.
  std::string_view observe(bool full, Instant now);

 private:
  bool said_full_ = false;
  Instant room_since_ = Instant::never();
};

}  // namespace coterie::node
