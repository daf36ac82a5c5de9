// Which requests may enter a log whose disk is full or nearly so. As at the memory limit, what adds
// data is refused first. The last part of the log's room is kept for reads that go through the log,
// then for deletions, and at the very end for FLUSHALL, so that none of them can use up the way out
// (docs/decisions/0067-slow-and-full-disks.md). A node decides this for its own session, before a
// request is sent, so a refused request was not executed.
#pragma once

#include <cstdint>
#include <string>

#include "coterie/server/node/requests/session.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::node {

// Of one replica, or what a majority of a group has at least.
struct FreeSpace {
  static constexpr uint64_t plenty = UINT64_MAX;

  bool full = false;  // the data may not grow
  uint64_t log_bytes = plenty;
  uint64_t segment_bytes = 0;  // 0 with `plenty`
  NodeId absent = {};          // the witness is full of the log that it keeps for this node

  // `log_bytes` is rounded down by less than an eighth, so that it seldom changes.
  static FreeSpace of(bool full, uint64_t log_bytes, uint64_t segment_bytes);
  // For messages: 0 for `plenty`, otherwise `log_bytes` + 1.
  uint64_t told() const { return log_bytes + 1; }
  // A version that tells no room has none when it is full.
  static FreeSpace heard(bool full, uint64_t told, uint64_t segment_bytes);

  bool is_limited() const { return log_bytes != plenty; }
  // What is left is kept for deletions: the leader adds no entries of its own.
  bool is_last() const { return log_bytes < segment_bytes / 4; }
  std::string advice() const;  // how an operator gets room back
  bool operator==(const FreeSpace&) const = default;
};

// In the order in which they are refused.
enum class DiskUse : uint8_t { growth, read, deletion, way_out };

// A transaction, or another request that holds commands, counts as the first of theirs in that order.
// What cannot be foreseen, such as a script that may write, is growth. REQUIRES: this node has
// encoded the command.
DiskUse disk_use_of(const state::CommandView& command);

bool admits(const FreeSpace& space, DiskUse use, uint64_t request_bytes);

// Answers the session's unsent requests with DISKFULL unless they are admitted, and lets it send only
// a part of the room at a time. Before each flush of the session.
void fit_into_space(Session& session, const FreeSpace& space);

}  // namespace coterie::node
