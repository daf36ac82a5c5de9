// Finds what an old primary has written after the last moment of the standby that has replaced it. It compares
// the data of the two, so it needs no log, and goes by revisions to tell whose write made a difference.
#pragma once

#include <functional>
#include <string_view>

#include "coterie/operate/standby/mirror.h"
#include "coterie/server/state/data/standby.h"

namespace coterie::standby {

struct LostWrite {
  uint8_t db = 0;
  std::string_view key;       // valid during the call
  bool is_deletion = false;   // otherwise the old primary has another value or deadline
  bool is_rewritten = false;  // the new primary has written the key too
};

// Keys that have expired are left out. So is a deletion of a key that the new primary has written again.
void each_lost_write(const Groups& old_primary, const Groups& promoted,
                     const state::Promotion& promotion,
                     const std::function<void(const LostWrite&)>& visit);

}  // namespace coterie::standby
