// Translates the users of a cluster into an ACL file for Redis or Valkey (docs/operate/export.md#users). No user gets
// a right that it did not have. Categories differ from server to server, so the file names each allowed command.
// Where Coterie restricts what the target cannot, the right is taken away, and the manifest says so.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "coterie/base/result.h"
#include "coterie/operate/import/connection.h"
#include "coterie/server/state/acl/user.h"
#include "coterie/server/state/rdb/manifest.h"
#include "coterie/server/state/rdb/target.h"

namespace coterie::exporter {

struct ClusterUsers {
  std::map<std::string, state::acl::User> by_name;
  std::map<std::string, uint32_t, std::less<>>
      categories;  // the bits of each command of the cluster
  std::set<std::string> with_allow_lists;
  bool notifies = false;  // of changed keys
};

// Fault::refused: the login may not read them. Fault::io: another attempt may succeed.
Result<ClusterUsers> fetch_users(importer::Connection& node);

// Returns the file's text. `manifest` is that of the data, and gets the remarks on users.
// REQUIRES: the target is Redis from 7.0 on, or Valkey
std::string acl_file_for(const ClusterUsers& users, state::rdb::Target target,
                         state::rdb::Manifest& manifest);

}  // namespace coterie::exporter
