// See read_driver.h.
#include "coterie/server/shard/router/read_driver.h"

#include <algorithm>
#include <span>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/activity.h"

namespace coterie::shard {

namespace {
constexpr unsigned pipeline_refusals_max = 10;
// A leader's clock is behind if it has not let a key expire after so many. A transaction sets it forward.
constexpr unsigned overdue_fanouts_max = 10;
constexpr Duration leaders_look_interval = milliseconds(100);
}  // namespace

bool ReadDriver::may_enter(Phase next) const {
  using enum Phase;
  const auto from = [this](auto... phases) { return ((phase_ == phases) || ...); };
  switch (next) {
    case planning:
      return from(planning, asking);
    case awaiting_writes:
      return from(planning);
    case asking:
      return from(planning, awaiting_writes, asking, pausing, asking_snapshots);
    case pausing:
      return from(asking, pausing, locking, asking_snapshots);
    case locking:
      return from(asking);
    case asking_snapshots:
      return from(asking, asking_snapshots);
    case joining:
      return from(asking, asking_snapshots, joining);
    case ended:
      return !from(ended);
  }
  return false;
}

void ReadDriver::enter(Phase next) {
  COTERIE_ASSERT(may_enter(next) && calls_.empty());
  COTERIE_ASSERT(locks_ == nullptr || next == Phase::asking || next == Phase::pausing);
  phase_ = next;
}

void ReadDriver::pause(Phase next, Duration time) {
  enter(next);
  look_at_ = routing_.groups.now().monotonic + time;
  listener_.changed();
}

void ReadDriver::turn(Instant now) {
  if (now < look_at_) return;
  if (phase_ == Phase::joining) return follow(method_->resume({}));
  look_at_ = now + leaders_look_interval;
  const GroupId lost = group_without_leader();
  for (const auto& [group, part] : fanouts_.parts()) {
    if (lost ? group == lost : calls_.has(group)) obstacle_ = group;
  }
  if (phase_ == Phase::awaiting_writes && !routing_.leaderless().empty())
    obstacle_ = routing_.leaderless().back();
  const Duration extension =
      routing_.groups.busy_time() - busy_before_ + routing_.groups.slow_sync() * syncs_of_a_request;
  if (now >= plan_.deadline + extension) return perform(timed_out(routing_, obstacle_));
  if (plan_.stale && !stale_ && routing_.outages.is_down(lost)) do_without_leaders(now);
  if (now >= plan_.too_stale_at && routing_.outages.is_down(lost))
    return perform(Outcome::one_by_one(Failure::other, too_stale_error(lost, *plan_.bounds)));
  // The reads before the first one that must wait can be answered.
  const bool is_held_up = (lost && !plan_.stale) || fanouts_.refusals() > pipeline_refusals_max;
  if (is_held_up && plan_.requests.size() > 1) return perform(Outcome::one_by_one());
  if (locks_ != nullptr && (lost || now >= unlock_at_ + extension)) {
    COTERIE_COVERAGE_MARK("locks: a read gives its shared locks up before it is done");
    locks_.reset();
    if (phase_ == Phase::locking) enter(Phase::pausing);
  }
  if (phase_ == Phase::pausing) return begin_fanout();
  if (phase_ == Phase::planning)
    routing_.coordinator.catalog() == 0 ? plan_again() : follow(method_->begin());
}

void ReadDriver::follow(ReadStep step) {
  std::visit([this](auto& one) { this->perform(std::move(one)); }, step);
}

void ReadDriver::perform(read_step::AskGroups step) {
  // Replicas that lag by different amounts could show a part of a transaction.
  const bool spans_groups = step.moment == Moment::common_with_time && step.parts.size() > 1;
  if (step.parts.empty()) step.parts[routing_.owner_of(0)];
  for (auto& [group, part] : step.parts) part.request.since = routing_.mark_of(group);
  fanouts_ = ReadValidation(std::move(step.parts), step.moment, step.reply_bytes_max);
  stale_ = plan_.stale && (!spans_groups || routing_.outages.is_down(group_without_leader()));
  ignores_locks_ = false;
  overdue_fanouts_ = 0;
  begin_fanout();
}

void ReadDriver::perform(const read_step::AskSnapshots& step) {
  COTERIE_ASSERT(!step.args.empty());
  enter(Phase::asking_snapshots);
  const auto replies = std::make_shared<ReadMethod::Replies>();
  for (const auto& [group, words] : step.args) {
    const std::vector<std::string_view> args(words.begin(), words.end());
    GroupRead call = fanouts_.parts().at(group).way;
    call.command = step.command;
    call.args = args;
    const auto take = [this, replies, asked = group,
                       count = step.args.size()](const Response& reply) {
      replies->emplace(asked, RoutedReply(reply));
      if (replies->size() == count) follow(method_->resume(*replies));
    };
    routing_.groups.read(group, call, calls_.guard(take));
  }
}

void ReadDriver::perform(read_step::AwaitWrites /*step*/) {
  enter(Phase::awaiting_writes);
  const auto go_on = [this](const Response& reply) {
    const Failure failure = reply.failure();
    failure == Failure::none ? follow(method_->resume({}))
                             : perform(Outcome::failed(failure, static_cast<const Reply&>(reply)));
  };
  routing_.coordinator.await_earlier_writes(method_->all_groups(), plan_.deadline,
                                            calls_.guard(go_on));
}

void ReadDriver::perform(read_step::Yield /*step*/) { pause(Phase::joining, microseconds(1)); }

void ReadDriver::perform(Outcome outcome) {
  calls_.abandon();
  locks_.reset();
  enter(Phase::ended);
  look_at_ = Instant::never();
  if (!outcome.replies.empty()) ++routing_.counters.reads;
  if (outcome.needs_locks() && plan_.requests.size() > 1) outcome = Outcome::one_by_one();
  std::exchange(listener_.done, nullptr)(std::move(outcome));
}

// With a newer map and catalog.
void ReadDriver::plan_again() {
  calls_.abandon();
  locks_.reset();
  fanouts_ = {};
  routing_.catch_up([](const Reply& /*reply*/) {});
  pause(Phase::planning, Routing::backoff(moves_++));
}

GroupId ReadDriver::group_without_leader() const {
  for (const auto& [group, part] : fanouts_.parts()) {
    if (!routing_.groups.leader(group)) return group;
  }
  return {};
}

void ReadDriver::do_without_leaders(Instant now) {
  stale_ = true;
  plan_.too_stale_at = std::max(plan_.too_stale_at, now + replica_search_time);
  calls_.abandon();
  fanouts_.ask_all();
  enter(Phase::pausing);
}

void ReadDriver::begin_fanout() {
  enter(Phase::asking);
  ++routing_.counters.read_fanouts;
  for (const auto& [group, part] : fanouts_.parts()) {
    if (part.stage == ReadValidation::Part::Stage::due) ask(group, part.request);
  }
  COTERIE_ASSERT(!calls_.empty());
}

void ReadDriver::ask(GroupId group, const state::ReadPart& request) {
  // A lock may hide an acknowledged write, which only a read without bounds may miss. During an outage
  // the lock may stay.
  const bool ignores_locks =
      ignores_locks_ || (stale_ && plan_.bounds == nullptr && !routing_.leaderless().empty());
  // As in Request::list_reads.
  if (state::Activity* tracking = group == state::control_group ? routing_.tracking() : nullptr) {
    for (const std::string& key : state::keys_of(request))
      tracking->accesses.push_back({state::KeyAccess::Kind::read, {{}, plan_.tickets[0]}, key});
  }
  // This node's replica may lag, and each further fan-out would wait for it again. But a distant leader
  // takes a second round trip.
  const bool has_met_writers = fanouts_.has_met_writers() || moves_ > 0 || lockings_ > 0;
  const bool is_distant = routing_.groups.is_distant(routing_.groups.leader(group));
  // The control group has no link to fall back on when its replica refuses stale reads.
  const bool may_lag = is_distant && fanouts_.may_be_stale() && group != state::control_group;
  GroupRead call{.command = state::command_by_number(state::number::read_part),
                 .stale = stale_ || may_lag,
                 .catalog = routing_.coordinator.catalog(),
                 .ticket = plan_.tickets[0],
                 .at_any_replica = !has_met_writers || is_distant,
                 .bounds = plan_.bounds.get(),
                 .connection = plan_.tickets[0]};
  const Payload bytes = fanouts_.ask(group, call, ignores_locks);
  const std::string_view argument = bytes.view();
  call.args = {&argument, 1};
  if (!request.positions.empty()) call.further_tickets = std::span(plan_.tickets).subspan(1);
  routing_.coordinator.flush(group);
  calls_.add(group, routing_.groups.read(group, call, [this, group](Response reply) {
    on_reply(group, GroupReply<state::PartAnswer>(std::move(reply)));
  }));
}

void ReadDriver::on_reply(GroupId group, GroupReply<state::PartAnswer> reply) {
  COTERIE_ASSERT(phase_ == Phase::asking);
  calls_.answered(group);
  if (std::optional<state::PartAnswer>& answer = reply.answer) {
    if (!stale_ && !answer->has_locks)
      routing_.mark_of(group) = {answer->mark.applied, answer->mark.revision};
    fanouts_.take(group, *std::move(answer));
  } else if (reply.bytes.cause() != node::Cause::large_reply || !fanouts_.take_overflow(group)) {
    obstacle_ = group;
    const auto refused = state::decode_answer<state::RoutedOutcome>(reply.bytes);
    if (!refused) return perform(method_->outcome_of(reply.failure, reply.bytes));
    if (refused->refusal == state::Refusal::moved) {
      COTERIE_COVERAGE_MARK("move: a read across groups is planned again");
      return plan_again();
    }
    if (refused->refusal == state::Refusal::behind)
      routing_.coordinator.send_catalog(group, [](const Reply& /*reply*/) {});
    fanouts_.take(group, *refused);
  }
  if (!calls_.empty()) return;
  const GroupId next = fanouts_.give_room();
  next ? ask(next, fanouts_.parts().at(next).request) : end_fanout();
}

void ReadDriver::end_fanout() {
  using enum ReadValidation::Validity;
  const ReadValidation::Validity verdict = fanouts_.end_fanout(stale_);
  // Its queues are in use, so it will probably find something to take.
  if (plan_.blocking && verdict != valid && fanouts_.has_met_writers())
    return perform(Outcome::with_locks());
  switch (verdict) {
    case valid:
      return conclude();
    case changed:
      return begin_fanout();
    case refused:
      return pause(Phase::pausing, Routing::backoff(fanouts_.refusals() - 1));
    case overtaken:
      return escape_writers();
  }
}

void ReadDriver::conclude() {
  // Permissions and functions are this node's, and must not be older than the values.
  const bool is_behind = !stale_ && fanouts_.newest_catalog() > routing_.coordinator.catalog();
  if (is_behind) obstacle_ = state::control_group;
  if (is_behind || (plan_.shown.empty() && !fanouts_.covers_all_slots())) return plan_again();
  if (routing_.names_new_feed(plan_.requests, plan_.feeds_version))
    return perform(Outcome::with_locks());  // the connection queue has the feed collected first
  locks_.reset();
  if (stale_ || !fanouts_.has_overdue_keys()) return follow(method_->join(fanouts_.parts()));
  if (++overdue_fanouts_ > overdue_fanouts_max) return perform(Outcome::with_locks());
  fanouts_.ask_all();
  pause(Phase::pausing, Routing::backoff(overdue_fanouts_));
}

void ReadDriver::escape_writers() {
  if (plan_.requests.size() > 1) return perform(Outcome::one_by_one());
  // Locks do not stop keys from expiring. A transaction reads them all at one log time.
  if (locks_ != nullptr) return perform(Outcome::with_locks());
  fanouts_.forget_conflicts();
  fanouts_.ask_all();
  ignores_locks_ = stale_ && plan_.bounds == nullptr;
  stale_ = ignores_locks_;
  if (ignores_locks_ || group_without_leader()) return pause(Phase::pausing);
  COTERIE_COVERAGE_MARK("locks: a read that writers overtake takes shared locks");
  enter(Phase::locking);
  ++routing_.counters.locking_reads;
  unlock_at_ = routing_.groups.now().monotonic + routing_.options.patience * ++lockings_;
  locks_ = std::make_unique<SharedLocks>(routing_, fanouts_.locks(), [this](bool granted) {
    COTERIE_ASSERT(phase_ == Phase::locking);
    if (!granted) locks_.reset();
    pause(Phase::pausing);
  });
}

}  // namespace coterie::shard
