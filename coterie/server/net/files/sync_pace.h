// Chooses the thread that syncs files: the loop or the helper. A sync in the loop saves two
// wake-ups of 25-60 us and lets the next batch form meanwhile; but while it lasts the node hears
// and says nothing. So the loop does it as long as syncs are fast; after a slow one the helper
// does, for some time, and longer when slow ones keep coming back. Many in a row that take a fifth
// of a slow one count as slow too: such is the disk. After one that takes twenty times as long, the
// loop does not try again before the helper has seen a faster one: it would miss its heartbeats.
//
// The helper also syncs while reads arrive steadily, since they do not depend on the sync.
#pragma once

#include <algorithm>

#include "coterie/base/time.h"

namespace coterie::world {

class SyncPace {
 public:
  static constexpr int long_in_a_row_max = 16;

  // REQUIRES: 0 < helper_least <= helper_most
  SyncPace(Duration slow, Duration helper_least, Duration helper_most)
      : slow_(slow), helper_least_(helper_least), helper_most_(helper_most), hold_(helper_least) {}

  bool use_helper(Instant now) const { return crawls_ || now < helper_until_; }
  bool crawls() const { return crawls_; }
  bool reads_arrive(Instant now) const { return now < reads_until_; }

  // `count` rises with each batch of reads, and far more slowly with heartbeats.
  void count_reads(uint64_t count, Instant now) {
    constexpr Duration window = milliseconds(50);
    constexpr uint64_t steady = 10;
    if (now - window_began_ > window || count < count_before_) {
      window_began_ = now;
      count_before_ = count;
    }
    if (count - count_before_ >= steady) reads_until_ = now + window;
  }

  // A sync that ended at `now` took so long.
  void record(Duration took, Instant now) {
    crawls_ = took >= slow_ * 20;
    long_in_a_row_ = took < slow_ / 5 ? 0 : std::min(long_in_a_row_ + 1, long_in_a_row_max);
    if (took < slow_ && long_in_a_row_ < long_in_a_row_max) return;
    const bool again = now < helper_until_ + hold_ * 2;
    if (now >= helper_until_) hold_ = again ? std::min(hold_ * 2, helper_most_) : helper_least_;
    helper_until_ = now + hold_;
  }

 private:
  Duration slow_;
  Duration helper_least_;
  Duration helper_most_;
  int long_in_a_row_ = 0;
  bool crawls_ = false;
  Duration hold_;  // how long the helper has the work after a slow sync
  Instant helper_until_{INT64_MIN / 2};
  Instant reads_until_{INT64_MIN / 2};
  Instant window_began_{INT64_MIN / 2};
  uint64_t count_before_ = 0;
};

}  // namespace coterie::world
