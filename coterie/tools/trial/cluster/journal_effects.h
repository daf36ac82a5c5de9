// Tells what takes effect on a disk as if there were no shared journal. A record that becomes durable there
// counts as a write to its segment, and does not count again when it is written back.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "coterie/tools/sim/disk.h"

namespace coterie::trial {

class JournalEffects {
 public:
  void translate(const sim::DiskEffect& effect,
                 const std::function<void(const sim::DiskEffect&)>& tell);

 private:
  std::map<std::string, uint64_t, std::less<>> told_up_to_;  // by segment
};

}  // namespace coterie::trial
