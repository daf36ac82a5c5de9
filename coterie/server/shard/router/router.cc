// See router.h. This file keeps the lanes and gives them their turns.
#include "coterie/server/shard/router/router.h"

#include <algorithm>

#include <boost/unordered/unordered_flat_map.hpp>

#include "coterie/base/mutant.h"
#include "coterie/server/shard/router/feed_collector.h"
#include "coterie/server/shard/router/lane.h"
#include "coterie/server/shard/router/resolver.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

// Requests that were under way when the cluster was sharded have lost their connections' names. They share
// one lane, which keeps every order among them. A blocking one gets a lane of its own.
constexpr uint64_t adopted_lane = UINT64_MAX;
constexpr uint64_t adopted_blocking_lanes = uint64_t{1} << 63;
constexpr size_t spare_lanes_max = 1'024;

}  // namespace

class Router::Lanes final : public Lane::Owner {
 public:
  Lanes(Groups& groups, const RouterOptions& options)
      : routing(groups, options), resolver(groups, routing.coordinator, options.patience) {}
  ~Lanes() { routing.coordinator.close(); }
  Lanes(const Lanes&) = delete;
  Lanes& operator=(const Lanes&) = delete;

  void submit(Request&& request, node::Asker asker, std::span<const std::string_view> args);
  void adopt(node::Ticket ticket, const Reply& refusal);
  Lane* lane_of(node::Ticket ticket);
  void turn();

  void answer(node::Ticket ticket, Reply reply) override {
    answers.emplace_back(ticket, std::move(reply));
  }
  void release(const Request& request) override {
    pending_bytes -= request.counted_bytes;
    by_ticket_.erase(request.ticket);
  }
  void schedule(Lane& lane) override {
    if (!std::exchange(lane.scheduled, true)) due.push_back(&lane);
  }
  void collect_feeds(Done done) override { collector.collect(std::move(done)); }
  // Whether lanes must wait, because earlier commands of their connections may still come back.
  bool is_holding() const { return drained_ != Drained::yes || lanes.contains(adopted_lane); }
  bool may_release() const { return !held_.empty() && !is_holding(); }

  Routing routing;
  Resolver resolver;
  FeedCollector collector{routing};
  boost::unordered_flat_map<uint64_t, std::unique_ptr<Lane>>
      lanes;  // never walked where order matters
  std::vector<Lane*> due;
  Lane::Timers timers;
  std::vector<std::pair<node::Ticket, Reply>> answers;
  uint64_t pending_bytes = 0;

 private:
  enum class Drained : uint8_t { no, asked, yes };

  bool names_a_feed(const Request& request) const;
  void drain();
  void give_turn(Lane& lane, Instant now);

  boost::unordered_flat_map<node::Ticket, Lane*> by_ticket_;
  std::vector<Lane*> held_;
  std::vector<std::unique_ptr<Lane>> spare_;  // empty ones, because most last for one request
  state::Scope scope_;
  std::optional<Instant> turn_began_;
  // Of the requests that have gone straight to the control group.
  Drained drained_ = routing.groups.map() == nullptr || routing.options.follows_direct_requests
                         ? Drained::no
                         : Drained::yes;
};

// This node may not have heard of a new feed yet, so the commands of FEED do not depend on that.
bool Router::Lanes::names_a_feed(const Request& request) const {
  if (request.stale || scope_.all_groups || scope_.keys.empty() ||
      COTERIE_MUTANT("shard-feed-read-without-collecting"))
    return false;
  if (request.command->has(state::trait_of_feeds)) return true;
  const state::State* control = routing.groups.local_state(state::control_group);
  return control != nullptr && control->data().feeds != nullptr &&
         std::ranges::any_of(scope_.keys, [&](std::string_view key) {
           return state::find_feed(control->data(), request.view().db(), key) != nullptr;
         });
}

void Router::Lanes::submit(Request&& request, node::Asker asker,
                           std::span<const std::string_view> args) {
  scope_.assign(state::command_table(), *request.command, args);
  if (scope_.unsupported != nullptr)
    return answer(request.ticket, reply_error(state::unsupported_error(*scope_.unsupported)));
  request.blocking = class_of_request(*request.command, args) == state::CommandClass::blocking;
  request.awaits_feeds = names_a_feed(request);
  request.locate(scope_);
  if (asker.direct && !scope_.all_groups && (scope_.everything || scope_.cursor_slot)) {
    request.shown.assign(asker.shown.begin(), asker.shown.end());
    // No groups would mean all. A node that shows no slots takes the group that has none.
    if (request.shown.empty()) request.shown = {state::control_group};
  }
  if (!turn_began_) turn_began_ = routing.groups.now().monotonic;
  request.arrived = *turn_began_;
  request.counted_bytes = request.blocking ? 0 : sizeof(Request) + request.bytes.size();
  pending_bytes += request.counted_bytes;
  std::unique_ptr<Lane>& lane = lanes[asker.connection];
  if (lane == nullptr) {
    if (spare_.empty()) spare_.push_back(std::make_unique<Lane>(routing, *this));
    lane = std::move(spare_.back());
    spare_.pop_back();
    lane->begin(asker.connection, !asker.direct);
  }
  by_ticket_.emplace(request.ticket, lane.get());
  lane->add(std::move(request));
  schedule(*lane);
}

void Router::Lanes::adopt(node::Ticket ticket, const Reply& refusal) {
  const auto outcome = RoutedReply(refusal).answer;
  const auto view = state::CommandView::check(outcome ? outcome->command.view() : "");
  if (!view) return answer(ticket, not_executed("the cluster has just been sharded"));
  Request request{.ticket = ticket,
                  .command = state::command_by_number(view->command()),
                  .bytes = outcome->command};
  request.deadline_ms = outcome->deadline_ms;
  std::vector<std::string_view> args;
  view->args(args);
  const bool blocking = class_of_request(*request.command, args) == state::CommandClass::blocking;
  submit(std::move(request),
         {.connection = blocking ? adopted_blocking_lanes | ticket : adopted_lane}, args);
}

Lane* Router::Lanes::lane_of(node::Ticket ticket) {
  const auto found = by_ticket_.find(ticket);
  return found == by_ticket_.end() ? nullptr : found->second;
}

// This node's writes to the control group are applied in order, so one more marks the end of the others.
void Router::Lanes::drain() {
  drained_ = Drained::asked;
  send_operation(routing.groups, state::control_group, state::Forget{},
                 [this](const Reply& /*reply*/) { drained_ = Drained::yes; });
}

void Router::Lanes::give_turn(Lane& lane, Instant now) {
  if (lane.key() != adopted_lane && is_holding()) return held_.push_back(&lane);
  lane.scheduled = false;
  lane.turn(now);
  // A timer that is too early stays, so that a request which is answered in time sets none.
  const Instant next = lane.next_deadline();
  if (next < (lane.timer ? (*lane.timer)->first : Instant::never())) {
    if (lane.timer) timers.erase(*lane.timer);
    lane.timer = timers.emplace_hint(timers.end(), next, &lane);
  }
  if (!lane.empty() || lane.scheduled) return;
  const auto ended = lanes.find(lane.key());
  if (spare_.size() < spare_lanes_max) {
    spare_.push_back(std::move(ended->second));
  } else if (lane.timer) {
    timers.erase(*lane.timer);
  }
  lanes.erase(ended);
}

void Router::Lanes::turn() {
  if (routing.groups.map() == nullptr) return;
  const Instant now = routing.groups.now().monotonic;
  turn_began_.reset();
  if (drained_ == Drained::no) drain();
  for (; !timers.empty() && timers.begin()->first <= now; timers.erase(timers.begin())) {
    Lane& lane = *timers.begin()->second;
    lane.timer.reset();
    if (!lane.empty()) schedule(lane);
  }
  do {
    if (may_release()) {
      due.insert(due.end(), held_.begin(), held_.end());
      held_.clear();
    }
    for (Lane* lane : std::exchange(due, {})) give_turn(*lane, now);
  } while (!due.empty() || may_release());
  collector.turn(now);
  routing.coordinator.turn(now);
  resolver.turn(now);
  routing.counters.resolved = resolver.resolved();
}

Router::Router(Groups& groups, const RouterOptions& options)
    : lanes_(std::make_unique<Lanes>(groups, options)) {}

Router::~Router() = default;

namespace {

Request request_of(node::Ticket ticket, const state::CommandDefinition& command, uint8_t db,
                   std::span<const std::string_view> args, state::Caller caller) {
  PayloadBuilder bytes;
  state::encode_command(bytes, command.number, db, args, caller);
  return {.ticket = ticket, .command = &command, .bytes = bytes.take()};
}

}  // namespace

void Router::write(node::Ticket ticket, node::Asker asker, const state::CommandDefinition& command,
                   uint8_t db, std::span<const std::string_view> args, state::Caller caller) {
  lanes_->submit(request_of(ticket, command, db, args, caller), asker, args);
}

void Router::read(node::Ticket ticket, node::Asker asker, const state::CommandDefinition& command,
                  uint8_t db, std::span<const std::string_view> args, bool stale,
                  state::Caller caller) {
  Request request = request_of(ticket, command, db, args, caller);
  request.past_log = true;
  request.stale = stale;
  lanes_->submit(std::move(request), asker, args);
}

void Router::adopt(node::Ticket ticket, const Reply& refusal) { lanes_->adopt(ticket, refusal); }

bool Router::cancel(node::Ticket ticket) {
  Lane* lane = lanes_->lane_of(ticket);
  if (lane != nullptr) lane->cancel(ticket);
  return lane != nullptr;
}

bool Router::unblock(node::Ticket ticket) {
  Lane* lane = lanes_->lane_of(ticket);
  return lane != nullptr && lane->unblock(ticket);
}

void Router::turn() { lanes_->turn(); }

bool Router::has_work() const {
  return lanes_->routing.groups.map() != nullptr && (!lanes_->due.empty() || lanes_->may_release());
}

Instant Router::next_deadline() const {
  if (lanes_->routing.groups.map() == nullptr) return Instant::never();
  const Instant next =
      std::min({lanes_->routing.coordinator.next_deadline(), lanes_->resolver.next_deadline(),
                lanes_->collector.next_deadline()});
  return lanes_->timers.empty() ? next : std::min(next, lanes_->timers.begin()->first);
}

std::vector<std::pair<node::Ticket, Reply>> Router::take_answers() {
  return std::exchange(lanes_->answers, {});
}

uint64_t Router::pending_bytes() const { return lanes_->pending_bytes; }

uint64_t Router::waiting() const {
  uint64_t count = 0;
  for (const auto& [key, lane] : lanes_->lanes) count += lane->is_waiting() ? 1 : 0;
  return count;
}

bool Router::idle() const { return lanes_->lanes.size() == waiting(); }
const RouterCounters& Router::counters() const { return lanes_->routing.counters; }
Coordinator& Router::coordinator() { return lanes_->routing.coordinator; }

}  // namespace coterie::shard
