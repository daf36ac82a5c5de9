// LogTime gives the stamps of a replicated log: one time for the whole cluster, which every replica
// reads off the entries it applies, so that a key expires at the same place in the log everywhere.
// It never runs back, whoever leads and whatever the wall clocks do, except by an entry that resets it
// (server/state/time_reset.h).
//
// A leader continues from the newest stamp in its log by its monotonic clock, and follows the lower
// median of the wall clocks of a majority, so that one wrong clock moves nothing:
//
//   at most 1 s apart    it leans toward the median: 1 % faster or slower, so that a span of 10 s
//                        is wrong by 0.1 s at the most
//   further behind       it leaps to within that second: deadlines in wall time are never later
//   further ahead        it runs at half speed: the error is gone after twice its length, and a
//                        span takes twice as long at the most
//
// So it is when the clocks of a majority were set, or did not run while the machines stood still. A
// new leader starts at the median at once, but never below its log.
//
// Compare Cristian 1989 (estimates from exchanged readings) and Lundelius & Lynch 1984 (bounds on
// what can be reached).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"

namespace coterie::clock {

class LogTime {
 public:
  explicit LogTime(NodeId self) : self_(self) {}

  // A peer's wall clock read `wall` when its message left; heard now. A message that was held up
  // shows the clock as too late: of the readings of the last ten to twenty seconds the one that
  // took least counts. A peer that was not heard for a minute is asked only for want of a majority,
  // as after a suspension.
  void heard(NodeId peer, WallTime wall, Now now);

  // For when the clocks are known to have been set back: a peer's last reading replaces those that are
  // further ahead of it than a delay can explain.
  void drop_outdated_readings();

  // Whether a peer's clock has been seen to go back since the last call.
  bool take_step_back() { return std::exchange(has_step_back_, false); }

  void forget(NodeId peer) { peers_.erase(peer); }  // it has left the cluster
  void set_majority(size_t majority) { majority_ = majority; }

  // This node now leads, its log's newest stamp is `newest_stamp_ms`. `majority`: of the group's
  // voters.
  void lead(int64_t newest_stamp_ms, size_t majority, Now now);

  // The stamp for an entry proposed now. Never below an earlier one of this leadership or the
  // log's. REQUIRES: lead()
  int64_t stamp_ms(Now now);
  // About what stamp_ms() would give, without moving anything.
  int64_t reading_ms(Now now) const;
  // The stamp since which it has run evenly under this leader. Who was heard in log time before it
  // may have been heard just now.
  int64_t even_since_ms() const { return even_since_ms_; }

  // Wall time as a majority has it; this node's own when fewer have been heard.
  int64_t estimate_ms(Now now) const;
  // By how much every clock of some majority is behind `time_ms`, or 0. Unlike the estimate, this cannot
  // come from one wrong clock of two.
  int64_t majority_behind_ms(int64_t time_ms, Now now) const;

  static constexpr int64_t error_max_ms = 1'000;

 private:
  struct Window {
    int64_t ahead_ms = 0;  // the most that its wall clock was seen ahead of this monotonic one
    Instant began;
  };
  struct Peer {
    Window newer, older;
    Instant heard;
    int64_t last_ahead_ms = 0;
    Instant outdated_until{INT64_MIN};  // the windows may hold readings from before a step back
    int64_t ahead_ms(Now now) const;
  };

  NodeId self_;
  std::vector<int64_t> clocks_ms(Now now, Duration silence_max) const;

  size_t majority_ = 1;
  bool has_step_back_ = false;
  std::map<NodeId, Peer> peers_;
  int64_t last_ms_ = 0;  // the newest stamp given
  double exact_ms_ = 0;  // where log time stands, at `since_`
  Instant since_;
  int64_t even_since_ms_ = 0;
};

}  // namespace coterie::clock
