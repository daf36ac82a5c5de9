// See disk_full_log.h.
#include "coterie/server/node/group/disk_full_log.h"

namespace coterie::node {

std::string_view DiskFullLog::observe(bool full, Instant now) {
  if (full) {
    room_since_ = Instant::never();
    if (said_full_) return "";
    said_full_ = true;
    return "the disk is full: make room";
  }
  if (!said_full_) return "";
  if (room_since_ == Instant::never()) room_since_ = now;
  if (now - room_since_ < room_holds_for) return "";
  said_full_ = false;
  room_since_ = Instant::never();
  return "the disk has room again";
}

}  // namespace coterie::node
