// See partners.h.
#include "coterie/operate/standby/partners.h"

#include <fmt/format.h>

#include "coterie/operate/standby/roles.h"

namespace coterie::standby {

namespace {
// Each look is a write to both logs.
constexpr Duration trouble_interval = seconds(1), idle_interval = seconds(10);
}  // namespace

Result<bool> Partners::other_has_job() {
  COTERIE_TRY(info, other_.info());
  return info.contains("standby_job_node");
}

Result<Partners::Direction> Partners::settle_roles() {
  COTERIE_CHECK(own_.connect());
  COTERIE_CHECK(other_.connect());
  if (own_.cluster() == other_.cluster())
    return fail(Fault::refused, "standby-of names this cluster itself");
  COTERIE_TRY(own, own_.role());
  COTERIE_TRY(other, other_.role());
  bool has_fenced = false;
  if (has_replaced(own, other_.cluster())) {
    COTERIE_TRY(fenced, fence_old_primary(other_, own_));
    has_fenced = fenced;
  }
  if (!has_fenced && has_replaced(other, own_.cluster())) {
    COTERIE_TRY(fenced, fence_old_primary(own_, other_));
    has_fenced = fenced;
  }
  if (has_fenced) {
    options_.note("the old primary refuses writers from now on");
    return settle_roles();
  }
  const bool own_follows = own.primary == other_.cluster();
  const bool other_follows = other.primary == own_.cluster();
  // Within a switch both are standbys, and the one that it has stopped has the newer data.
  if (own_follows && (!other.is_standby() || (other_follows && other.is_stopped_by_switch()))) {
    if (own.is_fenced()) return fail(Fault::invalid, fenced_text(own_.cluster()));
    return Direction{&other_, &own_};
  }
  if (other_follows && (!own.is_standby() || (own_follows && own.is_stopped_by_switch()))) {
    if (other.is_fenced()) return fail(Fault::invalid, fenced_text(other_.cluster()));
    COTERIE_TRY(has_job, other_has_job());
    return has_job ? Direction{} : Direction{&own_, &other_};
  }
  COTERIE_TRY(has_job, other_has_job());
  const bool is_new = own.is_empty && own.promotion && own.promotion->primary.empty();
  if (!is_new || own.is_standby() || other.is_standby() || (has_job && other.is_empty)) {
    return fail(
        Fault::invalid,
        fmt::format("neither cluster {} nor cluster {} is a standby that follows the other. "
                    "Choose with `coterie standby create`, or remove standby-of",
                    own_.cluster(), other_.cluster()));
  }
  COTERIE_CHECK(may_create_());
  COTERIE_CHECK(create_standby(other_, own_, Discard::nothing));
  options_.note(fmt::format("this cluster is now a standby of cluster {}", other_.cluster()));
  return Direction{&other_, &own_};
}

Result<void> Partners::run() {
  backup::Source& clock = own_.source();
  for (std::string noted; !clock.stopping();) {
    const Result<Direction> direction = settle_roles();
    if (!direction && direction.error().fault == Fault::refused)
      return std::unexpected(direction.error());
    std::string problem = direction ? "" : direction.error().message;
    if (direction && direction->standby != nullptr) {
      FollowOptions options = options_;
      options.is_job_of_standby = options.is_job_of_standby && direction->standby == &own_;
      const auto end = Feeder(*direction->primary, *direction->standby, options).run();
      noted.clear();
      if (end) continue;
      problem = end.error().message;
    }
    options_.health(problem);
    if (std::exchange(noted, problem) != problem && !problem.empty()) options_.note(problem);
    clock.wait(problem.empty() ? idle_interval : trouble_interval);
  }
  return {};
}

}  // namespace coterie::standby
