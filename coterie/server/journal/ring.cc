// See ring.h.
#include "coterie/server/journal/ring.h"

#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/mutant.h"

namespace coterie::journal {

namespace {

store::Step empty_file(world::Disk& disk, std::string_view name) {
  return [&disk, name](world::Disk::Done done) { disk.create(name, 0, std::move(done)); };
}

// Unlike a removal, this is durable at once.
store::Step discarding(world::Disk& disk, std::string_view name) {
  return [&disk, name](const world::Disk::Done& done) {
    disk.rename(name, unfinished_journal_file, [done](const Result<void>& result) {
      done(result || result.error().fault == Fault::not_found ? Result<void>() : result);
    });
  };
}

}  // namespace

std::vector<store::Step> creation_of_journal(world::Disk& disk, uint64_t secret,
                                             uint64_t file_bytes) {
  std::vector<store::Step> steps =
      store::replacement(disk, journal_file, unfinished_journal_file, file_bytes,
                         {encode_journal_header(secret, file_bytes)});
  steps.push_back(empty_file(disk, journal_marker_file));
  return steps;
}

// Creating a file makes the removal before it durable, so that no bytes under an old key come back.
std::vector<store::Step> removal_of_journal(world::Disk& disk) {
  return {discarding(disk, journal_marker_file), discarding(disk, journal_file),
          store::removal(disk, unfinished_journal_file), empty_file(disk, unfinished_journal_file),
          store::removal(disk, unfinished_journal_file)};
}

uint64_t Ring::start_for(uint64_t batch_bytes) const {
  const uint64_t rest = bytes_ - head_ % bytes_;
  return batch_bytes <= rest ? head_ : head_ + rest;
}

bool Ring::has_room(uint64_t batch_bytes) const {
  const uint64_t tail =
      starts_.empty() || COTERIE_MUTANT("disk-journal-overruns-tail") ? head_ : starts_.front();
  return start_for(batch_bytes) + batch_bytes + sector_bytes <= tail + bytes_;
}

Patch Ring::append(BatchEncoder& batch, uint64_t first_needed) {
  const uint64_t number = next_number(), start = start_for(batch.size_bytes());
  COTERIE_ASSERT(first_needed_ <= first_needed && first_needed <= number);
  starts_.push_back(start);
  head_ = start + batch.size_bytes();
  for (; first_needed_ < first_needed; ++first_needed_) starts_.pop_front();
  return {ring_offset + start % bytes_, batch.take({secret_, number, first_needed})};
}

}  // namespace coterie::journal
