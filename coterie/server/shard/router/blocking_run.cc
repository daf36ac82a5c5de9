// See blocking_run.h.
#include "coterie/server/shard/router/blocking_run.h"

#include <algorithm>
#include <utility>

#include "coterie/server/shard/router/lock_plan.h"
#include "coterie/server/shard/router/read_driver.h"
#include "coterie/server/shard/router/speculative_read.h"
#include "coterie/server/shard/speculation/reply_parts.h"
#include "coterie/server/shard/speculation/split_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

BlockingRun::BlockingRun(Routing& routing, WriteCombiner& combiner, const Request& request,
                         Plan plan, Listener listener)
    : routing_(routing),
      combiner_(combiner),
      request_(request),
      plan_(std::move(plan)),
      listener_(std::move(listener)),
      began_(routing.groups.now().monotonic) {}

void BlockingRun::schedule(Next next, Instant at) {
  calls_.abandon();
  try_.reset();
  next_ = next;
  due_at_ = at;
  listener_.changed();
}

void BlockingRun::end(Outcome outcome) {
  std::exchange(listener_.done, nullptr)(std::move(outcome));
}

bool BlockingRun::unblock() {
  if (!is_waiting()) return false;
  schedule(Next::unblock, began_);
  return true;
}

void BlockingRun::turn(Instant now) {
  if (try_ == nullptr) {
    if (now < due_at_) return;
    if (next_ == Next::time_out) return end({{null_array()}});
    if (next_ == Next::unblock) return end({{reply_error("UNBLOCKED the request was cancelled")}});
    begin_try();
  }
  try_->turn(now);
}

std::vector<std::string_view> BlockingRun::awaited_keys() const {
  std::vector<std::string_view> args, keys;
  request_.view().args(args);
  state::add_named_keys(*request_.command, args, keys);
  if (request_.command->split == state::Split::move_element && !keys.empty()) keys.resize(1);
  return keys;
}

// Only a hint, from those groups of which this node has a replica.
bool BlockingRun::seems_empty() const {
  return std::ranges::none_of(awaited_keys(), [this](std::string_view key) {
    const GroupId group = routing_.owner_of_key(key);
    if (!routing_.groups.summary(group).has_keys) return false;
    const node::StateSnapshot replica = routing_.groups.snapshot(group);
    const state::StateData& data = replica->data();
    return data.keyspace.find(request_.view().db(), state::KeyPlace(key), data.now_ms) != nullptr;
  });
}

void BlockingRun::begin_try() {
  Listener listener{[this](Outcome outcome) { on_try(std::move(outcome)); }, listener_.changed};
  // A read would have its keys tracked, which a pop does not.
  if (next_ == Next::look && request_.pops() && !routing_.is_tracked(plan_.tickets) &&
      seems_empty()) {
    try_ = std::make_unique<ReadDriver>(routing_, plan_, std::move(listener),
                                        std::in_place_type<SpeculativeRead>);
  } else {
    next_ = Next::take;
    const Request* const only = &request_;
    try_ = combiner_.start({&only, 1}, plan_, std::move(listener));
  }
}

void BlockingRun::on_try(Outcome outcome) {
  if (outcome.replies.empty() && next_ == Next::look && !is_timeout(outcome.failure))
    return schedule(Next::take, began_);
  if (outcome.seen == nullptr || !is_null(outcome.replies[0])) return end(std::move(outcome));
  await_push(*outcome.seen);
}

// `time_ms`: the log time of the first try. The command may have waited in one group before.
Instant BlockingRun::end_of_wait(int64_t time_ms) const {
  std::vector<std::string_view> args;
  request_.view().args(args);
  const int64_t ms = blocking_timeout_ms(*request_.command, args);
  if (ms == 0) return Instant::never();
  if (ms < 0 || !request_.deadline_ms) return began_ + milliseconds(ms);
  return routing_.groups.now().monotonic +
         milliseconds(std::clamp<int64_t>(*request_.deadline_ms - time_ms, 1, ms));
}

void BlockingRun::await_push(const SeenKeys& seen) {
  // A waiter looks at its keys so often, in case the one that was woken before it has died.
  constexpr Duration await_time_max = seconds(5);
  if (!wait_until_) wait_until_ = end_of_wait(seen.time_ms);
  schedule(Next::time_out, *wait_until_);
  if (due_at_ <= routing_.groups.now().monotonic) return;
  plan_.counted = plan_.tickets;
  plan_.feeds_version = UINT64_MAX;  // the entries of a later feed wake it
  if (const auto fixed = seen.wait_args.find(request_.ticket); fixed != seen.wait_args.end()) {
    const std::vector<std::string_view> args(fixed->second.begin(), fixed->second.end());
    plan_.requests[0] = with_arguments(request_.view(), args);
  }
  std::map<GroupId, std::vector<state::Guard>> guards;
  for (const std::string_view name : awaited_keys()) {
    const SeenKeys::Key& key = seen.keys.at(std::string(name));
    guards[key.group].push_back({request_.view().db(), std::string(name), key.seen});
  }
  for (const auto& [group, own] : guards) {
    const auto wake = [this, waker = group](const Response& reply) {
      const Instant now = routing_.groups.now().monotonic;
      calls_.answered(waker);
      plan_.deadline = now + routing_.options.request_timeout;
      schedule(is_null(reply) ? Next::look : Next::take,
               now + (is_error(reply) ? Routing::backoff(4) : Duration()));
    };
    const state::Await await{Payload::copy_of(state::encode_guards(own)), await_time_max.ms()};
    calls_.add(group, send_operation(routing_.groups, group, await, calls_.guard(wake)));
  }
}

}  // namespace coterie::shard
