// See feeder.h.
#include "coterie/operate/standby/feeder.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/operate/import/values.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::standby {

namespace {

constexpr Duration first_pause = milliseconds(100), longest_pause = seconds(10);
// The nodes drop their logs while a large copy is sent, unless the mirror goes on meanwhile.
constexpr Duration keep_up_interval = seconds(1);
constexpr Duration resync_pause =
    seconds(30);  // the standby has refused a step, and is read again afterwards
constexpr Duration promotion_patience = seconds(5);
constexpr size_t step_bytes_least = 256u << 10;

}  // namespace

Result<void> Feeder::check_roles() {
  COTERIE_CHECK(primary_.connect());
  COTERIE_CHECK(standby_.connect());
  COTERIE_TRY(role, standby_.role());
  if (role.primary == primary_.cluster()) return {};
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
  const Result<void> advanced = mirror_->advance(*reader, primary_.source().now());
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
  COTERIE_TRY(role, standby_.take_over(primary_.cluster(), "follow-"));
  position_ = role.position;
  COTERIE_TRY(held, load_from(standby_, "the standby"));
  differences_.emplace(held.groups());
  // A former primary may remember requests whose effects it is about to lose.
  const std::string_view forget_names[] = {"standby-names"};
  if (position_.until_ms == 0) standby_.add(0, forget_names);
  return {};
}

Result<void> Feeder::send_differences(const state::StandbyPosition& goal) {
  const state::StandbyPosition midway{position_.until_ms, goal.revision, false};
  uint64_t sent_bytes = 0;
  const auto add = [&](uint8_t db, std::span<const std::string_view> words) -> Result<void> {
    // Once the iteration is divided, smaller steps let the standby's readers through.
    const size_t bytes_max = options_.step_bytes_max / (sent_bytes > 0 ? 8 : 1);
    const size_t added = standby_.added_bytes();
    if (added > 0 && added + importer::request_bytes(words) > bytes_max) {
      COTERIE_CHECK(standby_.commit(position_ = midway));
      options_.progress("sent", sent_bytes += added, "the standby");
      COTERIE_CHECK(keep_up());
    }
    standby_.add(db, words);
    return {};
  };
  COTERIE_CHECK(differences_->write(mirror_->groups(), add));
  return standby_.commit(position_ = goal);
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
  for (const auto& [group, state] : mirror_->groups())
    goal.revision = std::max(goal.revision, state.revision());
  Result<void> sent = send_differences(goal);
  if (!sent) differences_.reset();
  // A sharded standby also limits a step, by the memory of its nodes.
  if (!sent && options_.step_bytes_max > step_bytes_least &&
      sent.error().message.find(state::too_large_across_groups) != std::string::npos) {
    options_.step_bytes_max /= 4;
    sent = fail(Fault::timed_out, "the standby needs smaller steps");
  }
  state::reclaim_all();  // there is no event loop that would free the old versions
  return sent;
}

// A promotion takes over first, and ends the standby a moment later.
Result<Feeder::End> Feeder::end_after_takeover() {
  backup::Source& clock = standby_.source();
  for (const Instant deadline = clock.now() + promotion_patience;
       clock.now() < deadline && !clock.stopping(); clock.wait(first_pause)) {
    COTERIE_TRY(role, standby_.role());
    if (role.primary != primary_.cluster()) return End::promoted;
  }
  return fail(Fault::refused, "another `coterie standby` has taken over the standby");
}

Result<Feeder::End> Feeder::run() {
  COTERIE_CHECK(check_roles());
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
      COTERIE_CHECK(options_.check());
      pause = first_pause;
      clock.wait(began + options_.interval - clock.now());
      continue;
    }
    if (done.error().fault == Fault::not_found) return end_after_takeover();
    if (clock.stopping()) break;
    // After a forced promotion the primary may never answer again.
    if (const Result<Role> role = standby_.role(); role && !role->is_standby())
      return End::promoted;
    if (clock.now() - not_refused_at >= primary_.patience()) return std::unexpected(done.error());
    if (std::exchange(failure, done.error().message) != done.error().message)
      options_.note(done.error().message + "; trying again");
    if (done.error().fault == Fault::no_space || done.error().fault == Fault::corrupt)
      pause = resync_pause;
    clock.wait(std::exchange(pause, std::min(pause * 2, longest_pause)));
  }
  return End::stopped;
}

}  // namespace coterie::standby
