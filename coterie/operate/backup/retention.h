// Removes the chains that are older than the operator wants to keep.
#pragma once

#include <functional>
#include <string>

#include "coterie/base/time.h"
#include "coterie/operate/backup/chains.h"

namespace coterie::backup {

struct RetentionRules {
  ClusterId cluster;  // the chains of other clusters stay
  int64_t now_ms = 0;
  Duration retain;
  std::function<void(const std::string& chain)> on_removed = [](const std::string&) {};
  Meanwhile meanwhile = {};  // between any two requests to the storage, about
};

// Removes whole chains that end more than `retain` before `now_ms`. A chain goes only if a later one of
// its cluster reaches as far, is not marked as damaged, and has a snapshot and a whole log that have
// just passed their checksums. So the last good chain stays for ever. Only the chains that are old
// enough and those that replace them are listed.
Result<void> remove_old_chains(object_store::ObjectStore& store, const RetentionRules& rules);

}  // namespace coterie::backup
