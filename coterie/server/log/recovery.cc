// See recovery.h.
#include "coterie/server/log/recovery.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/log/backlog_format.h"
#include "coterie/server/log/entry_reader.h"
#include "coterie/server/log/identity_format.h"
#include "coterie/server/log/segment_format.h"
#include "coterie/server/log/snapshot.h"
#include "coterie/server/log/snapshot_format.h"
#include "coterie/server/log/value_format.h"

namespace coterie::store {

namespace {

const world::FileInfo* find(const std::vector<world::FileInfo>& files, std::string_view name) {
  const auto found = std::find_if(files.begin(), files.end(),
                                  [&](const world::FileInfo& file) { return file.name == name; });
  return found == files.end() ? nullptr : &*found;
}

Result<Payload> load_whole(const world::FileInfo& file, const FileLoader& load) {
  if (file.size_bytes > payload_bytes_max) {
    return fail(Fault::invalid, file.name + " is larger than any file of the log");
  }
  return load(file.name, 0, file.size_bytes);
}

// A file that did not come to bear the name under which it counts.
bool is_unfinished(std::string_view name) {
  return name == identity_file_new || name == state_file_new || name == identity_file_repaired ||
         name == state_file_repaired || is_unfinished_segment(name) || is_unfinished_snapshot(name);
}

// The identity, or a note why there is none.
Result<void> recover_identity(const std::vector<world::FileInfo>& files, const FileLoader& load,
                              RecoveredDirectory& out) {
  const world::FileInfo* file = find(files, identity_file);
  if (file == nullptr) {
    if (!out.all_files.empty()) {
      COTERIE_COVERAGE_MARK("files without an identity");
      out.recovery.notes.push_back(
          "the identity file is missing: the other files belong to an unfinished first start, or "
          "to a replica that cannot be identified");
    }
    return {};
  }
  COTERIE_TRY(bytes, load_whole(*file, load));
  COTERIE_TRY(scan, scan_identity(bytes.view()));
  if (!scan.identity) {
    out.recovery.notes.push_back("the identity file is damaged: this replica is treated as lost");
  } else if (scan.one_bad) {
    out.recovery.notes.push_back("one copy in the identity file is damaged, the other one is used");
  }
  out.recovery.identity = std::move(scan.identity);
  return {};
}

// Whether any file holds more than an unfinished first start may have left.
bool holds_data(const std::vector<world::FileInfo>& files, const FileLoader& load) {
  return std::any_of(files.begin(), files.end(), [&](const world::FileInfo& file) {
    if (snapshot_index(file.name)) return true;
    if (!segment_sequence(file.name)) return false;
    const auto bytes = load_whole(file, load);
    if (!bytes) return true;
    const std::string_view view = bytes->view();
    return view.find_first_not_of('\0', std::min<size_t>(view.size(), segment_header_bytes)) !=
           std::string_view::npos;
  });
}

void lose_state(RecoveredDirectory& out, const std::string& why) {
  COTERIE_COVERAGE_MARK("term and vote lost");
  out.recovery.notes.push_back(why + ": this replica is treated as lost");
  out.recovery.former = std::move(out.recovery.identity);
  out.recovery.identity.reset();
}

Result<void> recover_state(const std::vector<world::FileInfo>& files, const FileLoader& load,
                           const ReplicaId& replica, RecoveredDirectory& out) {
  const world::FileInfo* file = find(files, state_file);
  if (file == nullptr) {
    lose_state(out, "the state file with term and vote is missing");
    return {};
  }
  COTERIE_TRY(bytes, load_whole(*file, load));
  COTERIE_TRY(scan, scan_state(bytes.view(), replica));
  if (!scan.state) {
    lose_state(out, "the state file with term and vote is damaged");
    return {};
  }
  if (scan.one_bad) {
    out.recovery.notes.push_back("one slot of the state file is damaged, the other one is used");
  }
  out.state = *scan.state;
  out.state_spare_slot = scan.spare_slot;
  return {};
}

// Loads snapshots with all their files. Several may stand on a damaged one, which is read only once.
struct SnapshotCandidates {
  Result<SnapshotFile> load_with_base(Index index, bool is_base = false) {
    const world::FileInfo* file = find(files, snapshot_name(index));
    if (file == nullptr) return fail(Fault::not_found, "that file is missing");
    if (damaged.contains(index)) return fail(Fault::corrupt, damaged[index]);
    const auto read = [&](uint64_t offset, uint64_t size_bytes) {
      return load(file->name, offset, size_bytes);
    };
    auto loaded = load_snapshot(file->size_bytes, read, index, taker, keys, is_base);
    if (!loaded && loaded.error().fault == Fault::corrupt) damaged[index] = loaded.error().message;
    if (!loaded || loaded->base == nullptr) return loaded;
    auto base = load_with_base(loaded->base->index, true);
    if (!base) {
      return fail(base.error().fault,
                  fmt::format("it builds on {}: {}", snapshot_name(loaded->base->index),
                              base.error().message));
    }
    loaded->base = std::make_shared<const SnapshotFile>(*std::move(base));
    return loaded;
  }

  const std::vector<world::FileInfo>& files;
  const FileLoader& load;
  SnapshotTaker* taker;
  const Keyring* keys;
  std::map<Index, std::string> damaged = {};
};

// From the header of a segment, a snapshot, a backlog or a value file. Empty: it has none, or the header cannot be read.
std::string wrapped_key_of(const world::FileInfo& file, const FileLoader& load) {
  const auto read = [&](uint64_t offset, uint64_t size_bytes) {
    return load(file.name, offset, size_bytes);
  };
  if (snapshot_index(file.name)) {
    const auto about = load_snapshot_header(file.size_bytes, read);
    return about ? about->key.wrapped : std::string();
  }
  if (const auto number = value_file_number(file.name)) {
    const auto format =
        ValueFormat::decode_header(read(0, value_header_bytes).value_or(Payload()).view(), *number);
    return format ? format->key.wrapped : std::string();
  }
  if (BacklogName::parse(file.name)) {
    const auto front = read(0, std::min<uint64_t>(file.size_bytes, backlog_header_bytes_max));
    const auto said = decode_backlog_header(front ? front->view() : std::string_view());
    return said ? said->key.wrapped : std::string();
  }
  if (!segment_sequence(file.name) || file.size_bytes < segment_header_bytes) return {};
  const auto bytes = read(0, segment_header_bytes);
  if (!bytes) return {};
  const auto header = decode_segment_header(bytes->view());
  return header ? header->wrapped_key : std::string();
}

// The newest snapshot that is whole and of use.
Result<void> recover_snapshot(const std::vector<world::FileInfo>& files, const FileLoader& load,
                              SnapshotTaker* taker, const Keyring* keys, RecoveredDirectory& out) {
  SnapshotCandidates candidates{files, load, taker, keys};
  // Names order by index.
  for (auto file = files.rbegin(); file != files.rend(); ++file) {
    const std::optional<Index> index = snapshot_index(file->name);
    if (!index) continue;
    if (out.recovery.snapshot) {
      if (out.recovery.snapshot->has_file(*index)) continue;
      out.older_snapshots.push_back(file->name);
      out.useless.push_back(file->name);
      out.leftovers.push_back(file->name);
      continue;
    }
    auto loaded = candidates.load_with_base(*index);
    if (loaded) {
      out.recovery.snapshot = *std::move(loaded);
      continue;
    }
    const Error& error = loaded.error();
    if (error.fault == Fault::invalid) {
      return fail(Fault::invalid, fmt::format("{}: {}", file->name, error.message));
    }
    COTERIE_COVERAGE_MARK("damaged snapshot passed over");
    if (error.fault == Fault::refused) COTERIE_COVERAGE_MARK("snapshot of no use passed over");
    out.recovery.notes.push_back(
        fmt::format("snapshot {} cannot be used ({})", file->name, error.message));
    out.leftovers.push_back(file->name);
    out.snapshot_missing = std::max(out.snapshot_missing, *index);
    // What the disk could not read now, or this program not understand, may be read later.
    if (error.fault == Fault::corrupt) out.useless.push_back(file->name);
  }
  return {};
}

Result<std::vector<SegmentScan>> scan_segments(const std::vector<world::FileInfo>& files,
                                               const FileLoader& load, const ReplicaId& replica,
                                               const Keyring* keys, const StateRecord& state,
                                               const LogLoading& loading) {
  std::vector<SegmentScan> scans;
  std::set<LogEnd> borders{state.cut, state.end};
  // The newest first, since each says where an earlier one ends.
  for (size_t i = files.size(); i-- > 0;) {
    const world::FileInfo& file = files[i];
    const auto sequence = segment_sequence(file.name);
    if (!sequence) continue;
    // Many may have been waiting to be reused, and only their keys are of interest.
    auto bytes = *sequence < state.first_segment
                     ? load(file.name, 0, std::min(file.size_bytes, 2 * segment_header_bytes))
                     : load_whole(file, load);
    if (!bytes) {
      COTERIE_COVERAGE_MARK("segment that cannot be read");
      SegmentScan& scan = scans.emplace_back();
      scan.sequence = *sequence;
      scan.tail = SegmentTail::lost;
      continue;
    }
    COTERIE_TRY(scan, scan_segment(*bytes, *sequence, replica, keys));
    if (scan.begun()) borders.insert(scan.records.front().opening);
    condense(scan, borders, loading);
    scans.push_back(std::move(scan));
  }
  std::ranges::reverse(scans);
  return scans;
}

Term newest_term(const LogOutline& outline) {
  Term newest;
  for (const auto& [first, term] : outline.terms) newest = std::max(newest, term);
  return newest;
}

// Brings together what the state file, the snapshot and the segments say.
void conclude(RecoveredDirectory& out) {
  Recovery& recovery = out.recovery;
  HardState& hard_state = out.state.hard_state;
  recovery.notes.insert(recovery.notes.end(), out.log.notes.begin(), out.log.notes.end());
  if (out.snapshot_missing >= out.log.next) {
    // It was durable under its name: what it held may have been acknowledged.
    COTERIE_COVERAGE_MARK("snapshot beyond the log cannot be used");
    recovery.notes.push_back(fmt::format("entries {} to {} were in that snapshot only",
                                         out.log.next, out.snapshot_missing));
    out.log.damaged = true;
  }
  if (out.log.damaged) {
    recovery.notes.push_back(
        "the log is damaged: this replica neither votes nor leads until it has been repaired from "
        "its peers; if too few of them are intact to elect a leader, stop it and run `coterie "
        "recover` to see what can be saved");
    hard_state.damaged = true;
  }
  const Term newest = newest_term(out.log.outline);
  if (recovery.identity && newest > hard_state.term) {
    // The term is durable before any entry of it.
    lose_state(out, fmt::format("the state file says term {}, but the log holds entries of term {}",
                                hard_state.term, newest));
  }
  hard_state.term = std::max(hard_state.term, newest);
  if (recovery.snapshot && recovery.snapshot->term > hard_state.term) {
    // It came from a leader whose term was not durable here yet: nothing was promised in that term.
    COTERIE_COVERAGE_MARK("term raised to the snapshot's");
    hard_state.term = recovery.snapshot->term;
    hard_state.vote = {};
  }
  if (recovery.identity) {
    recovery.clean = !out.state.unsynced;
  } else {
    // What is left serves to write a new state file, if that is what the operator wants.
    hard_state.vote = {};
  }
  recovery.hard_state = hard_state;
}

Result<void> load_newest_entries(const FileLoader& load, const ReplicaId& replica, uint64_t bytes,
                                 RecoveredDirectory& out) {
  constexpr uint64_t small_entry_bytes_max = 256u << 10;
  const Index last = out.log.next.previous();
  Index first = out.log.places.reach_back(last, bytes);
  // A large entry would exceed the limit by far, and perhaps in every group of the node.
  if (first < last &&
      out.log.places.bytes_between(first, first.next()) > std::max(bytes, small_entry_bytes_max))
    first = first.next();
  COTERIE_TRY(entries, load_entries(out.log, first, replica, load));
  out.recovery.entries = std::move(entries);
  LogOutline& outline = out.recovery.outline = std::move(out.log.outline);
  outline.terms.erase(outline.terms.lower_bound(first), outline.terms.end());
  std::erase_if(outline.memberships, [&](const Entry& entry) { return entry.index >= first; });
  return {};
}

}  // namespace

bool is_log_file(std::string_view name) {
  return name == identity_file || name == state_file || segment_sequence(name) ||
         snapshot_index(name) || is_unfinished(name);
}

Result<void> check_master_keys(const std::vector<world::FileInfo>& files, const FileLoader& load,
                               const Keyring* keys) {
  for (const world::FileInfo& file : files) {
    const std::string wrapped = wrapped_key_of(file, load);
    if (wrapped.empty()) continue;
    if (const auto known = Keyring::check_master(keys, wrapped); !known) {
      return fail(Fault::invalid, file.name + ": " + known.error().message);
    }
  }
  return {};
}

Result<RecoveredDirectory> recover_directory(const std::vector<world::FileInfo>& files,
                                             const FileLoader& load, SnapshotTaker* taker,
                                             const Keyring* keys, const LogLoading& loading) {
  RecoveredDirectory out;
  for (const world::FileInfo& file : files) {
    if (!is_log_file(file.name)) continue;
    out.all_files.push_back(file.name);
    if (is_unfinished(file.name)) out.useless.push_back(file.name);
    if (const auto sequence = segment_sequence(file.name)) {
      out.sequence_max = std::max(out.sequence_max, *sequence);
    }
  }
  out.leftovers = out.useless;
  COTERIE_CHECK(recover_identity(files, load, out));
  if (!out.recovery.identity) {
    out.recovery.orphaned = holds_data(files, load);
    return out;
  }
  const ReplicaId replica = out.recovery.identity->replica;
  COTERIE_CHECK(recover_state(files, load, replica, out));
  COTERIE_CHECK(recover_snapshot(files, load, taker, keys, out));
  COTERIE_TRY(scans, scan_segments(files, load, replica, keys, out.state, loading));
  out.log = assemble_log(std::move(scans), out.state, out.recovery.snapshot);
  out.sequence_max = std::max(out.sequence_max, out.state.newest_segment);
  conclude(out);
  COTERIE_CHECK(load_newest_entries(load, replica, loading.bytes, out));
  return out;
}

}  // namespace coterie::store
