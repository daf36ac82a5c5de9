// See monitor.h.
#include "coterie/client/guard/monitor.h"

#include <algorithm>

#include "coterie/base/assert.h"

namespace coterie::guard {

namespace {

double rate(uint64_t count, Duration covered) {
  return covered.ns <= 0 ? 0 : static_cast<double>(count) / covered.seconds();
}

}  // namespace

double Tally::per_second() const { return rate(operations(), covered); }
double Tally::bytes_per_second() const { return rate(bytes, covered); }

void Tally::merge(const Tally& other) {
  for (size_t i = 0; i < outcome_count; ++i) outcomes[i] += other.outcomes[i];
  bytes += other.bytes;
  latency_ns.merge(other.latency_ns);
}

Monitor::Monitor(const Options& options, Instant now)
    : began_(now), window_(options.window, options.slots, now) {}

Monitor::Operation Monitor::begin(Instant due) {
  ++under_way_;
  return {due};
}

void Monitor::end(const Operation& operation, Outcome outcome, uint64_t bytes, Instant now) {
  COTERIE_ASSERT(under_way_ > 0);
  --under_way_;
  for (Tally* tally : {&total_, &window_.at(now)}) {
    ++tally->outcomes[static_cast<size_t>(outcome)];
    tally->bytes += bytes;
    tally->latency_ns.record(std::max<int64_t>((now - operation.due).ns, 0));
  }
}

Tally Monitor::recent(Instant now) const {
  Tally sum;
  window_.each(now, [&](const Tally& slot) { sum.merge(slot); });
  sum.covered = window_.covered(now);
  return sum;
}

Tally Monitor::total(Instant now) const {
  Tally sum = total_;
  sum.covered = now - began_;
  return sum;
}

}  // namespace coterie::guard
