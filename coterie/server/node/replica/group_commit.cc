// See group_commit.h.
#include "coterie/server/node/replica/group_commit.h"

#include <algorithm>
#include <utility>

namespace coterie::node {

namespace {
constexpr Instant at_once{0};
// Writing so much takes longer than its sync: a larger batch saves nothing.
constexpr uint64_t full_bytes = 256u << 10;
constexpr Duration request_time = microseconds(15);  // about, from its receive to its reply
constexpr unsigned overlap_remembered = 16;          // batches
// After so many more waits that were in vain than were not, so many batches do without.
constexpr unsigned vain_waits_max = 8, batches_without_wait = 256;
constexpr uint64_t many_clients = 32;
}  // namespace

// SETs a second with this rule, as a multiple of those with a batch in every turn, for 50 and 500
// clients (bench/run hardware, whose nodes pay little for a batch):
//
//   sync      round trip 0.2 ms    round trip 1 ms
//   0.2 ms    1.04   0.94          0.98   1.00
//   1 ms      1.23   0.98          0.89   0.96
//   10 ms     1.59   1.38          1.55   1.32
Instant GroupCommit::closes_at(uint64_t requests, uint64_t bytes) const {
  const bool overlaps = batches_since_overlap_ < overlap_remembered;
  if (bytes >= full_bytes) return at_once;
  // The node has more to do than its disk, and does it meanwhile.
  if (overlaps && request_time * static_cast<int64_t>(requests) >= sync_time_) return at_once;
  const Duration patience = overlaps ? sync_time_ / 2 : sync_time_;
  // One batch at a time, unless the network takes much longer than the disk.
  if (!uncommitted_.empty()) return uncommitted_.back().closed_at + patience * 3;
  if (impatient_batches_ > 0) return at_once;
  return requests >= requests_expected_ ? at_once : replied_at_ + patience;
}

void GroupCommit::closed(Index last, uint64_t requests, Instant now) {
  if (uncommitted_.size() == batches_max) uncommitted_.pop_front();
  ++batches_since_overlap_;
  if (uncommitted_.empty()) judge_wait(requests);  // otherwise it has waited for a commit
  uncommitted_.push_back({last, requests, now});
}

// A client that serves many connections with one slow thread, as redis-benchmark does, never brings them
// all back in time. It is better kept busy with one half while the other half is synced.
void GroupCommit::judge_wait(uint64_t requests) {
  if (impatient_batches_ > 0) {
    --impatient_batches_;
  } else if (batches_since_overlap_ < overlap_remembered || requests_expected_ < many_clients ||
             requests >= requests_expected_ / 4 * 3) {
    vain_waits_ -= std::min(vain_waits_, 1u);
  } else if (++vain_waits_ == vain_waits_max) {
    vain_waits_ = 0;
    impatient_batches_ = batches_without_wait;
  }
}

void GroupCommit::begin_turn(Index durable, Instant now) {
  if (!uncommitted_.empty() && uncommitted_.back().last > durable) batches_since_overlap_ = 0;
  if (std::exchange(replying_, false)) replied_at_ = now;
}

bool GroupCommit::advanced(Index durable, Index applied, uint64_t requests_waiting, Instant now) {
  for (Batch& batch : uncommitted_) {
    if (batch.last > std::max(durable, applied)) break;
    if (batch.synced) continue;
    batch.synced = true;
    if (synced_at_ == now) continue;  // by the same sync
    const Duration took = std::min(now - std::max(batch.closed_at, synced_at_), sync_time_max);
    sync_time_ = std::min(took, last_sync_);
    last_sync_ = took;
    synced_at_ = now;
  }
  uint64_t answered = 0;
  while (!uncommitted_.empty() && uncommitted_.front().last <= applied) {
    answered += uncommitted_.front().requests;
    uncommitted_.pop_front();
  }
  if (answered == 0) return false;
  requests_expected_ = requests_waiting + answered;
  replying_ = requests_expected_ > 1;
  return replying_;
}

}  // namespace coterie::node
