// See throttle.h.
#include "coterie/server/connection/access/throttle.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"

namespace coterie::server {

void Throttle::set_rate(const Rate& rate, Instant now) {
  COTERIE_ASSERT(queue_.empty());
  if (std::exchange(rate_, rate) == rate) return;
  bucket_.reset();
  if (rate.per_second > 0)
    bucket_ = TokenBucket({.tokens = rate.per_second, .per = seconds(1), .burst = rate.burst}, now);
}

bool Throttle::rested(Instant now) const {
  return queue_.empty() && (!bucket_ || bucket_->tokens(now) == rate_.burst);
}

bool Throttle::is_open(Instant now) const {
  return queue_.empty() && (!bucket_ || bucket_->tokens(now) > 0);
}

bool Throttle::pass(Place& place, Agenda& agenda, Instant now) {
  if (!bucket_ || place.credit > 0) return true;
  if (place.waits) return false;
  if (is_open(now)) {
    if (rate_.prepaid) borrow(place.credit = 1, now);
    return true;
  }
  place.waits = true;
  queue_.push_back(&place);
  if (queue_.size() == 1) enter(agenda, now);
  return false;
}

void Throttle::charge(Place& place, int64_t tokens, Instant now) {
  const int64_t paid = std::min(place.credit, tokens);
  place.credit -= paid;
  if (paid < tokens) borrow(tokens - paid, now);
}

void Throttle::borrow(int64_t tokens, Instant now) {
  if (bucket_) bucket_->borrow(tokens, rate_.per_second * debt_seconds_max, now);
}

void Throttle::withdraw(Place& place, Agenda& agenda) {
  place.credit = 0;
  if (!std::exchange(place.waits, false)) return;
  queue_.erase(std::find(queue_.begin(), queue_.end(), &place));
  if (queue_.empty()) agenda.erase(entry_);
}

void Throttle::serve(Agenda& agenda, Instant now, const std::function<void(ClientId)>& released) {
  while (!agenda.empty() && agenda.begin()->first <= now) {
    Throttle& due = *agenda.begin()->second;
    agenda.erase(agenda.begin());
    due.serve_queue(now, released);
    if (!due.queue_.empty()) due.enter(agenda, now);
  }
}

// Requests that are released one by one would each cost a turn, a log entry and a sync, and delay
// many requests of other tenants. Large batches would delay a few for long.
int64_t Throttle::batch() const {
  constexpr int64_t batches_per_second = 100, batch_max = 64;
  return rate_.prepaid ? std::clamp<int64_t>(rate_.per_second / batches_per_second, 1, batch_max)
                       : 1;
}

// All get the same, the last of them on credit. Without prepayment only one goes, because what it
// costs is not known yet.
void Throttle::serve_queue(Instant now, const std::function<void(ClientId)>& released) {
  const auto waiting = static_cast<int64_t>(queue_.size());
  const int64_t each = rate_.prepaid ? (bucket_->tokens(now) + waiting - 1) / waiting : 1;
  while (!queue_.empty() && bucket_->tokens(now) > 0) {
    Place& place = *queue_.front();
    queue_.pop_front();
    place.waits = false;
    place.credit = each;
    released(place.client);
    if (!rate_.prepaid) return;
    borrow(each, now);
  }
}

void Throttle::enter(Agenda& agenda, Instant now) {
  entry_ = agenda.emplace(std::max(bucket_->when(batch(), now), now + nanoseconds(1)), this);
}

}  // namespace coterie::server
