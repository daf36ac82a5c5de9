// A data directory as its logs see it. Synced appends to segments go through the Journal, and reads see them
// wherever they are. All else passes through. Whoever opens the logs of a sharded node must use this disk,
// because after a crash the segments alone lack acknowledged entries.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/journal/journal.h"
#include "coterie/server/journal/redo.h"

namespace coterie::journal {

// An append keeps no order with other submissions on its segment. A log reads only what has completed, and
// removes no segment that it is appending to.
class JournaledDisk final : public world::Disk {
 public:
  explicit JournaledDisk(world::World& world) : world_(world), disk_(world.disk()) {}

  // Call this once, first. If there is a journal, loads see its records at once, and submissions wait
  // until the records are in their segments. Errors as read_journal().
  Result<void> open();
  Instant end_turn();  // as in Journal

  Journal& journal() { return journal_; }
  // The real syncs of the journal and of all logs' records.
  const DurationHistogram& sync_times() const { return syncs_.times(); }

  Result<std::vector<world::FileInfo>> list() override { return disk_.list(); }
  Result<Payload> load(std::string_view name) override { return loaded(name, 0, disk_.load(name)); }
  Result<Payload> load_piece(std::string_view name, uint64_t offset, uint64_t size_bytes) override {
    return loaded(name, offset, disk_.load_piece(name, offset, size_bytes));
  }
  void create(std::string_view name, uint64_t size_bytes, Done done) override;
  void write(std::string_view name, uint64_t offset, std::vector<Payload> parts, world::Sync sync,
             Done done) override;
  void sync(std::string_view name, Done done) override;
  void read(std::string_view name, uint64_t offset, uint64_t size_bytes, ReadDone done) override;
  void read_back(std::string_view name, uint64_t offset, uint64_t size_bytes,
                 ReadDone done) override;
  void rename(std::string_view from, std::string_view to, Done done) override;
  void remove(std::string_view name, Done done) override;

  Result<void> write_now(std::string_view name, uint64_t offset, std::string_view bytes) override {
    return disk_.write_now(name, offset, bytes);
  }
  Result<Payload> read_now(std::string_view name, uint64_t offset, uint64_t size_bytes) override {
    return disk_.read_now(name, offset, size_bytes);
  }
  void read_apart(std::string_view name, uint64_t offset, uint64_t size_bytes,
                  ReadDone done) override {
    disk_.read_apart(name, offset, size_bytes, std::move(done));
  }
  void sync_apart(std::string_view name, Done done) override {
    disk_.sync_apart(name, std::move(done));
  }
  std::optional<uint64_t> free_bytes() override { return disk_.free_bytes(); }
  void compute(const std::function<void()>& work, const std::function<void()>& done) override {
    disk_.compute(work, done);
  }

 private:
  void begin_redo();
  template <class Method, class... Arguments>
  void defer(Method method, std::string_view name, Arguments... arguments) {
    deferred_.emplace_back(std::bind_front(method, this, std::string(name), arguments...));
  }
  Result<Payload> loaded(std::string_view name, uint64_t offset, Result<Payload> piece);
  void note_header(std::string_view name, std::string_view bytes);
  std::shared_ptr<Segment> find(
      std::string_view name) const;                        // null: no known segment has this name
  std::shared_ptr<Segment> forget(std::string_view name);  // null as for find()
  ReadDone with_held(std::string_view name, uint64_t offset, ReadDone done) const;

  world::World& world_;
  world::Disk& disk_;
  SyncMeter syncs_{world_};
  Journal journal_{world_, syncs_};
  // The segments whose headers have been loaded or written.
  std::map<std::string, std::shared_ptr<Segment>, std::less<>> segments_;
  std::optional<Redo> redo_;  // of the journal that open() found, until it is carried out
  std::optional<Instant> redo_again_at_;
  std::vector<std::function<void()>> deferred_;
};

// A world whose disk is a JournaledDisk. The wrapped world outlives it.
class JournaledWorld final : public world::World {
 public:
  explicit JournaledWorld(world::World& world) : world_(world), disk_(world) {}

  JournaledDisk& disk() override { return disk_; }
  Now now() const override { return world_.now(); }
  uint64_t entropy() override { return world_.entropy(); }
  world::Network& network() override { return world_.network(); }
  void wake_at(Instant when) override { world_.wake_at(when); }
  void want_turn() override { world_.want_turn(); }
  void log(world::LogLevel level, std::string_view line) override { world_.log(level, line); }
  void stop(std::string_view reason) override { world_.stop(reason); }
  void set_busy_signs(world::BusySigns signs) override { world_.set_busy_signs(std::move(signs)); }
  void set_busy_mark(uint64_t mark) override { world_.set_busy_mark(mark); }
  Duration long_work() const override { return world_.long_work(); }

 private:
  world::World& world_;
  JournaledDisk disk_;
};

}  // namespace coterie::journal
