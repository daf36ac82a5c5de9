// See log_run.h.
#include "coterie/tools/trial/side/log_run.h"

#include <algorithm>
#include <cstdlib>
#include <deque>

#include "coterie/server/journal/journaled_disk.h"
#include "coterie/tools/sim/disk.h"
#include "coterie/tools/trial/side/driven_log.h"
#include "coterie/tools/trial/side/toy_cryptography.h"

namespace coterie::trial {

namespace {

class BareLogs final : public world::World {
 public:
  explicit BareLogs(uint64_t seed) : random_(seed), disk_(random_.next()) {
    options_.segment_bytes = uint64_t{16'384}
                             << (random_.chance(0.45) ? 0 : 2 + 2 * random_.below(2));
    options_.wide_sectors = random_.chance(0.5);
    options_.sync_interval = milliseconds(30);
    if (random_.chance(0.6)) options_.reuse_secret = static_cast<uint32_t>(random_.next()) | 1;
    if (random_.chance(0.25))
      options_.fsync = random_.chance(0.5) ? store::FsyncMode::interval : store::FsyncMode::never;
    const bool has_journal = options_.fsync == store::FsyncMode::always && random_.chance(0.7);
    if (seed % 4 == 0) options_.keys = ToyCryptography::keyring("a", seed);
    const uint64_t count = has_journal ? 2 + random_.below(2) : 1;
    for (uint64_t i = 0; i < count; ++i)
      logs_.emplace_back(GroupId(2 + i), options_, random_.next(), wrong_);
  }

  const std::string& run() {
    start();
    settle();
    for (size_t lives = 8 / logs_.size() + 1; lives > 0 && wrong_.empty(); --lives) {
      work(random_.between(1, random_.chance(0.3) ? 20 : 300));
      const bool is_aimed = random_.chance(0.5);
      if (is_aimed) work_until_a_name_changes();
      const bool is_clean = random_.chance(0.15);
      if (is_clean) close();
      crash(!is_clean && random_.chance(0.4) ? sim::CrashKind::process : sim::CrashKind::power);
      start();
      // What a start has made of the remains is soon replaced, so a further crash must come early.
      if (!is_aimed || !wrong_.empty()) continue;
      work(random_.between(5, 60));
      crash(sim::CrashKind::power);
      start();
    }
    work(40);
    settle();
    damage_journal();
    return wrong_;
  }

  Now now() const override { return {now_, {}}; }
  uint64_t entropy() override { return random_.next(); }
  world::Disk& disk() override { return disk_; }
  world::Network& network() override { std::abort(); }
  void wake_at(Instant /*when*/) override {}
  void want_turn() override {}
  void log(world::LogLevel /*level*/, std::string_view /*line*/) override {}
  void stop(std::string_view reason) override { fails("the node stops: " + std::string(reason)); }

 private:
  void fails(const std::string& what) {
    if (wrong_.empty()) wrong_ = what;
  }

  void start(void (DrivenLog::*how)(world::World&) = &DrivenLog::start) {
    if (const Result<void> opened = shared_.emplace(*this).disk().open(); !opened)
      return fails("the journal cannot be opened: " + opened.error().message);
    if (options_.keys) shared_->disk().journal().set_key(options_.keys->current());
    if (logs_.size() > 1) shared_->disk().journal().allow(options_.segment_bytes);
    for (DrivenLog& one : logs_) (one.*how)(*shared_);
  }

  void crash(sim::CrashKind kind) {
    disk_.crash({.kind = kind});
    for (DrivenLog& one : logs_) one.stop();
    shared_.reset();
  }

  void turn(Duration pause, int64_t completions) {
    now_ = now_ + pause;
    for (DrivenLog& one : logs_) one.end_turn(now());
    shared_->disk().end_turn();
    for (; completions > 0; --completions) disk_.complete_any(random_);
  }

  void work(int64_t turns) {
    const int64_t completions_max = random_.between(2, 8);
    for (; turns > 0 && wrong_.empty(); --turns) {
      if (random_.chance(0.003)) disk_.set_capacity(disk_.used_bytes() + random_.below(20'000));
      if (random_.chance(0.03)) make_room();
      for (DrivenLog& one : logs_) one.act();
      // After seconds of quiet, the journal writes everything back.
      turn(random_.chance(0.005) ? seconds(6) : milliseconds(5),
           random_.between(0, completions_max));
    }
  }

  // Such steps are rare, and most leave a change of several steps half done.
  void work_until_a_name_changes() {
    using enum sim::DiskOperation;
    const sim::DiskOperation awaited = random_.chance(0.6)   ? rename
                                       : random_.chance(0.5) ? create
                                                             : remove;
    const std::string_view type = random_.chance(0.7) ? ".log" : "";
    bool has_come = false;
    disk_.on_effect([&](const sim::DiskEffect& effect) {
      has_come |= effect.operation == awaited && effect.name.ends_with(type);
    });
    for (int left = 300; left > 0 && !has_come && wrong_.empty(); --left) {
      if (left % 4 == 0) logs_[random_.below(logs_.size())].act();
      turn(milliseconds(1), 1);
    }
    disk_.on_effect({});
  }

  void make_room() { disk_.set_capacity(sim::DiskOptions().capacity_bytes); }

  void await(const std::function<bool()>& holds, const std::string& otherwise) {
    make_room();
    for (int left = 2'000; wrong_.empty() && !holds(); --left) {
      if (left == 0) return fails(otherwise);
      turn(milliseconds(20), 2);
    }
  }

  void settle() {
    const auto all_are_idle = [this] {
      for (DrivenLog& one : logs_) one.sync();
      return std::ranges::all_of(logs_, &DrivenLog::is_idle);
    };
    await(all_are_idle, "the logs do not sync their writes");
  }

  void close() {
    if (!wrong_.empty()) return;
    journal::Journal& shared = shared_->disk().journal();
    shared.close();
    for (DrivenLog& one : logs_) one.close();
    await([&] { return shared.is_closed() && std::ranges::all_of(logs_, &DrivenLog::is_closed); },
          "the logs do not close");
  }

  void damage_journal() {
    if (!wrong_.empty()) return;
    crash(sim::CrashKind::power);
    if (!disk_.exists(journal::journal_file) || !disk_.exists(journal::journal_marker_file))
      return start();
    if (random_.chance(0.5)) {
      disk_.mark_unreadable(journal::journal_file, journal::ring_offset, 1);
    } else {
      disk_.copy_files(sim::SimDisk(1),
                       [](const std::string& name) { return name == journal::journal_file; });
    }
    start(&DrivenLog::start_damaged);
  }

  Random random_;
  sim::SimDisk disk_;
  store::LogOptions options_;
  Instant now_{0};
  std::string wrong_;
  std::optional<journal::JournaledWorld> shared_;
  std::deque<DrivenLog> logs_;
};

}  // namespace

std::optional<std::string> run_bare_logs(uint64_t seed) {
  const std::string wrong = BareLogs(seed).run();
  return wrong.empty() ? std::nullopt : std::optional("with bare logs, " + wrong);
}

}  // namespace coterie::trial
