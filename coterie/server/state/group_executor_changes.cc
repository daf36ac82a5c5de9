// See group_executor.h: the steps that concern feeds and views.
#include "coterie/server/state/changes/view_copies.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/group_executor.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

// The stream comes after its rule and goes before it, so that no other feed records it.
void GroupExecutor::run_feed_rules_step(const FeedRulesStep& step) {
  const CommandDefinition& command = *command_by_number(number::set);
  const auto& [db, name] = step.feed;
  const std::string_view args[] = {name, ""};
  const bool is_here = db < databases && state_.shard->owned[state_.keyspace.slot_of(name)];
  const bool is_new = find_feed(state_, db, name) == nullptr;
  ReplyBuilder reply;
  if (is_here && step.drops)
    Execution(executor_.context(command), command, db, args, reply).delete_key(name);
  install_feed_rules(state_, step.rules);
  const Feed* feed = find_feed(state_, db, name);
  if (!is_new || feed == nullptr) return;
  if (state_.shard->map != nullptr && state_.has(Feature::detailed_feeds))
    ++shard_for_write(state_).catalog_version;  // see feed_readers.h
  if (!is_here) return;
  Value stream(ValueType::stream);
  stream.stream().change().last_id = {feed->epoch, 0};
  Execution(executor_.context(command), command, db, args, reply).put(name, std::move(stream));
}

void GroupExecutor::run_open_view_step(const OpenViewStep& step) {
  // Leases end a little earlier or later in each group, so this one may have more than the control group.
  const bool is_full = state_.views != nullptr && state_.views->all.size() >= ViewLeases::views_max;
  if (is_full || step.db >= databases) return;
  ViewLease lease{step.id,
                  step.user,
                  step.db,
                  step.revision,
                  step.time_ms,
                  step.ttl_ms,
                  state_.now_ms + step.ttl_ms,
                  step.position,
                  step.prefixes};
  if (state_.shard->owned.any()) watch_for_views(state_).add(state_, lease);
  store_view(state_, std::move(lease));
  if (step.shares.empty()) return;
  auto& shares = shard_for_write(state_).view_shares;
  std::erase_if(shares, [&](const auto& one) { return find_view(state_, one.first) == nullptr; });
  shares[step.id] = step.shares;
  shares[step.id].front().prefix_rules = encode_prefix_rules(state_.keyspace.prefix_rules());
}

void GroupExecutor::run_renew_view_step(const RenewViewStep& step) {
  const ViewLease* old = find_view(state_, step.id);
  if (old == nullptr) return;
  if (step.ttl_ms == 0) return remove_view(state_, step.id);
  ViewLease lease = *old;
  lease.ttl_ms = step.ttl_ms;
  lease.deadline_ms = state_.now_ms + step.ttl_ms;
  store_view(state_, std::move(lease));
}

}  // namespace coterie::state
