// See latencies.h.
#include "coterie/server/node/links/latencies.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace coterie::node {

namespace {

constexpr Duration ping_interval = seconds(1), ping_silence_max = seconds(5);
// A slow node takes so many times as long as its peers, and a margin longer, for so many pings in a row.
constexpr int64_t slowness_factor = 3;
constexpr Duration slow_link_margin = milliseconds(20), slow_disk_margin = milliseconds(50);
constexpr unsigned slow_pings_least = 10;
// It stays slow for so long afterwards, and twice as long after each relapse.
constexpr Duration probation = seconds(30), relapses_forgotten_after = seconds(3'600);
constexpr unsigned relapses_max = 6;

}  // namespace

void Latencies::RecentLeast::add(Duration sample) {
  samples_[count_++ % samples_.size()] = std::max(sample, nanoseconds(1));
  least_ = *std::min_element(samples_.data(), samples_.data() + std::min(count_, samples_.size()));
}

void Latencies::on_ping(NodeId from, const Ping& ping, Instant now) {
  Peer& peer = peers_[from];
  peer.told = ping;
  peer.heard_at = now;
}

void Latencies::on_pong(NodeId from, const Ping& ping, Instant now) {
  Peer& peer = peers_[from];
  peer.heard_at = now;
  if (ping.sent_at <= std::max(peer.counts_after, now - ping_silence_max) || ping.sent_at > now)
    return;
  peer.counts_after = ping.sent_at;
  peer.round_trip.add(now - ping.sent_at);
}

void Latencies::on_saturated_link(NodeId peer, Instant now) {
  Peer& known = peers_[peer];
  known.counts_after = known.heard_at = now;
}

world::Latency Latencies::of(NodeId node) const {
  const auto found = peers_.find(node);
  if (found == peers_.end()) return {.is_slow = node == self_ && is_slow_};
  const Duration round_trip = found->second.round_trip.value();
  return {round_trip, round_trip >= distant_from_, found->second.told.is_slow};
}

void Latencies::sample_syncs(const DurationHistogram& syncs) {
  const uint64_t count = std::accumulate(syncs.counts.begin(), syncs.counts.end(), uint64_t{0});
  const uint64_t added = count - std::exchange(syncs_counted_, count);
  const double took_ns = syncs.sum_ns - std::exchange(sync_sum_ns_, syncs.sum_ns);
  if (added > 0) sync_.add(nanoseconds(static_cast<int64_t>(took_ns / static_cast<double>(added))));
}

// Above their median: if most nodes are slow, another leader would not help.
bool Latencies::is_far_above_peers(const Ping& own, Duration Ping::*time, Duration margin) const {
  const Duration limit = (own.*time - margin) / slowness_factor;
  size_t faster = 0;
  for (const auto& [node, peer] : peers_)
    faster += (peer.told.*time).ns > 0 && peer.told.*time < limit ? 1 : 0;
  return faster > 1 && 2 * faster > peers_.size();
}

void Latencies::judge(const Ping& own, Instant now) {
  const bool seems_slow = is_far_above_peers(own, &Ping::nearest, slow_link_margin) ||
                          is_far_above_peers(own, &Ping::sync, slow_disk_margin);
  slow_pings_ = seems_slow ? slow_pings_ + 1 : 0;
  if (slow_pings_ >= (is_slow_ ? 1 : slow_pings_least)) {
    if (!is_slow_) {
      const bool is_relapse = now - slow_until_ < relapses_forgotten_after;
      relapses_ = is_relapse ? std::min(relapses_ + 1, relapses_max) : 0;
    }
    slow_until_ = now + probation * (int64_t{1} << relapses_);
  }
  is_slow_ = now < slow_until_;
}

std::optional<Ping> Latencies::tend(const DurationHistogram& syncs, Instant now) {
  if (now < ping_at_) return std::nullopt;
  std::erase_if(peers_,
                [&](const auto& one) { return now - one.second.heard_at > ping_silence_max; });
  ping_at_ = peers_.empty() ? now : now + ping_interval;  // so that the first figures come soon
  sample_syncs(syncs);
  Ping own{.sent_at = now, .sync = sync_.value()};
  for (const auto& [node, peer] : peers_) {
    const Duration round_trip = peer.round_trip.value();
    if (round_trip.ns > 0 && (own.nearest.ns == 0 || round_trip < own.nearest))
      own.nearest = round_trip;
  }
  judge(own, now);
  own.is_slow = is_slow_;
  return own;
}

}  // namespace coterie::node
