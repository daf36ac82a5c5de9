// See slow_syncs.h.
#include "coterie/server/shard/groups/slow_syncs.h"

#include <algorithm>

#include "coterie/base/codec.h"

namespace coterie::shard {

namespace {
constexpr Duration slow_sync_least = milliseconds(200);
constexpr Duration sync_report_interval = seconds(1);
// Long enough for a failover on slow disks, during which some nodes write nothing.
constexpr Duration sync_report_lifetime = seconds(15);

struct SlowSyncMessage {
  uint32_t sync_ms = 0;
};
}  // namespace

std::optional<Payload> SlowSyncs::observe(Duration own_sync, Instant now) {
  std::erase_if(reports_,
                [&](const auto& one) { return now - one.second.heard_at > sync_report_lifetime; });
  slowest_ = {};
  for (const auto& [node, report] : reports_) slowest_ = std::max(slowest_, report.sync);
  own_sync = std::min(own_sync, sync_time_max_);
  if (own_sync < slow_sync_least || now < report_at_) return std::nullopt;
  report_at_ = now + sync_report_interval;
  return to_wire(SlowSyncMessage{static_cast<uint32_t>(own_sync.ns / 1'000'000)});
}

void SlowSyncs::on_message(NodeId from, const Payload& message, Instant now) {
  if (const Result<SlowSyncMessage> told = from_wire<SlowSyncMessage>(message))
    reports_[from] = {std::min(milliseconds(told->sync_ms), sync_time_max_), now};
}

}  // namespace coterie::shard
