// A client's output, and behind it what is withheld until a change of its subscriptions has been
// counted (pipeline.h, rule 6).
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "coterie/server/connection/clients/output.h"

namespace coterie::server {

class Outbox {
 public:
  void add(const Reply& reply, resp::Protocol protocol) {
    output_.add(reply, protocol);
    if (awaits_reply()) [[unlikely]]
      stop_awaiting_reply();
  }
  // These two go behind what is withheld. `bytes` are already in the client's protocol.
  void push(const Reply& message, resp::Protocol protocol) {
    if (withholds()) {
      push_bytes(resp::convert(message, protocol));
    } else {
      add(message, protocol);
    }
  }
  void push_bytes(const Payload& bytes) {
    if (awaits_reply()) return push_behind_reply(bytes);
    if (withholds()) {
      withhold(bytes);
    } else {
      output_.add_bytes(bytes);
    }
  }
  // These bytes, and all that are pushed after them, wait for the next add() or stop_awaiting_reply().
  void push_behind_reply(const Payload& bytes);
  bool awaits_reply() const { return !withheld_.empty() && withheld_.back().first == next_reply; }
  void stop_awaiting_reply();

  // What is pushed from now on waits until release() is called with this number or a higher one.
  // The numbers rise.
  void withhold_until(uint64_t number) { withheld_until_ = number; }
  void release(uint64_t up_to);
  bool withholds() const { return withheld_until_ != 0; }
  void clear();

  size_t size_bytes() const { return withheld_bytes_ + output_.size_bytes(); }
  // See Output.
  size_t gathered_bytes() const { return output_.gathered_bytes(); }
  uint64_t total_bytes() const { return output_.total_bytes(); }
  std::vector<Payload>& pieces() { return output_.pieces(); }
  std::vector<Payload>& next_pieces() { return output_.next_pieces(); }

 private:
  static constexpr uint64_t next_reply = UINT64_MAX;  // in place of a number, so these come last

  void withhold(Payload bytes);

  Output output_;
  std::vector<std::pair<uint64_t, Payload>> withheld_;  // each with the number that it waits for
  size_t withheld_bytes_ = 0;
  uint64_t withheld_until_ = 0;  // 0: nothing is withheld
};

}  // namespace coterie::server
