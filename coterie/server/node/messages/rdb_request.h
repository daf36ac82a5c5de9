// The request for the RDB file of a sharded cluster. It reads no log, so `first` is free to hold its target.
#pragma once

#include "coterie/server/node/messages/durability.h"
#include "coterie/server/state/rdb/target.h"

namespace coterie::node {

inline BackupRequest rdb_request(state::rdb::Target target) {
  return {BackupRequest::Kind::rdb, Index{target.number()}};
}

// The unnamed target, if the request is of another kind.
inline state::rdb::Target rdb_target_of(const BackupRequest& request) {
  if (request.kind != BackupRequest::Kind::rdb) return {};
  return state::rdb::Target::of_number(static_cast<uint32_t>(request.first.value));
}

}  // namespace coterie::node
