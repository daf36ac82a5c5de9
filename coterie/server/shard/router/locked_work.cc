// See locked_work.h.
#include "coterie/server/shard/router/locked_work.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/server/node/messages/disks_full.h"
#include "coterie/server/shard/speculation/reply_parts.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/scripting/function_stats.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::shard {

namespace {

constexpr unsigned timed_fanouts_max = 3;        // see choose_time()
constexpr uint64_t tried_bytes_max = 16u << 20;  // of the replies that are kept for a later pass
constexpr Duration time_lead_max = milliseconds(250), speculation_time_max = seconds(120);

Run::Outcome too_large_outcome(std::string_view verb, uint64_t bytes_max) {
  const Reply error = reply_error(
      fmt::format("{}, and more than {} MiB would "
                  "be {} between them. Give the keys the same hash tag, or do less at a time",
                  state::too_large_across_groups, bytes_max >> 20, verb));
  return Run::Outcome::one_by_one(Failure::rejected, error);
}

}  // namespace

Run::Outcome too_many_keys(const Routing& routing) {
  return Run::Outcome::one_by_one(Failure::rejected,
                                  too_many_keys_error(routing.locked_keys_max()));
}

LockPlan::Locks LockedWork::begin_attempt() {
  COTERIE_ASSERT(!speculation_);
  KnownBudget budget = known_.budget.for_next_attempt();
  known_ = {};
  known_.budget = std::move(budget);
  known_.whole_groups.clear();
  known_.has_control = false;
  known_.owners_keep_speculations = true;
  collection_ = {};
  memory_errors_.clear();
  guards_ = state::GuardOutcome::holds;
  result_ = {};
  return locks_.first_locks();
}

WriteStep LockedWork::take_locks(const Attempt::LockResult& result, Attempt& attempt,
                                 OwnerQueries& queries) {
  if (auto setback = locks_.judge(result)) return *std::move(setback);
  if (auto setback = take_offers(result)) return *std::move(setback);
  learn(result, attempt);
  if (plan_.collects || must_collect_more()) return {write_step::Commit{}};
  const auto request = state::CommandView::trusted(plan_.requests[0].view());
  if (guards_ == state::GuardOutcome::fails) {
    result_.replies = {null_array()};
  } else if (guards_ == state::GuardOutcome::in_doubt) {
    result_.replies = {reply_error(state::guard_in_doubt_error)};
  } else if (request.command() == state::number::revisions) {
    std::vector<std::string_view> watched;
    request.args(watched);
    ReplyBuilder reply;
    reply.array(watched.size());
    for (const std::string_view key : watched)
      reply.integer(static_cast<int64_t>(seen(std::string(key))));
    result_.replies = {reply.take()};
  } else {
    return speculate(queries);
  }
  return {write_step::Commit{}};
}

std::optional<WriteStep> LockedWork::take_offers(const Attempt::LockResult& result) {
  for (const auto& [group, locked] : result.granted) {
    const auto offer = state::decode_answer<state::BudgetOffer>(locked.budget);
    if (!offer) continue;
    if (offer->outcome == state::BudgetOffer::Outcome::refused) {
      const Reply error = reply_error(
          state::out_of_memory_error(routing_.groups.snapshot(state::control_group)->data()));
      return WriteStep{Run::Outcome::one_by_one(Failure::out_of_memory, error), group};
    }
    if (offer->outcome != state::BudgetOffer::Outcome::granted)
      return WriteStep{write_step::RaiseBudget{{.usage_poll = true}}, group};
    known_.budget.take(group, *offer);
  }
  return std::nullopt;
}

void LockedWork::learn(const Attempt::LockResult& result, Attempt& attempt) {
  COTERIE_ASSERT(speculation_.has_value() == (locks_.fanout() > 1));
  const std::pair rules(routing_.coordinator.catalog(), routing_.control().shard->feeds_version);
  if (locks_.fanout() == 1) {
    locked_since_ = routing_.groups.now().monotonic;
    speculation_.emplace(routing_.parked_fibers, known_, plan_.requests,
                         routing_.reporting(routing_.is_tracked(plan_.tickets)));
  }
  if (std::exchange(rules_, rules) != rules) speculation_->abandon();
  for (const auto& [group, locked] : result.granted) {
    known_.names.learn(group, locked);
    if (locked.guards_in_doubt) {
      guards_ = std::max(guards_, state::GuardOutcome::in_doubt);
    } else if (!locked.guards_hold) {
      guards_ = state::GuardOutcome::fails;
    }
    if (!locked.no_room.empty()) memory_errors_[group] = locked.no_room;
    const std::vector<std::string>& asked = locks_.asked(group);
    for (size_t i = 0; i < std::min(asked.size(), locked.seen.size()); ++i)
      seen_[asked[i]] = locked.seen[i];
    known_.learn(group, locked.revision, asked, locked.fetched);
    routing_.counters.fetched_bytes += locked.fetched.records.size();
  }
  choose_time(attempt);
  known_.has_control = locks_.with_control();
  if (locks_.with_all_groups() && locks_.fanout() == 1) {
    known_.all_groups.clear();
    for (const auto& [group, locked] : result.granted) known_.all_groups.push_back(group);
    const auto until = plan_.collects ? std::optional(plan_.collects->clock) : std::nullopt;
    known_.feed = locks_.feed();
    if (known_.feed) collection_ = plan_collection(*known_.feed, result.granted, until);
    known_.feed_position = collection_.position;
  }
}

// A transaction sees all its keys at one time, which no lock may be later than. A script that names a key
// after the time would then find another key in every fan-out. So after a few fan-outs the time is set a
// little ahead, and the commit waits until it has come.
void LockedWork::choose_time(Attempt& attempt) {
  // Each request may take a microsecond, and they all have to lie in one millisecond.
  attempt.raise_time((attempt.told_us() + std::ssize(plan_.requests)) / 1'000);
  const bool is_told = attempt.told_us() >= state::next_time_us(known_.time_ms, known_.told_us);
  const int64_t behind_ms = std::max<int64_t>(attempt.time_ms() - known_.time_ms, is_told ? 1 : 0);
  const bool is_early = locks_.fanout() <= timed_fanouts_max;
  if (locks_.fanout() == 1 || behind_ms > 0) {
    const Duration lead = std::min(milliseconds(is_early ? 0 : 2 * behind_ms), time_lead_max);
    known_.time_ms = attempt.time_ms() + lead.ms();
    known_.told_us = attempt.told_us();
    attempt.raise_time(known_.time_ms);
    commit_at_ = routing_.groups.now().monotonic + lead;
    known_.forget_owner_speculations();
    speculation_->note_later_time();
  }
  if (known_.tried.empty() && is_early) known_.revision = attempt.revision();
}

WriteStep LockedWork::speculate(OwnerQueries& queries) {
  COTERIE_ASSERT(speculation_.has_value());
  for (;;) {
    if (const auto trouble = queries.trouble()) return after_trouble(*trouble);
    if (!speculation_->is_suspended()) ++routing_.counters.speculations;
    if (long_script_ != nullptr && long_script_->killed) speculation_->kill_long_scripts();
    // With its lock, a speculation may use the control group's records of ONCE and FENCE.
    const node::StateSnapshot control =
        known_.has_control ? routing_.groups.snapshot(state::control_group) : nullptr;
    Speculated speculated =
        speculation_->advance(control != nullptr ? control->data() : routing_.control());
    if (long_script_ != nullptr) long_script_->can_be_killed = speculation_->is_suspended();
    if (speculation_->is_computing()) {
      announce_long_script();
      return {write_step::Yield{}};
    }
    if (speculation_->is_suspended()) {
      if (routing_.groups.now().monotonic - locked_since_ > speculation_time_max) {
        const std::string error =
            fmt::format("{}, and the work took more than two minutes. Do less at a time",
                        state::too_large_across_groups);
        return {Run::Outcome::failed(Failure::rejected, reply_error(error))};
      }
      if (known_.tried_bytes > tried_bytes_max && speculation_->has_waited()) {
        known_.forget_owner_speculations();
        speculation_->note_forgotten_speculations();
      }
      if (!locks_.lacks_locks_for(speculated) && queries.answer_here(speculated)) continue;
      if (!speculation_->decide_to_wait(routing_.control(), locks_.lacks_locks_for(speculated)))
        speculated = speculation_->guess();
    }
    if (speculated.has_too_many) return {too_many_keys(routing_)};
    if (speculated.outgrown)
      return {too_large_outcome("sent", sent_bytes_max(routing_.control(), known_.budget))};
    if (speculated.budget) return {write_step::RaiseBudget{*speculated.budget}};
    if (locks_.lacks_locks_for(speculated)) return locks_.widen(speculated);
    if (!speculated.is_complete()) return {write_step::AskOwners{std::move(speculated)}};
    COTERIE_ASSERT(!speculation_->is_suspended());
    result_ = std::move(speculated);
    // Earlier, the steps would push the log time of their groups ahead.
    return {write_step::Commit{commit_at_}};
  }
}

// Only this node runs the script, so a kill concerns no log.
void LockedWork::announce_long_script() {
  if (long_script_ == nullptr) {
    long_script_ = std::make_shared<state::LongScript>();
    node::ClientSink* clients = routing_.options.clients;
    if (auto* all = clients != nullptr ? clients->long_scripts() : nullptr) all->add(long_script_);
  }
  long_script_->function_call = state::function_call_of(speculation_->long_script());
}

WriteStep LockedWork::after_trouble(const OwnerQueries::Trouble& trouble) const {
  using enum OwnerQueries::Trouble::Kind;
  if (trouble.kind == too_large)
    return {too_large_outcome("fetched", fetched_bytes_max(routing_.control(), known_.budget)),
            trouble.group};
  if (trouble.kind == refused)
    return {Run::Outcome::one_by_one(trouble.failure, trouble.error), trouble.group};
  if (trouble.kind == locks_lost)
    return {write_step::Retry{write_step::Retry::Cause::suspicion}, trouble.group};
  return {write_step::AwaitGroup{trouble.group}};
}

std::optional<WriteStep> LockedWork::refusal() const {
  for (const GroupId group : result_.growing) {
    if (const auto full = memory_errors_.find(group); full != memory_errors_.end()) {
      if (full->second == state::no_room_before_eviction)
        return WriteStep{write_step::Retry{write_step::Retry::Cause::eviction}, group};
      return WriteStep{Run::Outcome::one_by_one(Failure::out_of_memory, reply_error(full->second))};
    }
    // Only the home could refuse the commit. The others must apply whatever it has decided.
    if (routing_.groups.has_full_disks(group)) {
      const Reply error = reply_error(fmt::format("{} (group {})", node::disks_full_error, group));
      return WriteStep{Run::Outcome::one_by_one(Failure::disks_full, error)};
    }
  }
  return std::nullopt;
}

std::map<GroupId, std::vector<state::Step>> LockedWork::take_parts() {
  // While the keys are locked, so that the news of their next change comes later.
  if (state::Activity* tracking = routing_.tracking()) {
    for (state::KeyAccess& read : result_.reads) {
      read.origin.number = plan_.tickets[read.origin.number - 1];
      tracking->accesses.push_back(std::move(read));
    }
  }
  auto parts = std::exchange(result_.steps, {});
  for (auto& [group, drain] : collection_.drains) parts[group].push_back(std::move(drain));
  if (collection_.append) parts[collection_.owner].push_back(*std::move(collection_.append));
  return parts;
}

void LockedWork::report() const {
  node::ClientSink* clients = routing_.options.clients;
  if (clients == nullptr) return;
  for (const CallTrace& trace : result_.traces) {
    const node::Ticket ticket = plan_.tickets[trace.number - 1];
    if (std::ranges::count(plan_.counted, ticket) == 0)
      replay(trace, ticket, clients->observer(), clients->key_activity());
  }
}

std::shared_ptr<const SeenKeys> LockedWork::seen_keys(int64_t time_ms) const {
  SeenKeys all{{}, time_ms};
  for (const auto& [request, args] : result_.wait_args)
    all.wait_args[plan_.tickets[request]] = args;
  for (const auto& [name, key] : known_.keys) all.keys[name] = {key.group, seen(name)};
  return std::make_shared<const SeenKeys>(std::move(all));
}

uint64_t LockedWork::seen(const std::string& key) const {
  const auto found = seen_.find(key);
  return found != seen_.end() ? found->second : 0;
}

}  // namespace coterie::shard
