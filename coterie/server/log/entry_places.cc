// See entry_places.h.
#include "coterie/server/log/entry_places.h"

#include <algorithm>

#include "coterie/base/mutant.h"

namespace coterie::store {

bool EntryRun::extend(const EntryRun& more) {
  if (more.first != next() || more.sequence != sequence || more.offset != end) return false;
  count += more.count;
  end = more.end;
  bytes += more.bytes;
  return true;
}

void EntryPlaces::add(const EntryRun& run, uint64_t run_bytes) {
  if (COTERIE_MUTANT("backup-ships-replaced-entries") && run_of(run.first) != runs_.end()) return;
  while (!runs_.empty() && runs_.back().first >= run.first) runs_.pop_back();
  if (runs_.empty()) return runs_.push_back({run});
  Placed& last = runs_.back();
  if (last.next() > run.first) {
    last.bytes = bytes_before(run.first) - last.bytes_before;
    last.count = run.first.value - last.first.value;
    last.cut = true;
  }
  if (!last.cut && run.end <= last.offset + run_bytes && last.extend(run)) return;
  runs_.push_back(
      {run, last.bytes_before + last.bytes, last.file_bytes_before + last.end - last.offset});
}

void EntryPlaces::drop_segments_before(uint32_t sequence) {
  while (!runs_.empty() && runs_.front().sequence < sequence) runs_.pop_front();
}

Index EntryPlaces::first() const { return runs_.empty() ? Index(UINT64_MAX) : runs_.front().first; }

// The first run that ends behind `index`.
std::deque<EntryPlaces::Placed>::const_iterator EntryPlaces::run_of(Index index) const {
  return std::ranges::upper_bound(runs_, index, {}, &Placed::next);
}

std::optional<EntryRun> EntryPlaces::find(Index first, Index last, uint64_t bytes) const {
  auto run = run_of(first);
  if (run == runs_.end() || run->first > first || last < first) return {};
  EntryRun found = static_cast<const EntryRun&>(*run);
  while (!run->cut && found.next() <= last && found.end - found.offset < bytes) {
    if (++run == runs_.end() || !found.extend(*run)) break;
  }
  if (found.next() > last) found.count = last.value - found.first.value + 1;
  return found;
}

uint64_t EntryPlaces::bytes_before(Index index) const {
  if (runs_.empty()) return 0;
  const auto run = run_of(index);
  if (run == runs_.end()) return runs_.back().bytes_before + runs_.back().bytes;
  const uint64_t earlier = std::max(index, run->first).value - run->first.value;
  return run->bytes_before + run->bytes * earlier / run->count;
}

uint64_t EntryPlaces::bytes_between(Index first, Index end) const {
  return first < end ? bytes_before(end) - bytes_before(first) : 0;
}

Index EntryPlaces::reach_back(Index last, uint64_t bytes) const {
  Index low = std::min(first(), last);
  for (Index high = last; low < high;) {
    const Index middle = low + (high.value - low.value + 1) / 2;
    if (bytes_between(middle, last.next()) >= bytes) {
      low = middle;
    } else {
      high = middle.previous();
    }
  }
  return low;
}

Index EntryPlaces::first_within(uint64_t bytes) const {
  if (runs_.empty() || runs_.back().file_bytes_before - runs_.front().file_bytes_before <= bytes)
    return {};
  const uint64_t from = runs_.back().file_bytes_before - bytes;
  return std::ranges::lower_bound(runs_, from, {}, &Placed::file_bytes_before)->first;
}

}  // namespace coterie::store
