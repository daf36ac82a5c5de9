// See feeder.h.
#include "coterie/operate/standby/feeder.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/operate/import/values.h"
#include "coterie/operate/standby/roles.h"
#include "coterie/operate/standby/staged_round.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::standby {

namespace {

constexpr Duration first_pause = milliseconds(100), longest_pause = seconds(2);
// The nodes drop their logs while a large copy is sent, unless the mirror goes on meanwhile.
constexpr Duration keep_up_interval = seconds(1);
constexpr Duration resync_pause =
    seconds(30);  // the standby has refused a step, and is read again afterwards
constexpr Duration promotion_patience = seconds(5);
constexpr Duration fence_interval = milliseconds(500);
constexpr Duration record_interval = seconds(20);
// The pause after a point, over the time for which it may have held up the primary's writers.
constexpr int64_t rest_per_point = 15;
constexpr Duration longest_rest = seconds(10);
constexpr size_t step_bytes_least = 256u << 10;

}  // namespace

Feeder::Feeder(ClusterLink& primary, ClusterLink& standby, FollowOptions options)
    : primary_(primary),
      standby_(standby),
      options_(std::move(options)),
      tracker_({}, false,
               [this](const undo::KeyChange& change) { writers_.add(change.key, change.cause); }) {
  tracker_.on_whole_database = [this](const undo::Cause& cause) { writers_.add_for_all(cause); };
}

Result<bool> Feeder::is_promoted() {
  COTERIE_CHECK(primary_.connect());
  COTERIE_CHECK(standby_.connect());
  COTERIE_TRY(role, standby_.role());
  if (role.primary == primary_.cluster() && role.is_fenced())
    return fail(Fault::refused, fenced_text(standby_.cluster()));
  if (role.primary == primary_.cluster()) return false;
  if (has_replaced(role, primary_.cluster())) {
    COTERIE_TRY(of_primary, primary_.role());
    if (!of_primary.is_standby() && is_promoted_later(role, of_primary, standby_.cluster()))
      return true;
  }
  return fail(
      Fault::refused,
      role.is_standby()
          ? fmt::format("cluster {} is a standby of cluster {}, but --from names cluster {}",
                        standby_.cluster(), readable(role.primary), primary_.cluster())
          : fmt::format("cluster {} takes writes, so it is no standby. To make it one, use "
                        "`coterie standby create`",
                        standby_.cluster()));
}

Result<Mirror> Feeder::load_from(ClusterLink& cluster, std::string_view name) {
  COTERIE_TRY(reader, cluster.connect());
  Result<Mirror> mirror = Mirror::load(*reader, [&](uint64_t bytes) {
    options_.progress("read", bytes, name);
    return keep_up();
  });
  if (mirror) return mirror;
  cluster.disconnect();  // replies are still under way
  const bool is_refused = mirror.error().fault == Fault::refused;
  return cluster.named({is_refused ? Fault::refused : Fault::timed_out, mirror.error().message});
}

Result<void> Feeder::advance_mirror() {
  advance_at_ = primary_.source().now() + keep_up_interval;
  const bool had_connection = primary_.is_connected();
  COTERIE_TRY(reader, primary_.connect());
  if (!had_connection) mirror_->forget_connection();
  mirror_->track_by(notes_writers_ ? &tracker_ : nullptr);
  const Result<void> advanced = mirror_->advance(*reader, primary_.source());
  if (advanced) return {};
  Error error = advanced.error();
  if (error.fault == Fault::not_found) {
    mirror_.reset();
    error.message += ", so its data are read again";
  }
  if (error.fault == Fault::invalid)
    error = {Fault::refused, error.message + ": run the version of its nodes here"};
  if (error.fault != Fault::refused) error.fault = Fault::timed_out;
  primary_.disconnect();
  return primary_.named(error);
}

// A failure of the mirror is left to the next iteration.
Result<void> Feeder::keep_up() {
  if (primary_.source().stopping()) return fail(Fault::timed_out, "stopped during a copy");
  if (mirror_ && primary_.source().now() >= advance_at_) (void)advance_mirror();
  return {};
}

// Following a cluster that is itself a standby could overwrite newer data with older ones, unless it has only
// just stopped its writers for this standby.
Result<std::string> Feeder::handover() const {
  const state::StateData& control = mirror_->groups().at(state::control_group).data();
  if (!state::is_standby(control)) return std::string();
  const state::ImportRecord& record = *control.current_import;
  if (record.source != standby_.cluster() || !record.owner.starts_with(state::switch_owner_prefix))
    return primary_.named({Fault::refused, "it is a standby itself, and cannot be followed"});
  const bool all_have_stopped = std::ranges::all_of(mirror_->groups(), [&](const auto& group) {
    const state::StateData& own = group.second.data();
    return state::is_standby(own) && own.current_import->owner == record.owner;
  });
  return all_have_stopped ? record.owner : std::string();
}

Result<void> Feeder::check_user() const {
  if (options_.is_job_of_standby) return {};
  const auto& users = mirror_->groups().at(state::control_group).users();
  std::string name = standby_.source().urls().front().user;
  if (name.empty()) name = state::default_user_name;
  const state::SharedAccount account =
      (users != nullptr ? *users : state::Users::initial()).named(name);
  if (account != nullptr && account->unrestricted()) return {};
  return fail(
      Fault::refused,
      fmt::format("the standby gets the users of the primary, so '{}' must exist there with "
                  "all permissions",
                  readable(name)));
}

// From take_over() on, nobody else changes the standby.
Result<void> Feeder::read_standby() {
  COTERIE_TRY(before, standby_.role());
  if (before.is_fenced()) return fail(Fault::refused, fenced_text(standby_.cluster()));
  COTERIE_TRY(role, standby_.take_over(primary_.cluster(), "follow-"));
  position_ = role.position;
  COTERIE_CHECK(settle_staged_round(standby_, position_));
  if (const Result<size_t> limit = standby_.request_bytes_max())
    options_.step_bytes_max = std::min(options_.step_bytes_max, *limit / 2);
  COTERIE_TRY(held, load_from(standby_, "the standby"));
  const state::StateData& control = held.groups().at(state::control_group).data();
  knows_limit_ =
      !control.settings.tiering && (control.shard == nullptr || control.settings.maxmemory == 0);
  // The logs of groups are replayed one after the other, so a note could not be matched with its keys.
  notes_writers_ = control.has(Feature::promotions) && control.shard == nullptr;
  differences_.emplace(held.groups());
  // A former primary may remember requests whose effects it is about to lose.
  const std::string_view forget_names[] = {"standby-names"};
  if (position_.until_ms == 0) standby_.add(0, forget_names);
  return {};
}

// A round that cannot end must not cost the standby the moment that it has.
Result<void> Feeder::check_room() {
  if (!knows_limit_ || !mirror_) return {};
  uint64_t bytes = 0;
  for (const auto& [group, state] : mirror_->groups()) bytes += state::counted_bytes(state.data());
  COTERIE_TRY(role, standby_.role());
  // The last write to a full primary goes beyond its limit.
  if (role.limit_bytes == 0 || bytes <= role.limit_bytes + role.limit_bytes / 16) return {};
  return fail(
      Fault::no_space,
      fmt::format("the primary has {} MiB of data, and the standby has room for {} MiB: give "
                  "it more memory, or tiering",
                  bytes >> 20, role.limit_bytes >> 20));
}

Result<void> Feeder::send_differences(const state::StandbyPosition& goal) {
  position_.revision = goal.revision;
  const bool stages = position_.is_consistent;
  if (stages && lacks_room_) COTERIE_CHECK(borrow_disks(standby_, position_));
  state::StandbyPosition midway = position_;
  midway.is_consistent = false;
  midway.handed_over_by.clear();
  uint64_t sent_bytes = 0;
  const auto send_added = [&]() -> Result<void> {
    if (sent_bytes == 0) COTERIE_CHECK(check_room());
    sent_bytes += standby_.added_bytes();
    COTERIE_CHECK(stages ? stage_step(standby_, midway, position_)
                         : standby_.commit(position_ = midway));
    options_.progress("sent", sent_bytes, "the standby");
    return keep_up();
  };
  const auto add = [&](uint8_t db, std::span<const std::string_view> words) -> Result<void> {
    // Once the iteration is divided, smaller steps let the standby's other clients through.
    const size_t bytes_max = options_.step_bytes_max / (sent_bytes > 0 ? 8 : 1);
    const size_t added = standby_.added_bytes();
    if (added > 0 && added + importer::request_bytes(words) > bytes_max)
      COTERIE_CHECK(send_added());
    standby_.add(db, words);
    return {};
  };
  // The mirror goes on during the calls of `add`.
  const Groups moment = mirror_->groups();
  for (const Payload& piece : writers_.take_pieces()) {
    const std::string_view words[] = {"standby-writers", piece.view()};
    if (notes_writers_) COTERIE_CHECK(add(0, words));
  }
  if (lacks_room_) {
    COTERIE_CHECK(differences_->write_removals(moment, add));
    if (standby_.added_bytes() > 0) COTERIE_CHECK(send_added());
  }
  COTERIE_CHECK(differences_->write(moment, add));
  if (!stages || sent_bytes == 0) return standby_.commit(position_ = goal);
  COTERIE_CHECK(stage_step(standby_, goal, position_ = midway));
  return execute_staged_round(standby_, position_, [this] { return keep_up(); });
}

Result<void> Feeder::iteration() {
  if (!mirror_) {
    COTERIE_TRY(loaded, load_from(primary_, "the primary"));
    mirror_ = std::move(loaded);
  }
  if (!differences_) {
    COTERIE_CHECK(advance_mirror());
    COTERIE_CHECK(handover());
    COTERIE_CHECK(check_user());
    COTERIE_CHECK(read_standby());
    if (!mirror_) return primary_.named({Fault::timed_out, "it has dropped its log meanwhile"});
  }
  COTERIE_CHECK(advance_mirror());
  COTERIE_TRY(owner, handover());
  COTERIE_CHECK(check_user());
  state::StandbyPosition goal{mirror_->until_ms(), position_.revision, true, owner};
  for (const auto& [group, state] : mirror_->groups()) {
    goal.revision = std::max(goal.revision, state.revision());
    goal.group_revisions[group] = state.revision();
  }
  Result<void> sent = send_differences(goal);
  if (!sent) differences_.reset();
  // A sharded standby also limits a step, by the memory of its nodes.
  if (!sent && options_.step_bytes_max > step_bytes_least &&
      sent.error().message.find(state::too_large_across_groups) != std::string::npos) {
    options_.step_bytes_max /= 4;
    sent = fail(Fault::timed_out, "the standby needs smaller steps");
  }
  if (sent) lacks_room_ = false;
  if (!sent && sent.error().fault == Fault::no_space && !std::exchange(lacks_room_, true))
    sent = fail(Fault::timed_out, "the standby has no room for a round beside its old data");
  state::reclaim_all();  // there is no event loop that would free the old versions
  return sent;
}

// A switch stops the primary's writers, and must not wait for the end of a long rest.
void Feeder::rest_after(Instant began) {
  backup::Source& clock = primary_.source();
  const Instant ended = clock.now();
  if (ended >= record_at_) {
    record_at_ = ended + record_interval;
    (void)primary_.record_standby(position_.until_ms);  // a primary of 0.5 refuses it
  }
  clock.wait(began + options_.interval - clock.now());
  Duration locked = mirror_ ? mirror_->point_time() : Duration();
  for (bool is_first = true; !clock.stopping(); is_first = false) {
    const Instant asked = clock.now();
    const Instant end = ended + std::min(locked * rest_per_point, longest_rest);
    if (asked >= end) return;
    const Result<importer::InfoFields> info = primary_.info();
    if (!info || info->contains("standby_of")) return;
    if (is_first) {
      locked = locked - (clock.now() - asked);  // the long link's part
    } else {
      clock.wait(std::min(options_.interval, end - clock.now()));
    }
  }
}

// A promotion takes over first, executes a staged round, and ends the standby.
Result<Feeder::End> Feeder::end_after_takeover() {
  backup::Source& clock = standby_.source();
  uint64_t used_bytes = 0;
  for (Instant deadline = clock.now() + promotion_patience;
       clock.now() < deadline && !clock.stopping(); clock.wait(first_pause)) {
    COTERIE_TRY(role, standby_.role());
    if (role.primary != primary_.cluster()) return end_after_promotion();
    if (std::exchange(used_bytes, role.used_bytes) != role.used_bytes && role.is_being_promoted())
      deadline = clock.now() + promotion_patience;
  }
  return fail(Fault::refused, "another `coterie standby` has taken over the standby");
}

Result<Feeder::End> Feeder::end_after_promotion() {
  mirror_.reset();
  differences_.reset();
  state::reclaim_all();
  backup::Source& clock = primary_.source();
  for (std::string failure; !clock.stopping(); clock.wait(fence_interval)) {
    const Result<bool> fenced = fence_old_primary(primary_, standby_);
    if (fenced == true) options_.note("the old primary refuses writers from now on");
    if (fenced) return End::promoted;
    const std::string problem =
        "the standby has been promoted, and the old primary will be stopped when it answers: " +
        fenced.error().message;
    options_.health(problem);
    if (std::exchange(failure, problem) != problem) options_.note(problem);
  }
  return End::stopped_before_fence;
}

Result<Feeder::End> Feeder::run() {
  COTERIE_TRY(was_promoted, is_promoted());
  if (was_promoted) return end_after_promotion();
  backup::Source& clock = primary_.source();
  std::optional<std::string> failure = "";  // none: the last iteration has succeeded
  Instant not_refused_at = clock.now() - primary_.patience();
  for (Duration pause = first_pause; !clock.stopping();) {
    const Instant began = clock.now();
    const Result<void> done = iteration();
    if (done || done.error().fault != Fault::refused) not_refused_at = clock.now();
    if (done) {
      if (std::exchange(failure, std::nullopt))
        options_.note("the standby is up to date, and follows");
      options_.health("");
      COTERIE_CHECK(options_.check(primary_, standby_));
      pause = first_pause;
      rest_after(began);
      continue;
    }
    if (done.error().fault == Fault::not_found) return end_after_takeover();
    if (clock.stopping()) break;
    // After a forced promotion the primary may never answer again.
    if (const Result<Role> role = standby_.role(); role && !role->is_standby())
      return end_after_promotion();
    if (clock.now() - not_refused_at >= primary_.patience()) return std::unexpected(done.error());
    options_.health(done.error().message);
    if (std::exchange(failure, done.error().message) != done.error().message)
      options_.note(done.error().message + "; trying again");
    if (done.error().fault == Fault::no_space || done.error().fault == Fault::corrupt)
      pause = resync_pause;
    clock.wait(std::exchange(pause, std::min(pause * 2, longest_pause)));
  }
  return End::stopped;
}

}  // namespace coterie::standby
