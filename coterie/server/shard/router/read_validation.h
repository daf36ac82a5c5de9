// Finds out whether the answers of several groups are of one moment, and which groups to ask again
// (docs/internals/transactions.md, tests/models/read.pml). It makes no calls.
//
// In a fan-out each group executes its part, and says whether the keys are unlocked and unchanged since a
// mark that this node had before the fan-out. If all say so, all values were current when the fan-out
// began. Marks of earlier reads serve for the first fan-out, so most reads need no second one. If only one
// group has changed, the next fan-out asks the others, and the read takes effect when that one answered.
//
// The parts may share a limit on their replies. Each then gets a part of it. Those that need more are asked
// again at the end of the fan-out, one at a time, and get what the others have left.
#pragma once

#include <cstdint>
#include <map>

#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/shard/router/lock_wait.h"
#include "coterie/server/state/read_part.h"

namespace coterie::shard {

enum class Moment : uint8_t {
  of_each_group,  // the answers need not be of one moment
  common,
  common_with_time,  // and no key may be there that has expired by the time of another group
};

class ReadValidation {
 public:
  struct Part {
    state::ReadPart request;
    state::PartAnswer answer;
    enum class Stage : uint8_t { due, asked, needs_room, changed, answered } stage = Stage::due;
    // Of the last call, and of the one that has brought the contents. Both lack the arguments.
    GroupRead last_way = {}, way = {};
    LockWait lock_wait;
    bool has_only_a_share = false;
  };
  using Parts = std::map<GroupId, Part>;
  enum class Validity : uint8_t {
    valid,
    changed,    // the next fan-out can begin at once
    refused,    // it should follow a pause
    overtaken,  // by writers, too often
  };

  ReadValidation() = default;
  ReadValidation(Parts parts, Moment moment, uint64_t reply_bytes_max = 0);  // 0: they share none

  const Parts& parts() const { return parts_; }
  unsigned refusals() const { return refusals_; }
  bool has_met_writers() const { return refusals_ > 0 || conflicts_ > 1; }
  // The present fan-out only brings values and marks for the next, so it may be answered from any state.
  bool may_be_stale() const;

  // Returns the encoded request. REQUIRES: the part is due
  Payload ask(GroupId group, const GroupRead& way, bool ignores_locks);
  void take(GroupId group, state::PartAnswer answer);
  void take(GroupId group, const state::RoutedOutcome& refusal);
  bool take_overflow(GroupId group);  // its replies were too large. False: no more room can help
  // The next part that needs more room, which is due now. 0: there is none. REQUIRES: as for end_fanout()
  GroupId give_room();
  // Stale answers need no common moment. REQUIRES: all that were asked have replied
  Validity end_fanout(bool stale);
  void ask_all() { ask_all_but({}); }
  void forget_conflicts();

  // Of valid answers.
  uint64_t newest_catalog() const;
  bool covers_all_slots() const;  // each exactly once, if the read is about all keys
  bool has_overdue_keys() const;

  std::map<GroupId, state::Lock> locks() const;  // that would keep the writers away

 private:
  void ask_all_but(GroupId group);

  Parts parts_;
  Moment moment_ = Moment::common;
  uint64_t reply_bytes_max_ = 0;
  bool is_decisive_ = true;  // the fan-out ends the read, unless a part has changed
  unsigned conflicts_ = 0, refusals_ = 0;
};

}  // namespace coterie::shard
