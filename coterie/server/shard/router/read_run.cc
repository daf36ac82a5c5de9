// See read_run.h.
#include "coterie/server/shard/router/read_run.h"

#include <algorithm>
#include <span>
#include <utility>

#include "coterie/base/mutant.h"
#include "coterie/server/state/access.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {
constexpr unsigned read_conflicts_max = 5, pipeline_refusals_max = 10;
// A leader's clock is behind if it has not let a key expire after so many. A transaction sets it forward.
constexpr unsigned overdue_rounds_max = 10;
constexpr Duration leaders_look_interval = milliseconds(100);
}  // namespace

ReadRun::ReadRun(Routing& routing, Plan plan, std::function<void(Outcome)> done,
                 std::function<void()> changed)
    : routing_(routing),
      plan_(std::move(plan)),
      done_(std::move(done)),
      changed_(std::move(changed)),
      busy_before_(routing.groups.busy_time()) {}

ReadRun::~ReadRun() {
  if (alive_ != nullptr) *alive_ = false;
  if (!routing_.coordinator.is_closed()) cancel_calls();
}

Done ReadRun::guarded(Done done) {
  if (alive_ == nullptr) alive_ = std::make_shared<bool>(true);
  return [alive = alive_, done = std::move(done)](Reply reply) {
    if (*alive) done(std::move(reply));
  };
}

void ReadRun::cancel_calls() {
  for (auto& [group, part] : parts_) {
    if (part.call != 0) routing_.groups.cancel(std::exchange(part.call, 0));
  }
  open_ = 0;
}

std::vector<GroupId> ReadRun::all_groups() const {
  return plan_.shown.empty() ? routing_.groups_with_slots() : plan_.shown;
}

void ReadRun::end(Outcome outcome) {
  if (!outcome.replies.empty()) ++routing_.counters.reads;
  if (outcome.needs_rehearsal && plan_.requests.size() > 1) outcome = {{}, {}, true};
  std::exchange(done_, nullptr)(std::move(outcome));
}

void ReadRun::go_on(Next next, Duration pause) {
  next_ = next;
  look_at_ = routing_.groups.now().monotonic + pause;
  changed_();
}

void ReadRun::work_later() {
  cancel_calls();
  locks_.reset();
  go_on(Next::work, microseconds(1));
}

// With a newer map and catalog.
void ReadRun::begin_again() {
  cancel_calls();
  locks_.reset();
  parts_.clear();
  routing_.catch_up([](const Reply& /*reply*/) {});
  go_on(Next::begin, Routing::backoff(moves_++));
}

GroupId ReadRun::group_without_leader() const {
  for (const auto& [group, part] : parts_) {
    if (!routing_.groups.leader(group)) return group;
  }
  return {};
}

void ReadRun::turn(Instant now) {
  if (now < look_at_) return;
  if (next_ == Next::work) return work();
  look_at_ = now + leaders_look_interval;
  const GroupId lost = group_without_leader();
  for (const auto& [group, part] : parts_) {
    if (lost ? group == lost : part.call != 0) obstacle_ = group;
  }
  if (parts_.empty() && next_ == Next::nothing && !routing_.leaderless().empty())
    obstacle_ = routing_.leaderless().back();
  const Duration excused =
      routing_.groups.busy_time() - busy_before_ + routing_.groups.slow_sync() * syncs_of_a_request;
  if (now >= plan_.deadline + excused)
    return end({{}, not_executed(routing_.trouble_with(obstacle_))});
  if (plan_.stale && !stale_ && routing_.outages.is_down(lost)) do_without_leaders(now);
  if (now >= plan_.too_stale_at && routing_.outages.is_down(lost))
    return end({{}, too_stale_error(lost, *plan_.bounds), true});
  // The reads before the first one that must wait can be answered.
  const bool is_held_up = (lost && !plan_.stale) || refusals_ > pipeline_refusals_max;
  if (is_held_up && plan_.requests.size() > 1) return end({{}, {}, true});
  if (locks_ != nullptr && (lost || now >= unlock_at_ + excused)) release_locks();
  const Next next = std::exchange(next_, Next::nothing);
  if (next == Next::round) return begin_round();
  if (next == Next::begin) routing_.coordinator.catalog() == 0 ? begin_again() : begin();
}

void ReadRun::do_without_leaders(Instant now) {
  stale_ = true;
  plan_.too_stale_at = std::max(plan_.too_stale_at, now + replica_search_time);
  cancel_calls();
  ask_all_but({});
  if (next_ == Next::nothing) next_ = Next::round;
}

void ReadRun::read(Parts parts, Moment moment) {
  locks_.reset();
  parts_ = std::move(parts);
  moment_ = moment;
  // Replicas that lag by different amounts could show a part of a transaction.
  const bool spans_groups = moment == Moment::common_with_time && parts_.size() > 1 &&
                            !COTERIE_MUTANT("shard-stale-read-torn");
  stale_ = plan_.stale && (!spans_groups || routing_.outages.is_down(group_without_leader()));
  ignores_locks_ = false;
  conflicts_ = refusals_ = overdue_rounds_ = 0;
  is_decisive_ = true;
  if (parts_.empty()) parts_[routing_.owner_of(0)];
  for (auto& [group, part] : parts_) part.request.since = routing_.mark_of(group);
  begin_round();
}

void ReadRun::begin_round() {
  ++routing_.counters.read_rounds;
  for (auto& [group, part] : parts_) {
    if (part.stage == Part::Stage::due) ask(group, part);
  }
}

void ReadRun::ask(GroupId group, Part& part) {
  part.stage = Part::Stage::asked;
  ++open_;
  // A lock may hide an acknowledged write, which only a read without bounds may miss. During an outage
  // the lock may stay.
  part.request.ignores_locks =
      ignores_locks_ || (stale_ && plan_.bounds == nullptr && !routing_.leaderless().empty());
  // As in Request::list_reads.
  if (state::Activity* tracking = group == state::control_group ? routing_.tracking() : nullptr) {
    for (const std::string& key : state::keys_of(part.request))
      tracking->accesses.push_back({state::KeyAccess::Kind::read, {{}, plan_.tickets[0]}, key});
  }
  const Payload bytes = state::encode(part.request);
  const std::string_view argument = bytes.view();
  // This node's replica may lag, and each further round would wait for it again.
  const bool has_met_writers = refusals_ > 0 || conflicts_ > 1 || moves_ > 0 || lockings_ > 0;
  GroupRead call{.command = state::command_by_number(state::number::read_part),
                 .args = {&argument, 1},
                 .stale = stale_,
                 .catalog = routing_.coordinator.catalog(),
                 .ticket = plan_.tickets[0],
                 .at_any_replica = !has_met_writers,
                 .bounds = plan_.bounds.get(),
                 .line = plan_.tickets[0]};
  part.last_way = call;
  part.last_way.args = {};
  if (!part.request.positions.empty()) call.further_tickets = std::span(plan_.tickets).subspan(1);
  routing_.coordinator.flush(group);
  part.call = routing_.groups.read(group, call,
                                   [this, group](const Reply& reply) { on_reply(group, reply); });
}

void ReadRun::on_reply(GroupId group, const Reply& reply) {
  Part& part = parts_.at(group);
  part.call = 0;
  if (std::optional<state::PartAnswer> answer = state::decode_part_answer(reply)) {
    if (answer->unchanged && part.request.since.fingerprint) {
      answer->contents = std::move(part.answer.contents);
    } else {
      part.way = part.last_way;
    }
    if (!stale_ && (!answer->has_locks || COTERIE_MUTANT("shard-read-mark-under-lock")))
      routing_.mark_of(group) = {answer->mark.applied, answer->mark.revision};
    part.request.since = answer->mark;
    part.stage = answer->unchanged ? Part::Stage::answered : Part::Stage::changed;
    part.answer = *std::move(answer);
  } else {
    obstacle_ = group;
    const RoutedReply refusal(reply);
    if (!refusal.answer) return on_error(reply);
    if (!on_refusal(group, part, *refusal.answer)) return begin_again();
  }
  if (--open_ == 0) end_round();
}

// False: the part is for another group.
bool ReadRun::on_refusal(GroupId group, Part& part, const state::RoutedOutcome& outcome) {
  part.stage = Part::Stage::due;
  if (outcome.refusal == state::Refusal::behind)
    routing_.coordinator.send_catalog(group, [](const Reply& /*reply*/) {});
  if (outcome.refusal == state::Refusal::locked && !part.lock_wait.meets(outcome.holder))
    conflicts_ = read_conflicts_max;
  return outcome.refusal != state::Refusal::moved;
}

void ReadRun::end_round() {
  size_t refused = 0, changed = 0;
  GroupId pivot;
  for (auto& [group, part] : parts_) {
    refused += part.stage == Part::Stage::due ? 1 : 0;
    if (part.stage != Part::Stage::changed) continue;
    part.stage = Part::Stage::answered;
    pivot = ++changed == 1 ? group : GroupId();
  }
  if (refused > 0) {
    is_decisive_ = false;
    return conflicts_ >= read_conflicts_max ? escape_writers()
                                            : go_on(Next::round, Routing::backoff(refusals_++));
  }
  if (stale_ || moment_ == Moment::of_each_group || parts_.size() == 1 ||
      (is_decisive_ && changed == 0) || COTERIE_MUTANT("shard-read-not-validated"))
    return conclude();
  if (++conflicts_ >= read_conflicts_max) return escape_writers();
  ask_all_but(pivot);
  begin_round();
}

void ReadRun::ask_all_but(GroupId group) {
  for (auto& [id, part] : parts_)
    part.stage = id == group ? Part::Stage::answered : Part::Stage::due;
  is_decisive_ = true;
}

void ReadRun::conclude() {
  // Permissions and functions are this node's, and must not be older than the values.
  const bool is_behind = !stale_ && std::ranges::any_of(parts_, [&](const auto& one) {
    return one.second.answer.catalog > routing_.coordinator.catalog();
  });
  if (is_behind) obstacle_ = state::control_group;
  if (is_behind || !covers_all_slots()) return begin_again();
  locks_.reset();
  if (!has_overdue_keys()) return on_answers(parts_);
  if (++overdue_rounds_ > overdue_rounds_max) return end({{}, {}, false, true});
  ask_all_but({});
  go_on(Next::round, Routing::backoff(overdue_rounds_));
}

// Each exactly once, if it is about all keys.
bool ReadRun::covers_all_slots() const {
  if (parts_.begin()->second.request.extent == state::ReadPart::Extent::keys ||
      !plan_.shown.empty() || COTERIE_MUTANT("shard-census-misses-moved-slots"))
    return true;
  state::SlotSet all;
  for (const auto& [group, part] : parts_) {
    const state::SlotSet own = state::slot_set_of(part.answer.owned);
    if ((all & own).any() || part.answer.prefix_rules != parts_.begin()->second.answer.prefix_rules)
      return false;
    all |= own;
  }
  return all.all();
}

bool ReadRun::has_overdue_keys() const {
  if (moment_ != Moment::common_with_time || stale_ ||
      COTERIE_MUTANT("shard-read-at-several-times"))
    return false;
  int64_t time_ms = 0, deadline_ms = INT64_MAX;
  for (const auto& [group, part] : parts_) {
    time_ms = std::max(time_ms, part.answer.time_ms);
    deadline_ms = std::min(deadline_ms, part.answer.next_deadline_ms);
  }
  return deadline_ms <= time_ms;
}

void ReadRun::escape_writers() {
  if (plan_.requests.size() > 1) return end({{}, {}, true});
  // Locks do not stop keys from expiring. A transaction reads them all at one log time.
  if (locks_ != nullptr) return end({{}, {}, false, true});
  conflicts_ = refusals_ = 0;
  for (auto& [group, part] : parts_) part.lock_wait = {};
  ask_all_but({});
  ignores_locks_ = stale_ && plan_.bounds == nullptr;
  stale_ = ignores_locks_;
  if (ignores_locks_ || group_without_leader() || COTERIE_MUTANT("shard-read-starves"))
    return go_on(Next::round);
  std::map<GroupId, state::Lock> locks;
  for (const auto& [group, part] : parts_) {
    locks[group].keys = state::keys_of(part.request);
    locks[group].all = part.request.extent == state::ReadPart::Extent::all_keys;
  }
  ++routing_.counters.locking_reads;
  unlock_at_ = routing_.groups.now().monotonic + routing_.options.patience * ++lockings_;
  locks_ = std::make_unique<SharedLocks>(routing_, std::move(locks), [this](bool granted) {
    if (!granted) locks_.reset();
    go_on(Next::round);
  });
}

void ReadRun::release_locks() {
  locks_.reset();
  if (open_ == 0) next_ = Next::round;
}

Reply ReadRun::report(size_t request, std::span<const std::string_view> args, Reply reply) {
  const auto view = state::CommandView::trusted(plan_.requests[request].view());
  const state::CommandDefinition& command = *state::command_by_number(view.command());
  const state::StateData& data = control().data();
  node::ClientSink* clients = routing_.options.clients;
  state::Observer* observer = clients != nullptr ? clients->observer() : nullptr;
  if (observer != nullptr)
    observer->set_origin({{}, plan_.tickets[request], true, view.caller().user});
  ReplyBuilder out(0, state::working_bytes(data));
  if (data.users == nullptr ||
      !state::refuse_request(data, view.caller(), command, view.db(), args, out)) {
    const state::Observation observation(observer, command, view.db(), args, out);
    reply.size() > out.bytes_max() ? out.raw(reply.view()) : out.share(std::move(reply));
  }
  if (observer != nullptr) observer->clear_origin();
  return out.take();
}

}  // namespace coterie::shard
