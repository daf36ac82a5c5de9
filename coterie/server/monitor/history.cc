// See history.h.
#include "coterie/server/monitor/history.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace coterie::monitor {

namespace {

constexpr Duration report_age_max = seconds(3);

// A follower that is far behind learns the commit index only from what the leader says of itself.
Index newest_committed(const node::NodeStatus& status) {
  const node::MemberStatus* leader = find_member(status, status.leader);
  return leader == nullptr ? status.commit : std::max(status.commit, leader->reported);
}

}  // namespace

void History::add(const Reading& reading, const server::LatencyHistogram& reads,
                  const server::LatencyHistogram& writes) {
  const DurationHistogram& syncs = reading.status.sync_times;
  const Totals totals{reading.now.monotonic, reading.counters.error_replies,
                      std::accumulate(syncs.counts.begin(), syncs.counts.end(), uint64_t{0}),
                      syncs.sum_ns, reading.processor_time};
  note_commits(reading);
  const std::optional<Totals> before = std::exchange(last_, totals);
  if (!before || totals.at <= before->at) return;
  const bool reset = totals.errors < before->errors;  // by CONFIG RESETSTAT
  Sample sample{
      .at = totals.at,
      .period = totals.at - before->at,
      .reads = Latencies::of(reads),
      .writes = Latencies::of(writes),
      .errors = totals.errors - (reset ? 0 : before->errors),
      .processor_time = std::max(totals.processor_time - before->processor_time, Duration{}),
      .counted_bytes = reading.counted_bytes,
      .resident_bytes = reading.status.memory.resident_bytes,
      .members = reading.status.members.size(),
      .committed = newest_committed(reading.status)};
  if (totals.syncs > before->syncs && totals.sync_ns >= before->sync_ns) {
    sample.syncs = totals.syncs - before->syncs;
    sample.sync_time = nanoseconds(static_cast<int64_t>(totals.sync_ns - before->sync_ns));
  }
  for (const node::MemberStatus& member : reading.status.members) {
    sample.lag = std::max({sample.lag, lag_of(member, reading).value_or(Lag{}).time,
                           lag_as_follower(member, reading).value_or(Lag{}).time});
  }
  samples_.push_back(std::move(sample));
  if (samples_.size() > samples_max) samples_.pop_front();
}

void History::note_commits(const Reading& reading) {
  auto before = std::exchange(commits_, {});
  const Instant now = reading.now.monotonic;
  for (const LedGroup& led : reading.led) {
    std::map<Index, Instant>& commits = commits_[led.group] = std::move(before[led.group]);
    commits.emplace(led.commit, now);
    Index everywhere = led.commit;
    for (const auto& [node, match] : led.followers) everywhere = std::min(everywhere, match);
    commits.erase(commits.begin(), commits.upper_bound(everywhere));
    if (commits.size() > samples_max) commits.erase(commits.begin());
  }
}

std::optional<Lag> History::lag_as_follower(const node::MemberStatus& member,
                                            const Reading& reading) const {
  std::optional<Lag> lag;
  if (reading.status.role == "leader") lag = lag_of(member, reading);
  for (const LedGroup& led : reading.led) {
    const auto match = led.followers.find(member.node);
    if (match == led.followers.end()) continue;
    if (!lag) lag.emplace();
    if (match->second >= led.commit) continue;
    Lag here{led.commit.value - match->second.value};
    if (const auto commits = commits_.find(led.group); commits != commits_.end()) {
      const auto oldest = commits->second.upper_bound(match->second);
      if (oldest != commits->second.end()) here.time = reading.now.monotonic - oldest->second;
    }
    lag->add(here);
  }
  return lag;
}

std::optional<Lag> History::lag_of(const node::MemberStatus& member, const Reading& reading) const {
  const node::NodeStatus& status = reading.status;
  const bool self = member.node == status.node;
  const bool leads = status.role == "leader";
  // A new leader has no match for a member that has not answered it yet.
  const Index has = self ? status.applied : leads && member.match ? member.match : member.reported;
  // Whoever is cut off from a follower may be on the side that goes on.
  if (!leads && (!status.leader || !is_reachable(member) || (!self && !has))) return {};
  const Index committed = newest_committed(status);
  if (has >= committed) return Lag{};
  const auto oldest =
      std::ranges::find_if(samples_, [&](const Sample& sample) { return sample.committed > has; });
  const Duration time = oldest == samples_.end() ? Duration{} : reading.now.monotonic - oldest->at;
  if (!self && !leads && time < report_age_max) return Lag{};
  return Lag{committed.value - has.value, time};
}

}  // namespace coterie::monitor
