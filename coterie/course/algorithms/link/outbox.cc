// See outbox.h.
#include "coterie/course/algorithms/link/outbox.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::link {

Outbox::Outbox(const Options& options)
    : options_(options),
      round_trip_(options.timeout_first, options.timeout_min, options.timeout_max),
      window_(options.congestion_control, options.window_max),
      accepted_(options.receive_buffer_max) {}

void Outbox::add(Payload payload) {
  COTERIE_ASSERT(!full());
  messages_.emplace_back().payload = std::move(payload);
}

void Outbox::hear(const Segment& segment, Instant now) {
  const auto never_sent = [&](const Range& range) {
    return range.first == 0 || range.last >= next_new_;
  };
  if (segment.arrived >= next_new_ ||
      std::any_of(segment.beyond.begin(), segment.beyond.end(), never_sent)) {
    COTERIE_COVERAGE_MARK("link: an acknowledgement of what was never sent");
    return;
  }
  const uint32_t under_way = in_flight_;
  window_used_ = under_way >= window_.messages();
  const bool progress = segment.arrived >= first_;
  accepted_ = std::max(accepted_, segment.accepts);

  Flight newest;
  for (; first_ <= segment.arrived; ++first_) {
    arrive(first_, newest);
    messages_.pop_front();
  }
  for (const Range& range : segment.beyond) {
    for (uint64_t i = std::max(range.first, first_); i <= range.last; ++i) arrive(i, newest);
  }
  if (newest.departure != 0) heard_at_ = now;
  if (newest.sequence != 0) round_trip_.sample(now - newest.sent_at);

  bool reduce = false;
  const bool go_back = third_repeat(segment, progress);
  while (!flights_.empty() && (go_back || flights_.front().departure < latest_.back()))
    reduce |= lose_oldest();
  forget_ended_flights();
  if (reduce) {
    window_.halve(under_way);
    reduced_at_ = departures_;
  }
}

// `newest`: of all that this acknowledgement is the first to tell of, the one that left last. Its
// sequence stays 0 if that one was sent twice: then there is no sample (Karn's rule).
void Outbox::arrive(uint64_t sequence, Flight& newest) {
  Message& message = at(sequence);
  if (message.state == State::arrived) return;
  if (message.state == State::flying) --in_flight_;
  if (message.state == State::lost) lost_.erase(sequence);
  message.state = State::arrived;
  if (message.departure > newest.departure)
    newest = {message.departure, message.repeated ? 0 : sequence, message.sent_at};
  if (window_used_ && message.departure > reduced_at_) window_.grow();
  if (message.departure < latest_.back()) return;
  latest_.back() = message.departure;
  std::sort(latest_.begin(), latest_.end(), std::greater<>());
}

// Go-back-N: the sender knows of no arrival beyond a loss, but each makes the receiver repeat
// itself.
bool Outbox::third_repeat(const Segment& segment, bool progress) {
  if (options_.mode != Mode::go_back_n) return false;
  if (progress) {
    repeats_ = 0;
    repeats_of_loss_ = duplicates_of_loss;
  } else if (segment.sequence == 0 && segment.arrived + 1 == first_ && in_flight_ > 0 &&
             ++repeats_ == repeats_of_loss_) {
    // What is under way now will be answered so too. Only more than that speaks of another loss.
    repeats_ = 0;
    repeats_of_loss_ = in_flight_ + duplicates_of_loss;
    return true;
  }
  return false;
}

bool Outbox::current(const Flight& flight) const {
  if (flight.sequence < first_) return false;
  const Message& message = messages_[flight.sequence - first_];
  return message.state == State::flying && message.departure == flight.departure;
}

bool Outbox::lose_oldest() {
  const Flight flight = flights_.front();
  flights_.pop_front();
  if (!current(flight)) return false;
  at(flight.sequence).state = State::lost;
  lost_.insert(flight.sequence);
  --in_flight_;
  return flight.departure > reduced_at_;
}

void Outbox::forget_ended_flights() {
  while (!flights_.empty() && !current(flights_.front())) flights_.pop_front();
}

// While the peer tells of new arrivals these judge what is lost (RFC 6298, rule 5.3).
Instant Outbox::next_deadline() const {
  if (flights_.empty()) return Instant::never();
  return std::max(flights_.front().sent_at, heard_at_) + round_trip_.timeout();
}

void Outbox::expire(Instant now) {
  if (next_deadline() > now) return;
  ++timeouts_;
  window_.collapse(in_flight_);
  reduced_at_ = departures_;
  while (!flights_.empty()) lose_oldest();
  round_trip_.back_off();
}

std::optional<Outbox::Departure> Outbox::next(Instant now) {
  if (in_flight_ == 0 && now > departed_at_ + round_trip_.timeout()) window_.rest();
  if (in_flight_ >= window_.messages()) return std::nullopt;
  uint64_t sequence = next_new_;
  if (!lost_.empty()) {
    sequence = *lost_.begin();
    lost_.erase(lost_.begin());
    ++repeated_;
  } else if (next_new_ < first_ + messages_.size() && next_new_ <= accepted_) {
    ++next_new_;
  } else {
    return std::nullopt;
  }
  Message& message = at(sequence);
  message.repeated = message.departure != 0;
  message.departure = ++departures_;
  message.sent_at = departed_at_ = now;
  message.state = State::flying;
  flights_.push_back({message.departure, sequence, now});
  ++in_flight_;
  return Departure{sequence, message.payload};
}

Outbox::Unfinished Outbox::end() {
  Unfinished unfinished;
  for (; !messages_.empty(); ++first_, messages_.pop_front()) {
    auto& those = first_ < next_new_ ? unfinished.sent : unfinished.waiting;
    those.push_back(std::move(messages_.front().payload));
  }
  return unfinished;
}

}  // namespace coterie::link
