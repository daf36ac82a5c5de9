// Keeps a standby up to date with its primary, in iterations. Each iteration advances a mirror of the primary, and sends
// what has changed as one step, so the standby goes from one moment of the primary to the next. An iteration that is
// too large for that takes several steps, during which the standby says that it is not consistent.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>

#include "coterie/operate/standby/cluster_link.h"
#include "coterie/operate/standby/differences.h"
#include "coterie/operate/standby/mirror.h"

namespace coterie::standby {

struct FollowOptions {
  Duration interval = milliseconds(250);
  size_t step_bytes_max = 8u << 20;  // of an iteration that takes one step
  std::function<void(const std::string&)> note = [](const std::string&) {};
  // After each iteration that has succeeded. An error ends run().
  std::function<Result<void>()> check = [] { return Result<void>(); };
  // Of long work, such as ("read", 1000, "the primary").
  std::function<void(std::string_view, uint64_t, std::string_view)> progress =
      [](std::string_view, uint64_t, std::string_view) {};
};

class Feeder {
 public:
  enum class End : uint8_t { stopped, promoted };

  // The links outlive it.
  Feeder(ClusterLink& primary, ClusterLink& standby, FollowOptions options)
      : primary_(primary), standby_(standby), options_(std::move(options)) {}

  // Errors as those of a ClusterLink. Another iteration may follow any of them.
  Result<void> iteration();
  // Repeats iterations through all failures that time can heal, until the primary's source is told to stop.
  // Fault::refused: the clusters do not have these roles, a login stays refused, or another follower has taken over.
  Result<End> run();

 private:
  Result<void> check_roles();
  Result<void> advance_mirror();
  Result<Mirror> load_from(ClusterLink& cluster, std::string_view name);
  Result<std::string> handover() const;
  Result<void> check_user() const;
  Result<void> read_standby();
  Result<void> send_differences(const state::StandbyPosition& goal);
  Result<void> keep_up();
  Result<End> end_after_takeover();

  ClusterLink& primary_;
  ClusterLink& standby_;
  FollowOptions options_;
  std::optional<Mirror> mirror_;
  Instant advance_at_;                      // during long work
  std::optional<Differences> differences_;  // none: what the standby has is not known
  state::StandbyPosition position_;         // that the standby has stored
};

}  // namespace coterie::standby
