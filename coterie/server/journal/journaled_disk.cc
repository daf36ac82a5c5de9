// See journaled_disk.h.
#include "coterie/server/journal/journaled_disk.h"

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"

namespace coterie::journal {

namespace {
constexpr Duration redo_retry_interval = milliseconds(250);

bool names_segment(std::string_view name) { return name.ends_with(".log"); }
}  // namespace

Result<void> JournaledDisk::open() {
  COTERIE_TRY(found, read_journal(disk_));
  if (!found) return {};
  redo_ = std::move(found);
  if (!redo_->damage.empty()) {
    world_.log(world::LogLevel::error,
               fmt::format("the file {} is damaged ({}): the replicas of this node neither vote "
                           "nor lead until they have been repaired from their peers",
                           journal_file, redo_->damage));
  }
  if (!redo_->patches.empty()) COTERIE_COVERAGE_MARK("journal: a start writes its records again");
  begin_redo();
  return {};
}

void JournaledDisk::begin_redo() {
  carry_out(disk_, *redo_, [this](const Result<void>& result) {
    if (result) {
      redo_.reset();
      for (const auto& submit : std::exchange(deferred_, {})) submit();
    } else if (result.error().fault != Fault::no_space) {
      world_.stop("the log cannot be written: " + result.error().message);
    } else if (!std::exchange(redo_again_at_, world_.now().monotonic + redo_retry_interval)) {
      COTERIE_COVERAGE_MARK("journal: a redo waits for room on the disk");
      world_.log(world::LogLevel::error, "the start waits for room: " + result.error().message);
    }
  });
}

Instant JournaledDisk::end_turn() {
  if (!redo_) return journal_.end_turn();
  if (redo_again_at_ && world_.now().monotonic >= *redo_again_at_) {
    redo_again_at_ = Instant::never();
    begin_redo();
  }
  return redo_again_at_.value_or(Instant::never());
}

Result<Payload> JournaledDisk::loaded(std::string_view name, uint64_t offset,
                                      Result<Payload> piece) {
  if (piece && offset == 0) note_header(name, piece->view());
  if (!piece || !redo_) return piece;
  const auto found = redo_->patches.find(name);
  return found == redo_->patches.end() ? *piece : patched(*piece, offset, found->second);
}

void JournaledDisk::note_header(std::string_view name, std::string_view bytes) {
  if (!names_segment(name)) return;
  forget(name);
  const Result<store::SegmentHeader> header = store::decode_segment_header(bytes);
  if (!header) return;
  const store::DataKey key{header->wrapped_key, nullptr};
  segments_.emplace(name, std::make_shared<Segment>(
                              Segment{std::string(name), generation_of(*header), key.master()}));
}

std::shared_ptr<Segment> JournaledDisk::find(std::string_view name) const {
  const auto found = segments_.find(name);
  return found == segments_.end() ? nullptr : found->second;
}

std::shared_ptr<Segment> JournaledDisk::forget(std::string_view name) {
  std::shared_ptr<Segment> segment = find(name);
  if (!segment) return nullptr;
  journal_.forget(segment);
  segments_.erase(segment->name);
  return segment;
}

void JournaledDisk::create(std::string_view name, uint64_t size_bytes, Done done) {
  if (redo_) return defer(&Disk::create, name, size_bytes, done);
  disk_.create(name, size_bytes, std::move(done));
}

void JournaledDisk::write(std::string_view name, uint64_t offset, std::vector<Payload> parts,
                          world::Sync sync, Done done) {
  if (redo_) return defer(&Disk::write, name, offset, parts, sync, done);
  if (offset == 0) {
    if (!parts.empty()) note_header(name, parts[0].view());
  } else if (auto segment = find(name); segment && sync == world::Sync::yes) {
    return journal_.append({std::move(segment), offset, std::move(parts), std::move(done)});
  }
  disk_.write(name, offset, std::move(parts), sync, std::move(done));
}

void JournaledDisk::sync(std::string_view name, Done done) {
  if (redo_) return defer(&Disk::sync, name, done);
  if (names_segment(name)) done = syncs_.measured(std::move(done));
  disk_.sync(name, std::move(done));
}

// The disk keeps the order on a file, so a completed read has seen every append that is not held.
world::Disk::ReadDone JournaledDisk::with_held(std::string_view name, uint64_t offset,
                                               ReadDone done) const {
  const std::shared_ptr<Segment> segment = find(name);
  if (!segment || COTERIE_MUTANT("disk-journal-hides-held-writes")) return done;
  ++segment->reads;
  return [segment, offset, done = std::move(done)](Result<Payload> piece) {
    --segment->reads;
    if (piece) piece = patched(*piece, offset, segment->held);
    done(std::move(piece));
  };
}

void JournaledDisk::read(std::string_view name, uint64_t offset, uint64_t size_bytes,
                         ReadDone done) {
  if (redo_) return defer(&Disk::read, name, offset, size_bytes, done);
  disk_.read(name, offset, size_bytes, with_held(name, offset, std::move(done)));
}

void JournaledDisk::read_back(std::string_view name, uint64_t offset, uint64_t size_bytes,
                              ReadDone done) {
  if (redo_) return defer(&Disk::read_back, name, offset, size_bytes, done);
  if (const auto segment = find(name); segment && offset == 0) journal_.write_back(segment);
  disk_.read_back(name, offset, size_bytes, with_held(name, offset, std::move(done)));
}

// A segment is renamed only when its file is reused, right after it has got its new header.
void JournaledDisk::rename(std::string_view from, std::string_view to, Done done) {
  if (redo_) return defer(&Disk::rename, from, std::string(to), done);
  if (const auto segment = forget(from)) {
    COTERIE_ASSERT(segment->held.empty());
    segment->name = to;
    segments_[segment->name] = segment;
  }
  disk_.rename(from, to, std::move(done));
}

void JournaledDisk::remove(std::string_view name, Done done) {
  if (redo_) return defer(&Disk::remove, name, done);
  forget(name);
  disk_.remove(name, std::move(done));
}

}  // namespace coterie::journal
