// For tests of the journal: a node that is reduced to three logs, on a simulated disk.
#pragma once

#include <array>
#include <cstdlib>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/server/journal/journaled_disk.h"
#include "coterie/server/log/log_test_util.h"

namespace coterie::journal::testing {

class PrefixedDisk final : public world::Disk {
 public:
  PrefixedDisk(world::Disk& disk, size_t log) : disk_(disk), prefix_(fmt::format("g{}-", log)) {}

  Result<std::vector<world::FileInfo>> list() override {
    COTERIE_TRY(files, disk_.list());
    std::erase_if(files, [&](const auto& file) { return !file.name.starts_with(prefix_); });
    for (world::FileInfo& file : files) file.name.erase(0, prefix_.size());
    return files;
  }
  Result<Payload> load(std::string_view name) override { return disk_.load(full(name)); }
  Result<Payload> load_piece(std::string_view name, uint64_t offset, uint64_t bytes) override {
    return disk_.load_piece(full(name), offset, bytes);
  }
  void create(std::string_view name, uint64_t bytes, Done done) override {
    disk_.create(full(name), bytes, done);
  }
  void write(std::string_view name, uint64_t offset, std::vector<Payload> parts, world::Sync sync,
             Done done) override {
    disk_.write(full(name), offset, parts, sync, done);
  }
  void sync(std::string_view name, Done done) override { disk_.sync(full(name), done); }
  void read(std::string_view name, uint64_t offset, uint64_t bytes, ReadDone done) override {
    disk_.read(full(name), offset, bytes, done);
  }
  void rename(std::string_view from, std::string_view to, Done done) override {
    disk_.rename(full(from), full(to), done);
  }
  void remove(std::string_view name, Done done) override { disk_.remove(full(name), done); }

 private:
  std::string full(std::string_view name) const { return prefix_ + std::string(name); }

  world::Disk& disk_;
  std::string prefix_;
};

class ThreeLogs final : public world::World {
 public:
  static constexpr size_t count = 3;

  // The journal has room for 14 small batches.
  explicit ThreeLogs(uint64_t seed = 1, uint64_t segment_bytes = 256u << 10)
      : device(seed), random(seed), options{.segment_bytes = segment_bytes, .wide_sectors = true} {
    start();
    for (size_t i = 0; i < count; ++i) found(i, i + 1);
  }

  void found(size_t log, uint64_t replica) {
    logs[log].write_identity(store::testing::identity_of(replica), [](const Result<void>&) {});
    settle();
    written[log].clear();
  }
  void append(size_t log, size_t bytes = 100) {
    written[log].push_back(fmt::format("<{}>", ++appends_) + std::string(bytes, 'x'));
    const uint64_t index = written[log].size();
    logs[log].widen_batches();
    logs[log].write((appends_ << 16) + index, HardState{Term(1), {}, false},
                    {store::testing::entry_of(index, 1, written[log].back())});
  }
  void append_to_all(int rounds = 1) {
    while (rounds-- > 0) {
      for (size_t i = 0; i < count; ++i) append(i);
      settle();
    }
  }
  // A turn, and one completion. False: there was none.
  bool step() {
    if (stopped) return false;
    for (store::Log& log : logs) log.flush(now());
    shared->end_turn();
    return device.complete_any(random);
  }
  void settle(Duration after = {}) {
    now_ = now_ + after;
    while (step()) {
    }
  }

  // Returns what is wrong with the logs afterwards.
  std::string restart(const sim::CrashOptions& crash = {.survival = sim::Survival::none}) {
    device.crash(crash);
    return start();
  }
  bool has_journal() const { return device.exists(journal_file); }

  Now now() const override { return {now_, {}}; }
  uint64_t entropy() override { return random.next(); }
  world::Disk& disk() override { return device; }
  world::Network& network() override { std::abort(); }
  void wake_at(Instant) override {}
  void want_turn() override {}
  void log(world::LogLevel, std::string_view) override {}
  void stop(std::string_view) override { stopped = true; }

  sim::SimDisk device;
  Random random;
  store::LogOptions options;
  std::optional<JournaledDisk> shared;
  std::deque<store::Log> logs;
  std::array<std::vector<std::string>, count> written;
  std::array<uint64_t, count> acknowledged = {};
  bool stopped = false;

 private:
  std::string start() {
    for (size_t i = 0; i < logs.size(); ++i) {
      if (logs[i].recovered_is_durable()) acknowledged[i] = std::max(acknowledged[i], found_[i]);
    }
    logs.clear();
    disks_.clear();
    stopped = false;
    if (const auto opened = shared.emplace(*this).open(); !opened) return opened.error().message;
    shared->journal().allow(options.segment_bytes);
    std::string wrong;
    for (size_t i = 0; i < count; ++i) {
      logs.emplace_back(
          disks_.emplace_back(*shared, i), options,
          [this, i](uint64_t number) { acknowledged[i] = number % (1u << 16); },
          [this](const Error&) { stopped = true; });
      const store::Recovery recovery = logs[i].open().value();
      const std::vector<std::string> bodies = store::testing::bodies(recovery.entries);
      found_[i] = bodies.size();
      written[i].resize(bodies.size());
      if (recovery.hard_state.damaged) {
        wrong += "damaged ";
      } else if (bodies != written[i] || bodies.size() < acknowledged[i]) {
        wrong += "lost ";
      }
    }
    return wrong;
  }

  std::deque<PrefixedDisk> disks_;
  std::array<uint64_t, count> found_ = {};
  uint64_t appends_ = 0;
  Instant now_{0};
};

}  // namespace coterie::journal::testing
