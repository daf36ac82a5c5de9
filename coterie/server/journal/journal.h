// The logs of a node share their syncs (docs/decisions/0106-shared-journal.md). The appends that wait at the
// end of a turn form a *cycle*: one synced write to the journal makes them all durable. They are then
// *held* in memory, and *written back* to their segments later, many with one sync. One cycle is under way
// at a time.
//
// An append that is large, or alone in its cycle, goes straight to its segment, and takes along what is held
// for it. So do all appends while there is no journal, or no room in it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/journal/ring.h"
#include "coterie/server/journal/sync_meter.h"

namespace coterie::journal {

struct Segment {
  std::string name;
  uint32_t generation = 0;
  store::KeyId master = 0;
  std::vector<Patch> held = {};        // adjoining appends that are durable only in the journal
  std::vector<uint64_t> batches = {};  // for each of `held`, the number of its batch
  bool is_written_back = false;        // a write-back is under way
  unsigned reads = 0;                  // under way

  uint64_t held_bytes() const { return held.empty() ? 0 : held.back().end() - held.front().offset; }
};

struct Append {
  std::shared_ptr<Segment> segment;
  uint64_t offset = 0;
  std::vector<Payload> parts;
  world::Disk::Done done;
};

class Journal {
 public:
  // `world` and `syncs` outlive the journal. If the disk fails, the journal stops the world.
  Journal(world::World& world, SyncMeter& syncs) : world_(world), syncs_(syncs) {}

  // Lets the journal create its file as soon as two syncs overlap. The file's size follows that of a usual segment.
  void allow(uint64_t segment_bytes);
  bool is_allowed() const { return file_bytes_ > 0; }
  // The journal takes only appends to segments under this master key, and removes a file of another key.
  void set_key(store::KeyId key);
  void outdate() { is_outdated_ = true; }  // removes the present file, as a new key does
  bool has_old_bytes() const {
    return phase_ != Phase::absent && (key_of_file_ != key_ || is_outdated_);
  }
  // Writes everything back and removes the file. Appends may follow.
  void close();
  bool is_closed() const;  // also true if a full disk prevents closing

  // As a write with Sync::yes. REQUIRES: the segment's last append has completed, and ends here
  void append(Append append);
  void write_back(const std::shared_ptr<Segment>& segment);  // does nothing during a write-back
  void forget(const std::shared_ptr<Segment>& segment);      // the segment's log has dropped it

  // Call this after the last append of each turn. Returns the time at which the next turn is due.
  Instant end_turn();

 private:
  // The life of the journal's file. After `removing` it is `absent` again.
  enum class Phase : uint8_t { absent, creating, open, draining, removing };

  bool may_share(const Append& append) const;
  void write_directly(Append append);
  void begin_cycle();
  void write_batch(BatchEncoder& batch);
  void batch_written(const Payload& bytes, const Result<void>& result);
  uint64_t first_needed() const;
  Instant tend_held(Instant now);
  void create();
  void remove();
  bool went_well(const Result<void>& result);

  world::World& world_;
  SyncMeter& syncs_;
  uint64_t file_bytes_ = 0;
  store::KeyId key_ = 0, key_of_file_ = 0;
  Phase phase_ = Phase::absent;
  std::optional<Ring> ring_;
  std::vector<Append> waiting_, cycle_;
  std::vector<std::shared_ptr<Segment>> holding_;
  bool in_cycle_ = false;
  bool is_outdated_ = false;
  bool closing_ = false;
  bool failed_ = false;
  Instant quiet_at_ = Instant::never();  // when all held appends are written back
  Instant retry_at_{INT64_MIN};          // when to repeat a step that found the disk full
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie::journal
