// A log with its snapshots, used as a replica would use it but far more roughly: it often replaces entries, reads
// them back, and takes a leader's snapshot. All that it answers is compared with a model (log_model.h).
#pragma once

#include <optional>
#include <string>

#include "coterie/base/random.h"
#include "coterie/server/log/log.h"
#include "coterie/server/log/snapshot.h"
#include "coterie/server/shard/groups/group_files.h"
#include "coterie/tools/trial/side/log_model.h"

namespace coterie::trial {

class DrivenLog {
 public:
  // The first thing that is wrong goes to `wrong`, which outlives it.
  DrivenLog(GroupId group, const store::LogOptions& options, uint64_t seed, std::string& wrong)
      : group_(group), options_(options), random_(seed), wrong_(wrong) {}

  // Opens the log, or founds it at the first time, and judges what it holds. `world` lasts until stop().
  void start(world::World& world);
  void stop();  // as the end of its process
  // As start(), but it must find the log damaged.
  void start_damaged(world::World& world);

  void act();  // asks something of the log, if that takes requests
  void end_turn(Now now);
  void sync() { log_->sync(); }
  bool is_idle() const;  // all that was asked is synced
  void close();          // cleanly
  bool is_closed() const { return is_closed_; }

 private:
  std::optional<store::Recovery> open(world::World& world);
  void judge(const store::Recovery& recovery);
  void judge_outline(const store::Recovery& recovery, const std::vector<Entry>& all);
  void append(Index first);
  void read_back();
  void read_snapshot();
  void make_snapshot(Index index, Term term, bool replaces_log);
  void fails(const std::string& what);

  const GroupId group_;
  const store::LogOptions options_;
  Random random_;
  std::string& wrong_;
  std::optional<shard::GroupFiles> files_;
  std::optional<store::Log> log_;
  std::optional<store::SnapshotWriter> writer_;
  store::SnapshotFile snapshot_;  // the newest
  LogModel model_;
  Index committed_;                     // no entry up to it is replaced
  Term term_{1}, durable_term_;         // of the last write, and of the last that was reported
  std::map<uint64_t, Term> terms_;      // of this process's writes, by their numbers
  uint64_t number_ = 0, reported_ = 0;  // of this process's writes
  uint64_t entries_made_ = 0;
  bool is_founded_ = false, is_saving_ = false, is_installing_ = false;
  bool is_closing_ = false, is_closed_ = false;
};

}  // namespace coterie::trial
