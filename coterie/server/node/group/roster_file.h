// The file `members` in a data directory (docs/formats/members.md): the newest committed roster that
// the node has heard of, and whether the node was removed. The log may have neither, because a node
// can hear both from a peer. A directory has no such file until its cluster has a roster.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "coterie/server/node/messages/roster.h"
#include "coterie/server/node/replica/group_io.h"

namespace coterie::node {

inline constexpr std::string_view roster_file = "members";

struct RosterRecord {
  ClusterId cluster;  // with `generation`: of the directory for which it was written
  uint64_t generation = 0;
  bool removed = false;
  Roster roster = {};
};

class RosterFile {
 public:
  explicit RosterFile(GroupIo& io) : io_(io) {}

  // Before the first turn. None: there is no file, or it is damaged, which is logged.
  std::optional<RosterRecord> load();
  // Replaces the file in one step. After a failure, such as a full disk, end_turn() tries again.
  void save(const RosterRecord& record);
  void end_turn(Instant now) {
    if (!wanted_.empty() && !writing_ && now >= retry_at_) write();
  }
  bool saved() const { return wanted_.empty() && !writing_; }

 private:
  void write();
  // Calls `next` if the step has succeeded.
  world::Disk::Done then(std::function<void()> next);

  GroupIo& io_;
  Payload wanted_;   // still to be written
  Payload current_;  // being written
  bool writing_ = false;
  bool failing_ = false;
  Instant retry_at_{INT64_MIN};
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie::node
