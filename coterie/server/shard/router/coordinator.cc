// See coordinator.h.
#include "coterie/server/shard/router/coordinator.h"

#include <algorithm>
#include <utility>

#include "coterie/base/mutant.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/catalog.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

using LockOutcome = state::Locked::Outcome;

constexpr Duration forget_interval = milliseconds(100);

void ignore_reply(const Reply& /*reply*/) {}

}  // namespace

CallId send_operation(Groups& groups, GroupId group, const state::Operation& operation, Done done) {
  const Payload bytes = state::encode(operation);
  const std::string_view argument = bytes.view();
  return groups.write(group, *state::command_by_number(state::number::shard_operation),
                      {&argument, 1}, std::move(done));
}

CallId catch_up_with(Groups& groups, GroupId group, Done done) {
  static constexpr std::string_view any_key[] = {""};
  return groups.read(
      group, {.command = state::command_by_number(state::number::revisions), .args = any_key},
      std::move(done));
}

bool Coordinator::is_running(const state::TransactionId& id) const {
  return id.node == groups_.self() && id.run == run_ && running_.contains(id.number);
}

uint64_t Coordinator::catalog() const {
  const state::State* control = groups_.local_state(state::control_group);
  if (control == nullptr || control->data().shard == nullptr) return 0;
  return control->data().shard->catalog_version;
}

uint64_t Coordinator::time_resets() const {
  const state::State* control = groups_.local_state(state::control_group);
  return control == nullptr ? 0 : control->settings().time_resets.asked;
}

void Coordinator::send_catalog(GroupId group, Done done) {
  const std::pair key(group, catalog());
  std::vector<Done>& waiting = catalogs_[key];
  waiting.push_back(std::move(done));
  if (waiting.size() > 1) return;
  const auto answer_all = [this, key](const Reply& reply) {
    const auto entry = catalogs_.extract(key);
    for (const Done& one : entry.mapped()) one(reply);
  };
  // A node that has just started may know the map before it has applied the control group's log.
  if (key.second == 0) {
    catch_up_with(groups_, state::control_group, answer_all);
    return;
  }
  const Payload contents = state::encode_catalog(groups_.local_state(state::control_group)->data());
  send_operation(groups_, group, state::SetCatalog{group, key.second, contents}, answer_all);
}

void Coordinator::forget_later(GroupId home, const state::TransactionId& id) {
  to_forget_[home].push_back(id);
  forget_at_ = std::min(forget_at_, groups_.now().monotonic + forget_interval);
}

void Coordinator::turn(Instant now) {
  if (now < forget_at_) return;
  forget_at_ = Instant::never();
  for (auto& [home, ids] : std::exchange(to_forget_, {}))
    send_operation(groups_, home, state::Forget{std::move(ids)}, ignore_reply);
}

Attempt::Attempt(Coordinator& coordinator, GroupId home, Duration patience)
    : coordinator_(coordinator),
      groups_(coordinator.groups_),
      id_{groups_.self(), coordinator.run_, ++coordinator.last_number_},
      home_(home),
      home_epoch_(coordinator.epochs_[home]),
      patience_(patience) {
  coordinator_.running_.insert(id_.number);
}

Attempt::~Attempt() {
  *alive_ = false;
  coordinator_.running_.erase(id_.number);
  if (!may_be_committed_ && !coordinator_.closed_) release_all();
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

void Attempt::lock(std::map<GroupId, state::Lock> locks, bool waits,
                   std::function<void(LockResult)> done) {
  locks_ = std::move(locks);
  waits_ = waits;
  locked_ = std::move(done);
  result_ = {};
  if (waits && !COTERIE_MUTANT("shard-locks-wait-in-any-order")) return ask(locks_.begin()->first);
  for (const auto& [group, lock] : locks_) ask(group);
}

void Attempt::ask(GroupId group) {
  state::Lock& lock = locks_.at(group);
  lock.id = id_;
  lock.home = home_;
  lock.home_epoch = home_epoch_;
  lock.is_home = group == home_;
  lock.extends = participants_[group] > 0;
  lock.waits = waits_;
  lock.patience_ms = static_cast<uint32_t>(patience_.ns / 1'000'000);
  lock.catalog = coordinator_.catalog();
  asked_.insert(group);
  send_operation(groups_, group, lock, [this, alive = alive_, group](const Reply& reply) {
    if (*alive) on_locked(group, GroupReply<state::Locked>(reply));
  });
}

void Attempt::on_locked(GroupId group, GroupReply<state::Locked> reply) {
  if (!locked_) return;  // another group has refused
  std::optional<state::Locked>& locked = reply.answer;
  if (locked) coordinator_.epochs_[group] = locked->epoch;
  if (locked && locked->outcome == LockOutcome::behind) {
    return coordinator_.send_catalog(group, [this, alive = alive_, group](const Reply& sent) {
      if (*alive) is_error(sent) ? on_locked(group, GroupReply<state::Locked>(sent)) : ask(group);
    });
  }
  asked_.erase(group);
  locks_.erase(group);
  if (locked && locked->outcome == LockOutcome::granted) {
    ++participants_[group];
    // The groups that it has locked before may still have the old time (state/time_reset.h).
    if (coordinator_.time_resets() != time_resets_) locked->outcome = LockOutcome::aborted;
  }
  if (locked && locked->outcome == LockOutcome::granted) {
    time_ms_ = std::max(time_ms_, locked->time_ms);
    revision_ = std::max(revision_, locked->revision);
    feed_clock_ = std::max(feed_clock_, locked->clock);
    if (!locked->feed_rules.empty()) feed_rules_ = locked->feed_rules;
    result_.granted.emplace(group, *std::move(locked));
    if (!asked_.empty()) return;
    if (!locks_.empty()) return ask(locks_.begin()->first);
  } else {
    result_.outcome = locked ? locked->outcome : LockOutcome::aborted;
    result_.refused_by = group;
    result_.failure = reply.failure;
    // A request that waited when its session was closed has merely lost its place.
    if (!locked && reply.failure != Failure::withdrawn) result_.error = reply.bytes;
    if (locked && participants_[group] == 0) participants_.erase(group);
  }
  std::exchange(locked_, nullptr)(std::move(result_));
}

void Attempt::commit(std::map<GroupId, std::vector<state::Step>> parts,
                     std::function<void(Fate, Reply)> done) {
  committed_ = std::move(done);
  state::Commit commit{id_};
  for (const auto& [group, granted] : participants_) {
    state::Part part{group, std::move(parts[group]), time_ms_, revision_, feed_clock_ + 1};
    for (state::Step& step : part.steps) {
      auto* adoption = std::get_if<state::AdoptStep>(&step);
      if (adoption != nullptr && !feed_rules_.empty()) adoption->feed_rules = feed_rules_;
    }
    (group == home_ ? commit.own : commit.others.emplace_back()) = std::move(part);
  }
  others_ = commit.others;
  may_be_committed_ = true;
  asked_ = {home_};
  send_operation(groups_, home_, commit, [this, alive = alive_](const Reply& reply) {
    if (*alive) on_decision(GroupReply<state::Decision>(reply));
  });
}

void Attempt::on_decision(const GroupReply<state::Decision>& reply) {
  asked_.clear();
  const std::optional<state::Decision>& decision = reply.answer;
  if (reply.failure == Failure::unknown && !COTERIE_MUTANT("shard-unknown-commit-told-as-failed"))
    return end_commit(Fate::unknown, reply.bytes);
  if (!decision || !decision->committed) {
    release_all();
    return end_commit(Fate::aborted, decision ? Reply() : reply.bytes);
  }
  for (const state::Part& part : others_) {
    // Nobody can tell when a group that has only been read is unlocked.
    const bool writes = !part.steps.empty();
    if (writes) asked_.insert(part.group);
    send_operation(groups_, part.group, state::Finish{id_, part},
                   [this, alive = alive_, writes, group = part.group](const Reply& finished) {
                     if (*alive && writes) on_finished(group, finished);
                   });
  }
  if (COTERIE_MUTANT("shard-forgets-too-early"))
    send_operation(groups_, home_, state::Forget{{id_}}, ignore_reply);
  if (asked_.empty()) end_commit(Fate::committed, {});
}

void Attempt::on_finished(GroupId group, const Reply& reply) {
  asked_.erase(group);
  all_applied_ = all_applied_ && !is_error(reply);
  if (!asked_.empty()) return;
  if (all_applied_) coordinator_.forget_later(home_, id_);
  end_commit(Fate::committed, {});
}

void Attempt::end_commit(Fate fate, Reply error) {
  coordinator_.running_.erase(id_.number);
  std::exchange(committed_, nullptr)(fate, std::move(error));
}

}  // namespace coterie::shard
