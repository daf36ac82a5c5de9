// See lanes.h.
#include "coterie/server/shard/router/lanes.h"

#include <algorithm>

#include "coterie/base/mutant.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::shard {

namespace {

// Requests that were under way when the cluster was sharded have lost their connections' names. They share
// one lane, which keeps every order among them. A blocking one gets a lane of its own.
constexpr uint64_t adopted_lane = UINT64_MAX;
constexpr uint64_t adopted_blocking_lanes = uint64_t{1} << 63;
constexpr size_t spare_lanes_max = 1'024;

Request request_of(node::Ticket ticket, const state::CommandDefinition& command, uint8_t db,
                   std::span<const std::string_view> args, state::Caller caller) {
  PayloadBuilder bytes;
  state::encode_command(bytes, command.number, db, args, caller);
  return {.ticket = ticket, .command = &command, .bytes = bytes.take()};
}

}  // namespace

// This node may not have heard of a new feed yet, so the commands of FEED do not depend on that.
bool Lanes::names_a_feed(const Request& request) const {
  if (request.stale || scope_.all_groups || scope_.keys.empty() ||
      COTERIE_MUTANT("shard-feed-read-without-collecting"))
    return false;
  if (request.command->has(state::trait_of_feeds)) return true;
  const state::State* control = routing_.groups.local_state(state::control_group);
  return control != nullptr && control->data().feeds != nullptr &&
         std::ranges::any_of(scope_.keys, [&](std::string_view key) {
           return state::find_feed(control->data(), request.view().db(), key) != nullptr;
         });
}

void Lanes::submit(Request&& request, node::Asker asker, std::span<const std::string_view> args) {
  scope_.assign(state::command_table(), *request.command, args);
  if (scope_.unsupported != nullptr)
    return answer(request.ticket, reply_error(state::unsupported_error(*scope_.unsupported)));
  if (request.command->number == state::import_number && !args.empty()) {
    if (!routing_.has(Feature::sharded_imports)) {
      return answer(
          request.ticket,
          reply_error(routing_.groups.level_error(
              "ERR an import into a sharded cluster needs feature level 13: upgrade all nodes")));
    }
    if (!state::same_word(args[0], "step")) imports_.expect(request.ticket);
  }
  request.blocking = class_of_request(*request.command, args) == state::CommandClass::blocking;
  request.order_per_group = asker.order_per_group;
  request.awaits_feeds = names_a_feed(request);
  request.locate(scope_, routing_);
  if (asker.direct && !scope_.all_groups && (scope_.everything || scope_.cursor_slot)) {
    request.shown.assign(asker.shown.begin(), asker.shown.end());
    // No groups would mean all. A node that shows no slots takes the group that has none.
    if (request.shown.empty()) request.shown = {state::control_group};
  }
  if (!turn_began_) turn_began_ = routing_.groups.now().monotonic;
  request.arrived = *turn_began_;
  request.counted_bytes = request.blocking ? 0 : sizeof(Request) + request.bytes.size();
  pending_bytes_ += request.counted_bytes;
  std::unique_ptr<Lane>& lane = lanes_[asker.connection];
  if (lane == nullptr) {
    if (spare_.empty())
      spare_.push_back(std::make_unique<Lane>(routing_, static_cast<Lane::Owner&>(*this)));
    lane = std::move(spare_.back());
    spare_.pop_back();
    lane->begin(asker.connection);
  }
  by_ticket_.emplace(request.ticket, lane.get());
  lane->add(std::move(request));
  schedule(*lane);
}

void Lanes::adopt(node::Ticket ticket, const state::RoutedOutcome& refusal) {
  const auto view = state::CommandView::check(refusal.command.view());
  if (!view) return answer(ticket, not_executed("the cluster has just been sharded"));
  Request request{.ticket = ticket,
                  .command = state::command_by_number(view->command()),
                  .bytes = refusal.command};
  request.deadline_ms = refusal.deadline_ms;
  if (refusal.refusal == state::Refusal::interrupted && !refusal.deadline_ms)
    request.shorten_block(routing_.groups.local_state(state::control_group)->now_ms());
  std::vector<std::string_view> args;
  view->args(args);
  const bool blocking = class_of_request(*request.command, args) == state::CommandClass::blocking;
  submit(std::move(request),
         {.connection = blocking ? adopted_blocking_lanes | ticket : adopted_lane}, args);
}

Lane* Lanes::lane_of(node::Ticket ticket) {
  const auto found = by_ticket_.find(ticket);
  return found == by_ticket_.end() ? nullptr : found->second;
}

// Whether lanes must wait, because earlier commands of their connections may still come back.
bool Lanes::is_holding() const { return drained_ != Drained::yes || lanes_.contains(adopted_lane); }

// This node's writes to the control group are applied in order, so one more marks the end of the others.
void Lanes::drain() {
  drained_ = Drained::asked;
  send_operation(routing_.groups, state::control_group, state::Forget{},
                 [this](const Reply& /*reply*/) { drained_ = Drained::yes; });
}

void Lanes::give_turn(Lane& lane, Instant now) {
  if (lane.key() != adopted_lane && is_holding()) return held_.push_back(&lane);
  lane.scheduled = false;
  lane.turn(now);
  // A timer that is too early stays, so that a request which is answered in time sets none.
  const Instant next = lane.next_deadline();
  if (next < (lane.timer ? (*lane.timer)->first : Instant::never())) {
    if (lane.timer) timers_.erase(*lane.timer);
    lane.timer = timers_.emplace_hint(timers_.end(), next, &lane);
  }
  if (!lane.empty() || lane.scheduled) return;
  const auto ended = lanes_.find(lane.key());
  if (spare_.size() < spare_lanes_max) {
    spare_.push_back(std::move(ended->second));
  } else if (lane.timer) {
    timers_.erase(*lane.timer);
  }
  lanes_.erase(ended);
}

void Lanes::turn() {
  if (routing_.groups.map() == nullptr) return;
  const Instant now = routing_.groups.now().monotonic;
  turn_began_.reset();
  routing_.observe_outages(now);
  if (drained_ == Drained::no) drain();
  routing_.surveyor.turn(now);
  for (; !timers_.empty() && timers_.begin()->first <= now; timers_.erase(timers_.begin())) {
    Lane& lane = *timers_.begin()->second;
    lane.timer.reset();
    if (!lane.empty()) schedule(lane);
  }
  do {
    if (may_release()) {
      due_.insert(due_.end(), held_.begin(), held_.end());
      held_.clear();
    }
    for (Lane* lane : std::exchange(due_, {})) give_turn(*lane, now);
  } while (!due_.empty() || may_release());
  routing_.surveyor.begin_if_due(now);
  collector_.turn(now);
  routing_.coordinator.turn(now);
  resolver_.turn(now);
  routing_.counters.resolved = resolver_.resolved();
}

void Lanes::write(node::Ticket ticket, node::Asker asker, const state::CommandDefinition& command,
                  uint8_t db, std::span<const std::string_view> args, state::Caller caller) {
  submit(request_of(ticket, command, db, args, caller), asker, args);
}

void Lanes::read(node::Ticket ticket, node::Asker asker, const state::CommandDefinition& command,
                 uint8_t db, std::span<const std::string_view> args, bool stale,
                 state::Caller caller) {
  Request request = request_of(ticket, command, db, args, caller);
  request.past_log = true;
  request.stale = stale;
  if (stale && asker.bounds != nullptr) request.bounds = *asker.bounds;
  submit(std::move(request), asker, args);
}

bool Lanes::cancel(node::Ticket ticket) {
  Lane* lane = lane_of(ticket);
  if (lane != nullptr) lane->cancel(ticket);
  return imports_.cancel(ticket) || lane != nullptr;
}

std::optional<node::Recalled> Lanes::recall(node::Ticket ticket) {
  Lane* lane = lane_of(ticket);
  return lane == nullptr ? std::nullopt : lane->recall(ticket);
}

bool Lanes::unblock(node::Ticket ticket) {
  Lane* lane = lane_of(ticket);
  return lane != nullptr && lane->unblock(ticket);
}

// A link tells its interests ahead of any read, and at the beginning of each stream.
void Lanes::await_reports(node::Ticket ticket) {
  const auto missing = std::make_shared<size_t>(1);
  const Done count = [this, missing, ticket](const Reply& /*reply*/) {
    if (--*missing == 0) answer(ticket, reply_ok());
  };
  for (const GroupId group : routing_.founded_groups()) {
    if (group == state::control_group || !routing_.groups.leader(group) ||
        COTERIE_MUTANT("shard-broadcast-begins-late"))
      continue;
    ++*missing;
    catch_up_with(routing_.groups, group, count);
  }
  count({});
}

std::optional<node::GroupIndexes> Lanes::group_indexes() const {
  if (!routing_.has(Feature::reads_without_locks)) return std::nullopt;
  return routing_.groups.group_indexes();
}

Instant Lanes::next_deadline() const {
  if (routing_.groups.map() == nullptr) return Instant::never();
  const Instant next = std::min({routing_.coordinator.next_deadline(), resolver_.next_deadline(),
                                 routing_.surveyor.next_deadline(), collector_.next_deadline()});
  return timers_.empty() ? next : std::min(next, timers_.begin()->first);
}

uint64_t Lanes::waiting() const {
  uint64_t count = 0;
  for (const auto& [key, lane] : lanes_) count += lane->is_waiting() ? 1 : 0;
  return count;
}

}  // namespace coterie::shard
