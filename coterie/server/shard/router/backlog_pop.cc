// See backlog_pop.h.
#include "coterie/server/shard/router/backlog_pop.h"

#include <algorithm>
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::shard {

std::unique_ptr<Run> BacklogPop::begin(Routing& routing, Backlogs& backlogs, const Plan& plan,
                                       std::span<const std::string_view> keys, Listener listener) {
  const uint8_t db = state::CommandView::trusted(plan.requests[0].view()).db();
  const auto queue = std::ranges::find_if(
      keys, [&](std::string_view key) { return backlogs.has_backlog(db, key); });
  if (queue == keys.end()) return nullptr;
  auto pop = std::make_unique<BacklogPop>(routing, backlogs, plan,
                                          std::span(keys.begin(), queue + 1), std::move(listener));
  // Only a transaction gives its changes a place in a feed after those of the groups that it has read.
  if (!pop->earlier_.keys.empty() && routing.control().feeds != nullptr) return nullptr;
  return pop;
}

BacklogPop::BacklogPop(Routing& routing, Backlogs& backlogs, const Plan& plan,
                       std::span<const std::string_view> keys, Listener listener)
    : routing_(routing),
      backlogs_(backlogs),
      plan_(plan),
      listener_(std::move(listener)),
      queue_(keys.back()),
      earlier_{routing.owner_of_key(queue_),
               state::CommandView::trusted(plan.requests[0].view()).db()},
      terms_{.keys = static_cast<uint32_t>(keys.size())} {
  for (uint32_t i = 0; i < terms_.keys; ++i) {
    if (routing.owner_of_key(keys[i]) == earlier_.home) continue;
    terms_.absent.push_back(i);
    earlier_.keys.emplace_back(keys[i]);
  }
  std::ranges::sort(earlier_.keys);  // workers that shuffle their queues then share more locks
}

void BacklogPop::turn(Instant now) {
  if (now < due_at_) return;
  due_at_ = Instant::never();
  if (call_ != 0) {  // a request that waits for a lock has no timeout in its group
    if (!routing_.groups.unblock(call_)) due_at_ = now + routing_.options.patience;
    return;
  }
  if (earlier_.keys.empty()) return send();
  const auto take = [this](std::optional<Backlogs::Proof> proof, bool key_exists) {
    if (!proof) return end(key_exists ? Outcome() : Outcome::with_locks());
    COTERIE_COVERAGE_MARK("backlog: a pop relies on locks on empty queues in other groups");
    terms_.locks = proof->locks;
    terms_.time_ms = proof->time_ms;
    send();
  };
  backlogs_.prove(earlier_, calls_.guard(take));
}

void BacklogPop::send() {
  Coordinator& coordinator = routing_.coordinator;
  const Payload header = state::encode(state::RoutedHeader{
      .catalog = coordinator.catalog(), .told = coordinator.told_time(), .pop = terms_});
  const std::string_view args[] = {header.view(), plan_.requests[0].view()};
  coordinator.flush(earlier_.home);
  call_ = routing_.groups.write(
      earlier_.home, *state::command_by_number(state::number::routed), args,
      [this](Response reply) { on_reply(RoutedReply(std::move(reply))); }, plan_.tickets);
  calls_.add(earlier_.home, call_);
  due_at_ = plan_.deadline;
  listener_.changed();
}

void BacklogPop::on_reply(RoutedReply reply) {
  using state::Refusal;
  calls_.answered(earlier_.home);
  if (reply.failure == Failure::withdrawn) return end({});
  if (!reply.answer) {
    if (reply.failure == Failure::none) ++routing_.counters.routed;
    return end({.replies = {std::move(reply.bytes)}, .failure = reply.failure});
  }
  // A pop does not ask for the time, so a group that has executed it sends the plain reply.
  const Refusal refusal = reply.answer->refusal;
  if (refusal == Refusal::drained) {
    COTERIE_COVERAGE_MARK("backlog: a pop finds its queue drained");
    backlogs_.forget(earlier_.db, queue_);
  }
  end(refusal == Refusal::drained || refusal == Refusal::spans ? Outcome() : Outcome::with_locks());
}

void BacklogPop::end(Outcome outcome) {
  std::exchange(listener_.done, nullptr)(std::move(outcome));
}

}  // namespace coterie::shard
