// Carries out seals: requests of ONCE whose command can only fail (state/requests/name_records.h). A client
// sends one to make sure that a write that it has given up is never executed, and to get its reply if it
// has been. A seal does not name the keys of that write, so it goes to the owners of all slots. It takes no
// locks.
//
// While one of them is down, nobody can tell what has become of the write. The number is then voided
// through the catalog, which that group gets before it executes any later write, and the reply is
// ONCEEXPIRED. So the client can go on with the other groups.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "coterie/server/shard/router/routing.h"
#include "coterie/server/shard/router/run.h"

namespace coterie::shard {

class SealRun final : public Run {
 public:
  // REQUIRES: all requests are seals
  SealRun(Routing& routing, const Plan& plan, std::function<void(Outcome)> done,
          std::function<void()> changed);
  ~SealRun() override;

  void turn(Instant now) override;
  Instant next_deadline() const override { return due_at_; }
  GroupId obstacle() const override { return obstacle_; }

 private:
  void ask(GroupId group, const state::Operation& operation, void (SealRun::*take)(const Reply&));
  void on_sealed(const Reply& reply);
  void on_voided(const Reply& reply);
  void end(Outcome outcome);

  Routing& routing_;
  const Instant deadline_;
  std::function<void(Outcome)> done_;
  std::function<void()> changed_;
  std::vector<state::OnceStep> numbers_;
  std::vector<Reply> replies_;
  Reply error_;
  state::SlotSet sealed_;
  std::map<GroupId, CallId> calls_;
  unsigned rounds_ = 0;
  GroupId obstacle_;
  Instant due_at_{INT64_MIN};
};

}  // namespace coterie::shard
