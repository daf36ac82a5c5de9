// Crashes of a simulated disk, and what they leave. First the submissions that had not completed:
// each may have happened, in part or not at all, in order on each file. Then, when the power went,
// what was not synced: file_image.h.
#include <algorithm>
#include <set>

#include "coterie/base/coverage_mark.h"
#include "coterie/tools/sim/disk.h"

namespace coterie::sim {

namespace {

Survival draw_survival(Random& random, const CrashOptions& options) {
  const double draw = random.unit();
  if (options.survival != Survival::drawn) return options.survival;
  if (draw < options.all_weight) return Survival::all;
  if (draw < options.all_weight + options.none_weight) return Survival::none;
  if (draw < options.all_weight + options.none_weight + options.prefix_weight)
    return Survival::prefix;
  return Survival::mixture;
}

}  // namespace

// True when it happened as a whole. Under `mixture` the writes of one file need no order among
// them: the image decides about each of their sectors.
bool SimDisk::settle_one(Random& random, const CrashOptions& options, Survival survival,
                         Pending& pending) {
  const uint64_t fate = survival == Survival::all    ? 2
                        : survival == Survival::none ? 0
                                                     : random.below(3);  // not, in part, as a whole
  switch (pending.operation) {
    case DiskOperation::write: {
      FileImage* file = find(pending.name);
      if (file == nullptr) return false;
      const bool whole =
          fate == 2 || (survival == Survival::mixture && options.kind == CrashKind::power);
      if (!whole && fate == 0) return false;
      const uint64_t count = whole ? pending.size_bytes : random.below(pending.size_bytes + 1);
      const uint64_t end = pending.offset + count;
      const uint64_t growth = end > file->size_bytes() ? end - file->size_bytes() : 0;
      if (growth > room()) return false;
      write_parts(*file, pending, count, false);
      return whole;
    }
    case DiskOperation::create: {
      if (fate == 0) return false;
      const uint64_t whole_bytes = pending.size_bytes;
      if (fate == 1) pending.size_bytes = random.below(whole_bytes / page_bytes + 1) * page_bytes;
      const bool made = carry_out_create(pending).has_value();
      if (made && pending.size_bytes != whole_bytes)
        COTERIE_COVERAGE_MARK("simulated crash amid a create");
      return made && pending.size_bytes == whole_bytes;
    }
    case DiskOperation::rename:
      return fate != 0 && carry_out_rename(pending).has_value();
    case DiskOperation::remove:
      return fate != 0 && carry_out_remove(pending).has_value();
    case DiskOperation::sync:
    case DiskOperation::read:
      return true;
  }
  return false;
}

void SimDisk::settle_pending(Random& random, const CrashOptions& options, Survival survival) {
  std::set<std::string> stopped;  // files on which something earlier did not happen
  for (Pending& pending : pending_) {
    if (pending.executed) continue;
    const bool can = !stopped.contains(pending.name) && !stopped.contains(pending.to);
    if (can && settle_one(random, options, survival, pending)) {
      const bool names =
          pending.operation == DiskOperation::rename || pending.operation == DiskOperation::remove;
      if (names) tell_effect(pending, pending.offset);
      continue;
    }
    stopped.insert(pending.name);
    if (!pending.to.empty()) stopped.insert(pending.to);
  }
}

void SimDisk::drop_pending() {
  std::deque<Pending> dropped;
  dropped.swap(pending_);
  finished_ = 0;
  overdue_ = 0;
}

void SimDisk::crash(Random& random, const CrashOptions& options) {
  const Survival survival = draw_survival(random, options);
  counters_.crashes += 1;
  failing_ = {};
  misdirect_next_.clear();
  settle_pending(random, options, survival);
  drop_pending();
  stalled_.reset();
  recovering_ = true;
  if (options.kind == CrashKind::process) return;
  for (auto& [name, file] : removed_) {
    const bool back =
        survival == Survival::none || (survival != Survival::all && random.chance(0.5));
    if (!back || files_.contains(name)) continue;
    COTERIE_COVERAGE_MARK("simulated crash undoes a removal");
    files_.emplace(name, file);
  }
  removed_.clear();
  used_bytes_ = 0;
  for (auto& [name, file] : files_) {
    file->lose_power(random, options, survival);
    used_bytes_ += file->size_bytes();
  }
}

void SimDisk::copy_files(const SimDisk& other,
                         const std::function<bool(const std::string&)>& chosen) {
  const auto is_chosen = [&](const auto& file) { return !chosen || chosen(file.first); };
  const auto replace = [&](auto& own, const auto& others) {
    std::erase_if(own, is_chosen);
    for (const auto& file : others) {
      if (is_chosen(file))
        own.insert(own.end(), {file.first, std::make_shared<FileImage>(*file.second)});
    }
  };
  replace(files_, other.files_);
  replace(removed_, other.removed_);
  used_bytes_ = 0;
  for (const auto& [name, file] : files_) used_bytes_ += file->size_bytes();
}

void SimDisk::wipe() {
  drop_pending();
  files_.clear();
  removed_.clear();
  used_bytes_ = 0;
  failing_ = {};
  stalled_.reset();
  misdirect_next_.clear();
  recovering_ = true;
}

}  // namespace coterie::sim
