// A restore to an earlier moment takes the users back too, and so can bring back a login that was
// revoked. This compares the restored users with those at the end of the backup.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "coterie/operate/backup/log_walk.h"
#include "coterie/server/state/acl/users.h"

namespace coterie::backup {

struct RestoredPoint {
  ClusterId cluster;  // that was backed up
  std::string chain;
  LogPosition position;
  std::shared_ptr<const state::Users> users;  // null: no user was ever changed
};

struct UndoneUser {
  std::string name;
  std::string change;  // that is undone, as in "was deleted"
};

struct UndoneUsers {
  std::vector<UndoneUser> users;  // those that the restore brings back come first
  std::string problem;            // why there may be further ones; empty: there are none
};

// `chains`: all of the place, from read_chain_ends(). Only the cluster's newest chain is read. Unless
// that is the restored one, this needs the memory for its snapshot.
UndoneUsers find_undone_users(object_store::ObjectStore& store, std::vector<Chain> chains,
                              const RestoredPoint& restored, const Reading& reading);

}  // namespace coterie::backup
