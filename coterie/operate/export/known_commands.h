// The commands that a release of Redis or Valkey has. An ACL file that names any other one does not load.
#pragma once

#include <set>
#include <string_view>

#include "coterie/server/state/rdb/target.h"

namespace coterie::exporter {

// In lower case, such as "get", "config" and "config|get". A name that is missing only costs a user a right.
// REQUIRES: it is Redis from 7.0 on, or Valkey
std::set<std::string_view> commands_known_to(state::rdb::Target target);

}  // namespace coterie::exporter
