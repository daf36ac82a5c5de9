// Congestion window (AIMD): how many messages may be in flight. Nobody says what the path can
// carry, so each round trip without a loss adds one message, and a loss halves the window. Senders
// that share a path and all do so come to equal shares of it (Chiu & Jain 1989).
//
// Jacobson, "Congestion Avoidance and Control", 1988; RFC 5681, section 3.1. With losses of
// probability p the window is about sqrt(3 / (2p)) on average (Mathis et al. 1997): 12 at 1 %.
#pragma once

#include <cstdint>

namespace coterie::link {

class CongestionWindow {
 public:
  // Not adaptive: it is always `most`. REQUIRES: most > 0
  CongestionWindow(bool adaptive, uint32_t most);

  uint32_t messages() const { return static_cast<uint32_t>(window_); }

  // One more message was acknowledged, of a full window: one that is not used proves nothing (RFC
  // 9002, section 7.8). Below the threshold the window doubles each round trip (slow
  // start), above it grows by one.
  void grow();
  // Call once for all losses of one round trip, with what was under way.
  void halve(uint32_t in_flight);
  // Nothing was heard for a whole timeout: what was known of the path no longer holds.
  void collapse(uint32_t in_flight);
  // Nothing was sent for a whole timeout: no more than the first window leaves at once (RFC 5681,
  // section 4.1).
  void rest();

 private:
  bool adaptive_;
  double most_;
  double window_;
  double threshold_;
};

}  // namespace coterie::link
