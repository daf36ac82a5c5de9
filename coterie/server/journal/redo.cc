// See redo.h.
#include "coterie/server/journal/redo.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/journal/ring.h"
#include "coterie/server/log/disk_steps.h"
#include "coterie/server/log/identity_format.h"
#include "coterie/server/log/recovery.h"

namespace coterie::journal {

namespace {

Result<JournalScan> scan_file(world::Disk& disk, uint64_t file_bytes) {
  file_bytes = std::min(file_bytes, journal_bytes_max);
  const Result<Payload> whole = disk.load_piece(journal_file, 0, file_bytes);
  if (whole) return scan_journal(*whole);
  PayloadBuilder readable;
  uint64_t lost_bytes = 0;
  for (uint64_t at = 0; at + sector_bytes <= file_bytes; at += sector_bytes) {
    const Result<Payload> sector = disk.load_piece(journal_file, at, sector_bytes);
    readable.append(sector ? sector->text() : std::string(sector_bytes, '\0'));
    if (!sector) lost_bytes += sector_bytes;
  }
  if (lost_bytes == readable.size()) return std::unexpected(whole.error());
  COTERIE_TRY(scan, scan_journal(readable.take()));
  if (lost_bytes > 0) scan.damage = "a part of it cannot be read";
  return scan;
}

// A log makes do without a segment's header, so a bad one is no reason to drop records. But a file
// without a header and without a first batch is just being made.
std::vector<Patch> patches_for(world::Disk& disk, const world::FileInfo& file,
                               const std::vector<Record>& records) {
  const Result<Payload> front =
      disk.load_piece(file.name, 0, store::segment_header_bytes + store::record_header_bytes);
  const auto header = store::decode_segment_header(front ? front->view() : "");
  if (front && !header &&
      front->view().find_first_not_of('\0', store::segment_header_bytes) == std::string_view::npos)
    return {};
  std::vector<Patch> patches;
  for (const Record& record : records) {
    const bool is_its_own = !header || record.generation == generation_of(*header) ||
                            COTERIE_MUTANT("disk-journal-revives-old-records");
    if (is_its_own && record.patch.end() <= file.size_bytes) patches.push_back(record.patch);
  }
  return patches;
}

// A write that bypasses the journal takes all earlier ones with it into the segment.
void drop_up_to_last_gap(std::vector<Patch>& patches) {
  size_t first = 0;
  for (size_t i = 1; i < patches.size(); ++i) {
    if (patches[i - 1].end() != patches[i].offset) first = i;
  }
  if (first > 0)
    COTERIE_COVERAGE_MARK("journal: a redo drops records before a write that bypassed it");
  patches.erase(patches.begin(), patches.begin() + static_cast<ptrdiff_t>(first));
}

// A replica that lacks its identity or its state is given up anyway.
Result<void> mark_damaged(world::Disk& disk, const std::string& prefix, Redo& redo) {
  const Result<Payload> identity = disk.load(prefix + std::string(store::identity_file));
  if (!identity && identity.error().fault == Fault::not_found) return {};
  if (!identity) return std::unexpected(identity.error());
  COTERIE_TRY(owner, store::scan_identity(identity->view()));
  if (!owner.identity || !owner.identity->cluster) return {};
  const std::string name = prefix + std::string(store::state_file);
  COTERIE_TRY(bytes, disk.load(name));
  COTERIE_TRY(found, store::scan_state(bytes.view(), owner.identity->replica));
  if (!found.state) return {};
  COTERIE_COVERAGE_MARK("journal: its damage marks a replica as damaged");
  found.state->hard_state.damaged = true;
  ++found.state->counter;
  const Payload slot = store::encode_state_slot(*found.state, owner.identity->replica);
  redo.patches[name] = {{found.spare_slot * store::state_slot_distance, slot},
                        {(1 - found.spare_slot) * store::state_slot_distance, slot}};
  return {};
}

// One write for all patches that adjoin.
std::vector<store::Step> writing(world::Disk& disk, const std::string& file,
                                 std::span<const Patch> patches) {
  std::vector<store::Step> steps;
  while (!patches.empty()) {
    size_t count = 1;
    while (count < patches.size() && patches[count - 1].end() == patches[count].offset) ++count;
    steps.emplace_back([&disk, file, offset = patches[0].offset,
                        parts = parts_of(patches.first(count))](world::Disk::Done done) {
      const world::Sync sync =
          COTERIE_MUTANT("disk-journal-redo-not-synced") ? world::Sync::no : world::Sync::yes;
      disk.write(file, offset, parts, sync, std::move(done));
    });
    patches = patches.subspan(count);
  }
  return steps;
}

}  // namespace

Result<std::optional<Redo>> read_journal(world::Disk& disk) {
  COTERIE_TRY(files, disk.list());
  const auto find = [&](std::string_view name) {
    return std::ranges::find(files, name, &world::FileInfo::name);
  };
  JournalScan scan;
  if (const auto journal = find(journal_file); journal != files.end()) {
    COTERIE_TRY(found, scan_file(disk, journal->size_bytes));
    scan = std::move(found);
  } else if (find(journal_marker_file) != files.end()) {
    scan.damage = "it is missing";
  } else if (find(unfinished_journal_file) == files.end()) {
    return std::nullopt;
  }
  std::map<std::string_view, std::vector<Record>> records;
  for (const Record& record : scan.records) records[record.file].push_back(record);
  Redo redo{{}, scan.damage};
  for (const world::FileInfo& file : files) {
    const std::string& name = file.name;
    if (records.contains(name)) {
      std::vector<Patch> patches = patches_for(disk, file, records[name]);
      if (redo.damage.empty()) drop_up_to_last_gap(patches);
      if (!patches.empty()) redo.patches[name] = std::move(patches);
    } else if (!redo.damage.empty() && name.ends_with(store::state_file)) {
      COTERIE_CHECK(mark_damaged(disk, name.substr(0, name.rfind(store::state_file)), redo));
    }
  }
  return redo;
}

void carry_out(world::Disk& disk, const Redo& redo, world::Disk::Done done) {
  struct Progress {
    size_t files_left;
    world::Disk::Done done;
    Result<void> result = {};
  };
  const auto progress =
      std::make_shared<Progress>(Progress{redo.patches.size() + 1, std::move(done)});
  const auto written = [&disk, progress](const Result<void>& result) {
    if (!result && (progress->result || result.error().fault != Fault::no_space))
      progress->result = result;
    if (--progress->files_left > 0) return;
    if (!progress->result) return progress->done(progress->result);
    store::run_steps(progress, removal_of_journal(disk),
                     [progress](const Result<void>& removed) { progress->done(removed); });
  };
  for (const auto& [file, patches] : redo.patches)
    store::run_steps(progress, writing(disk, file, patches), written);
  written({});
}

}  // namespace coterie::journal
