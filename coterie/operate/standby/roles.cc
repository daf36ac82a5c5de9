// See roles.h.
#include "coterie/operate/standby/roles.h"

#include <algorithm>
#include <functional>

#include <fmt/format.h>

#include "coterie/operate/backup/moment.h"
#include "coterie/operate/standby/staged_round.h"
#include "coterie/server/state/data/revision_skip.h"

namespace coterie::standby {

namespace {

using state::StandbyPosition;
using Condition = std::function<bool(const StandbyPosition&)>;

constexpr Duration look_interval = milliseconds(10);
constexpr Duration progress_interval = milliseconds(100), progress_patience = seconds(3);
constexpr std::string_view both_closed =
    "Both clusters may be refusing writers: run the switch again";

Result<void> connect_both(ClusterLink& primary, ClusterLink& standby) {
  COTERIE_CHECK(primary.connect());
  COTERIE_CHECK(standby.connect());
  if (primary.cluster() != standby.cluster()) return {};
  return fail(Fault::refused, "--from and --url name the same cluster");
}

Result<StandbyPosition> await_follower(ClusterLink& standby, const Condition& has_arrived) {
  backup::Source& clock = standby.source();
  for (const Instant deadline = clock.now() + standby.patience();; clock.wait(look_interval)) {
    COTERIE_TRY(role, standby.role());
    if (!role.is_standby()) return fail(Fault::not_found, "somebody else has promoted the standby");
    if (role.position.is_consistent && has_arrived(role.position)) return role.position;
    if (clock.stopping()) return fail(Fault::timed_out, "the switch was interrupted");
    if (clock.now() >= deadline) {
      return fail(Fault::timed_out,
                  "the standby has not caught up: check its job, or `coterie standby follow`");
    }
  }
}

// A round that is not staged can be ended only by its follower.
Result<void> await_unstaged_round(ClusterLink& standby, Role role) {
  if (role.position.is_consistent || role.is_stopped_by_switch() || role.is_fenced()) return {};
  COTERIE_TRY(staged, standby.first_staged());
  backup::Source& clock = standby.source();
  const Instant deadline = clock.now() + standby.patience();
  for (Instant progress_at = clock.now();
       !staged && !role.position.is_consistent && role.owner.starts_with("follow-") &&
       clock.now() < std::min(deadline, progress_at + progress_patience);) {
    clock.wait(progress_interval);
    COTERIE_TRY(next, standby.role());
    if (next.used_bytes != role.used_bytes) progress_at = clock.now();
    role = std::move(next);
  }
  return {};
}

// Taking over keeps the follower from changing what `may_promote` has seen.
Result<StandbyPosition> promote_if(ClusterLink& standby, const std::string& primary,
                                   std::string_view owner_prefix, const Condition& may_promote) {
  COTERIE_TRY(role, standby.take_over(primary, owner_prefix));
  COTERIE_CHECK(settle_staged_round(standby, role.position));
  if (!may_promote(role.position))
    return fail(Fault::timed_out, "the follower has begun a new copy: restart it");
  const std::optional<Revision> floor = revision_after_switch(role.position, role.time_ms);
  if (!floor) {
    return standby.named({Fault::refused,
                          "its clock is not within the years 2020 to 2088. New "
                          "fencing tokens are derived from it: set it first"});
  }
  role.position.revision = *floor;
  const std::string text = std::to_string(floor->value);
  const std::string_view raise[] = {"standby-revision", text};
  standby.add(0, raise);
  COTERIE_CHECK(standby.commit(role.position));
  COTERIE_CHECK(standby.end());
  return role.position;
}

// A node that knows of the stop accepts no further write of EVENTUAL.
Result<void> await_backlog(ClusterLink& primary, backup::NodeReader& node) {
  const std::string_view words[] = {"INFO", "persistence", "coterie"};
  backup::Source& clock = primary.source();
  for (const Instant deadline = clock.now() + primary.patience();; clock.wait(look_interval)) {
    const Result<resp::Value> reply = node.ask(words);
    if (!reply) return primary.named(reply.error());
    importer::InfoFields info = importer::info_fields(reply->text);
    if (info.contains("standby_of") && info["eventual_commands"] == "0") return {};
    if (clock.stopping() || clock.now() >= deadline)
      return primary.named(
          {Fault::timed_out, node.address() + " has not delivered its writes of EVENTUAL"});
  }
}

// `owner`: that the primary has, or empty if it takes writes.
Result<StandbyPosition> hand_over(ClusterLink& primary, ClusterLink& standby,
                                  const std::string& owner,
                                  std::vector<backup::NodeReader>& nodes) {
  const bool drains = owner.empty() || owner.starts_with(state::draining_owner_prefix);
  if (drains) {
    COTERIE_CHECK(primary.stop_for(standby.cluster(), state::draining_owner_prefix, owner));
    for (backup::NodeReader& node : nodes) COTERIE_CHECK(await_backlog(primary, node));
  }
  COTERIE_CHECK(primary.stop_for(standby.cluster(), state::switch_owner_prefix,
                                 drains ? primary.owner() : owner));
  COTERIE_TRY(last, await_follower(standby, [&](const StandbyPosition& position) {
                return position.handed_over_by == primary.owner();
              }));
  COTERIE_CHECK(primary.commit({last.until_ms, last.revision, true}));
  return last;
}

std::unexpected<Error> with_outcome(const Error& error, std::string_view outcome) {
  return fail(error.fault, fmt::format("{}. {}", error.message, outcome));
}

// Only the run that has stopped the primary, and is still its owner, knows that no other run is promoting the
// standby.
std::string_view undo_stop(ClusterLink& primary, const Error& why, bool has_stopped_it) {
  if (why.fault == Fault::not_found) return "See `coterie standby status` for both clusters";
  return has_stopped_it && primary.end() ? "The primary takes writes again" : both_closed;
}

}  // namespace

// The clock bounds what a primary can have counted, as after a restore. The primary's own revision is ahead of
// that bound if its clock is, and then goes on from there at no higher rate.
std::optional<Revision> revision_after_switch(const StandbyPosition& position, int64_t now_ms) {
  const int64_t unseen_ms =
      position.until_ms > 0 ? std::max<int64_t>(now_ms - position.until_ms, 0) : 0;
  return state::revision_floor_at(
      1 + std::max({now_ms, position.until_ms,
                    position.revision ? state::time_of_revision_floor(position.revision) + unseen_ms
                                      : 0}));
}

bool has_replaced(const Role& role, const std::string& primary) {
  return !role.is_standby() && role.promotion && role.promotion->replaces_primary &&
         role.promotion->primary == primary;
}

bool is_promoted_later(const Role& role, const Role& other, const std::string& own_cluster) {
  return !other.promotion || other.promotion->primary != own_cluster ||
         other.promotion->position.revision < role.promotion->position.revision;
}

std::string fenced_text(const std::string& cluster) {
  return fmt::format(
      "cluster {} was the primary until a forced switch, and may have writes that the new one "
      "lacks. List them with `coterie standby lost`, and then give them up with `coterie standby "
      "create --replace`",
      cluster);
}

Result<bool> create_standby(ClusterLink& primary, ClusterLink& standby, Discard discard) {
  COTERIE_CHECK(connect_both(primary, standby));
  COTERIE_TRY(of_primary, primary.role());
  COTERIE_TRY(role, standby.role());
  if (role.primary == primary.cluster() && !role.is_fenced()) return false;
  if (of_primary.is_standby())
    return fail(Fault::refused,
                "--from names a standby: it must name the cluster that takes writes");
  if (discard < Discard::promotion && has_replaced(role, primary.cluster()) &&
      is_promoted_later(role, of_primary, standby.cluster())) {
    return fail(Fault::refused,
                fmt::format("cluster {} was promoted in place of cluster {} at {}, so its {} keys "
                            "are the newer ones: exchange --from and --url. To discard all writes "
                            "since the promotion instead, add --undo-promotion",
                            standby.cluster(), primary.cluster(),
                            backup::time_text(
                                state::time_of_revision_floor(role.promotion->position.revision)),
                            role.keys));
  }
  if (discard == Discard::nothing &&
      (role.is_fenced() || has_replaced(of_primary, standby.cluster())))
    return fail(Fault::refused, fenced_text(standby.cluster()));
  if (discard == Discard::nothing && !role.is_empty) {
    return fail(Fault::refused,
                fmt::format("cluster {} is not empty. --replace discards its {} keys for the {} of "
                            "the primary",
                            standby.cluster(), role.keys, of_primary.keys));
  }
  COTERIE_CHECK(standby.become_standby_of(primary.cluster()));
  return true;
}

Result<Switched> switch_roles(ClusterLink& primary, ClusterLink& standby) {
  COTERIE_CHECK(connect_both(primary, standby));
  COTERIE_TRY(of_primary, primary.role());
  COTERIE_TRY(role, standby.role());
  const bool was_stopped = of_primary.primary == standby.cluster();
  if (was_stopped && !role.is_standby()) return Switched{.was_done = true};
  if (role.primary != primary.cluster() || (of_primary.is_standby() && !was_stopped)) {
    return fail(Fault::refused,
                "--url must name a standby of the cluster in --from, which takes "
                "the writes until the switch");
  }
  // Both are standbys after an interrupted switch, and only the one that it has stopped has the newer data.
  if (was_stopped && !of_primary.is_stopped_by_switch())
    return fail(Fault::refused,
                "a switch in the other direction was interrupted: run that one again");
  if (!was_stopped) {
    const auto is_alive = await_follower(standby, [&](const StandbyPosition& position) {
      return position.until_ms != role.position.until_ms;
    });
    if (!is_alive) return with_outcome(is_alive.error(), "Nothing was changed");
  }

  Switched switched;
  std::vector<backup::NodeReader> nodes = primary.connect_to_all(switched.silent_nodes);
  const Instant began = primary.source().now();
  const Result<StandbyPosition> last = hand_over(primary, standby, of_primary.owner, nodes);
  if (!last) return with_outcome(last.error(), undo_stop(primary, last.error(), !was_stopped));
  const auto promoted =
      promote_if(standby, primary.cluster(), state::promoting_owner_prefix,
                 [&](const StandbyPosition& position) {
                   return position.is_consistent && position.handed_over_by == last->handed_over_by;
                 });
  if (!promoted) return with_outcome(promoted.error(), both_closed);
  switched.pause = primary.source().now() - began;
  return switched;
}

Result<Role> promote_standby(ClusterLink& standby, bool replaces_primary) {
  COTERIE_TRY(role, standby.role());
  if (!role.is_standby()) return standby.named({Fault::not_found, "it takes writes already"});
  if (!replaces_primary && !role.promotion) {
    return standby.named({Fault::refused,
                          "it cannot tell its follower to spare the primary, because it lacks "
                          "feature level 19: upgrade it, or stop the follower and promote it"});
  }
  COTERIE_CHECK(await_unstaged_round(standby, role));
  COTERIE_TRY(last, promote_if(standby, role.primary,
                               replaces_primary ? state::promoting_owner_prefix
                                                : state::detaching_owner_prefix,
                               [](const StandbyPosition&) { return true; }));
  role.position = last;
  return role;
}

// A switch may have stopped the old primary without its last writes having been copied.
Result<bool> fence_old_primary(ClusterLink& old, ClusterLink& promoted) {
  COTERIE_CHECK(promoted.connect());
  COTERIE_TRY(role, promoted.role());
  if (role.is_standby() || (role.promotion && !role.promotion->replaces_primary)) return false;
  COTERIE_CHECK(old.connect());
  COTERIE_TRY(of_old, old.role());
  if (role.promotion &&
      (!has_replaced(role, old.cluster()) || !is_promoted_later(role, of_old, promoted.cluster())))
    return false;
  const bool lacks_handover = role.promotion && of_old.primary == promoted.cluster() &&
                              of_old.is_stopped_by_switch() &&
                              of_old.owner != role.promotion->position.handed_over_by;
  if (of_old.is_standby() && !lacks_handover) return false;
  COTERIE_CHECK(old.stop_for(promoted.cluster(), state::fenced_owner_prefix, of_old.owner));
  return true;
}

}  // namespace coterie::standby
