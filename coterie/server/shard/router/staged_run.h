// Carries requests through in one commit (state/sharding/staging.h). It sends each group its share, and
// answers when all have voted. If a group refuses, nothing has happened: it tries again a few times, and
// then hands the requests back to the lane, whose other ways starve nobody.
//
// A group that stays silent may have voted, so the run cannot simply give up. It withdraws the other votes
// instead, which frees their keys and proves that the transaction will never be committed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "coterie/server/shard/router/run.h"
#include "coterie/server/shard/router/stage_plan.h"
#include "coterie/server/state/sharding/staging.h"

namespace coterie::shard {

class StagedRun final : public Run {
 public:
  // REQUIRES: `stages` was made of the first requests of `plan`, and of one at least
  StagedRun(Routing& routing, Plan plan, StagePlan stages, std::function<void(Outcome)> done,
            std::function<void()> changed);
  ~StagedRun() override;

  void turn(Instant now) override;
  Instant next_deadline() const override { return look_at_; }
  GroupId obstacle() const override { return obstacle_; }
  bool is_committing() const override { return id_.has_value(); }

 private:
  void begin_attempt(Instant now);
  void send_stage(size_t index, state::Stage& stage);
  void on_vote(size_t index, const Reply& reply);
  void on_refusal(GroupId group, const state::Vote& vote);
  void withdraw();
  void on_withdrawal(const Reply& reply);
  void on_answered();
  void end_in_doubt();
  void commit(const state::Verdict& verdict);
  std::vector<GroupId> participants();
  void end_attempt();
  void abort();
  void retry();
  void hand_back(bool one_by_one);
  void end(Outcome outcome);

  Routing& routing_;
  const Plan plan_;
  StagePlan stages_;
  std::function<void(Outcome)> done_;
  std::function<void()> changed_;
  Instant look_at_{0};
  GroupId obstacle_;
  unsigned attempts_ = 0;

  // Of the present attempt. Its callbacks are dropped when it ends.
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::optional<state::TransactionId> id_;
  Instant began_;
  Duration busy_before_;
  std::vector<state::Terms> terms_;  // of the groups that have staged
  std::vector<GroupId> silent_;      // the others
  size_t open_calls_ = 0;
  Reply doubt_;  // not empty: the outcome of a call is not known
  bool withdrawing_ = false, publishes_ = false, is_urgent_ = false;
};

}  // namespace coterie::shard
