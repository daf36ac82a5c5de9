// The data of a sharded cluster's snapshot, as COTERIE BACKUP sends them and a backup stores them
// (docs/formats/backup.md). The first piece holds `groups_magic` and a GroupList. Each later one holds a
// GroupPiece, or nothing. Fields are only appended.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"

namespace coterie::node {

inline constexpr std::string_view groups_magic = "COTERGRP";

struct GroupList {
  std::vector<GroupId> groups = {};  // in the order of their snapshots; the control group is first
};

struct GroupPiece {
  GroupId group = {};
  Payload data = {};  // the next bytes of its snapshot
  bool last = false;
  uint64_t digest = 0;  // in the last piece: digest_for_backup()
};

}  // namespace coterie::node
