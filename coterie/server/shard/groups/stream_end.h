// One end of a stream. It delivers messages of any size once and in order, over frames that are limited
// in size and may be lost, repeated or reordered. Messages are cut into numbered pieces, of which only a
// window is under way. What is not acknowledged is sent again from the first missing piece on (go-back-N).
// Acknowledgements travel with the other direction's pieces if they can.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "coterie/base/payload.h"
#include "coterie/base/time.h"
#include "coterie/server/shard/groups/group_frames.h"

namespace coterie::shard {

class StreamEnd {
 public:
  static constexpr size_t piece_bytes_max = 256u << 10;
  static constexpr uint64_t window_bytes = 4u << 20;

  // `patience`: after so long without an acknowledgement, pieces are sent again.
  explicit StreamEnd(Duration patience) : patience_(patience) {}

  // Accepts any number of bytes, but the caller should wait for has_room().
  void send(const Payload& message);
  bool has_room() const { return unacknowledged_bytes_ < window_bytes; }
  uint64_t unacknowledged_bytes() const { return unacknowledged_bytes_; }
  void send_again();               // call when the link has been down
  void link_is_slow(Instant now);  // pieces or their acknowledgement may still be on the way
  bool has_pieces_under_way() const { return sent_ > 0; }

  // The messages that the segment completes. None: the other end has broken the rules.
  std::optional<std::vector<Payload>> receive(Segment&& segment, Instant now);
  // The next segment to send. Call this in each turn until it returns none. `congested`: no pieces should be sent.
  std::optional<Segment> next_segment(Instant now, bool congested);
  Instant next_deadline() const;

 private:
  void take_acknowledgement(const Segment& segment, Instant now);
  bool may_send() const { return sent_ < pieces_.size() && sent_bytes_ < window_bytes; }

  const Duration patience_;
  std::deque<Piece> pieces_;  // the unacknowledged pieces
  uint64_t acknowledged_ = 0;
  uint64_t unacknowledged_bytes_ = 0;
  size_t sent_ = 0;  // how many of `pieces_` were sent since the last go-back
  uint64_t sent_bytes_ = 0;
  std::optional<uint64_t> went_back_to_;  // the last go-back that the other end has asked for
  unsigned timeouts_ = 0;                 // in a row
  Instant resend_at_ = Instant::never();
  Instant look_at_ = Instant::never();  // when to check whether the congestion is over

  uint64_t received_ = 0;
  uint64_t untold_bytes_ = 0;
  bool missing_ = false;
  Instant acknowledge_at_ = Instant::never();
  std::vector<Payload> begun_;  // the pieces of an incomplete message
  uint64_t begun_bytes_ = 0;
};

// A stream always gets one segment onto a congested link, or the groups' logs could starve it.
inline bool should_hold_back(const StreamEnd& end, const Transport& transport, NodeId to) {
  return end.has_pieces_under_way() && transport.is_congested(to);
}

}  // namespace coterie::shard
