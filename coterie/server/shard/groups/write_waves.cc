// See write_waves.h.
#include "coterie/server/shard/groups/write_waves.h"

#include <algorithm>

namespace coterie::shard {

namespace {
constexpr uint64_t wave_writes_min = 8;
// A single client never waits. It sends a group a transaction, and the verdict on the one before.
constexpr uint64_t writes_of_one_client = 2;
// With so much for each group, larger entries save little, and the node had better keep the groups busy.
constexpr uint64_t full_share_writes = 64, full_share_bytes = 64u << 10;
// The other groups may take so many times as long as the first to answer.
constexpr int64_t straggler_factor = 4;
}  // namespace

Instant WriteWaves::opens_at(const Load& load, Instant now) {
  if (wave_.awaited == 0 || load.unsent >= full_share_writes * wave_.groups ||
      load.unsent_bytes >= full_share_bytes * wave_.groups)
    return now;
  const Instant latest = sent_at_ + hold_max;
  if (load.awaited >= wave_.awaited) return latest;
  first_answered_at_ = std::min(first_answered_at_, now);
  const Duration commit_time = first_answered_at_ - sent_at_;
  if (load.awaited > 0) return std::min(latest, sent_at_ + commit_time * straggler_factor);
  // The clients that were answered last get a moment to come back.
  answered_at_ = std::min(answered_at_, now);
  return load.unsent >= wave_.unsent ? now : std::min(latest, answered_at_ + commit_time);
}

void WriteWaves::sent(const Load& load, Instant now) {
  const uint64_t writes = load.unsent + load.under_way;
  const bool is_large = writes >= wave_writes_min && writes > writes_of_one_client * load.groups;
  wave_ = is_large && load.groups > 1 ? load : Load();
  sent_at_ = now;
  first_answered_at_ = answered_at_ = Instant::never();
}

}  // namespace coterie::shard
