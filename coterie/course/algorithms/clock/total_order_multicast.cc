// See total_order_multicast.h.
#include "coterie/course/algorithms/clock/total_order_multicast.h"

#include <algorithm>
#include <utility>

#include "coterie/base/coverage_mark.h"

namespace coterie::clock {

TotalOrderMulticast::TotalOrderMulticast(const MulticastOptions& options)
    : options_(options), clock_(options.self) {
  for (const NodeId node : options_.nodes) {
    if (node != options_.self) senders_[node];
  }
}

void TotalOrderMulticast::step(Input&& input, Now, Effects& out) {
  if (gave_up_) return;
  if (auto* asked = std::get_if<Publish>(&input)) publish(std::move(*asked), out);
  if (auto* received = std::get_if<Received<Message>>(&input)) receive(std::move(*received), out);
  deliver(out);
}

void TotalOrderMulticast::publish(Publish&& publish, Effects& out) {
  if (waiting_.size() >= options_.publish_max) {
    COTERIE_COVERAGE_MARK("total order multicast refuses to publish");
    out.refused.push_back(std::move(publish));
    return;
  }
  const LamportStamp stamp = clock_.tick();
  send_to_all(publish.text, stamp, out);
  waiting_.emplace(stamp, std::move(publish.text));
}

void TotalOrderMulticast::receive(Received<Message>&& received, Effects& out) {
  const auto at = senders_.find(received.from);
  if (at == senders_.end()) return;
  Sender& sender = at->second;
  const uint64_t number = received.message.number;
  if (number <= sender.taken) return;  // repeated
  if (sender.early.emplace(number, std::move(received.message)).second) early_ += 1;

  bool acknowledge = false;
  for (auto next = sender.early.begin();
       next != sender.early.end() && next->first == sender.taken + 1;
       next = sender.early.erase(next), early_ -= 1) {
    Message& message = next->second;
    sender.taken += 1;
    sender.newest = message.stamp;
    clock_.receive(message.stamp);
    if (!message.text) continue;
    waiting_.emplace(message.stamp, *std::move(message.text));
    acknowledge = true;
  }
  if (early_ + waiting_.size() > options_.hold_max) {
    COTERIE_COVERAGE_MARK("total order multicast gives up");
    gave_up_ = true;
  } else if (acknowledge) {
    send_to_all(std::nullopt, clock_.tick(), out);
  }
}

void TotalOrderMulticast::send_to_all(const std::optional<std::string>& text, LamportStamp stamp,
                                      Effects& out) {
  sent_ += 1;
  for (const auto& [other, sender] : senders_)
    out.messages.push_back({other, {sent_, stamp, text}});
}

// Nothing earlier than the newest heard of a sender can come from it any more, and nothing earlier
// than its own clock from this node.
void TotalOrderMulticast::deliver(Effects& out) {
  while (!gave_up_ && !waiting_.empty()) {
    const auto first = waiting_.begin();
    const bool sure = std::all_of(senders_.begin(), senders_.end(), [&](const auto& sender) {
      return sender.second.newest >= first->first;
    });
    if (!sure) return;
    out.deliveries.push_back({first->first, std::move(first->second)});
    waiting_.erase(first);
  }
}

}  // namespace coterie::clock
