// See reply_pace.h.
#include "coterie/server/node/requests/reply_pace.h"

#include <algorithm>
#include <utility>

namespace coterie::node {

void ReplyPace::note_kept(GroupId group, uint64_t bytes, uint64_t working_bytes, uint64_t groups,
                          Instant now) {
  if (bytes <= working_bytes / std::max<uint64_t>(groups / 2, 4)) {
    much_.erase(group);
    return;
  }
  bytes_max_ = working_bytes;
  Kept& kept = much_[group];
  kept = {bytes, bytes > kept.bytes ? now : kept.since};
}

bool ReplyPace::allows_entry(GroupId group, Instant now) const {
  uint64_t bytes = 0;
  for (const auto& [other, kept] : much_) bytes += now - kept.since < longest_wait ? kept.bytes : 0;
  return bytes <= bytes_max_ || much_.contains(group);
}

void ReplyPace::begin_turn() {
  read_bytes_ = 0;
  first_reader_ = std::exchange(next_first_reader_, {});
}

bool ReplyPace::allows_reads(GroupId group, uint64_t working_bytes) {
  if (read_bytes_ <= working_bytes) return group >= first_reader_;
  if (!next_first_reader_) next_first_reader_ = group;
  return false;
}

}  // namespace coterie::node
