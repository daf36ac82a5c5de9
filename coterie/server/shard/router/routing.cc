// See routing.h.
#include "coterie/server/shard/router/routing.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/shard/speculation/transaction_speculation.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/feed_readers.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

bool Routing::has(Feature feature) const {
  const node::Catalog* control = groups.catalog();
  return control != nullptr && level_has(control->feature_level(), feature);
}

const state::StateData& Routing::control() const { return groups.catalog()->data(); }

uint64_t Routing::locked_keys_max() const {
  return groups.catalog() != nullptr ? shard::locked_keys_max(control()) : locked_keys_least;
}

const std::vector<GroupId>& Routing::owners() {
  const state::ShardMap& map = *groups.map();
  if (std::exchange(owners_version_, map.version) != map.version || owners_.empty())
    owners_ = state::slot_owners(map);
  return owners_;
}

const state::PrefixRules* Routing::prefix_rules() const {
  const node::Catalog* control = groups.catalog();
  return control != nullptr ? control->data().keyspace.prefix_rules().get() : nullptr;
}

uint64_t Routing::prefix_rules_version() const {
  const state::PrefixRules* rules = prefix_rules();
  return rules != nullptr ? rules->version : 0;
}

std::vector<GroupId> Routing::groups_with_slots() const {
  std::vector<GroupId> found;
  for (const state::GroupRecord& group : groups.map()->groups) {
    if (!group.slots.empty()) found.push_back(group.id);
  }
  return found;
}

std::vector<GroupId> Routing::founded_groups() const {
  std::vector<GroupId> found;
  for (const state::GroupRecord& group : groups.map()->groups) {
    if (group.id == state::control_group || group.identity || !group.slots.empty())
      found.push_back(group.id);
  }
  return found;
}

void Routing::spread_catalog(Done done) {
  std::vector<GroupId> targets = groups_with_slots();
  std::erase(targets, state::control_group);
  if (targets.empty()) return catch_up(std::move(done));
  const auto missing = std::make_shared<size_t>(targets.size());
  const auto worst = std::make_shared<Response>(reply_ok());
  for (const GroupId group : targets) {
    coordinator.send_catalog(group, [missing, worst, done](const Response& reply) {
      if (is_error(reply)) *worst = reply;
      if (--*missing == 0) done(*worst);
    });
  }
}

uint64_t Routing::script_flushes() const {
  const node::Catalog* known = groups.catalog();
  return known != nullptr && known->data().shard != nullptr ? known->data().shard->script_flushes
                                                            : 0;
}

uint64_t Routing::feeds_version() const {
  const node::Catalog* known = groups.catalog();
  return known != nullptr && known->data().shard != nullptr ? known->data().shard->feeds_version
                                                            : 0;
}

bool Routing::names_new_feed(std::span<const Payload> requests, uint64_t version) const {
  return version < feeds_version() && std::ranges::any_of(requests, [&](const Payload& request) {
           return state::names_feed(control(), state::CommandView::trusted(request.view()));
         });
}

std::string Routing::trouble_with(GroupId group) const {
  if (!group) return "the request has timed out";
  if (!groups.leader(group)) return fmt::format("group {} has no majority", group);
  const state::ShardMap& map = *groups.map();
  for (const state::GroupRecord& other : map.groups) {
    // Without slots, the control group decides only handovers.
    if (groups.leader(other.id) || (other.slots.empty() && map.moves.empty())) continue;
    return fmt::format(
        "keys in group {} are locked or moving, and may be waiting for group {}, which has no "
        "majority",
        group, other.id);
  }
  const bool moves = std::ranges::any_of(map.moves, [&](const state::SlotMove& move) {
    return move.from == group || move.to == group;
  });
  return fmt::format(
      "group {} has a leader, but it is overloaded, or the keys have stayed locked by {}. Try "
      "again",
      group, moves ? "transactions or a move of slots" : "other transactions");
}

const std::vector<GroupId>& Routing::leaderless() {
  if (leaderless_) return *leaderless_;
  leaderless_.emplace();
  for (const state::GroupRecord& group : groups.map()->groups) {
    if (!groups.leader(group.id)) leaderless_->push_back(group.id);
  }
  return *leaderless_;
}

// A group that has been recovered may have lost the state that a mark names.
state::ReadMark& Routing::mark_of(GroupId group) {
  if (std::exchange(marks_version_, groups.map()->version) != groups.map()->version) marks_.clear();
  return marks_[group];
}

void Routing::catch_up(Done done) {
  catch_up_next_.push_back(std::move(done));
  if (catching_up_.empty()) begin_catching_up();
}

// `outages` learns of a new leader only at its next look.
bool Routing::control_is_down() const {
  return outages.is_down(state::control_group) && !groups.leader(state::control_group);
}

Done Routing::unless_control_is_down(Done done) {
  return
      [once = dispensable_.emplace_back(std::make_shared<Done>(std::move(done)))](Response reply) {
        if (*once) std::exchange(*once, nullptr)(std::move(reply));
      };
}

void Routing::observe_outages(Instant now) {
  leaderless_.reset();
  outages.observe(groups, now);
  std::erase_if(dispensable_, [](const auto& once) { return !*once; });
  if (!control_is_down()) return;
  for (const auto& once : std::exchange(dispensable_, {}))
    std::exchange(*once, nullptr)(reply_ok());
}

void Routing::begin_catching_up() {
  catching_up_ = std::exchange(catch_up_next_, {});
  catch_up_with(groups, state::control_group, [this](const Response& reply) {
    const std::vector<Done> waiting = std::exchange(catching_up_, {});
    if (!catch_up_next_.empty()) begin_catching_up();
    for (const Done& done : waiting) done(reply);
  });
}

state::Activity* Routing::tracking() const {
  state::Activity* activity =
      options.clients != nullptr ? options.clients->key_activity() : nullptr;
  return activity != nullptr && activity->lists_accesses ? activity : nullptr;
}

bool Routing::is_tracked(std::span<const node::Ticket> tickets) const {
  return tracking() != nullptr && std::ranges::any_of(tickets, [this](node::Ticket ticket) {
           return options.clients->tracks_keys(ticket);
         });
}

Reporting Routing::reporting(bool with_reads) const {
  Reporting wanted{.clock = [this] { return groups.now().monotonic; }, .reads = with_reads};
  if (options.clients != nullptr && options.clients->observer() != nullptr)
    wanted.words_from = options.clients->observer()->wants_words_from();
  return wanted;
}

Payload Routing::encoded(const state::RoutedHeader& header) {
  if (!header.scripts.empty() || header.scripts_complete || header.usage_polled ||
      header.deadline_ms)
    return state::encode(header);
  if (std::exchange(told_of_header_, header.told) != header.told) usual_header_ = {};
  if (std::exchange(catalog_of_header_, header.catalog) != header.catalog || usual_header_.empty())
    usual_header_ = state::encode(header);
  return usual_header_;
}

Duration Routing::backoff(unsigned tries) {
  return tries == 0 ? Duration() : milliseconds(int64_t{1} << std::min(tries - 1, 4u));
}

Response outcome_unknown(GroupId group) {
  return Response::unknown(fmt::format(" (group {})", group));
}

Reply not_executed(std::string_view reason) {
  return reply_error(fmt::format("CLUSTERDOWN not executed: {}", reason));
}

// A lock that may have been taken is no effect: the transaction is aborted.
Reply not_executed_because_of(Failure failure, const Response& error_of_group) {
  const std::string_view text = error_of_group.view().substr(1, error_of_group.size() - 3);
  if (failure != Failure::unknown) return static_cast<const Reply&>(error_of_group);
  const size_t group = text.find("group ");
  if (group == text.npos) return not_executed("a group does not answer");
  const std::string_view name =
      text.substr(group, text.find_first_not_of("0123456789", group + 6) - group);
  return not_executed(fmt::format("{} does not answer", name));
}

Reply too_stale_error(GroupId group, const node::ReadBounds& bounds) {
  return reply_error(
      fmt::format("STALE not executed: after {} ms, this node reaches no leader of group {}, and "
                  "no replica that is recent enough. Ask another node",
                  bounds.timeout.ms(), group));
}

}  // namespace coterie::shard
