// See reliable_link.h.
#include "coterie/course/algorithms/link/reliable_link.h"

#include <utility>

namespace coterie::link {

ReliableLink::ReliableLink(const Options& options)
    : options_(options), outbox_(options), inbox_(options) {}

void ReliableLink::step(Input&& input, Now now, Effects& out) {
  if (auto* received = std::get_if<Received<Segment>>(&input)) {
    receive(std::move(*received), now.monotonic, out);
  } else if (auto* sent = std::get_if<Send>(&input)) {
    if (outbox_.full()) return out.refused.push_back(std::move(sent->payload));
    outbox_.add(std::move(sent->payload));
  } else {
    outbox_.expire(now.monotonic);
  }
  while (auto departure = outbox_.next(now.monotonic))
    send({.sequence = departure->sequence, .payload = std::move(departure->payload)}, out);
}

void ReliableLink::receive(Received<Segment>&& received, Instant now, Effects& out) {
  Segment& segment = received.message;
  if (received.from != options_.peer) return;
  if (segment.beyond.size() > ranges_max ||
      segment.checksum != checksum_of(segment, options_.stream)) {
    ++corrupt_;
    return;
  }
  outbox_.hear(segment, now);
  if (segment.sequence == 0) return;
  const Inbox::Arrival arrival =
      inbox_.take(segment.sequence, std::move(segment.payload), out.delivered);
  if (arrival == Inbox::Arrival::again) ++again_;
  send({}, out);
}

void ReliableLink::send(Segment&& segment, Effects& out) const {
  inbox_.acknowledge(segment);
  segment.checksum = checksum_of(segment, options_.stream);
  out.messages.push_back({options_.peer, std::move(segment)});
}

}  // namespace coterie::link
