// See usage_poller.h.
#include "coterie/server/shard/budget/usage_poller.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

constexpr Duration budget_watch_interval = milliseconds(5), quiescent_watch_interval = seconds(1);
constexpr unsigned poll_readings_max = 8;
constexpr uint64_t bytes_of_a_poll = 4u << 20;

Duration pause_before_poll(PollNeed need) {
  return need == PollNeed::now    ? budget_watch_interval
         : need == PollNeed::soon ? milliseconds(50)
                                  : seconds(1);
}

bool may_hold_keys(const state::GroupRecord& group) {
  return !group.slots.empty() || (group.id != state::control_group && group.identity);
}

}  // namespace

Instant UsagePoller::next_deadline() const {
  const Instant at_once{0};
  if (stage_ != Stage::idle) return awaited_.empty() ? at_once : stage_ends_at_;
  if (!waiting_for_next_.empty()) return at_once;
  return std::min(due_at_, watch_is_owed_ ? watch_at_ : Instant::never());
}

void UsagePoller::turn(Instant now) {
  while (stage_ != Stage::idle && (awaited_.empty() || now >= stage_ends_at_)) {
    if (stage_ == Stage::writing) {
      // A transaction gives up its locks as it asks, but the reports may still count what those have reserved,
      // and it would be refused for that again and again. The shares were written behind its release.
      const bool saw_reservations = std::ranges::any_of(reports_, [&](const auto& one) {
        return answered_.contains(one.first) && one.second.budget.reserved.bytes > 0;
      });
      if (waiting_.empty() || !saw_reservations || readings_ > poll_readings_max)
        return enter(Stage::idle, now);
      readings_ = poll_readings_max;  // one more, and no further one
      enter(Stage::reading, now);
      continue;
    }
    const bool reads_again =
        readings_ < poll_readings_max &&
        (std::ranges::any_of(answered_, [&](GroupId group) { return has_new_claim(group); }) ||
         has_met_a_handover());
    enter(reads_again ? Stage::reading : Stage::writing, now);
  }
}

void UsagePoller::begin_if_due(Instant now) {
  if (stage_ != Stage::idle) return;
  const bool is_quiescent = !watch_is_owed_ && groups_.all_quiescent();
  if (now >= std::min(is_quiescent ? watch_at_ + quiescent_watch_interval : watch_at_, due_at_)) {
    watch_led_groups(now);
  } else if (!watch_is_owed_ && !is_quiescent) {
    watch_is_owed_ = std::ranges::any_of(led_, [&](const auto& one) {
      return groups_.summary(one.first).applied > one.second.applied;
    });
  }
  if (waiting_for_next_.empty() && now < due_at_) return;
  for (uint64_t bytes = 0; !waiting_for_next_.empty() && bytes < bytes_of_a_poll;) {
    Waiter next = std::move(waiting_for_next_.extract(waiting_for_next_.begin()).mapped());
    bytes += next.bytes;
    waiting_.push_back(std::move(next.done));
  }
  readings_ = 0;
  enter(Stage::reading, now);
}

// False: the group has no shares.
bool UsagePoller::refresh(GroupId group, Led& led, Instant now) const {
  if (groups_.summary(group).applied == led.applied) return bool{led.applied};
  const node::StateSnapshot local = groups_.snapshot(group);
  if (local == nullptr || local->data().budget == nullptr) return false;
  const state::BudgetShares& shares = local->data().budget->shares;
  led.applied = local->applied();
  led.need = need_of_poll(state::report_budget(local->data()));
  led.has_node_limit = shares.node.limit > 0;
  if (std::exchange(led.based_on, shares.based_on) != shares.based_on) led.shared_at = now;
  return true;
}

void UsagePoller::watch_led_groups(Instant now) {
  watch_at_ = now + budget_watch_interval;
  watch_is_owed_ = false;
  due_at_ = Instant::never();
  std::map<GroupId, Led> before = std::exchange(led_, {});
  for (const GroupId group : groups_.led_here()) {
    const state::GroupRecord* record = groups_.map()->find(group);
    if (record == nullptr || !may_hold_keys(*record)) continue;
    Led led = before[group];
    if (!refresh(group, led, now)) continue;
    led_[group] = led;
    PollNeed need = led.need;
    if (led.has_node_limit && map_version_ != groups_.map()->version)
      need = std::max(need, PollNeed::some_time);
    if (called_.contains(group) || groups_.has_full_disks(group))
      need = std::min(need, PollNeed::some_time);
    if (need != PollNeed::none)
      due_at_ = std::min(due_at_, std::max(led.shared_at, ended_at_) + pause_before_poll(need));
  }
}

void UsagePoller::enter(Stage stage, Instant now) {
  stage_ = stage;
  stage_ends_at_ = now + patience_ + groups_.slow_sync() * syncs_of_a_commit;
  awaited_.clear();
  if (stage == Stage::writing) return write_shares();
  if (stage != Stage::idle) return read_reports();
  ended_at_ = watch_at_ = now;
  for (const Done& done : std::exchange(waiting_, {})) done(reply_ok());
}

void UsagePoller::remember(GroupId group, std::optional<state::BudgetReport> report) {
  if (report && report->applied >= reports_[group].applied) reports_[group] = *std::move(report);
}

void UsagePoller::read_reports() {
  ++readings_;
  answered_.clear();
  known_claims_.clear();
  for (const auto& [group, report] : reports_)
    known_claims_[group] = {report.budget.claims_ended, report.budget.claim};
  for (const state::GroupRecord& record : groups_.map()->groups) {
    const GroupId group = record.id;
    if (!may_hold_keys(record) || !groups_.leader(group) || !called_.insert(group).second) continue;
    awaited_.insert(group);
    groups_.read(group, {.command = state::command_by_number(state::number::budget_report)},
                 [this, group](const Response& reply) {
                   called_.erase(group);
                   auto report = state::decode_budget_report(reply);
                   if (awaited_.erase(group) > 0 && report) answered_.insert(group);
                   if (report) reports_[group] = *std::move(report);
                 });
  }
}

// Of two claims, at least one sees the other only if the groups are read after it was made.
bool UsagePoller::has_new_claim(GroupId group) const {
  const state::GroupBudget& budget = reports_.at(group).budget;
  const auto known = known_claims_.find(group);
  return budget.claim > 0 && (known == known_claims_.end() ||
                              known->second != std::pair(budget.claims_ended, budget.claim));
}

// Then some keys are in two reports or in none, but only for about one commit.
bool UsagePoller::has_met_a_handover() const {
  size_t owned = 0;
  for (const state::GroupRecord& record : groups_.map()->groups) {
    if (answered_.contains(record.id)) {
      owned += state::slot_set_of(reports_.at(record.id).owned).count();
    } else if (!record.slots.empty()) {
      return false;
    }
  }
  return owned != state::slots;
}

UsagePoll UsagePoller::collect() {
  const state::ShardMap& map = *groups_.map();
  map_version_ = map.version;
  std::erase_if(reports_, [&](const auto& one) { return map.find(one.first) == nullptr; });
  const node::Catalog* control = groups_.catalog();
  UsagePoll usage_poll{.counts_groups =
                           control != nullptr && control->has(Feature::bounded_outboxes)};
  std::map<NodeId, std::set<GroupId>> hosted;
  for (const state::GroupRecord& record : map.groups) {
    if (!may_hold_keys(record)) continue;
    const bool answered = answered_.contains(record.id);
    if (!answered)
      remember(record.id, state::decode_budget_report(groups_.heard_budget(record.id)));
    const auto report = reports_.find(record.id);
    if (report == reports_.end()) {
      usage_poll.lacks_groups |= !record.slots.empty();
      continue;
    }
    usage_poll.groups[record.id] = {report->second, answered, !has_new_claim(record.id)};
    for (const NodeId node : record.nodes) hosted[node].insert(record.id);
    for (const NodeId node : record.members) hosted[node].insert(record.id);
    // The control group names no nodes, because it is on all.
    if (record.nodes.empty()) hosted[NodeId()].insert(record.id);
  }
  const std::set<GroupId> everywhere = hosted[NodeId()];
  for (auto& [node, own] : hosted) {
    own.insert(everywhere.begin(), everywhere.end());
    usage_poll.nodes.push_back({groups_.memory_ceiling_of(node), {own.begin(), own.end()}});
  }
  return usage_poll;
}

void UsagePoller::write_shares() {
  for (auto& [group, shares] : plan_shares(collect())) {
    const Payload bytes = state::encode(state::Operation(state::SetShares{std::move(shares)}));
    const std::string_view argument = bytes.view();
    called_.insert(group);
    awaited_.insert(group);
    groups_.write(group, *state::command_by_number(state::number::shard_operation), {&argument, 1},
                  [this, written = group](const Reply& /*reply*/) {
                    called_.erase(written);
                    awaited_.erase(written);
                  });
  }
}

}  // namespace coterie::shard
