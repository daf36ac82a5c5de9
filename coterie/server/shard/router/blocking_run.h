// A blocking command with keys in several groups. It is tried, waits without locks until one of its keys is
// pushed to, and is tried again. Its timeout counts from its start.
//
// A pop whose keys seem empty is first tried as a read, so idle workers lock nothing. Other tries are
// transactions, which the workers and stream consumers of a node share (write_combiner.h).
#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "coterie/server/shard/router/open_calls.h"
#include "coterie/server/shard/router/request.h"
#include "coterie/server/shard/router/run.h"
#include "coterie/server/shard/router/write_combiner.h"

namespace coterie::shard {

class BlockingRun final : public Run {
 public:
  // The references outlive it.
  BlockingRun(Routing& routing, WriteCombiner& combiner, const Request& request, Plan plan,
              Listener listener);

  void turn(Instant now) override;
  Instant next_deadline() const override { return try_ ? try_->next_deadline() : due_at_; }
  GroupId obstacle() const override { return try_ ? try_->obstacle() : GroupId(); }
  bool is_committing() const override { return try_ && try_->is_committing(); }
  bool is_waiting() const override { return next_ == Next::time_out; }
  bool unblock() override;

 private:
  // What happens at `due_at_`, unless a try is under way.
  enum class Next : uint8_t { look, take, time_out, unblock };

  void schedule(Next next, Instant at);
  std::vector<std::string_view> awaited_keys() const;
  bool seems_empty() const;
  void begin_try();
  void on_try(Outcome outcome);
  Instant end_of_wait(int64_t time_ms) const;
  void await_push(const SeenKeys& seen);
  void end(Outcome outcome);  // may destroy this object

  Routing& routing_;
  WriteCombiner& combiner_;
  const Request& request_;
  Plan plan_;
  Listener listener_;
  const Instant began_;
  Next next_ = Next::look;
  Instant due_at_{INT64_MIN};
  std::optional<Instant> wait_until_;  // known after the first try
  std::unique_ptr<Run> try_;
  OpenCalls calls_{routing_};
};

}  // namespace coterie::shard
