// One reply may take the whole working memory, so the groups of a node take turns at making large ones.
// This changes when an entry is applied or a read is served, never what it does.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"

namespace coterie::node {

// Each long read builds its reply in memory, so only a few run at once. The others wait.
class ReadSeats {
 public:
  static constexpr long count = 4;
  using Seat = std::shared_ptr<const int>;  // it is free again when this is destroyed

  bool has_free(long all = count) const { return seats_.use_count() <= all; }
  Seat take(long all = count) const { return has_free(all) ? seats_ : nullptr; }

 private:
  Seat seats_ = std::make_shared<const int>();
};

class ReplyPace {
 public:
  // Replies that are kept for so long are those of a node that is gone, and hold nobody up. The leader drops
  // them (Proposer::close_costly_sessions).
  static constexpr Duration longest_wait = seconds(2);

  // After each entry: what the group keeps of replies that are not acknowledged yet.
  void note_kept(GroupId group, uint64_t bytes, uint64_t working_bytes, uint64_t groups,
                 Instant now);
  // False while other groups keep more than the working memory. One that keeps much itself never waits,
  // because its next entry may be the one that frees it.
  bool allows_entry(GroupId group, Instant now) const;

  // Clients take replies only between turns. Once the reads of a turn have made the working memory, the other
  // groups wait for the next, which begins with them.
  void begin_turn();
  bool allows_reads(GroupId group, uint64_t working_bytes);
  void note_read(uint64_t bytes) { read_bytes_ += bytes; }

  ReadSeats read_seats;
  // For reading a log back. One entry may be as large as a request, and at a start all groups read at once.
  ReadSeats log_seats;
  // For making a snapshot, whose pieces take some megabytes on their way to the disk.
  ReadSeats snapshot_seats;

 private:
  struct Kept {
    uint64_t bytes = 0;
    Instant since;
  };
  std::map<GroupId, Kept> much_;
  uint64_t bytes_max_ = 0, read_bytes_ = 0;
  GroupId first_reader_, next_first_reader_;
};

}  // namespace coterie::node
