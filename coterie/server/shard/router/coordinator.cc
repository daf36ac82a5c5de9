// See coordinator.h.
#include "coterie/server/shard/router/coordinator.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/sharding/catalog.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

using LockOutcome = state::Locked::Outcome;

// Whether nobody can tell that the part is not applied yet, because it changes only what it has locked.
bool is_hidden_by_locks(const state::Part& part) {
  return std::ranges::all_of(part.steps, [&](const state::Step& step) {
    if (part.group == state::control_group) return false;
    if (const auto* one = std::get_if<state::CommandStep>(&step)) {
      const uint16_t number = state::CommandView::trusted(one->command.view()).command();
      return !state::is_publication(*state::command_by_number(number));
    }
    return std::holds_alternative<state::ResultStep>(step) ||
           std::holds_alternative<state::OnceStep>(step) ||
           std::holds_alternative<state::FenceStep>(step);
  });
}

void ignore_reply(const Reply& /*reply*/) {}

}  // namespace

CallId send_operation(Groups& groups, GroupId group, const state::Operation& operation, Done done,
                      uint64_t ticket) {
  const Payload bytes = state::encode(operation);
  const std::string_view argument = bytes.view();
  return groups.write(group, *state::command_by_number(state::number::shard_operation),
                      {&argument, 1}, std::move(done), {&ticket, 1});
}

CallId catch_up_with(Groups& groups, GroupId group, Done done) {
  return groups.read(
      group,
      {.command = state::command_by_number(state::number::revisions), .args = state::catch_up_keys},
      std::move(done));
}

state::TransactionId Coordinator::begin() {
  running_.insert(running_.end(), ++last_number_);
  return {groups_.self(), run_, last_number_};
}

bool Coordinator::is_running(const state::TransactionId& id) const {
  return id.node == groups_.self() && id.run == run_ &&
         (running_.contains(id.number) || pending_commits_.is_open(id));
}

uint64_t Coordinator::catalog() const {
  const node::Catalog* control = groups_.catalog();
  if (control == nullptr || control->data().shard == nullptr) return 0;
  return control->data().shard->catalog_version;
}

uint64_t Coordinator::time_resets() const {
  const node::Catalog* control = groups_.catalog();
  return control == nullptr ? 0 : control->settings().time_resets.asked;
}

void Coordinator::learn_told_time(const state::ToldTime& told) {
  if (!COTERIE_MUTANT("shard-node-forgets-told-time")) told_ = std::max(told_, told);
}

void Coordinator::send_catalog(GroupId group, Done done) {
  const std::pair key(group, catalog());
  std::vector<Done>& waiting = catalogs_[key];
  waiting.push_back(std::move(done));
  if (waiting.size() > 1) return;
  // A node that has just started may know the map before it has applied the control group's log.
  if (key.second == 0) {
    catch_up_with(groups_, state::control_group,
                  [this, group](const Response& reply) { answer_catalog(group, 0, reply); });
    return;
  }
  queued_catalogs_.push_back(key);
  if (queued_catalogs_.size() == 1) send_queued_catalogs();
}

void Coordinator::answer_catalog(GroupId group, uint64_t version, const Response& reply) {
  const auto entry = catalogs_.extract({group, version});
  for (const Done& one : entry.mapped()) one(reply);
}

// A group without a leader must not take the room of the others, so a large one waits until it answers.
void Coordinator::send_queued_catalogs() {
  constexpr uint64_t room_bytes_least = 1u << 20;
  if (queued_catalogs_.empty() || groups_.catalog() == nullptr) return;
  const uint64_t room =
      std::max(state::working_bytes(groups_.catalog()->data()) / 4, room_bytes_least);
  if (sent_catalog_bytes_ >= room) return;
  const Payload contents = state::encode_catalog(groups_.snapshot(state::control_group)->data());
  const bool is_large =
      groups_.map() != nullptr && contents.size() * groups_.map()->groups.size() > room;
  while (!queued_catalogs_.empty() && sent_catalog_bytes_ < room) {
    const auto key = queued_catalogs_.front();
    queued_catalogs_.erase(queued_catalogs_.begin());
    const bool is_left_out = is_large && !groups_.leader(key.first);
    const uint64_t bytes = is_left_out ? 0 : contents.size();
    sent_catalog_bytes_ += bytes;
    const auto done = [this, key, bytes, is_left_out](const Response& reply) {
      sent_catalog_bytes_ -= bytes;
      if (is_left_out && !is_error(reply)) {
        queued_catalogs_.push_back(key);
      } else {
        answer_catalog(key.first, key.second, reply);
      }
      if (!closed_) send_queued_catalogs();
    };
    if (is_left_out) {
      catch_up_with(groups_, key.first, done);
    } else {
      send_operation(groups_, key.first, state::SetCatalog{key.first, catalog(), contents}, done);
    }
  }
}

uint64_t Coordinator::next_timestamp(GroupId group) {
  constexpr uint64_t timestamps_of_ms = 4'096;
  const Duration way = groups_.round_trip_to(groups_.leader(group)) / 2;
  const auto arrival_ms =
      static_cast<uint64_t>(std::max<int64_t>(groups_.now().wall.ms + way.ms(), 0));
  return timestamp_ = std::max(timestamp_ + 1, arrival_ms * timestamps_of_ms);
}

// A home that this node leads saves two hops. The control group has the lowest number, and is the last
// choice, because the rest of the cluster waits for it.
GroupId Coordinator::choose_home(const std::map<GroupId, state::Lock>& locks) const {
  COTERIE_ASSERT(!locks.empty());
  for (auto at = locks.rbegin(); at != locks.rend(); ++at) {
    if (at->first != state::control_group && groups_.leader(at->first) == groups_.self())
      return at->first;
  }
  return locks.rbegin()->first;
}

void Coordinator::await_earlier_writes(std::span<const GroupId> groups, Instant deadline,
                                       Done done) {
  for (const GroupId group : groups) flush(group);
  earlier_writes_.await(groups, deadline, std::move(done));
}

void Coordinator::turn(Instant now) {
  send_queued_catalogs();
  pending_commits_.turn(now);
  earlier_writes_.turn(now);
}

Attempt::Attempt(Coordinator& coordinator, GroupId home, Duration patience)
    : coordinator_(coordinator),
      groups_(coordinator.groups_),
      id_(coordinator.begin()),
      home_(home),
      home_epoch_(coordinator.epochs_[home]),
      patience_(patience) {}

Attempt::~Attempt() {
  *alive_ = false;
  coordinator_.end(id_);
  if (phase_ < Phase::deciding && !coordinator_.closed_) release_all();
}

void Attempt::advance(Phase from, Phase to) {
  COTERIE_ASSERT(phase_ == from);
  phase_ = to;
}

// A Lock that is still under way precedes its Finish in the group's log.
void Attempt::release_all() {
  for (const auto& [group, granted] : std::exchange(participants_, {}))
    send_operation(groups_, group, state::Finish{id_, {group}}, ignore_reply);
}

uint32_t Attempt::locks_in(GroupId group) const {
  const auto found = participants_.find(group);
  return found == participants_.end() ? 0 : found->second;
}

GroupId Attempt::waits_for() const { return asked_.empty() ? GroupId() : *asked_.begin(); }

void Attempt::lock(std::map<GroupId, state::Lock> locks, Waiting waiting,
                   std::function<void(LockResult)> done) {
  const bool first = participants_.empty();
  COTERIE_ASSERT(first ? locks.contains(home_) : !locks.empty() && waiting == Waiting::never);
  advance(first ? Phase::fresh : Phase::holding, Phase::locking);
  locks_ = std::move(locks);
  waiting_ = waiting;
  locked_ = std::move(done);
  result_ = {};
  timestamp_ = waiting == Waiting::by_timestamp ? coordinator_.next_timestamp(home_) : 0;
  if (waiting == Waiting::in_order && !COTERIE_MUTANT("shard-locks-wait-in-any-order"))
    return ask(locks_.begin()->first);
  for (const auto& [group, lock] : locks_) ask(group);
}

void Attempt::ask(GroupId group) {
  state::Lock& lock = locks_.at(group);
  lock.id = id_;
  lock.home = home_;
  lock.home_epoch = home_epoch_;
  lock.is_home = group == home_;
  lock.extends = participants_[group] > 0;
  lock.waits = waiting_ != Waiting::never;
  lock.timestamp = timestamp_;
  lock.patience_ms = static_cast<uint32_t>(patience_.ns / 1'000'000);
  lock.catalog = coordinator_.catalog();
  asked_.insert(group);
  locks_slots_ |= lock.all || !lock.slots.empty();
  has_waited_ |= waiting_ == Waiting::in_order;
  coordinator_.pending_commits_.send(group);
  lock.told = told_before_;
  send_operation(groups_, group, lock, [this, alive = alive_, group](const Response& reply) {
    if (*alive) on_locked(group, GroupReply<state::Locked>(reply));
  });
}

void Attempt::on_locked(GroupId group, GroupReply<state::Locked> reply) {
  if (phase_ == Phase::refused) return;  // by another group
  COTERIE_ASSERT(phase_ == Phase::locking && asked_.contains(group));
  std::optional<state::Locked>& locked = reply.answer;
  if (locked) coordinator_.epochs_[group] = locked->epoch;
  if (locked && locked->outcome == LockOutcome::behind) {
    return coordinator_.send_catalog(group, [this, alive = alive_, group](const Reply& sent) {
      if (!*alive) return;
      if (is_error(sent)) return on_locked(group, GroupReply<state::Locked>(sent));
      ask(group);
    });
  }
  asked_.erase(group);
  locks_.erase(group);
  if (locked && locked->outcome == LockOutcome::granted) {
    ++participants_[group];
    has_waited_ |= locked->has_waited;
    // The groups that it has locked before may still have the old time (state/time_reset.h).
    if (coordinator_.time_resets() != time_resets_) {
      COTERIE_COVERAGE_MARK("time reset: it aborts a transaction that is taking its locks");
      locked->outcome = LockOutcome::aborted;
    }
  }
  if (locked && locked->outcome == LockOutcome::granted) {
    time_ms_ = std::max(time_ms_, locked->time_ms);
    told_us_ = std::max(told_us_, locked->told_us);
    revision_ = std::max(revision_, locked->revision);
    feed_clock_ = std::max(feed_clock_, locked->clock);
    if (!locked->feed_rules.empty()) feed_rules_ = locked->feed_rules;
    result_.granted.emplace(group, *std::move(locked));
    if (!asked_.empty()) return;
    if (!locks_.empty()) return ask(locks_.begin()->first);
    advance(Phase::locking, Phase::holding);
  } else {
    advance(Phase::locking, Phase::refused);
    result_.outcome = locked ? locked->outcome : LockOutcome::aborted;
    result_.refused_by = group;
    result_.failure = reply.failure;
    if (locked) result_.barrier = {locked->timestamp, locked->holder};
    coordinator_.learn_timestamp(result_.barrier.timestamp);
    // A request that waited when its session was closed has merely lost its place.
    if (!locked && reply.failure != Failure::withdrawn)
      result_.error = static_cast<const Reply&>(reply.bytes);
    if (locked && participants_[group] == 0) participants_.erase(group);
  }
  std::exchange(locked_, nullptr)(std::move(result_));
}

void Attempt::tell_time(int64_t us) {
  if (us <= told_us_) return;
  told_us_ = us;
  coordinator_.learn_told_time({time_resets_, us});
}

void Attempt::commit(std::map<GroupId, std::vector<state::Step>> parts,
                     std::function<void(Fate, Reply)> done) {
  advance(Phase::holding, Phase::deciding);
  COTERIE_ASSERT(asked_.empty() && holds_locks_in(home_));
  committed_ = std::move(done);
  state::Commit commit{id_};
  for (const auto& [group, granted] : participants_) {
    state::Part part{group,     std::move(parts[group]), time_ms_,
                     revision_, feed_clock_ + 1,         told_us_};
    for (state::Step& step : part.steps) {
      auto* adoption = std::get_if<state::AdoptStep>(&step);
      if (adoption != nullptr && !feed_rules_.empty()) adoption->feed_rules = feed_rules_;
    }
    (group == home_ ? commit.own : commit.others.emplace_back()) = std::move(part);
  }
  others_ = commit.others;
  asked_ = {home_};
  send_operation(
      groups_, home_, commit,
      [this, alive = alive_](const Response& reply) {
        if (*alive) on_decision(GroupReply<state::Decision>(reply));
      },
      ticket_);
}

void Attempt::on_decision(const GroupReply<state::Decision>& reply) {
  COTERIE_ASSERT(phase_ == Phase::deciding);
  asked_.clear();
  failure_ = reply.failure;
  const Reply& error = reply.bytes;
  const std::optional<state::Decision>& decision = reply.answer;
  if (reply.failure == Failure::unknown && !COTERIE_MUTANT("shard-unknown-commit-told-as-failed"))
    return end_commit(Fate::unknown, error);
  if (!decision || !decision->committed) {
    release_all();
    return end_commit(Fate::aborted, decision ? Reply() : error);
  }
  advance(Phase::deciding, Phase::applying);
  // Nobody can tell when a group that has only been read is unlocked.
  const auto is_hidden = [&](const state::Part& part) {
    return part.steps.empty() || (answers_early_ && !locks_slots_ && is_hidden_by_locks(part));
  };
  PendingCommits& pending_commits = coordinator_.pending_commits_;
  if (std::ranges::all_of(others_, is_hidden)) {
    pending_commits.finish(id_, home_, std::move(others_), has_waited_ || locks_slots_);
    return end_commit(Fate::committed, {});
  }
  pending_commits.finish(
      id_, home_, std::move(others_), true,
      [this, alive = alive_] {
        if (*alive) end_commit(Fate::committed, {});
      },
      ticket_);
}

void Attempt::end_commit(Fate fate, Reply error) {
  advance(fate == Fate::committed ? Phase::applying : Phase::deciding, Phase::ended);
  coordinator_.end(id_);
  std::exchange(committed_, nullptr)(fate, std::move(error));
}

}  // namespace coterie::shard
