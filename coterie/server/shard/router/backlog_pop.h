// One try of a pop such as BLPOP on keys in several groups, of which one has a backlog. That key's group
// executes the command alone, and locks nothing. Keys of other groups that come before it are kept absent by
// shared locks (backlogs.h), so workers do not wait for each other.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "coterie/server/shard/router/backlogs.h"
#include "coterie/server/shard/router/open_calls.h"

namespace coterie::shard {

// An outcome without a reply has had no effect. It may be tried again, unless it `needs_rehearsal`.
class BacklogPop final : public Run {
 public:
  // `keys`: those of the plan's only request, in their order. nullptr: none has a backlog, or the cluster
  // cannot pop in this way. The references outlive the run.
  static std::unique_ptr<Run> begin(Routing& routing, Backlogs& backlogs, const Plan& plan,
                                    std::span<const std::string_view> keys, Listener listener);

  // REQUIRES: the last of `keys` has the backlog
  BacklogPop(Routing& routing, Backlogs& backlogs, const Plan& plan,
             std::span<const std::string_view> keys, Listener listener);

  void turn(Instant now) override;
  Instant next_deadline() const override { return due_at_; }
  GroupId obstacle() const override { return earlier_.home; }

 private:
  void send();
  void on_reply(RoutedReply reply);
  void end(Outcome outcome);  // may destroy this object

  Routing& routing_;
  Backlogs& backlogs_;
  const Plan& plan_;
  Listener listener_;
  const std::string queue_;
  Backlogs::EmptyQueues earlier_;
  state::PopTerms terms_;
  Instant due_at_{0};
  CallId call_ = 0;  // of the pop, once it is sent
  OpenCalls calls_{routing_};
};

}  // namespace coterie::shard
