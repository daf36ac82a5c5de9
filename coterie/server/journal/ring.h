// The journal's file: how it comes and goes, and where its batches lie. A batch never overwrites one that
// the newest durable batch still names as needed, so a torn write harms nothing but itself.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "coterie/server/journal/journal_format.h"
#include "coterie/server/log/disk_steps.h"

namespace coterie::journal {

std::vector<store::Step> creation_of_journal(world::Disk& disk, uint64_t secret,
                                             uint64_t file_bytes);
// The steps that durably remove whichever files of a journal exist.
std::vector<store::Step> removal_of_journal(world::Disk& disk);

class Ring {
 public:
  Ring(uint64_t secret, uint64_t file_bytes) : secret_(secret), bytes_(file_bytes - ring_offset) {}

  uint64_t next_number() const { return first_needed_ + starts_.size(); }
  uint64_t first_needed() const { return first_needed_; }
  // One sector is kept for an empty batch with a higher `first_needed`, which frees at least as much.
  bool has_room(uint64_t batch_bytes) const;
  // Half of the ring has been written since this batch. REQUIRES: number >= first_needed()
  bool is_old(uint64_t number) const {
    return head_ - starts_[number - first_needed_] > bytes_ / 2;
  }

  // Returns the bytes of the batch and their place. The caller must make them durable before the next call.
  // REQUIRES: has_room() for the batch, and first_needed() <= first_needed <= next_number()
  Patch append(BatchEncoder& batch, uint64_t first_needed);

 private:
  uint64_t start_for(uint64_t batch_bytes) const;

  uint64_t secret_;
  uint64_t bytes_;
  // Positions keep rising when the ring wraps.
  uint64_t head_ = 0;
  std::deque<uint64_t> starts_;  // of the batches from first_needed_ on
  uint64_t first_needed_ = 1;
};

}  // namespace coterie::journal
