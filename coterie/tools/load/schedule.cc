// See schedule.h.
#include "coterie/tools/load/schedule.h"

#include <algorithm>

namespace coterie::load {

namespace {

__extension__ using Wide = __int128;  // for a rate times nanoseconds

constexpr Wide second = seconds(1).ns;
// Billions may be unsent. They are recorded in groups, each with the wait of its oldest.
constexpr int64_t unsent_groups_max = 100'000;

Duration time_for(Wide requests, uint64_t rate) {
  return {static_cast<int64_t>(requests * second / rate)};
}

}  // namespace

Schedule::Schedule(const Plan& plan, Share share, Instant start)
    : rate_(plan.rate),
      share_(share),
      measured_from_(start + plan.warm_up),
      end_(measured_from_ + plan.duration) {
  if (plan.is_open_loop()) {
    if (plan.requests > 0) end_ = measured_from_ + time_for(plan.requests, rate_);
    next_ = -static_cast<int64_t>(Wide{plan.warm_up.ns} * rate_ / second / share.count);
    count_ = count_due_within(end_ - measured_from_);
  } else if (plan.requests > 0) {
    end_ = Instant::never();
    count_ = static_cast<int64_t>(share.of(plan.requests));
  }
}

Instant Schedule::due(int64_t number) const {
  return measured_from_ + time_for(Wide{number} * share_.count + share_.index, rate_);
}

int64_t Schedule::count_due_within(Duration time) const {
  const Wide of_all = (Wide{time.ns} * rate_ + second - 1) / second;
  return static_cast<int64_t>(share_.of(static_cast<uint64_t>(of_all)));
}

Instant Schedule::next_due(Instant now) const {
  if (next_ >= count_) return Instant::never();
  if (rate_ > 0) return due(next_);
  return now < end_ ? now : Instant::never();
}

Instant Schedule::take(Instant now) {
  if (rate_ > 0) return due(next_++);
  if (now >= measured_from_) ++next_;
  return now;
}

void Schedule::stop(Instant now) {
  end_ = std::min(end_, now);
  count_ = rate_ > 0 && end_ > measured_from_ ? count_due_within(end_ - measured_from_) : next_;
}

void Schedule::count_unsent(Instant now, Tally& tally) const {
  const int64_t first = std::max<int64_t>(next_, 0);
  if (count_ == INT64_MAX || first >= count_) return;
  tally.unsent += static_cast<uint64_t>(count_ - first);
  if (rate_ == 0) return;
  const int64_t group = (count_ - first) / unsent_groups_max + 1;
  for (int64_t number = first; number < count_; number += group)
    tally.latency_of_unsent.record((now - due(number)).ns,
                                   static_cast<uint64_t>(std::min(group, count_ - number)));
}

}  // namespace coterie::load
