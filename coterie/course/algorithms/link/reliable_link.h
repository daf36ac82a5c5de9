// Reliable, ordered delivery over a lossy line, by a sliding-window protocol: messages are
// numbered, acknowledged, and repeated until they are. Each of the two nodes at the ends of the
// line has a ReliableLink; what its user gives it comes out at the other end once, in order, though
// the line loses, repeats, reorders and corrupts.
//
// Stenning, "A Data Transfer Protocol", 1976 (numbers, acknowledgements, a window); selective
// acknowledgement: RFC 2018; when to repeat: Jacobson 1988, RFC 6298 (round_trip.h); how much at
// once: RFC 5681 (congestion_window.h); what counts as lost: outbox.h.
//
//   Assumes     Nothing of delays. What is sent again and again arrives once. The checksum finds
//               what was changed by accident; against an adversary it does nothing.
//   Guarantees  Each message is delivered exactly once, in the order in which it was sent, while
//               both ends live. When one crashes, what it had not delivered, or not yet sent, is
//               gone, and nobody can tell how much of it was delivered. Both must begin a new
//               stream then (Options::stream).
//   Does not    Say that the peer is dead. It repeats, more and more seldom, as long as it lives;
//               to give up is for a failure detector to say.
//               Numbers have 64 bits and do not come to an end.
//   Costs       With losses of probability p a message is sent 1/(1-p) times with selective repeat,
//               and about 1 + p W / (1-p) times with go-back-N, W being under way at once. Each
//               copy that arrives is acknowledged at once. To work in an acknowledgement takes
//               time in proportion to what has arrived beyond the first loss.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/machine.h"
#include "coterie/base/payload.h"
#include "coterie/base/time.h"
#include "coterie/course/algorithms/link/inbox.h"
#include "coterie/course/algorithms/link/options.h"
#include "coterie/course/algorithms/link/outbox.h"
#include "coterie/course/algorithms/link/segment.h"

namespace coterie::link {

struct Send {
  Payload payload;
};

class ReliableLink {
 public:
  using Message = Segment;
  using Input = std::variant<Tick, Received<Segment>, Send>;
  struct Effects {
    std::vector<Outgoing<Segment>> messages;
    std::vector<Payload> delivered;  // from the peer, next in order
    std::vector<Payload> refused;    // given back: the send buffer is full
    void clear() { messages.clear(), delivered.clear(), refused.clear(); }
  };

  // REQUIRES: all limits of the options are above 0
  explicit ReliableLink(const Options& options);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return outbox_.next_deadline(); }

  Outbox::Unfinished end() { return outbox_.end(); }  // the link is over; see Outbox

  // False: a Send would be refused.
  bool may_send() const { return !outbox_.full(); }
  const Outbox& outbox() const { return outbox_; }
  const Inbox& inbox() const { return inbox_; }
  uint64_t corrupt() const { return corrupt_; }  // segments whose checksum did not fit
  uint64_t again() const { return again_; }      // messages that came once more

 private:
  void receive(Received<Segment>&& received, Instant now, Effects& out);
  void send(Segment&& segment, Effects& out) const;

  Options options_;
  Outbox outbox_;
  Inbox inbox_;
  uint64_t corrupt_ = 0;
  uint64_t again_ = 0;
};

}  // namespace coterie::link
