// See cluster_history.h.
#include "coterie/server/monitor/cluster_history.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace coterie::monitor {

namespace {

constexpr size_t event_bytes_max = 500;

// Returns their rate.
double add_to_second(ClusterSecond::Requests& all, const Latencies& latencies, Duration period) {
  if (latencies.buckets.empty()) return 0;
  const double per_second = static_cast<double>(latencies.count()) / period.seconds();
  all.per_second += per_second;
  all.latencies.add(latencies);
  all.median = all.latencies.percentile(50);
  all.p99 = all.latencies.percentile(99);
  return per_second;
}

}  // namespace

void ClusterHistory::add(NodeId node, int64_t second, const Sample& sample) {
  ClusterSecond& all = seconds_[second];
  if (std::ranges::count(all.of_nodes, node, &ClusterSecond::OfNode::node) > 0) return;
  const double requests = add_to_second(all.reads, sample.reads, sample.period) +
                          add_to_second(all.writes, sample.writes, sample.period);
  all.errors_per_second += static_cast<double>(sample.errors) / sample.period.seconds();
  all.syncs += static_cast<double>(sample.syncs);
  all.sync_seconds += sample.sync_time.seconds();
  all.lag = std::max(all.lag, sample.lag);
  all.counted_bytes = std::max(all.counted_bytes, sample.counted_bytes);
  all.members = std::max(all.members, sample.members);
  all.of_nodes.push_back({node, requests, sample.processor_time.seconds() / sample.period.seconds(),
                          sample.resident_bytes});
}

void ClusterHistory::add(NodeId node, Event event) {
  if (event.text.size() > event_bytes_max) event.text.resize(event_bytes_max);
  const auto same = std::ranges::find_if(events_, [&](const ClusterEvent& known) {
    return std::max(known.at, event.at) - std::min(known.at, event.at) <= same_event_within &&
           known.text == event.text && std::ranges::count(known.seen_by, node) == 0;
  });
  ClusterEvent joined{std::move(event), {}};
  if (same != events_.end()) {
    // The first to notice gives it its time, so that the order is the same on every node.
    joined.at = std::min(joined.at, same->at);
    joined.seen_by = std::move(same->seen_by);
    events_.erase(same);
  }
  joined.seen_by.insert(std::ranges::lower_bound(joined.seen_by, node), node);
  const auto place = std::ranges::lower_bound(events_, joined.at, std::greater(), &Event::at);
  events_.insert(place, std::move(joined));
  drop_surplus_event(events_);
}

void ClusterHistory::trim(Instant now) {
  const int64_t second = second_of(now);
  seconds_.erase(seconds_.begin(),
                 seconds_.lower_bound(second - static_cast<int64_t>(History::samples_max)));
  seconds_.erase(seconds_.upper_bound(second + 2), seconds_.end());
}

}  // namespace coterie::monitor
