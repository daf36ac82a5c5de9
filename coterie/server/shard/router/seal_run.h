// Carries out seals: requests of ONCE whose command can only fail (state/requests/name_records.h). A client
// sends one to make sure that a write that it has given up is never executed, and to get its reply if it
// has been. A seal does not name the keys of that write, so it goes to the owners of all slots. It takes no
// locks, and needs no common decision.
//
// While one of those groups is down, nobody can tell what has become of the write. The number is then voided
// through the catalog, which that group gets before it executes any later write, and the reply is
// ONCEEXPIRED. So the client can go on with the other groups.
#pragma once

#include <optional>
#include <vector>

#include "coterie/server/shard/router/open_calls.h"
#include "coterie/server/shard/router/run.h"

namespace coterie::shard {

class SealRun final : public Run {
 public:
  SealRun(Routing& routing, const Plan& plan,
          Listener listener);  // REQUIRES: all requests are seals

  void turn(Instant now) override;
  Instant next_deadline() const override { return due_at_; }
  GroupId obstacle() const override { return obstacle_; }

 private:
  template <class Answer>
  void ask(GroupId group, const state::Operation& operation);
  void take(const GroupReply<state::Sealed>& reply);
  void take(const GroupReply<uint64_t>& voided);

  Routing& routing_;
  const Instant deadline_;
  Listener listener_;
  std::vector<state::OnceStep> numbers_;
  std::vector<Reply> replies_;  // for each request, the answer of most weight so far
  state::SlotSet sealed_;       // the slots whose owners have answered
  std::optional<Outcome> failure_;
  Instant due_at_{0};
  GroupId obstacle_;
  unsigned tries_ = 0;
  OpenCalls calls_{routing_};
};

}  // namespace coterie::shard
