// Watches the checks of limits during one request in a sharded cluster. A group neither grows beyond its
// grants nor refuses a request on old news of the other groups (group_budget.h). In both cases the check
// fails as it does for lack of memory, which leaves no change, and the request is "in doubt". Its router
// then polls the groups and sends it again, so the client only waits.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::state {

class BudgetCheck {
 public:
  struct Options {
    bool usage_polled = false;  // since the request arrived, so a refusal is final
    bool on_copy = false;       // all that is executed can be thrown away
    // For the speculation of a transaction: by how much the state may grow. It replaces the grants.
    std::optional<uint64_t> budget = {};
    bool only_budget = false;  // the decisions are left to the coordinator
  };

  // It is the state's check until it is destroyed. In a state without a GroupBudget nothing is in doubt.
  BudgetCheck(StateData& state, Options options);
  ~BudgetCheck();
  BudgetCheck(const BudgetCheck&) = delete;
  BudgetCheck& operator=(const BudgetCheck&) = delete;

  // Before a request of this size is executed. False: it is in doubt.
  bool admits(bool may_add_data, uint64_t request_bytes);
  // The reply counts for nothing.
  bool in_doubt() const { return in_doubt_; }
  // Claims the room that the request has lacked, or gives back a claim that it has used.
  void update_claim();
  // The request has done something that is not taken back, so it cannot be repeated.
  void note_effect() { may_repeat_ = options_.on_copy; }

  // For speculations. The budget counts from now on, and the transaction's keys have grown by `grown_bytes`.
  void rebase(uint64_t budget, int64_t grown_bytes);
  std::optional<int64_t> grown_bytes() const { return grown_bytes_; }
  std::optional<uint64_t> budget_left() const {
    if (!options_.budget) return std::nullopt;
    return bytes_above(began_bytes_ + *options_.budget, own_bytes(state_));
  }
  // Whether a command has failed for the budget since the last call. That is no doubt.
  bool take_overrun() { return std::exchange(overrun_, false); }
  uint64_t take_asked_bytes() {
    return std::exchange(asked_bytes_, 0);
  }  // of the last check of growth

  // For the checks of limits. `fits` is their decision by what the group knows. False: the command must fail.
  bool allows_growth(bool fits, uint64_t bytes);
  // `has_begun`: the request may cross its grant, because it has passed a check before.
  bool allows_use_of(const Quota& quota, bool fits, uint64_t bytes, bool has_begun);

 private:
  bool doubt();  // returns false

  StateData& state_;
  BudgetCheck* const outer_;
  Options options_;
  uint64_t began_bytes_;
  uint64_t wanted_bytes_ = 0, asked_bytes_ = 0;
  std::optional<int64_t> grown_bytes_;
  bool overrun_ = false;
  bool may_repeat_ = true;
  bool in_doubt_ = false;
  bool has_used_claim_ = false;
};

inline bool is_in_doubt(const StateData& state) {
  return state.budget_check != nullptr && state.budget_check->in_doubt();
}

}  // namespace coterie::state
