// See cluster_commands.h.
#include "coterie/server/shard/speculation/cluster_commands.h"

#include <algorithm>
#include <utility>

#include "coterie/server/shard/speculation/key_commands.h"
#include "coterie/server/shard/speculation/reply_parts.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/view_leases.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::shard::speculation {

namespace {

// Subscribers are not locked, so the step may count others than this reply.
Reply publish(Pass& pass, const Call& call) {
  const uint64_t hash =
      pass.note_command(pass.known().publisher, call, pass.scratch().revision).hash;
  const std::optional<Reply> receivers = pass.answer_to(pass.known().publisher, {hash});
  const Reply guess = pass.run_here(call);  // the message counts against the working memory
  return receivers.value_or(guess);
}

void note_view(Pass& pass, const Call& call) {
  if (!call.command.has(state::trait_creates)) {
    const state::ViewLease* lease = state::find_view(pass.scratch(), call.args[0]);
    const state::RenewViewStep step{std::string(call.args[0]),
                                    lease != nullptr ? lease->ttl_ms : 0};
    for (const GroupId group : pass.known().all_groups) pass.log().note(group, step, {}, 0);
    return;
  }
  const state::ViewLease& lease = pass.scratch().views->all.back();
  state::OpenViewStep step{lease.id,      lease.user,   lease.db,       lease.revision,
                           lease.time_ms, lease.ttl_ms, lease.position, lease.prefixes};
  std::vector<state::ViewShare> shares;
  shares.reserve(pass.known().whole_groups.size());
  for (const auto& [group, slots] : pass.known().whole_groups) {
    shares.push_back({group, slots});
    if (group != state::control_group) pass.log().note(group, step, {}, 0);
  }
  step.shares = std::move(shares);
  pass.log().note(state::control_group, std::move(step), {}, 0);
}

// Every group gets a copy of the prefixes of a new feed or view.
bool has_room_for_prefixes(Pass& pass, const Call& call) {
  constexpr uint64_t room_bytes_least = 128u << 10;
  const state::StateData& scratch = pass.scratch();
  if (!call.command.has(state::trait_creates) ||
      (call.command.has(state::trait_of_feeds) &&
       state::find_feed(scratch, call.outer.db(), call.args[0]) != nullptr))
    return true;
  return state::copied_prefix_bytes(scratch) <=
         std::max(state::working_bytes(scratch) / (pass.known().all_groups.size() + 1),
                  room_bytes_least);
}

}  // namespace

Reply run_in_control_group(Pass& pass, const Call& call) {
  if (pass.known().publisher && state::is_publication(call.command)) return publish(pass, call);
  // A step has no database, and only database 0 has indexes.
  if (call.command.kind != state::CommandClass::read &&
      (call.db == 0 || !call.command.has(state::trait_of_indexes)))
    pass.note_control_command(call.command, call.args);
  return pass.run_here(call);
}

Reply run_in_all_groups(Pass& pass, const Call& call, uint64_t feeds_version) {
  if (!has_room_for_prefixes(pass, call))
    return reply_error(
        "OOM every group keeps the prefixes of all feeds and views, and they take too much: drop "
        "a feed, close a view, or use fewer prefixes");
  state::StateData& scratch = pass.scratch();
  const bool is_feed = call.command.has(state::trait_of_feeds);
  const bool drops = is_feed && !call.command.has(state::trait_creates);
  if (pass.known().feed_position) {
    state::Value stream(state::ValueType::stream);
    stream.stream().change().last_id = *pass.known().feed_position;
    scratch.keyspace.put(pass.known().feed->db, state::KeyPlace(pass.known().feed->name),
                         std::move(stream), scratch.revision, state::no_deadline);
  } else if (is_feed && !drops &&
             leading_number(run_part(pass, call.outer, {"exists", call.args[0]})) > 0) {
    // It may be too large to have been fetched.
    scratch.keyspace.put(call.outer.db(), state::KeyPlace(call.args[0]),
                         state::Value(state::ValueType::stream), scratch.revision,
                         state::no_deadline);
  }
  const auto feeds = scratch.feeds;
  const auto views = scratch.views;
  Reply reply = pass.run_here(call);
  if (scratch.views != views) note_view(pass, call);
  if (scratch.feeds == feeds) return reply;
  const state::FeedRulesStep step{state::encode_feed_rules(scratch, feeds_version + 1),
                                  {call.outer.db(), std::string(call.args[0])},
                                  drops};
  for (const GroupId group : pass.known().all_groups)
    pass.log().note(group, step, {}, 0).grows = !drops;
  return reply;
}

}  // namespace coterie::shard::speculation
