// See file_care.h.
#include "coterie/server/node/tiering/file_care.h"

#include <algorithm>
#include <utility>

#include "coterie/base/crc32c.h"

namespace coterie::node {

namespace {
constexpr Duration file_look_interval = milliseconds(100);
constexpr Duration stuck_file_pause = seconds(2);
constexpr uint32_t cared_range_bytes = 512u << 10;
constexpr uint32_t cared_gap_bytes_max = 64u << 10;  // a wider one is worth another read
constexpr size_t cared_entries_max = 4'096;
constexpr int64_t scrub_ns_a_byte = 125;  // 8 MB a second
}  // namespace

void FileCare::turn(bool is_tight, Instant now) {
  if (store_.files().all().empty() || reads_ > 0) return;
  if (scrub_at_ == Instant::never()) scrub_at_ = now + options_.first_scrub;
  if (job_ && job_->next == job_->entries.size()) {
    if (job_->moves) stuck_[job_->file] = now + stuck_file_pause;
    job_ = std::exchange(paused_scrub_, std::nullopt);
    look_at_ = now;
  }
  if (now >= look_at_) look(is_tight, now);
  if (job_ && reads_ == 0 && (job_->moves ? !store_.files().is_behind() : now >= scrub_at_))
    read_next(now);
}

Instant FileCare::next_deadline() const {
  if (store_.files().all().empty() || reads_ > 0) return Instant::never();
  if (!job_ || (job_->moves && store_.files().is_behind())) return look_at_;
  return job_->moves ? Instant{0} : std::min(look_at_, scrub_at_);
}

void FileCare::look(bool is_tight, Instant now) {
  look_at_ = now + file_look_interval;
  ValueFiles& files = store_.files();
  if (!store_.knows_checkpoint()) return;
  for (auto& [number, file] : files.all()) {
    // What could not be read of a file may be the only copy of a missing value.
    if (file.live_bytes > 0 || (file.is_damaged && !store_.damaged().empty())) continue;
    if (files.is_open(file)) files.close_file();
    if (file.needed_until <= files.durable()) files.remove(file);
  }
  // Room is kept for moving one file. Groups that shared it would all be stuck half way.
  if (is_moving() || (is_tight && options_.memory->compactions > 0)) return;
  if (ValueFile* emptied = file_to_empty(is_tight, now)) {
    if (files.is_open(*emptied)) files.close_file();
    if (files.is_open(*emptied)) return;
    paused_scrub_ = std::exchange(job_, std::nullopt);
    begin(*emptied, true);
  } else if (ValueFile* scrubbed = job_ ? nullptr : file_to_scrub(now)) {
    begin(*scrubbed, false);
  }
}

// The emptiest file frees the most for the work. Waiting until much is unused makes it emptier still.
ValueFile* FileCare::file_to_empty(bool is_tight, Instant now) {
  std::erase_if(stuck_, [&](const auto& one) { return one.second <= now; });
  const store::KeyId key = io_.keys() != nullptr ? io_.keys()->current() : 0;
  const auto records_bytes = [this](const ValueFile& file) {
    uint64_t end = file.index_offset != 0 ? file.index_offset : file.size;
    // The padding of one sector would come back after every move.
    if (io_.wide_sectors) end -= std::min(end, world::physical_sector_bytes);
    return std::max(end, file.live_bytes + store::value_header_bytes) - store::value_header_bytes;
  };
  ValueFile* emptiest = nullptr;
  uint64_t unused = 0;
  for (auto& [number, file] : store_.files().all()) {
    if (file.live_bytes == 0 || stuck_.contains(number)) continue;
    if (file.is_damaged || file.is_outdated ||
        (!is_tight && store_.files().cannot_get_index(file)) || file.format.key.master() != key)
      return &file;
    unused += records_bytes(file) - file.live_bytes;
    if (emptiest == nullptr ||
        file.live_bytes * records_bytes(*emptiest) < emptiest->live_bytes * records_bytes(file))
      emptiest = &file;
  }
  // On a large disk, the tolerated part alone can exceed all room that is left.
  if (is_tight && emptiest != nullptr &&
      records_bytes(*emptiest) - emptiest->live_bytes >
          std::max<uint64_t>(emptiest->live_bytes / 16, cared_range_bytes))
    return emptiest;
  const uint64_t live = store_.counters.stored_bytes;
  const uint64_t tolerated = is_tight ? live / 32 : live / 3 * 2 + options_.file_bytes / 4;
  return unused > tolerated ? emptiest : nullptr;
}

ValueFile* FileCare::file_to_scrub(Instant now) {
  if (now < scrub_at_) return nullptr;
  auto& files = store_.files().all();
  for (auto at = files.upper_bound(scrubbed_); at != files.end(); ++at) {
    scrubbed_ = at->first;
    if (at->second.live_bytes > 0 && at->second.size > 0) return &at->second;
  }
  scrubbed_ = 0;
  scrub_at_ = now + options_.scrub_pause;
  ++store_.counters.scrub_passes;
  return nullptr;
}

// No file is removed while a read is under way.
void FileCare::begin(ValueFile& file, bool moves) {
  const uint32_t number = file.format.number;
  job_ = Job{number, moves, file.entries};
  std::erase_if(job_->entries,
                [&](const store::IndexEntry& entry) { return entry.offset >= file.size; });
  ++reads_;
  store_.files().read({number, 0, store::value_header_bytes},
                      [this, &file](const Result<Payload>& header) {
                        --reads_;
                        file.is_damaged |= !header || header->view() != file.format.header();
                      });
  if (file.index_offset == 0) return;
  ++reads_;
  store_.files().read({number, file.index_offset, file.size - file.index_offset},
                      [this, &file](const Result<Payload>& index) { take_index(file, index); });
}

void FileCare::take_index(ValueFile& file, const Result<Payload>& index) {
  --reads_;
  if (auto entries = file.format.decode_index(index.value_or(Payload()), file.index_offset)) {
    job_->entries = *std::move(entries);
    return;
  }
  file.is_damaged = true;
  store_.values()->visit([&](const state::StoredValue& value) {
    if (value.place.file == job_->file)
      job_->entries.push_back(
          {{value.name.high, value.name.low}, value.place.offset, value.place.bytes});
  });
  std::ranges::sort(job_->entries, {}, &store::IndexEntry::offset);
}

state::StoredValue* FileCare::value_at(const store::IndexEntry& entry) const {
  state::StoredValue* value = store_.values()->find({entry.name[0], entry.name[1]});
  const state::FilePlace place{job_->file, entry.offset, entry.bytes};
  return value != nullptr && value->place == place ? value : nullptr;
}

void FileCare::read_next(Instant now) {
  Job& job = *job_;
  const size_t limit = std::min(job.entries.size(), job.next + cared_entries_max);
  while (job.next < limit && value_at(job.entries[job.next]) == nullptr) ++job.next;
  if (job.next == limit) return;
  state::FilePlace range{job.file, job.entries[job.next].offset, job.entries[job.next].bytes};
  size_t end = job.next + 1;
  for (size_t i = end; i < limit && job.next >= job.singly_until && range.bytes < cared_range_bytes;
       ++i) {
    const store::IndexEntry& entry = job.entries[i];
    if (entry.offset - (range.offset + range.bytes) > cared_gap_bytes_max) break;
    if (value_at(entry) == nullptr) continue;
    range.bytes = entry.offset + entry.bytes - range.offset;
    end = i + 1;
  }
  if (!job.moves) scrub_at_ = now + nanoseconds(scrub_ns_a_byte * range.bytes);
  ++reads_;
  store_.files().read(range,
                      [this, end](const Result<Payload>& bytes) { take_records(end, bytes); });
}

void FileCare::take_records(size_t end, const Result<Payload>& bytes) {
  --reads_;
  Job& job = *job_;
  if (!bytes && end > job.next + 1) {
    job.singly_until = end;
    return;
  }
  for (const uint32_t first = job.entries[job.next].offset; job.next < end; ++job.next) {
    const store::IndexEntry& entry = job.entries[job.next];
    state::StoredValue* value = value_at(entry);
    if (value == nullptr) continue;
    const std::optional<Payload> content = store_.check(
        *value, bytes ? Result<Payload>(bytes->slice(entry.offset - first, entry.bytes)) : bytes);
    if (content && job.moves && !store_.move(*value, content->view())) {
      job.next = job.entries.size();
      return;
    }
  }
}

void list_header_checks(ValueStore& values, store::FileChecks& checks) {
  auto& files = values.files().all();
  for (const auto& each : files) {
    const ValueFile& file = each.second;
    if (file.live_bytes == 0 || file.size == 0) continue;
    const std::string header = file.format.header();
    store::FileCheck& check =
        checks.emplace_back(store::check_by_crc(file.name(), header.size(), crc32c(header)));
    check.is_needed = [&files, number = each.first] {
      return files.contains(number) && !files.at(number).is_being_removed;
    };
    check.replace = [&files, number = each.first] { files.at(number).is_damaged = true; };
  }
}

}  // namespace coterie::node
