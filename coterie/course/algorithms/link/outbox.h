// The sending side of a link (sliding window): it keeps every message until it is acknowledged, and
// decides which of those in flight are lost:
//   - three messages that left later have arrived: that is what three duplicate acknowledgements
//     tell (fast retransmit: RFC 5681, section 3.2; RFC 6675). "Later" goes by departure and not by
//     number, so that the loss of a repeated message is noticed too (compare RFC 8985);
//   - or nothing new was heard of for a whole timeout (RFC 6298, section 5): then all are.
// With go-back-N a sender learns only up to where all has arrived: the third acknowledgement that
// repeats this makes it send all again from there.
//
// A line that lets three messages overtake a fourth looks like one that loses: the fourth is sent
// twice, and congestion control slows down.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <vector>

#include "coterie/course/algorithms/link/congestion_window.h"
#include "coterie/course/algorithms/link/options.h"
#include "coterie/course/algorithms/link/round_trip.h"
#include "coterie/course/algorithms/link/segment.h"

namespace coterie::link {

class Outbox {
 public:
  explicit Outbox(const Options& options);

  bool full() const { return messages_.size() >= options_.send_buffer_max; }
  void add(Payload payload);  // REQUIRES: !full()

  // What the peer says of arrivals.
  void hear(const Segment& segment, Instant now);
  void expire(Instant now);
  Instant next_deadline() const;

  struct Departure {
    uint64_t sequence = 0;
    Payload payload;
  };
  // The next message to send now, if there is one and the window has room: lost ones first.
  std::optional<Departure> next(Instant now);

  struct Unfinished {
    std::vector<Payload> sent;     // not acknowledged; they may have arrived
    std::vector<Payload> waiting;  // never sent
  };
  Unfinished end();  // gives everything back, in order; nothing else may be asked of it then

  size_t unacknowledged() const { return messages_.size(); }
  uint32_t in_flight() const { return in_flight_; }
  const RoundTrip& round_trip() const { return round_trip_; }
  const CongestionWindow& window() const { return window_; }
  uint64_t sent() const { return departures_; }  // repeated ones too
  uint64_t repeated() const { return repeated_; }
  uint64_t timeouts() const { return timeouts_; }

 private:
  static constexpr uint32_t duplicates_of_loss = 3;

  enum class State : uint8_t { waiting, flying, lost, arrived };
  struct Message {
    Payload payload;
    State state = State::waiting;
    bool repeated = false;
    uint64_t departure = 0;  // the number of its latest
    Instant sent_at;
  };
  struct Flight {
    uint64_t departure = 0;
    uint64_t sequence = 0;
    Instant sent_at;
  };

  Message& at(uint64_t sequence) { return messages_[sequence - first_]; }
  bool current(const Flight& flight) const;
  void arrive(uint64_t sequence, Flight& newest);
  bool third_repeat(const Segment& segment, bool progress);
  bool lose_oldest();  // true: a loss that the window has not yet paid for
  void forget_ended_flights();

  Options options_;
  RoundTrip round_trip_;
  CongestionWindow window_;

  std::deque<Message> messages_;  // numbered from first_ on
  uint64_t first_ = 1;
  uint64_t next_new_ = 1;  // the first that was never sent
  uint64_t accepted_;      // the peer has room for numbers up to this one
  std::set<uint64_t> lost_;
  std::deque<Flight> flights_;  // by departure; the first is under way, others may have ended
  uint32_t in_flight_ = 0;
  bool window_used_ = false;  // when the latest acknowledgement came
  uint64_t departures_ = 0;
  Instant departed_at_;                                // the latest
  std::array<uint64_t, duplicates_of_loss> latest_{};  // departures that arrived, latest first
  // Losses among departures up to this one are those for which the window was made smaller.
  uint64_t reduced_at_ = 0;
  Instant heard_at_ = {INT64_MIN / 2};  // the newest acknowledgement that told something new
  // Go-back-N: acknowledgements that told nothing new, and how many of them mean a loss.
  uint32_t repeats_ = 0;
  uint32_t repeats_of_loss_ = duplicates_of_loss;
  uint64_t repeated_ = 0;
  uint64_t timeouts_ = 0;
};

}  // namespace coterie::link
