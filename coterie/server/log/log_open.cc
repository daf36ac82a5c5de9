// See log.h. Opens a Log: reads what the directory holds, and whose it is.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/log/disk_steps.h"
#include "coterie/server/log/identity_format.h"
#include "coterie/server/log/log_impl.h"

namespace coterie::store {

namespace {

void add_state_file(world::Disk& disk, std::vector<Step>& steps, const StateRecord& state,
                    const ReplicaId& replica) {
  const Payload slot = encode_state_slot(state, replica);
  add_new_file(disk, steps, state_file, state_file_bytes, {slot});
  steps.push_back([&disk, slot](world::Disk::Done done) {
    disk.write(state_file, state_slot_distance, {slot}, world::Sync::yes, std::move(done));
  });
}

void add_new_identity(world::Disk& disk, std::vector<Step>& steps,
                      const ReplicaIdentity& identity) {
  const Payload bytes = encode_identity(identity);
  steps.push_back(removal(disk, identity_file_new));
  add_new_file(disk, steps, identity_file_new, bytes.size(), {bytes});
}

// The identity counts once it has its name.
void add_identity_rename(world::Disk& disk, std::vector<Step>& steps) {
  steps.push_back(renaming(disk, identity_file_new, identity_file));
}

}  // namespace

Result<Recovery> Log::Impl::open(SnapshotTaker* taker, const LogLoading& loading) {
  COTERIE_ASSERT(phase == Phase::unopened);
  COTERIE_TRY(files, disk.list());
  for (const world::FileInfo& file : files) {
    if (file.name != unfinished_restore_file || options.restoring) continue;
    return fail(Fault::invalid,
                "a restore into this data directory has not finished: run `coterie restore` again, "
                "or empty the directory");
  }
  const auto load = [&](std::string_view name, uint64_t offset, uint64_t size_bytes) {
    return disk.load_piece(name, offset, size_bytes);
  };
  COTERIE_TRY(directory, recover_directory(files, load, taker, options.keys.get(), loading));
  phase = Phase::unowned;
  Recovery recovery = std::move(directory.recovery);
  directory.recovery = {};
  directory.recovery.former = recovery.former;
  identity = recovery.identity;
  adopt(std::move(directory));
  if (identity) make_recovered_durable();
  return recovery;
}

void Log::Impl::adopt(RecoveredDirectory&& directory) {
  found = std::move(directory);
  if (!identity) return;
  state.adopt(identity->replica, found.state, found.state_spare_slot);
  segments.adopt(*identity, found.log, found.sequence_max);
  places = found.log.places;
  synced_end = found.log.end;
  next = found.log.next;
  wide_batches = found.log.has_wide_batch && !COTERIE_MUTANT("disk-start-forgets-wide-sectors");
  if (found.log.reanchor) {
    gathered.push_back({0, {}, next});
    ++resets.submitted;
  }
}

void Log::Impl::write_identity(const ReplicaIdentity& wanted,
                               std::function<void(Result<void>)> done) {
  COTERIE_ASSERT(phase != Phase::unopened && !closing);
  if (phase == Phase::making_durable || segments.preparing() || replaces_identity) {
    when_idle = [this, wanted, done = std::move(done)]() mutable {
      write_identity(wanted, std::move(done));
    };
    return;
  }
  if (wanted.bootstrap.size() > bootstrap_bytes_max) {
    return done(fail(Fault::invalid, "the bootstrap record is too large"));
  }
  if (identity && identity->replica == wanted.replica) {
    rewrite_identity(wanted, std::move(done));
  } else if (!identity && found.recovery.former &&
             found.recovery.former->replica == wanted.replica) {
    revive(wanted, std::move(done));
  } else {
    found_anew(wanted, std::move(done));
  }
}

void Log::Impl::rewrite_identity(const ReplicaIdentity& wanted,
                                 std::function<void(Result<void>)> done) {
  std::vector<Step> steps;
  add_new_identity(disk, steps, wanted);
  add_identity_rename(disk, steps);
  run_identity(std::move(steps), std::move(done), [this, wanted] {
    identity = wanted;
    segments.set_cluster(wanted.cluster);
    phase = Phase::ready;
  });
}

// The identity goes first and comes last: a directory without one holds nothing that counts.
void Log::Impl::found_anew(const ReplicaIdentity& wanted, std::function<void(Result<void>)> done) {
  COTERIE_ASSERT(!in_cycle);
  if (!found.all_files.empty()) COTERIE_COVERAGE_MARK("directory of a former replica cleared");
  gathered.clear();
  resets = {};
  compact_to = {};
  std::vector<std::string> old = found.all_files;
  // It may have been made since the directory was opened.
  if (identity && std::find(old.begin(), old.end(), state_file) == old.end())
    old.emplace_back(state_file);
  for (const uint32_t sequence : segments.sequences()) old.push_back(segment_name(sequence));
  StateRecord state_record;
  state_record.counter = 1;
  state_record.newest_segment = 1;
  LiveSegment first{1, std::min(segments.segment_bytes(), options.first_segment_bytes_max),
                    Index(UINT64_MAX)};
  if (options.keys) first.key = options.keys->make_key(segment_identity(1, wanted.replica));
  const SegmentHeader header{1, wanted.cluster, wanted.replica, first.size_bytes,
                             first.key.wrapped};
  std::vector<Step> steps;
  steps.push_back(removal(disk, identity_file));
  add_new_identity(disk, steps, wanted);  // a new file makes the removal durable too
  for (const std::string& name : old) {
    if (name != identity_file_new) steps.push_back(removal(disk, name));
  }
  add_state_file(disk, steps, state_record, wanted.replica);
  add_new_file(disk, steps, segment_name(1), header.size_bytes, {encode_segment_header(header)});
  add_identity_rename(disk, steps);
  run_identity(std::move(steps), std::move(done), [this, wanted, state_record, first] {
    identity = wanted;
    RecoveredDirectory directory;
    directory.state = state_record;
    directory.log.spare = first;
    directory.log.masters[1] = first.key.master();
    directory.sequence_max = 1;
    adopt(std::move(directory));
    phase = Phase::ready;
  });
}

// The state file was lost, the rest is there. Its owner gives up what it may have promised.
void Log::Impl::revive(const ReplicaIdentity& wanted, std::function<void(Result<void>)> done) {
  COTERIE_COVERAGE_MARK("replica revived without its term and vote");
  StateRecord state_record = found.state;
  state_record.counter = 1;
  state_record.open_segment = state_record.newest_segment = 0;
  state_record.end = state_record.cut = {};
  state_record.cut_segment = 0;
  if (!found.log.live.empty()) state_record.first_segment = found.log.live.front().sequence;
  std::vector<Step> steps;
  steps.push_back(removal(disk, state_file));
  add_state_file(disk, steps, state_record, wanted.replica);
  add_new_identity(disk, steps, wanted);
  add_identity_rename(disk, steps);
  run_identity(std::move(steps), std::move(done), [] {});
}

// Until they are written, and if they are not, nobody owns this log. When its end has been asked
// for meanwhile, that is what follows, and `done` is not called.
void Log::Impl::run_identity(std::vector<Step> steps, std::function<void(Result<void>)> done,
                             std::function<void()> written) {
  phase = Phase::writing_identity;
  ++identities_written;
  run_steps(weak_from_this(), std::move(steps),
            [this, done = std::move(done), written = std::move(written)](Result<void> result) {
              if (phase == Phase::ended) return;
              phase = Phase::unowned;
              if (result) written();
              if (!closing) return done(std::move(result));
              COTERIE_COVERAGE_MARK("log closed while its papers were written");
              if (!result && result.error().fault != Fault::no_space)
                return fail_with(std::move(result).error());
              try_close();
            });
}

}  // namespace coterie::store
