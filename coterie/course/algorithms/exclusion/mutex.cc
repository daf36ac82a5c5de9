// See mutex.h.
#include "coterie/course/algorithms/exclusion/mutex.h"

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::exclusion {

namespace {

std::unique_ptr<Rules> rules_for(const MutexOptions& options) {
  COTERIE_ASSERT(!options.nodes.empty());
  switch (options.algorithm) {
    case Algorithm::lamport:
      return lamport_rules(options.self, options.nodes);
    case Algorithm::ricart_agrawala:
      return ricart_agrawala_rules(options.self, options.nodes);
    case Algorithm::maekawa:
    case Algorithm::maekawa_basic:
      return maekawa_rules(options.self, options.nodes, options.algorithm == Algorithm::maekawa);
    case Algorithm::token_ring:
      break;
  }
  return token_ring_rules(options.self, options.nodes);
}

}  // namespace

const char* kind_name(MutexMessage::Kind kind) {
  static constexpr const char* names[] = {"REQUEST", "REPLY", "RELEASE", "FAILED",
                                          "INQUIRE", "YIELD", "TOKEN"};
  return names[static_cast<size_t>(kind)];
}

Mutex::Mutex(const MutexOptions& options, Now now)
    : self_(options.self),
      reorder_max_(options.reorder_max),
      rules_(rules_for(options)),
      start_at_(now.monotonic) {}

void Mutex::step(Input&& input, Now, Effects& out) {
  if (const auto* received = std::get_if<Received<Message>>(&input)) {
    receive(received->from, received->message);
  } else if (std::holds_alternative<Acquire>(input) && phase_ == Phase::outside) {
    phase_ = Phase::waiting;
    rules_->request(outbox_);
  } else if (std::holds_alternative<Release>(input) && inside()) {
    phase_ = Phase::outside;
    rules_->release(outbox_);
  } else if (std::holds_alternative<Tick>(input) && start_at_ != Instant::never()) {
    start_at_ = Instant::never();
    rules_->start(outbox_);
  }
  for (size_t i = 0; i < outbox_.size(); ++i) {  // a message to itself may add others
    Outgoing<Message> outgoing = outbox_[i];
    if (outgoing.to == self_) {
      rules_->receive(self_, outgoing.message, outbox_);
    } else {
      outgoing.message.number = ++channels_[outgoing.to].sent;
      out.messages.push_back(outgoing);
    }
  }
  outbox_.clear();
  if (waiting() && rules_->may_enter()) {
    phase_ = Phase::inside;
    out.entered = true;
  }
}

void Mutex::receive(NodeId from, const Message& message) {
  Channel& channel = channels_[from];
  if (message.number <= channel.taken) return;
  if (message.number - channel.taken > reorder_max_) {
    COTERIE_COVERAGE_MARK("exclusion: a message is too far ahead");
    return;
  }
  channel.early.emplace(message.number, message);
  while (const auto next = channel.early.extract(channel.taken + 1)) {
    channel.taken += 1;
    rules_->receive(from, next.mapped(), outbox_);
  }
}

}  // namespace coterie::exclusion
