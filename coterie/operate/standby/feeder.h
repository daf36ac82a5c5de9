// Keeps a standby up to date with its primary, in iterations. Each iteration advances a mirror of the primary, and sends
// what has changed as one step, so the standby goes from one moment of the primary to the next. An iteration that is
// too large for that is staged (staged_round.h). Only a standby that has no whole moment to keep gets the steps
// directly.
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
  // Gets what is wrong, or nothing if all is well, whether or not that has changed.
  std::function<void(const std::string&)> health = [](const std::string&) {};
  // With the primary and the standby, after each iteration that has succeeded. An error ends run().
  std::function<Result<void>(ClusterLink&, ClusterLink&)> check = [](ClusterLink&, ClusterLink&) {
    return Result<void>();
  };
  bool is_job_of_standby = false;  // so it needs no user there
  // Of long work, such as ("read", 1000, "the primary").
  std::function<void(std::string_view, uint64_t, std::string_view)> progress =
      [](std::string_view, uint64_t, std::string_view) {};
};

class Feeder {
 public:
  enum class End : uint8_t { stopped, promoted, stopped_before_fence };

  // The links outlive it.
  Feeder(ClusterLink& primary, ClusterLink& standby, FollowOptions options);
  Feeder(const Feeder&) = delete;
  Feeder& operator=(const Feeder&) = delete;

  // Errors as those of a ClusterLink. Another iteration may follow any of them.
  Result<void> iteration();
  // Repeats iterations through all failures that time can heal, until the primary's source is told to stop.
  // After a promotion it goes on until the old primary takes no more writes, however long that is away.
  // Fault::refused: the clusters do not have these roles, a login stays refused, or another follower has taken over.
  Result<End> run();

 private:
  Result<bool> is_promoted();  // an error: the clusters have other roles
  Result<void> advance_mirror();
  Result<Mirror> load_from(ClusterLink& cluster, std::string_view name);
  Result<std::string> handover() const;
  Result<void> check_user() const;
  Result<void> read_standby();
  Result<void> check_room();
  Result<void> send_differences(const state::StandbyPosition& goal);
  Result<void> keep_up();
  void rest_after(Instant began);
  Result<End> end_after_takeover();
  Result<End> end_after_promotion();

  ClusterLink& primary_;
  ClusterLink& standby_;
  FollowOptions options_;
  undo::WriterNotes writers_;
  undo::ChangeTracker tracker_;
  bool notes_writers_ = false;  // the standby can take such notes
  std::optional<Mirror> mirror_;
  Instant advance_at_;                      // during long work
  std::optional<Differences> differences_;  // none: what the standby has is not known
  state::StandbyPosition position_;         // that the standby has stored
  bool lacks_room_ = false;                 // for the next round beside the old data
  bool knows_limit_ = false;                // Role::limit_bytes is what the standby's data may take
  Instant record_at_{INT64_MIN};
};

}  // namespace coterie::standby
