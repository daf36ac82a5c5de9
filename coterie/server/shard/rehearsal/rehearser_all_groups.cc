// See rehearser.h: commands about all keys, and those about feeds and views, which every group has.
#include <algorithm>
#include <utility>

#include "coterie/base/random.h"
#include "coterie/server/shard/rehearsal/joined_scan.h"
#include "coterie/server/shard/rehearsal/rehearser.h"
#include "coterie/server/shard/rehearsal/reply_parts.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/view_leases.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::shard {

Reply Rehearser::run_on_all_keys(const Call& call) {
  if (known_.whole_groups.empty()) {
    result_.needs_all = true;
    begin_guessing();
    stop();
    return run_here(call);
  }
  if (call.command.has(state::flag_write)) {  // such as a flush, whose reply is the same everywhere
    if (Reply refusal = quota_refusal_of_swap(call); !refusal.empty()) return refusal;
    if (Reply refusal = refusal_of_swap(call); !refusal.empty()) return refusal;
    return change_all_keys(call);
  }
  if (call.command.split == state::Split::findings) return gather_findings(call);
  if (call.command.split == state::Split::random_group) return random_key(call);
  if (call.command.reach == state::Reach::cursor) return scan(call);
  std::vector<Reply> replies;
  int64_t sum = 0;
  for (const auto& [group, slots] : known_.whole_groups) {
    replies.push_back(run_at_owner(call, group));
    if (is_error(replies.back())) return replies.back();
    sum += leading_number(replies.back());
  }
  if (call.command.split == state::Split::sum) return reply_integer(sum);
  ReplyBuilder all(64, call.outer.reply().bytes_max());
  all.array(static_cast<size_t>(sum));
  for (const Reply& reply : replies) all.raw(after_first_line(reply));
  return all.take();
}

Reply Rehearser::scan(const Call& call) {
  const auto owner_of = [&](uint16_t slot) {
    const auto found = std::ranges::find_if(
        known_.whole_groups, [&](const auto& one) { return state::has_slot(one.second, slot); });
    return found == known_.whole_groups.end() ? GroupId() : found->first;
  };
  GroupId group = owner_of(state::slot_of_cursor(call.args).value_or(0));
  if (!group) return run_here(call);
  JoinedScan joined(call.args, call.outer.reply().bytes_max());
  std::vector<std::string_view> args(call.args.begin(), call.args.end());
  for (GroupId before; group && group != before;) {
    args[0] = joined.cursor();
    Reply page = run_at_owner({call.outer, call.command, args, call.chance}, group);
    if (is_error(page) || !scratch_.has(Feature::whole_scans)) return page;
    const std::optional<uint16_t> next = joined.add(page);
    before = std::exchange(group, next ? owner_of(*next) : GroupId());
  }
  return joined.reply();
}

// The owner of a feed's name refuses a swap that would bring a key of that name. Empty: none does.
Reply Rehearser::refusal_of_swap(const Call& call) {
  if (scratch_.feeds == nullptr || call.command.split != state::Split::unanimous) return {};
  const Revision before = scratch_.revision;
  for (const auto& [group, slots] : known_.whole_groups) {
    const size_t count = steps();
    Reply reply = run_at_owner(call, group);
    keep_steps(count);
    scratch_.revision = before;
    if (is_error(reply)) return reply;
  }
  return {};
}

// The handler runs here, and each group gets what it has made of the rules or the leases.
Reply Rehearser::run_in_all_groups(const Call& call) {
  const bool is_feed = call.command.has(state::trait_of_feeds);
  const bool drops = is_feed && !call.command.has(state::trait_creates);
  if (known_.feed_position) {
    state::Value stream(state::ValueType::stream);
    stream.stream().change().last_id = *known_.feed_position;
    scratch_.keyspace.put(known_.feed->db, state::KeyPlace(known_.feed->name), std::move(stream),
                          scratch_.revision, state::no_deadline);
  } else if (is_feed && !drops &&
             leading_number(run_part(call.outer, {"exists", call.args[0]})) > 0) {
    // It may be too large to have been fetched.
    scratch_.keyspace.put(call.outer.db(), state::KeyPlace(call.args[0]),
                          state::Value(state::ValueType::stream), scratch_.revision,
                          state::no_deadline);
  }
  const auto feeds = scratch_.feeds;
  const auto views = scratch_.views;
  Reply reply = run_here(call);
  if (scratch_.views != views) note_view(call);
  if (scratch_.feeds == feeds) return reply;
  const state::FeedRulesStep step{state::encode_feed_rules(scratch_, feeds_version_ + 1),
                                  {call.outer.db(), std::string(call.args[0])},
                                  drops};
  for (const GroupId group : known_.all_groups) log_.note(group, step, {}, 0).grows = !drops;
  return reply;
}

void Rehearser::note_view(const Call& call) {
  if (!call.command.has(state::trait_creates)) {
    const state::ViewLease* lease = state::find_view(scratch_, call.args[0]);
    const state::RenewViewStep step{std::string(call.args[0]),
                                    lease != nullptr ? lease->ttl_ms : 0};
    for (const GroupId group : known_.all_groups) log_.note(group, step, {}, 0);
    return;
  }
  const state::ViewLease& lease = scratch_.views->all.back();
  state::OpenViewStep step{lease.id,      lease.user,   lease.db,       lease.revision,
                           lease.time_ms, lease.ttl_ms, lease.position, lease.prefixes};
  std::vector<state::ViewShare> shares;
  shares.reserve(known_.whole_groups.size());
  for (const auto& [group, slots] : known_.whole_groups) {
    shares.push_back({group, slots});
    if (group != state::control_group) log_.note(group, step, {}, 0);
  }
  step.shares = std::move(shares);
  log_.note(state::control_group, std::move(step), {}, 0);
}

// A group is drawn by its number of keys.
Reply Rehearser::random_key(const Call& call) {
  const Call count{call.outer, *state::find_command("dbsize"), {}};
  Reply chosen;
  uint64_t keys = 0;
  for (const auto& [group, slots] : known_.whole_groups) {
    const auto here = static_cast<uint64_t>(leading_number(run_at_owner(count, group)));
    Reply key = run_at_owner(call, group);
    keys += here;
    if (keys == 0 || mix_seed(call.chance, group.value) % keys < here) chosen = std::move(key);
  }
  return chosen;
}

}  // namespace coterie::shard
