// See heartbeats.h.
#include "coterie/course/labs/10-failure-detectors/heartbeats.h"

#include <algorithm>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/detect/watch.h"

namespace coterie::labs {

namespace {

constexpr uint64_t crash_every = 50;  // heartbeats: far enough apart to be independent
constexpr size_t stretches = 32;
constexpr Duration longest_delay = seconds(10);  // that anybody will see here

// When the detector suspects for good if the peer crashes now.
Instant last_suspicion(detect::Watch watch, const Heartbeats& heartbeats, const Crash& crash) {
  const Instant end = crash.at + longest_delay;
  std::vector<detect::Change> changes;
  for (size_t i = crash.next; i < heartbeats.arrivals.size(); ++i) {
    const Arrival& arrival = heartbeats.arrivals[i];
    if (arrival.at > end) break;
    if (arrival.sequence <= crash.sent) watch.heard(arrival.sequence, arrival.at, changes);
  }
  return watch.detector().suspects_at();
}

}  // namespace

Heartbeats send_heartbeats(uint64_t count, const Way& way, uint64_t seed) {
  Random random(seed);
  Heartbeats heartbeats;
  heartbeats.sent = count;
  heartbeats.arrivals.reserve(count);
  for (uint64_t i = 1; i <= count; ++i) {
    if (random.chance(way.loss)) continue;
    const Instant sent = Instant{} + interval * static_cast<int64_t>(i - 1);
    heartbeats.arrivals.push_back({sent + way.delay.sample(random), i});
  }
  std::sort(heartbeats.arrivals.begin(), heartbeats.arrivals.end());

  size_t next = 0;
  for (uint64_t sent = crash_every; sent < count; sent += crash_every) {
    const Instant at = Instant{} + interval * static_cast<int64_t>(sent - 1) +
                       Duration{static_cast<int64_t>(random.below(interval.ns))};
    while (next < heartbeats.arrivals.size() && heartbeats.arrivals[next].at <= at) ++next;
    heartbeats.crashes.push_back({at, sent, next});
  }
  return heartbeats;
}

Judged judge(const Heartbeats& heartbeats, const detect::Detector& detector) {
  Judged judged;
  detect::Watch watch(detector);
  std::vector<detect::Change> changes;
  std::vector<double> alarms(stretches);
  const Instant end = Instant{} + interval * static_cast<int64_t>(heartbeats.sent);
  const auto count = [&] {
    for (const detect::Change& change : changes) {
      if (!change.suspected || change.at >= end) continue;
      judged.false_alarms.hits += 1;
      const auto second = static_cast<uint64_t>((change.at - Instant{}).ns / interval.ns);
      alarms[second * stretches / heartbeats.sent] += 1;
    }
    changes.clear();
  };
  size_t next = 0;
  for (const Crash& crash : heartbeats.crashes) {
    for (; next < crash.next; ++next) {
      const Arrival& arrival = heartbeats.arrivals[next];
      watch.heard(arrival.sequence, arrival.at, changes);
    }
    count();
    const Instant found = last_suspicion(watch, heartbeats, crash);
    judged.detection_s.add(std::max(found - crash.at, Duration{}).seconds());
  }
  for (; next < heartbeats.arrivals.size(); ++next)
    watch.heard(heartbeats.arrivals[next].sequence, heartbeats.arrivals[next].at, changes);
  watch.silent(end, changes);
  count();
  judged.false_alarms.count = heartbeats.sent;
  const double stretch = static_cast<double>(heartbeats.sent) / stretches;
  for (const double alarm : alarms) judged.stretches.add(alarm / stretch);
  return judged;
}

}  // namespace coterie::labs
