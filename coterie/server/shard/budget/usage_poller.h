// Keeps the groups' shares of the cluster's limits up to date (state/data/group_budget.h). A usage poll reads a
// report from every group, plans the shares, and writes those that have changed to the groups' logs.
//
// Any node may poll usage at any time, so neither the control group nor any other is needed for it. A node does
// so when a group cannot tell whether a request fits, and ahead of need for the groups that it leads.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "coterie/server/shard/budget/share_plan.h"
#include "coterie/server/shard/groups/groups.h"

namespace coterie::shard {

class UsagePoller {
 public:
  // `patience`: how long a usage poll waits for a group. `groups` outlives it, and calls nothing afterwards.
  UsagePoller(Groups& groups, Duration patience) : groups_(groups), patience_(patience) {}

  // Calls `done` with OK in a later turn, after a usage poll that begins after this call. `bytes`: what the request
  // sends or reserves. One usage poll grants only so much, so it lets the oldest requests go on.
  void usage_poll(Instant deadline, uint64_t bytes, Done done) {
    waiting_for_next_.emplace(deadline, Waiter{bytes, std::move(done)});
  }
  // Call turn() before the connection queues have their turn, and begin_if_due() after them. Both REQUIRE: groups.map()
  void turn(Instant now);
  void begin_if_due(Instant now);
  Instant next_deadline() const;

 private:
  enum class Stage : uint8_t { idle, reading, writing };
  struct Waiter {
    uint64_t bytes = 0;
    Done done;
  };
  // A group that this node leads.
  struct Led {
    Index applied;
    uint64_t based_on = 0;
    Instant shared_at = {};  // when it last got shares
    PollNeed need = PollNeed::none;
    bool has_node_limit = false;
  };

  bool refresh(GroupId group, Led& led, Instant now) const;
  void watch_led_groups(Instant now);
  void enter(Stage stage, Instant now);
  void read_reports();
  void write_shares();
  bool has_new_claim(GroupId group) const;
  bool has_met_a_handover() const;
  UsagePoll collect();
  void remember(GroupId group, std::optional<state::BudgetReport> report);

  Groups& groups_;
  const Duration patience_;
  Stage stage_ = Stage::idle;
  unsigned readings_ = 0;  // how often this usage poll has read the reports
  Instant stage_ends_at_ = Instant::never();
  std::vector<Done> waiting_;
  std::multimap<Instant, Waiter> waiting_for_next_;
  std::map<GroupId, state::BudgetReport> reports_;  // the newest of each group
  // GroupBudget::claims_ended and ::claim, when the reading began.
  std::map<GroupId, std::pair<uint64_t, uint64_t>> known_claims_;
  // A group whose call has outlasted its stage is not asked again until that call has ended.
  std::set<GroupId> called_, awaited_, answered_;
  std::map<GroupId, Led> led_;
  uint64_t map_version_ = 0;  // of the last usage poll
  Instant ended_at_ = {};     // when the last usage poll ended
  Instant watch_at_ = {};
  bool watch_is_owed_ = false;
  Instant due_at_ = Instant::never();
};

}  // namespace coterie::shard
