// The inside of a Log. It writes in cycles: what was gathered until a flush() is one cycle. First
// the state file, if term, vote or a flag change; then the records, in one write for each segment
// they go to (nearly always one). The next cycle begins when this one is durable, so that a good
// batch on the disk proves that the one before it was complete.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/log/disk_steps.h"
#include "coterie/server/log/log.h"
#include "coterie/server/log/recovery.h"
#include "coterie/server/log/segment_files.h"
#include "coterie/server/log/state_file.h"
#include "coterie/server/log/sync_latency.h"

namespace coterie::store {

struct Log::Impl : std::enable_shared_from_this<Log::Impl> {
  // The phases of a log:
  //
  //   unopened -> unowned  <-> writing_identity <-> ready
  //            -> settling -> ready
  //
  // and from any of them to `ended`. An end may be asked for in any of them, and try_close() says
  // how each ends: that is the only place where it is decided.
  enum class Phase {
    unopened,
    unowned,           // no replica's: nothing is written before it has an identity
    making_durable,    // what was recovered is being made durable
    writing_identity,  // and nothing else
    ready,             // takes writes
    ended,             // closed or failed: nothing more is called
  };

  // A record to be written.
  struct Operation {
    uint64_t number = 0;
    Entry entry;       // unless
    Index reset_next;  // this is not zero

    uint64_t body_bytes() const;
  };

  Impl(world::Disk& disk_arg, const LogOptions& options_arg);

  // Opening: log_open.cc
  Result<Recovery> open(SnapshotTaker* taker, const LogLoading& loading);
  void adopt(RecoveredDirectory&& directory);
  void write_identity(const ReplicaIdentity& identity, std::function<void(Result<void>)> done);
  void rewrite_identity(const ReplicaIdentity& identity, std::function<void(Result<void>)> done);
  void found_anew(const ReplicaIdentity& identity, std::function<void(Result<void>)> done);
  void revive(const ReplicaIdentity& identity, std::function<void(Result<void>)> done);
  void run_identity(std::vector<Step> steps, std::function<void(Result<void>)> done,
                    std::function<void()> written);

  // What was found becomes durable: log_make_durable.cc
  void make_recovered_durable();
  bool end_may_be_lost() const;
  void wait_for_room();
  void write_state_anew();
  void recovered_is_durable();
  void became_idle();

  // Writing: log_write.cc
  void flush(Now now);
  void submit(Instant now);
  void try_again(Instant now);
  void begin_cycle();
  void continue_cycle();
  bool avoids_segment() const;
  bool make_room(const Operation& first);
  uint64_t encrypted_cycle_bytes() const;
  void write_chunk();
  void chunk_written(uint64_t end, Index low, size_t count, Result<void> result);
  void note_places(uint64_t end, size_t count);
  void report(uint64_t number);
  void end_cycle();

  // Reading back: log_read.cc
  void read(Index first, Index last, uint64_t bytes, ReadDone done);

  // Checking the files: log_check.cc
  FileCheck identity_check();
  FileCheck state_check();
  FileCheck segment_check(const LiveSegment& segment, bool with_unused);
  bool is_running() const { return phase == Phase::ready && !closing; }

  // Syncing and ending: log_sync.cc
  void sync_segments(std::function<void()> done);
  void refresh(StateRecord& state);
  void compact(Index keep_from);
  void compact_now();
  void close(std::function<void()> done);
  void try_close();
  void mark_end();
  void give_up_writes();
  void end();

  void fail_with(Error error);
  bool blocked() const {
    return log_no_space || rewrite_no_space || state.no_space() || segments.no_space();
  }
  bool full() const;
  LogSpace space() const;
  // Wraps a method so that it does nothing once the Log is gone or has failed.
  template <class Method>
  auto guarded(Method method) {
    return [weak = weak_from_this(), method = std::move(method)](auto&&... arguments) {
      const auto self = weak.lock();
      if (self && self->phase != Phase::ended) method(*self, arguments...);
    };
  }

  world::Disk& disk;
  LogOptions options;
  std::function<void(uint64_t)> on_durable;
  std::function<void(Error)> on_failure;
  StateFile state;
  SegmentFiles segments;
  EntryPlaces places;
  SyncLatency gauge;

  Phase phase = Phase::unopened;
  bool recovery_unsynced = false;  // what was found is not known to be durable, and may never be
  std::optional<ReplicaIdentity> identity;
  RecoveredDirectory found;         // what open() has found, without the entries
  std::function<void()> when_idle;  // an identity that came while files were being made

  uint32_t damaged_segment = 0;  // the newest that has failed its check
  uint64_t identities_written = 0, states_replaced = 0;
  bool replaces_identity = false, replaces_state = false;

  bool wide_batches = false;
  Index next;             // of the next entry
  bool accepted = false;  // something was asked of this log: it goes on from what was found
  std::deque<Operation> gathered;
  std::optional<HardState> gathered_hard_state;
  uint64_t gathered_number = 0;
  uint64_t durable_number = 0;

  bool in_cycle = false;
  uint64_t cycle_number = 0;
  std::deque<Operation> cycle;  // what of it is not written yet
  bool waits_for_segment = false;
  bool log_no_space = false;
  bool rewrite_no_space = false;
  bool rewrite_has_waited = false;  // stays set while it is tried again
  bool was_blocked = false;
  Instant retry_at;

  // Segments with writes that are not synced, and the lowest index among those.
  std::map<uint32_t, Index> unsynced;
  bool syncing = false;
  uint64_t synced_number = 0;
  uint64_t sync_wanted_number = 0;
  Index compact_to;
  struct {
    uint64_t submitted = 0;
    uint64_t written = 0;
    uint64_t durable = 0;
  } resets;  // how many
  Instant synced_at;
  LogEnd synced_end;
  bool closing = false;  // an end was asked for
  std::function<void()> close_done;
  bool ending = false;  // the state that says so is on its way
};

}  // namespace coterie::store
