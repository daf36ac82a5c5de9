// See backlog.h.
#include "coterie/server/node/eventual/backlog.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/base/mutant.h"
#include "coterie/server/log/disk_steps.h"
#include "coterie/server/state/format/eventual_write.h"

namespace coterie::node {

namespace {
constexpr uint64_t backlog_file_bytes = 4u << 20;  // the batch that passes this is the file's last
constexpr size_t write_size_bytes = 4;             // in a batch, before each write
constexpr Duration backlog_linger = seconds(1);    // an open file waits so long for further writes
constexpr Duration backlog_retry = milliseconds(100), backlog_rewrite_retry = seconds(2);
constexpr std::string_view backlog_disk_full =
    "DISKFULL not stored: the disk of this node is full: make room, then write again";

state::EventualWrite stored_write(const Payload& bytes) {
  const auto write = state::EventualWrite::check(bytes.view());
  COTERIE_ASSERT(write.has_value());
  return *write;
}
}  // namespace

void Backlog::File::note_written(const Payload& bytes) {
  size_bytes += bytes.size();
  crc = crc32c(bytes.view(), crc);
}

Result<void> Backlog::open(std::shared_ptr<const store::Keyring> keys, bool accepts_damage) {
  keys_ = std::move(keys);
  COTERIE_TRY(found, world_.disk().list());
  for (const world::FileInfo& file : found) {
    if (file.name == store::finished_backlog_file) files_.push_front({file.name, {}});
    const auto name = store::BacklogName::parse(file.name);
    if (!name) continue;
    last_sequence_ = name->sequence;
    const Result<void> loaded = load(file.name, name->stream, accepts_damage);
    if (loaded) continue;
    const Error& error = loaded.error();
    return fail(
        error.fault,
        fmt::format(
            "{}: {}{}", file.name, error.message,
            error.fault == Fault::invalid
                ? ""
                : ". The file holds writes of EVENTUAL. To start without all of them, move it "
                  "out of the data directory"));
  }
  return {};
}

Result<void> Backlog::load(const std::string& name, uint64_t stream, bool accepts_damage) {
  COTERIE_TRY(bytes, world_.disk().load(name));
  COTERIE_TRY(scan, store::scan_backlog(bytes, stream, keys_.get()));
  File& file = files_.emplace_back(File{name, std::move(scan.header)});
  file.note_written(bytes);
  for (const Payload& batch : scan.batches) {
    // A slice would keep the padding in memory.
    if (!keep(file, file.header.wide ? Payload::copy_of(batch.view()) : batch))
      return fail(Fault::corrupt, "a write in it is malformed");
  }
  if (scan.damaged_bytes > 0 && !accepts_damage) {
    return fail(Fault::corrupt,
                fmt::format("{} bytes are damaged. To lose only their writes, start once with "
                            "--eventual-accept-loss",
                            scan.damaged_bytes));
  }
  if (scan.damaged_bytes > 0) {
    file.is_damaged = true;  // so that it is written again without them
    world_.log(world::LogLevel::error,
               fmt::format("{} bytes of {} are damaged: the writes of EVENTUAL that they held are "
                           "lost, unless they have been applied. The others will be applied",
                           scan.damaged_bytes, name));
  }
  if (scan.torn_bytes > 0) {
    world_.log(world::LogLevel::warning,
               fmt::format("the last {} bytes of {} are an unfinished write, and are ignored",
                           scan.torn_bytes, name));
  }
  return {};
}

// False: the batch is malformed.
bool Backlog::keep(File& file, const Payload& batch) {
  file.batch_bytes += batch.size();
  for (size_t at = 0; at < batch.size();) {
    if (batch.size() - at < write_size_bytes) return false;
    const auto size_bytes = load_le<uint32_t>(batch.data() + at);
    at += write_size_bytes;
    if (size_bytes > batch.size() - at) return false;
    Payload write = batch.slice(at, size_bytes);
    if (!state::EventualWrite::check(write.view())) return false;
    at += size_bytes;
    bytes_ += write_size_bytes + size_bytes;
    ++stored_;
    file.writes.push_back(std::move(write));
  }
  return true;
}

void Backlog::add(Ticket ticket, std::string_view command, std::string_view user,
                  uint64_t bytes_max) {
  const Now now = world_.now();
  PayloadBuilder head;
  head.extend(write_size_bytes);
  state::begin_eventual_write(head, last_number_ + 1, now.wall.ms, user);
  const size_t size_bytes = head.size() + command.size();
  if (bytes_ + unstored_bytes_ + size_bytes > bytes_max) {
    answers_.emplace_back(
        ticket,
        reply_error(fmt::format(
            "BACKLOGFULL not stored: the backlog of this node has {} bytes, and "
            "eventual-backlog-max is {}. Wait until it has been applied, or raise the limit",
            bytes_ + unstored_bytes_, bytes_max)));
    return;
  }
  if (now.monotonic < full_until_) {
    answers_.emplace_back(ticket, reply_error(backlog_disk_full));
    return;
  }
  if (stream_ == 0) stream_ = COTERIE_MUTANT("eventual-stream-reused") ? 1 : world_.entropy() | 1;
  store_le(batch_.extend(write_size_bytes), static_cast<uint32_t>(size_bytes - write_size_bytes));
  batch_.append(head.view().substr(write_size_bytes));
  batch_.append(command);
  unstored_bytes_ += size_bytes;
  ReplyBuilder id;
  id.bulk(state::eventual_id(stream_, ++last_number_));
  added_.emplace_back(ticket, id.take());
}

void Backlog::flush(Instant now, bool stopping) {
  if (COTERIE_MUTANT("disk-backlog-shares-sectors")) wide_ = false;
  if (open_ && !writing_) {
    const File& last = files_.back();
    const bool unused = last.writes.empty() && added_.empty() && (stopping || now >= close_at_);
    open_ = !unused && last.size_bytes < backlog_file_bytes && !last.is_damaged &&
            !last.is_outdated && last.header.wide == wide_ &&
            last.header.key.master() == (keys_ ? keys_->current() : 0);
  }
  if (!writing_ && !added_.empty()) write_batch();
  if (!removing_ && now >= remove_from_) remove_finished_file();
  if (!removing_ && now >= std::max(remove_from_, rewrite_from_)) rewrite_file();
}

Instant Backlog::next_deadline() const {
  Instant next = Instant::never();
  if (open_ && !writing_ && files_.back().writes.empty()) next = close_at_;
  return remove_from_ > world_.now().monotonic ? std::min(next, remove_from_) : next;
}

void Backlog::write_batch() {
  world::Disk& disk = world_.disk();
  std::vector<store::Step> steps;
  if (!open_) {
    File& file = files_.emplace_back(
        File{store::BacklogName{++last_sequence_, stream_}.text(),
             store::make_backlog_header(
                 node_, stream_, COTERIE_MUTANT("eventual-in-clear") ? nullptr : keys_.get())});
    file.header.wide = wide_;
    const Payload header = store::encode_backlog_header(file.header);
    store::add_new_file(disk, steps, file.name, file.header.wide ? header.size() : 0, {header});
    file.note_written(header);
  }
  const Payload body = batch_.take();
  const uint64_t at = files_.back().size_bytes;
  const Payload batch = store::encode_backlog_batch(files_.back().header, at, body.view());
  steps.emplace_back([&disk, name = files_.back().name, at, batch](world::Disk::Done done) {
    disk.write(name, at, {batch},
               COTERIE_MUTANT("eventual-not-synced") ? world::Sync::no : world::Sync::yes,
               std::move(done));
  });
  writing_ = true;
  store::run_steps(alive_, std::move(steps),
                   [this, body, batch, waiting = std::exchange(added_, {})](Result<void> written) {
                     if (written) files_.back().note_written(batch);
                     batch_written(body, waiting, written);
                   });
}

void Backlog::batch_written(const Payload& body, const Answers& waiting,
                            const Result<void>& written) {
  if (!written && written.error().fault != Fault::no_space)
    return world_.stop("the backlog of EVENTUAL cannot be written: " + written.error().message);
  const Instant now = world_.now().monotonic;
  writing_ = false;
  unstored_bytes_ -= body.size();
  if (!written && !COTERIE_MUTANT("eventual-full-disk-ignored")) {
    full_until_ = now + backlog_retry;
    for (const auto& [ticket, id] : waiting)
      answers_.emplace_back(ticket, reply_error(backlog_disk_full));
    return;
  }
  answers_.insert(answers_.end(), waiting.begin(), waiting.end());
  if (!written) return;
  open_ = true;
  close_at_ = now + backlog_linger;
  accepted_ += waiting.size();
  const bool well_formed = keep(files_.back(), body);
  COTERIE_ASSERT(well_formed);
}

void Backlog::drop_up_to(uint64_t number) {
  std::deque<Payload>& writes = files_.front().writes;
  while (!writes.empty() && stored_write(writes.front()).number <= number) {
    bytes_ -= write_size_bytes + writes.front().size();
    ++dropped_;
    writes.pop_front();
  }
}

// A file that a loss of power brought back could outlive its mark, and be applied again.
void Backlog::remove_finished_file() {
  const auto finished = std::ranges::find_if(
      files_, [this](const File& file) { return file.writes.empty() && !appends_to(file); });
  if (finished == files_.end()) return;
  world::Disk& disk = world_.disk();
  const std::string name = finished->name;
  std::vector<store::Step> steps;
  if (name != store::finished_backlog_file) {
    steps.emplace_back([&disk, name](world::Disk::Done done) {
      disk.rename(name, store::finished_backlog_file,
                  [done = std::move(done)](Result<void> renamed) {
                    // Its creation has failed, or an earlier attempt got this far.
                    if (!renamed && renamed.error().fault == Fault::not_found) renamed = {};
                    done(std::move(renamed));
                  });
    });
  }
  steps.push_back(store::removal(disk, store::finished_backlog_file));
  removing_ = true;
  store::run_steps(alive_, std::move(steps), [this, name](Result<void> removed) {
    if (!removed && removed.error().fault != Fault::no_space)
      return world_.stop(name + " cannot be removed: " + removed.error().message);
    removing_ = false;
    if (removed) std::erase_if(files_, [&](const File& file) { return file.name == name; });
    if (!removed) remove_from_ = world_.now().monotonic + backlog_retry;
  });
}

// Nothing is appended to it any more, so it needs no padding. Each write gets a batch of its own, so
// that later damage takes few of them.
void Backlog::rewrite_file() {
  const auto due = std::ranges::find_if(files_, [this](const File& file) {
    const bool wastes_room =
        file.header.wide && &file != front() && file.batch_bytes < file.size_bytes / 2;
    return (file.is_damaged || wastes_room) && !appends_to(file);
  });
  if (due == files_.end()) return;
  store::BacklogHeader header = due->header;
  header.wide = false;
  PayloadBuilder out, body;
  out.append(store::encode_backlog_header(header).view());
  for (const Payload& write : due->writes) {
    body.clear();
    store_le(body.extend(write_size_bytes), static_cast<uint32_t>(write.size()));
    body.append(write.view());
    out.append(store::encode_backlog_batch(header, out.size(), body.view()).view());
  }
  const Payload bytes = out.take();
  const auto done = [this, bytes, name = due->name](const Result<void>& written) {
    removing_ = false;
    if (!written) {
      files_.push_front({std::string(store::finished_backlog_file), find(name)->header});
      rewrite_from_ = world_.now().monotonic + backlog_rewrite_retry;
      return;
    }
    File& file = *find(name);
    file.header.wide = file.is_damaged = false;
    file.size_bytes = file.crc = 0;
    file.note_written(bytes);
    ++file.rewrites;
  };
  removing_ = true;
  store::run_steps(
      alive_,
      store::replacement(world_.disk(), due->name, store::finished_backlog_file, 0, {bytes}), done);
}

void Backlog::outdate_files() {
  for (File& file : files_) file.is_outdated = true;
}

bool Backlog::has_outdated_files() const { return std::ranges::any_of(files_, &File::is_outdated); }

Backlog::File* Backlog::find(const std::string& name) {
  const auto found = std::ranges::find(files_, name, &File::name);
  return found == files_.end() ? nullptr : &*found;
}

void Backlog::list_checks(store::FileChecks& checks) {
  for (const File& file : files_) {
    if (file.writes.empty()) continue;
    store::FileCheck& check =
        checks.emplace_back(store::check_by_crc(file.name, file.size_bytes, file.crc));
    check.is_needed = [this, name = file.name, rewrites = file.rewrites] {
      const File* now = find(name);
      return now != nullptr && now->rewrites == rewrites &&
             (now->is_damaged || !now->writes.empty());
    };
    check.replace = [this, name = file.name] { find(name)->is_damaged = true; };
  }
}

void Backlog::add_to(EventualStatus& status) const {
  status.commands = stored_ - dropped_;
  status.bytes = bytes_;
  status.accepted = accepted_;
  const auto first =
      std::ranges::find_if(files_, [](const File& file) { return !file.writes.empty(); });
  if (first != files_.end()) status.oldest = WallTime{stored_write(first->writes[0]).accepted_ms};
}

std::vector<store::KeyId> Backlog::master_keys() const {
  std::vector<store::KeyId> masters;
  masters.reserve(files_.size());
  for (const File& file : files_) masters.push_back(file.header.key.master());
  return masters;
}

}  // namespace coterie::node
