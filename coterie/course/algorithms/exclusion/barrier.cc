// See barrier.h.
#include "coterie/course/algorithms/exclusion/barrier.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::exclusion {

using Kind = BarrierMessage::Kind;

Barrier::Barrier(BarrierOptions options, BarrierState stored)
    : options_(std::move(options)), state_(stored) {
  COTERIE_ASSERT(options_.retry_interval.ns > 0);
}

void Barrier::step(Input&& input, Now now, Effects& out) {
  if (const auto* received = std::get_if<Received<Message>>(&input)) {
    if (received->message.kind == Kind::arrive)
      return count_arrival(received->from, received->message.generation, now.monotonic, out);
    if (received->from == options_.coordinator) hear_result(received->message, out);
    return;
  }
  if (now.monotonic >= break_at_) end_generation(Kind::broken, out);
  if (now.monotonic >= retry_at_ || std::holds_alternative<Arrive>(input)) {
    out.messages.push_back({options_.coordinator, {Kind::arrive, state_.passed + 1}});
    retry_at_ = now.monotonic + options_.retry_interval;
  }
}

Instant Barrier::next_deadline() const { return std::min(retry_at_, break_at_); }

void Barrier::count_arrival(NodeId member, uint64_t generation, Instant now, Effects& out) {
  if (!options_.members.contains(member)) return;
  if (generation <= state_.opened) {
    COTERIE_COVERAGE_MARK("exclusion: an arrival at a generation that is open");
    return out.messages.push_back({member, {Kind::pass, generation}});
  }
  if (state_.broken) return out.messages.push_back({member, {Kind::broken, generation}});
  if (arrived_.empty()) break_at_ = now + options_.patience;
  arrived_.insert(member);
  if (arrived_.size() == options_.members.size()) end_generation(Kind::pass, out);
}

void Barrier::end_generation(Kind result, Effects& out) {
  for (const NodeId member : arrived_)
    out.messages.push_back({member, {result, state_.opened + 1}});
  state_.broken = result == Kind::broken;
  if (!state_.broken) state_.opened += 1;
  out.store = state_;
  arrived_.clear();
  break_at_ = Instant::never();
}

void Barrier::hear_result(const Message& message, Effects& out) {
  if (!waiting() || message.generation != state_.passed + 1) return;
  retry_at_ = Instant::never();
  if (message.kind == Kind::broken) {
    out.broken = true;
    return;
  }
  state_.passed += 1;
  out.store = state_;
  out.passed = true;
}

void DoubleBarrier::step(Input&& input, Now now, Effects& out) {
  if (const auto* received = std::get_if<Received<Message>>(&input))
    return barrier_.step(*received, now, out);
  if (std::holds_alternative<Tick>(input)) return barrier_.step(Tick{}, now, out);
  if (std::holds_alternative<Leave>(input) == inside()) barrier_.step(Arrive{}, now, out);
}

}  // namespace coterie::exclusion
