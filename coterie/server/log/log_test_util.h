// Helpers for tests of the log: a replica reduced to its log, on a simulated disk.
#pragma once

#include <algorithm>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/coverage_count.h"
#include "coterie/base/entry.h"
#include "coterie/base/test_paths.h"
#include "coterie/base/text/escaping.h"
#include "coterie/server/log/log.h"
#include "coterie/server/log/recover_files.h"
#include "coterie/server/log/recovery.h"
#include "coterie/server/log/snapshot.h"
#include "coterie/server/log/snapshot_format.h"
#include "coterie/tools/sim/disk.h"

namespace coterie::store::testing {

inline ReplicaId replica_of(uint64_t n) {
  ReplicaId id;
  id.high = n;
  id.low = n * 7 + 1;
  return id;
}

inline ReplicaIdentity identity_of(uint64_t n) {
  ReplicaIdentity identity;
  identity.cluster.high = 77;
  identity.node = NodeId(1);
  identity.replica = replica_of(n);
  identity.bootstrap = "bootstrap record";
  return identity;
}

inline Entry entry_of(uint64_t index, uint64_t term, std::string_view body) {
  return make_entry({.group = GroupId(1),
                     .kind = EntryKind::commands,
                     .feature_level = 1,
                     .term = Term(term),
                     .index = Index(index),
                     .stamp_ms = static_cast<int64_t>(index),
                     .bytes = {}},
                    body);
}

inline Now at_ms(int64_t ms) { return {{ms * 1'000'000}, {ms}}; }

inline const LogOptions small{.segment_bytes = 8192};
inline constexpr sim::CrashOptions killed{.kind = sim::CrashKind::process};
// Nothing is left that was not synced.
inline constexpr sim::CrashOptions power_loss{.survival = sim::Survival::none};

inline std::string joined(const std::vector<Payload>& parts) {
  std::string bytes;
  for (const Payload& part : parts) bytes += part.view();
  return bytes;
}

// The indented bytes behind the line that begins with **title** in docs/formats/<page>.md.
inline std::string example(const std::string& page, const std::string& title) {
  std::ifstream file(source_path("docs/formats/" + page + ".md"));
  EXPECT_TRUE(file.good()) << page;
  std::string line, bytes;
  while (std::getline(file, line) && !line.starts_with("**" + title + "**")) continue;
  while (std::getline(file, line) && (bytes.empty() || line.starts_with("    "))) {
    if (!line.starts_with("    ")) continue;
    std::istringstream words(line);
    for (std::string word; words >> word;)
      bytes += static_cast<char>(std::stoul(word, nullptr, 16));
  }
  return bytes;
}

// The example is what this program writes.
inline void expect_written(const std::string& page, const std::string& title,
                           std::string_view written) {
  EXPECT_EQ(in_hex(example(page, title)), in_hex(written)) << page << ".md, " << title;
}

inline std::string_view without_zeros(std::string_view bytes) {
  return bytes.substr(0, bytes.find_last_not_of('\0') + 1);
}

inline Files files_on(const sim::SimDisk& disk) {
  Files files;
  for (const std::string& name : disk.names()) files[name] = disk.content(name);
  return files;
}

// Returns the bytes of its file.
inline std::string put_snapshot(sim::SimDisk& disk, const SnapshotFile& about,
                                std::string_view body = {}) {
  SnapshotWriter writer(disk, about);
  if (!body.empty()) writer.append(Payload::copy_of(body));
  bool done = false;
  writer.finish([&](const Result<SnapshotFile>& file) { done = file.has_value(); });
  disk.run_completions();
  EXPECT_TRUE(done);
  return disk.content(snapshot_name(about.index));
}

// What a snapshot's body is made of; it may be told to have no use for it.
struct BodyTaker : SnapshotTaker {
  void begin(const SnapshotFile& about) override {
    begun.push_back(about.index.value);
    body.clear();
    finished = false;
  }
  Result<void> take(std::string_view piece) override {
    largest_piece = std::max(largest_piece, piece.size());
    body += piece;
    if (refuses && refuses->second && refuses->first == begun.back()) return verdict();
    return {};
  }
  Result<void> finish() override {
    if (refuses && refuses->first == begun.back()) return verdict();
    finished = true;
    return {};
  }
  Result<void> verdict() const { return fail(fault, "no use for it"); }

  std::vector<uint64_t> begun;
  std::string body;
  size_t largest_piece = 0;
  bool finished = false;
  std::optional<std::pair<uint64_t, bool>> refuses;  // which one, and at its first piece already
  Fault fault = Fault::corrupt;
};

inline Result<std::string> load_body(sim::SimDisk& disk, const SnapshotFile& file) {
  const std::string name = snapshot_name(file.index);
  const std::string bytes = disk.content(name);
  BodyTaker taker;
  COTERIE_TRY(found,
              load_snapshot(
                  bytes.size(),
                  [&](uint64_t offset, uint64_t size_bytes) -> Result<Payload> {
                    return Payload::copy_of(std::string_view(bytes).substr(offset, size_bytes));
                  },
                  file.index, &taker));
  EXPECT_TRUE(taker.finished && found.body_bytes == file.body_bytes);
  return taker.body;
}

// A log over a disk, from open() to its end; what it reported is kept.
class OpenedLog {
 public:
  explicit OpenedLog(sim::SimDisk& on, LogOptions options = {}, SnapshotTaker* taker = nullptr)
      : disk(on), options_(std::move(options)) {
    reopen(taker);
  }

  // As the next process does. What the last one has reported is forgotten.
  void reopen(SnapshotTaker* taker = nullptr) {
    durable.clear();
    failure.reset();
    number_ = 0;
    now_ms_ = 0;
    log_ = std::make_unique<Log>(
        disk, options_, [this](uint64_t number) { durable.push_back(number); },
        [this](Error error) { failure = std::move(error); });
    recovery = log_->open(taker);
    next_ = recovery && recovery->identity ? first_next() : Index(1);
  }
  void crash(const sim::CrashOptions& how = {}) {
    log_.reset();
    disk.crash(how);
  }
  void restart(const sim::CrashOptions& how = {}, SnapshotTaker* taker = nullptr) {
    crash(how);
    reopen(taker);
  }

  Log& log() { return *log_; }
  Index next() const { return next_; }

  // A new directory for this replica.
  void found(const ReplicaIdentity& identity) {
    std::optional<Result<void>> result;
    log_->write_identity(identity, [&](Result<void> r) { result = std::move(r); });
    disk.run_completions();
    ASSERT_TRUE(result.has_value());
    ASSERT_TRUE(result->has_value()) << result->error().message;
    next_ = Index(1);
  }

  uint64_t write(const std::optional<HardState>& hard_state, const std::vector<Entry>& entries) {
    log_->write(++number_, hard_state, entries);
    if (!entries.empty()) next_ = entries.back().index.next();
    return number_;
  }
  // The next entry of this term; a write of its own.
  uint64_t append(uint64_t term, std::string_view body) {
    return write(std::nullopt, {entry_of(next_.value, term, body)});
  }
  void flush() { log_->flush(at_ms(++now_ms_)); }
  // Until all that was written is durable, or nothing moves any more.
  void run_until_idle() {
    for (int i = 0; i < 4; ++i) {
      flush();
      disk.run_completions();
    }
  }
  void pass(int64_t ms) { now_ms_ += ms; }
  // Lets that time pass so often, and the log do what is due.
  void wait(int64_t ms, int times = 1) {
    for (int i = 0; i < times; ++i) {
      pass(ms);
      run_until_idle();
    }
  }
  // Appends so many entries, each in a batch of its own.
  void fill(size_t count, std::string_view body, uint64_t term = 0) {
    for (size_t i = 0; i < count; ++i) {
      append(term, body);
      run_until_idle();
    }
  }
  bool close() {
    bool closed = false;
    log_->close([&] { closed = true; });
    disk.run_completions();
    return closed;
  }

  sim::SimDisk& disk;
  Result<Recovery> recovery;
  std::vector<uint64_t> durable;
  std::optional<Error> failure;

 private:
  Index first_next() const {
    if (!recovery->entries.empty()) return recovery->entries.back().index.next();
    return recovery->snapshot ? recovery->snapshot->index.next() : Index(1);
  }

  LogOptions options_;
  std::unique_ptr<Log> log_;
  Index next_ = Index(1);
  uint64_t number_ = 0;
  int64_t now_ms_ = 0;
};

struct OwnDisk {
  explicit OwnDisk(uint64_t seed) : own_disk(seed) {}
  sim::SimDisk own_disk;
};

// That of replica 1, just founded on a disk of its own.
class NewLog : private OwnDisk, public OpenedLog {
 public:
  explicit NewLog(LogOptions options = {}, uint64_t seed = 1)
      : OwnDisk(seed), OpenedLog(own_disk, std::move(options)) {
    found(identity_of(1));
  }
};

inline std::vector<std::string> bodies(const std::vector<Entry>& entries) {
  std::vector<std::string> result;
  result.reserve(entries.size());
  for (const Entry& entry : entries) result.push_back(entry.body().text());
  return result;
}

}  // namespace coterie::store::testing
