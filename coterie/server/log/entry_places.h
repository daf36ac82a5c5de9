// Where the entries of a log lie in its segments. It knows runs of entries rather than single ones,
// so a gigabyte of log takes a few hundred kilobytes. Entries that were replaced are forgotten:
// index and term would not tell them apart, because `coterie recover` can rewrite an entry.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "coterie/base/ids.h"

namespace coterie::store {

// Consecutive entries in adjoining records of one segment.
struct EntryRun {
  Index first;
  uint64_t count = 0;
  uint32_t sequence = 0;
  uint64_t offset = 0;
  uint64_t end = 0;    // no record of the run reaches beyond it
  uint64_t bytes = 0;  // of the entries

  Index next() const { return first + count; }
  // Takes in `more` if that goes on from here, both in the log and in the file.
  bool extend(const EntryRun& more);
};

// A run of several entries takes this share of its segment at most.
inline constexpr uint64_t runs_per_segment = 64;

class EntryPlaces {
 public:
  // Replaces all from run.first on. It joins the last run if both fit into `run_bytes`.
  void add(const EntryRun& run, uint64_t run_bytes);
  void drop_segments_before(uint32_t sequence);

  Index first() const;  // UINT64_MAX: there is none
  // What to read for the entries from `first` up to `last` at most: one run, and further ones up to
  // about `bytes`. It may begin before `first`. None: that entry is not here.
  std::optional<EntryRun> find(Index first, Index last, uint64_t bytes) const;

  // These two assume that the entries of a run have one size, and leave out those that are not here.
  uint64_t bytes_between(Index first, Index end) const;
  // The highest index from which the entries up to `last` have `bytes`, or else the first; `last` at most.
  Index reach_back(Index last, uint64_t bytes) const;
  // The first entry within the last `bytes` of the files, padding included. 0: all are.
  Index first_within(uint64_t bytes) const;

 private:
  struct Placed : EntryRun {
    uint64_t bytes_before = 0;
    uint64_t file_bytes_before = 0;
    bool cut = false;  // it ends with replaced records, so nothing adjoins it
  };

  std::deque<Placed>::const_iterator run_of(Index index) const;
  uint64_t bytes_before(Index index) const;

  std::deque<Placed> runs_;
};

}  // namespace coterie::store
