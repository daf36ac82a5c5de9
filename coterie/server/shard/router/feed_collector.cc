// See feed_collector.h.
#include "coterie/server/shard/router/feed_collector.h"

#include <algorithm>
#include <utility>

#include "coterie/server/shard/router/two_phase_commit.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {
// Between the fan-outs of the leader: after one that has found entries, and after one that has not.
constexpr Duration busy_feed_interval = milliseconds(10), idle_feed_interval = milliseconds(50);
}  // namespace

void FeedCollector::collect(Done done) {
  const Instant deadline = routing_.groups.now().monotonic + routing_.options.request_timeout;
  routing_.coordinator.await_earlier_writes(routing_.founded_groups(), deadline,
                                            [this, then = std::move(done)](const Response& reply) {
                                              if (is_error(reply)) return then(reply);
                                              next_.push_back(then);
                                              if (asked_.empty()) ask_groups();
                                            });
}

bool FeedCollector::is_on_duty() const {
  const node::Catalog* control = routing_.groups.catalog();
  return control != nullptr && control->data().feeds != nullptr &&
         routing_.groups.leader(state::control_group) == routing_.groups.self();
}

void FeedCollector::turn(Instant now) {
  if (asked_.empty() && now >= look_at_ && is_on_duty()) ask_groups();
  for (auto at = collections_.begin(); at != collections_.end();) at++->second->turn(now);
}

Instant FeedCollector::next_deadline() const {
  Instant next = asked_.empty() && is_on_duty() ? look_at_ : Instant::never();
  for (const auto& [feed, run] : collections_) next = std::min(next, run->next_deadline());
  return next;
}

void FeedCollector::ask_groups() {
  for (Done& done : std::exchange(next_, {})) served_.push_back(std::move(done));
  waiting_.clear();
  error_ = {};
  asked_ = routing_.founded_groups();
  missing_ = asked_.size();
  const Payload question = state::encode(state::Speculate{.id = {}, .lists_outboxes = true});
  const std::string_view argument = question.view();
  for (const GroupId group : asked_) {
    routing_.groups.read(
        group,
        {.command = state::command_by_number(state::number::speculate), .args = {&argument, 1}},
        [this](const Response& reply) { on_answer(reply); });
  }
}

// A group that has no catalog yet refuses the question, and has no entries either.
void FeedCollector::on_answer(const Response& reply) {
  const GroupReply<state::Speculated> got(reply);
  if (got.failure != Failure::none) error_ = not_executed_because_of(got.failure, reply);
  if (const auto& answer = got.answer) {
    for (const state::WaitingEntries& one : answer->outboxes) {
      state::WaitingEntries& all = waiting_[one.feed];
      all = {one.feed, std::max(all.clock, one.clock), all.bytes + one.bytes};
    }
  }
  if (--missing_ > 0) return;
  // The control group was among them, so the map is up to date now.
  if (asked_ != routing_.founded_groups()) return ask_groups();
  has_found_entries_ = !waiting_.empty();
  begin_collections();
}

void FeedCollector::begin_collections() {
  const Instant deadline = routing_.groups.now().monotonic + routing_.options.request_timeout;
  for (; !waiting_.empty() && error_.empty(); waiting_.erase(waiting_.begin())) {
    const state::WaitingEntries& entries = waiting_.begin()->second;
    if (!collections_.empty() &&
        collected_bytes_ + entries.bytes > state::working_bytes(routing_.control()) / 8)
      break;
    collected_bytes_ += entries.bytes;
    Run::Plan plan{};
    plan.deadline = deadline;
    plan.collects = entries;
    const auto done = [this, entries](const Run::Outcome& outcome) {
      if (!outcome.error.empty()) error_ = not_executed_because_of(outcome.failure, outcome.error);
      collected_bytes_ -= entries.bytes;
      collections_.erase(entries.feed);
      begin_collections();
    };
    collections_[entries.feed] =
        std::make_unique<TwoPhaseCommit>(routing_, std::move(plan), Run::Listener{done, [] {}});
  }
  if (collections_.empty()) end_fanout();
}

void FeedCollector::end_fanout() {
  asked_.clear();
  look_at_ = routing_.groups.now().monotonic +
             (has_found_entries_ && error_.empty() ? busy_feed_interval : idle_feed_interval);
  const Reply reply = error_.empty() ? reply_ok() : error_;
  const std::vector<Done> served = std::exchange(served_, {});
  if (!next_.empty()) ask_groups();
  for (const Done& done : served) done(reply);
}

}  // namespace coterie::shard
