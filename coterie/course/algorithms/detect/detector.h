// A failure detector looks at one peer that sends heartbeats and says whether it seems dead. It
// never knows. A silent peer may have crashed, be slow, or be cut off, and from here all three look
// the same; so all that a detector decides is how much silence is still fine. Too little, and live
// peers are suspected; too much, and crashes are found late.
//
// Every detector here has that shape: a rule that says, at each heartbeat, until when the peer is
// trusted if nothing more is heard. The rules differ in how they come to it, and can be swapped:
//
//   FixedTimeout       so long after the last heartbeat                        (timeouts.h)
//   MissedHeartbeats   when k in a row have not come                           (timeouts.h)
//   EventuallyPerfect  so long, and longer after each mistake                  (timeouts.h)
//   NfdS, NfdE         at a time fixed for each heartbeat, however late it was (freshness.h)
//   PhiAccrual         when the silence has become too unlikely                (phi_accrual.h)
//
// What can be had: completeness (a crashed peer is suspected in the end, for good) always, as each
// rule ends in suspicion. Accuracy (a live one is not) in an asynchronous system never: any
// timeout is too short for some delay. Chandra & Toueg 1996 sort detectors by how much of both they
// give.
//
//   Detector detector(FixedTimeout{seconds(3)});
//   detector.heard(1, now);
//   detector.suspects(now + seconds(4));  // true
#pragma once

#include <cstdint>
#include <variant>

#include "coterie/base/time.h"
#include "coterie/course/algorithms/detect/freshness.h"
#include "coterie/course/algorithms/detect/phi_accrual.h"
#include "coterie/course/algorithms/detect/timeouts.h"

namespace coterie::detect {

enum class Opinion : uint8_t {
  unheard,  // not one heartbeat yet: it may be starting, or dead, or cut off
  trusted,
  suspected,
};

class Detector {
 public:
  using Rule =
      std::variant<FixedTimeout, MissedHeartbeats, EventuallyPerfect, NfdS, NfdE, PhiAccrual>;

  explicit Detector(Rule rule);

  // A heartbeat came in. The peer numbers them 1, 2, 3 ... as it sends them; one that is not newer
  // than all before says nothing new and is ignored. REQUIRES: `at` is not before an earlier one.
  void heard(uint64_t sequence, Instant at);
  // The peer has begun a new incarnation and numbers from 1 again. Until its first heartbeat it is
  // unheard; what the rule has learnt of the way between us stays.
  void restarted();
  // The watcher itself was held up for so long: that much silence is not the peer's.
  void excuse(Duration own_pause);

  // When it begins to suspect, or has begun, unless more is heard. never() while unheard.
  Instant suspects_at() const { return suspects_at_; }
  bool suspects(Instant now) const { return suspects_at_ <= now; }
  Opinion opinion(Instant now) const;

  uint64_t newest() const { return newest_; }  // sequence; 0: unheard
  // The level of suspicion. REQUIRES: the rule is PhiAccrual, and the peer is not unheard.
  double phi(Instant now) const;
  const Rule& rule() const { return rule_; }
  const char* name() const;  // "fixed timeout"

 private:
  Rule rule_;
  uint64_t newest_ = 0;
  Instant heard_at_;  // the newest
  Instant suspects_at_ = Instant::never();
};

}  // namespace coterie::detect
