// See mover.h.
#include "coterie/server/shard/moves/mover.h"

#include <algorithm>
#include <bit>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/state/sharding/slot_import.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

constexpr Duration mover_look_interval = milliseconds(50);
constexpr Duration move_report_interval = seconds(1);
constexpr Duration move_report_lifetime = seconds(600);
constexpr Duration import_sweep_interval = seconds(5);
constexpr Duration import_abandoned_after = seconds(30);

state::SlotSet slots_to_move(const state::ShardMap& map, GroupId from, GroupId to) {
  state::SlotSet slots;
  for (const state::SlotMove& move : map.moves) {
    if (move.from == from && move.to == to) slots |= state::slot_set_of(move.slots);
  }
  return slots;
}

bool has_move(const state::ShardMap& map, GroupId from, GroupId to) {
  return std::ranges::any_of(
      map.moves, [&](const state::SlotMove& move) { return move.from == from && move.to == to; });
}

// A group that is still being founded, or is still getting its copies, would hold the keys less safely.
bool is_ready_for_slots(const state::ShardMap& map, GroupId id) {
  const state::GroupRecord* group = map.find(id);
  return group != nullptr && group->identity && !group->members.empty() && !map.awaits_repair(id);
}

// A batch keeps old versions of its keys alive. Small ones go on under any pressure, because moving slots
// away is how a node gets relief.
uint64_t spare_bytes_for_batch(const Groups& groups, const BatchLimits& limits) {
  const bool is_short = groups.memory_pressure() == node::MemoryPressure::critical;
  return is_short ? limits.bytes / 4 : UINT64_MAX;
}

std::string contents_of_batch(const BatchPlan& plan) {
  if (plan.work) return fmt::format("keys with the prefix '{}'", readable(plan.work->prefix));
  if (plan.rehash) return "keys under outdated prefix rules";
  const state::SlotRanges ranges = state::ranges_of(plan.slots);
  return fmt::format("{} slots ({} to {})", plan.slots.count(), ranges.front().first,
                     ranges.back().last);
}

}  // namespace

Mover::Mover(Groups& groups, Coordinator& coordinator, Options options)
    : groups_(groups), coordinator_(coordinator), options_(std::move(options)) {
  groups_.listen(Topic::moves, [this](NodeId, const Payload& message) { hear(message); });
}

Mover::~Mover() = default;

void Mover::turn() {
  const state::ShardMap* map = groups_.map();
  if (map == nullptr) return;
  const Instant began = now();
  inheritance_.turn(began);
  if (began >= sweep_at_) {
    sweep_at_ = began + import_sweep_interval;
    cancel_abandoned_imports();
    std::erase_if(heard_, [&](const auto& entry) {
      return began - entry.second.heard_at >= move_report_lifetime;
    });
  }
  rules_.turn(began);
  if (map->moves.empty() && senders_.empty() && rules_.is_idle()) return;
  std::vector<GroupId> sources = groups_.led_here();
  std::erase_if(sources, [&](GroupId group) {
    const bool has_batch = senders_.contains(group) && senders_.at(group).batch != nullptr;
    const bool has_moves = std::ranges::count(map->moves, group, &state::SlotMove::from) > 0;
    return stopping_ || map->awaits_repair(group) ||
           !(has_batch || has_moves || rules_.concerns(group));
  });
  for (const GroupId group : sources) senders_[group];
  for (auto at = senders_.begin(); at != senders_.end();) {
    const bool leads = std::ranges::find(sources, at->first) != sources.end();
    drive(at->first, at->second, leads);
    at = leads || at->second.batch != nullptr ? std::next(at) : senders_.erase(at);
  }
}

Instant Mover::next_deadline() const {
  if (groups_.map() == nullptr) return Instant::never();
  Instant next = std::min(sweep_at_, inheritance_.next_deadline());
  for (const auto& [group, sender] : senders_) {
    next = std::min({next, sender.report_at,
                     sender.batch != nullptr ? sender.batch->next_deadline() : sender.look_at});
  }
  return next;
}

bool Mover::is_outdated(const BatchPlan& plan) const {
  const state::ShardMap& map = *groups_.map();
  if (map.find(plan.to) == nullptr) return true;
  if (plan.rehash) return plan.work && plan.work != rules_.work();
  return (plan.slots & ~slots_to_move(map, plan.from, plan.to)).any();
}

void Mover::drive(GroupId from, Sender& sender, bool leads) {
  const state::ShardMap& map = *groups_.map();
  const bool map_changed = std::exchange(sender.map_version, map.version) != map.version;
  sender.source.pace.set_rate(map.move_bytes_per_second);
  if (sender.batch != nullptr) {
    if (!leads || sender.registration == nullptr ||
        (map_changed && is_outdated(sender.batch->plan())))
      sender.batch->give_up();
    sender.batch->turn();
    if (sender.batch->ended()) end_batch(sender);
  }
  if (sender.batch == nullptr && leads && (map_changed || now() >= sender.look_at)) {
    const auto is_done = [&](const auto& target) {
      return !has_move(map, from, target.first) && !rules_.concerns(from);
    };
    std::erase_if(sender.targets, is_done);
    std::erase_if(sender.source.names, is_done);
    begin_batch(from, sender);
  }
  if (now() < sender.report_at) return;
  sender.report_at = now() + move_report_interval;
  for (const auto& [to, target] : sender.targets) {
    node::MoveReport report = target.report;
    if (sender.batch != nullptr && sender.batch->plan().to == to)
      report.sent_bytes += sender.batch->sent_bytes();
    publish(report);
  }
}

void Mover::begin_batch(GroupId from, Sender& sender) {
  const state::ShardMap& map = *groups_.map();
  const node::StateSnapshot replica = groups_.snapshot(from);
  const BytePace& pace = sender.source.pace;
  sender.look_at = pace.free_at() > now() ? pace.free_at() : now() + mover_look_interval;
  if (pace.free_at() > now() || replica == nullptr || replica->data().shard == nullptr) return;
  // The longer a batch takes, the more old versions of its keys it keeps alive.
  BatchLimits limits = options_.limits;
  if (pace.rate() != 0 && pace.rate() < limits.bytes / 4) limits.bytes = pace.rate() * 4;
  limits.bytes = std::min(limits.bytes, spare_bytes_for_batch(groups_, options_.limits));
  limits.with_tiering = replica->settings().tiering;
  // The target would store a larger one, and each of its snapshots would read that back.
  if (const uint64_t ceiling = replica->settings().memory_ceiling;
      limits.with_tiering && ceiling > 0)
    limits.bytes = std::min(limits.bytes, std::max<uint64_t>(ceiling / 64, limits.piece_work));
  if (rules_.concerns(from)) {
    const auto pauses = [&](const auto& one) { return one.second.retry_at > now(); };
    if (replica->keys_dropped() || std::ranges::any_of(sender.targets, pauses)) return;
    if (const auto plan = rules_.plan(from, replica->data(), limits)) start(sender, *plan, limits);
    return;
  }
  std::vector<GroupId> targets;
  for (const state::SlotMove& move : map.moves) {
    if (move.from == from && is_ready_for_slots(map, move.to)) targets.push_back(move.to);
  }
  std::ranges::sort(targets, {},
                    [&](GroupId to) { return std::pair(to <= sender.last_target, to); });
  for (const GroupId to : targets) {
    Target& target = sender.targets[to];
    target.report.from = from;
    target.report.to = to;
    if (target.retry_at > now()) continue;
    // This node's map can be older than its replica of the source.
    const state::SlotSet slots = slots_to_move(map, from, to) & replica->data().shard->owned;
    if (slots.none()) continue;
    if (start(sender, plan_batch(from, to, slots, replica->data().keyspace, limits), limits))
      return;
  }
}

bool Mover::start(Sender& sender, const BatchPlan& plan, const BatchLimits& limits) {
  Target& target = sender.targets[plan.to];
  target.report.from = plan.from;
  target.report.to = plan.to;
  if (plan.bytes > spare_bytes_for_batch(groups_, options_.limits)) {
    target.report.error = "the leader of the source is short of memory, so a large slot waits";
    return false;
  }
  sender.last_target = plan.to;
  sender.batch =
      std::make_unique<SlotBatch>(groups_, coordinator_, sender.source, plan, limits,
                                  options_.patience * (1 << std::min(target.failures, 3u)));
  sender.registration = groups_.register_move(plan.from, [this, &sender, bytes = plan.bytes] {
    if (bytes > spare_bytes_for_batch(groups_, options_.limits)) sender.registration.reset();
  });
  return true;
}

void Mover::end_batch(Sender& sender) {
  const std::unique_ptr<SlotBatch> batch = std::move(sender.batch);
  sender.registration.reset();
  const BatchPlan& plan = batch->plan();
  Target& target = sender.targets[plan.to];
  node::MoveReport& report = target.report;
  const auto pause_us = static_cast<uint64_t>(batch->longest_pause().ns / 1'000);
  report.sent_bytes += batch->sent_bytes();
  report.longest_pause_us = std::max(report.longest_pause_us, pause_us);
  const std::string what = fmt::format("{} from group {} to group {}", contents_of_batch(plan),
                                       plan.from.value, plan.to.value);
  if (batch->moved()) {
    report.slots += plan.rehash ? 0 : plan.slots.count();
    report.keys += batch->keys();
    report.error.clear();
    target.failures = 0;
    options_.log(false, fmt::format("moved {}: {} keys, {} bytes in {} rounds, paused for {}.{} ms",
                                    what, batch->keys(), batch->sent_bytes(), batch->rounds(),
                                    pause_us / 1'000, pause_us % 1'000 / 100));
  } else {
    target.retry_at = now() + mover_look_interval * (1 << std::min(target.failures, 7u));
    if (!batch->error().empty()) {
      if (std::has_single_bit(++target.failures))
        options_.log(true, fmt::format("cannot move {} yet: {}", what, batch->error()));
      report.error = batch->error();
    }
  }
  sender.look_at = now();
  publish(report);
}

void Mover::publish(const node::MoveReport& report) {
  const Payload message = to_wire(report);
  for (const NodeId node : options_.nodes()) groups_.send(node, Topic::moves, message);
}

void Mover::hear(const Payload& message) {
  if (Result<node::MoveReport> report = from_wire<node::MoveReport>(message))
    heard_[{report->from, report->to}] = {*report, now()};
}

std::vector<node::MoveReport> Mover::reports() const {
  std::vector<node::MoveReport> all;
  all.reserve(heard_.size());
  for (const auto& [groups, heard] : heard_) {
    all.push_back(heard.report);
    if (groups_.map() == nullptr ||
        !(has_move(*groups_.map(), groups.first, groups.second) || rules_.concerns(groups.first)))
      all.back().error.clear();
  }
  return all;
}

// The sender of such an import has died, and its successor has nothing to send here. A wrong suspicion
// costs a batch.
void Mover::cancel_abandoned_imports() {
  const std::map<uint64_t, WatchedImport> before = std::exchange(imports_, {});
  for (const GroupId group : groups_.led_here()) {
    const node::StateSnapshot replica = groups_.snapshot(group);
    const state::ShardState* shard = replica == nullptr ? nullptr : replica->data().shard.get();
    if (shard == nullptr || shard->imports == nullptr) continue;
    if (groups_.map()->awaits_repair(group))
      continue;  // an import may be all that is left of a slot
    for (const auto& [from, source] : shard->imports->sources) {
      if (source.current == nullptr) continue;
      const auto seen = before.find(source.import);
      const bool still = seen != before.end() && seen->second.sequence == source.current->sequence;
      const Instant since = still ? seen->second.since : now();
      imports_[source.import] = {source.current->sequence, since};
      if (now() - since >= import_abandoned_after)
        send_operation(groups_, group, state::CancelImport{source.import}, [](const Reply&) {});
    }
  }
}

}  // namespace coterie::shard
