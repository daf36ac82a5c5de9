// How the tasks on files are carried out; see file_store.h.
#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <climits>
#include <cstring>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/system_call.h"
#include "coterie/os/files.h"
#include "coterie/server/net/files/direct_buffer.h"
#include "coterie/server/net/files/file_store.h"
#include "coterie/server/net/files/file_system.h"
#include "coterie/server/net/files/open_file.h"

namespace coterie::world {

namespace {

// A sync of the log may wait for one slice. And the page cache keeps a slice as one folio, all of
// whose blocks each later write looks at.
constexpr size_t fill_slice_bytes = 256u << 10;
constexpr uint64_t write_out_slice_bytes = 4u << 20;
// Freeing the blocks of a removed file can keep the device busy for a second a gigabyte, and a sync
// of the log may wait for one slice. The next segment must not wait for all of a large file: that is
// another thread's work.
constexpr uint64_t free_slice_bytes = 2u << 20;
constexpr uint64_t closed_apart_bytes = 32u << 20;
constexpr size_t vector_elements = 512;
static_assert(vector_elements <= IOV_MAX);

bool no_such_call(int64_t result) {
  return result == -EOPNOTSUPP || result == -ENOSYS || result == -EINVAL;
}

bool no_room(int64_t result) { return result == -ENOSPC || result == -EDQUOT; }

// Drops what has been written from the front of the vector.
void advance(std::span<iovec>& vector, size_t bytes) {
  while (bytes > 0) {
    iovec& first = vector.front();
    const size_t step = std::min(bytes, first.iov_len);
    first.iov_base = static_cast<char*>(first.iov_base) + step;
    first.iov_len -= step;
    bytes -= step;
    if (first.iov_len == 0) vector = vector.subspan(1);
  }
}

Duration since(std::chrono::steady_clock::time_point start) {
  return nanoseconds(std::chrono::nanoseconds(std::chrono::steady_clock::now() - start).count());
}

}  // namespace

Result<void> FileStore::create(const DiskTask& task, const Breathe& breathe) {
  COTERIE_ASSERT(name_allowed(task.name));
  if (calls_.exists_at(directory_, task.name)) {
    return fail(Fault::refused,
                fmt::format("{}/{} exists already", settings_.directory, task.name));
  }
  const std::string unfinished = unfinished_prefix + task.name;
  const int fd = calls_.open_at(directory_, unfinished, O_RDWR | O_CREAT | O_TRUNC);
  if (fd < 0) return std::unexpected(failure(-fd, "create", task.name));
  OpenFile target(calls_, fd, unfinished);
  Result<void> made = fill(target, task, breathe);
  if (made) {
    const int error = calls_.rename_at(directory_, unfinished, task.name);
    if (error < 0) made = std::unexpected(failure(-error, "create", task.name));
  }
  if (!made) {
    calls_.remove_at(directory_, unfinished);
    return made;
  }
  return sync_directory();
}

Result<void> FileStore::fill(OpenFile& target, const DiskTask& task, const Breathe& breathe) {
  const int fd = target.fd;
  target.set_direct(direct_works_ && task.size_bytes % direct_sector_bytes == 0);
  if (task.size_bytes > 0) {
    calls_.forbid_copy_on_write(fd);  // or a write into it would need room on a full disk
    // Without it the filling makes room, piece by piece.
    const int error = calls_.allocate(fd, task.size_bytes);
    if (error < 0 && !no_such_call(error) && error != -EINTR)
      return std::unexpected(failure(-error, "make room for", task.name));
  }
  for (uint64_t offset = 0; offset < task.size_bytes;) {
    const size_t length = std::min<uint64_t>(fill_slice_bytes, task.size_bytes - offset);
    const iovec part{std::memset(direct_buffer().data(), 0, length), length};
    ssize_t written = calls_.write_at(fd, &part, 1, offset);
    if (written == 0) written = -EIO;
    if (written < 0) return std::unexpected(failure(static_cast<int>(-written), "fill", task.name));
    const int error = calls_.write_out(fd, offset, static_cast<uint64_t>(written));
    if (error < 0 && !no_such_call(error))
      return std::unexpected(failure(-error, "fill", task.name));
    offset += static_cast<uint64_t>(written);
    if (!breathe()) return fail(Fault::io, "the node is stopping");
  }
  const int error = calls_.sync_all(fd);
  if (error < 0) return std::unexpected(failure(-error, "sync", task.name));
  return {};
}

void FileStore::write(std::span<DiskTask* const> group) {
  const auto start = std::chrono::steady_clock::now();
  const auto found = file(group.front()->name);
  bool sync_wanted = false;
  for (DiskTask* task : group) {
    COTERIE_ASSERT(task->kind == DiskTask::Kind::write && task->name == group.front()->name);
    sync_wanted = sync_wanted || task->sync == Sync::yes;
  }
  if (!found) {
    for (DiskTask* task : group) task->result = std::unexpected(found.error());
    return;
  }
  OpenFile& target = **found;
  if (target.failed) {
    const Error error = failure(EIO, "write (an earlier sync failed) to", target.name);
    for (DiskTask* task : group) task->result = std::unexpected(error);
    return;
  }
  const bool at_once = sync_wanted && group.size() == 1 && write_synced_works_ &&
                       group.front()->parts.size() <= vector_elements && target.dirty_to == 0;
  for (DiskTask* task : group) task->result = write_parts(target, *task, at_once);
  // Writing at once falls back to two calls where the kernel cannot, and then leaves the range
  // dirty.
  if (sync_wanted && target.dirty_to != 0) {
    const Result<void> synced = sync(target);
    for (DiskTask* task : group) {
      if (task->result && !synced) task->result = synced;
    }
  }
  for (DiskTask* task : group) task->took = since(start);
}

// True: it is durable. False: it is still to be written, through the page cache.
Result<bool> FileStore::write_direct(OpenFile& target, const DiskTask& task) {
  size_t bytes = 0;
  for (const Payload& part : task.parts) bytes += part.size();
  const bool fits = task.offset % direct_sector_bytes == 0 && bytes % direct_sector_bytes == 0 &&
                    bytes <= direct_buffer_bytes && task.offset + bytes <= target.size_bytes;
  if (!fits || !target.set_direct(true)) return false;
  char* end = direct_buffer().data();
  const iovec whole{end, bytes};
  for (const Payload& part : task.parts) end = std::copy_n(part.data(), part.size(), end);
  const ssize_t written = calls_.write_at_synced(target.fd, &whole, 1, task.offset);
  if (no_such_call(written)) {
    direct_works_ = false;
  } else if (written < 0 && !no_room(written)) {
    target.failed = true;
    return std::unexpected(failure(static_cast<int>(-written), "write", target.name));
  }
  return written == static_cast<ssize_t>(bytes);
}

Result<void> FileStore::write_parts(OpenFile& target, const DiskTask& task, bool synced) {
  if (synced && direct_works_ && !avoids_direct_buffer) {
    COTERIE_TRY(durable, write_direct(target, task));
    if (durable) return {};
  }
  target.set_direct(false);
  const uint64_t size_before = target.size_bytes;
  uint64_t offset = task.offset;
  size_t next = 0;
  while (next < task.parts.size()) {
    std::array<iovec, vector_elements> vector;
    size_t count = 0;
    uint64_t bytes = 0;
    for (; next < task.parts.size() && count < vector.size(); ++next) {
      const Payload& part = task.parts[next];
      if (part.empty()) continue;
      vector[count++] = {const_cast<char*>(part.data()), part.size()};
      bytes += part.size();
    }
    Result<void> written = write_chunk(target, {vector.data(), count}, offset, synced);
    if (!written) {
      if (written.error().fault == Fault::no_space && target.size_bytes > size_before) {
        COTERIE_COVERAGE_MARK("full disk cuts a grown file back");
        if (calls_.truncate(target.fd, size_before) == 0) target.size_bytes = size_before;
      }
      return written;
    }
    offset += bytes;
  }
  return {};
}

Result<void> FileStore::write_chunk(OpenFile& target, std::span<iovec> vector, uint64_t offset,
                                    bool synced) {
  while (!vector.empty()) {
    const int count = static_cast<int>(vector.size());
    ssize_t written = -EOPNOTSUPP;
    bool durable = false;
    if (synced) {
      written = calls_.write_at_synced(target.fd, vector.data(), count, offset);
      durable = written >= 0;
      if (no_such_call(written)) write_synced_works_ = false;
      if (written < 0 && !no_such_call(written) && !no_room(written)) {
        target.failed = true;  // it cannot be told whether the write or the sync failed
        return std::unexpected(failure(static_cast<int>(-written), "write", target.name));
      }
    }
    // No room, said by a synced write, may come from its write (nothing has changed) or from its
    // sync (who knows): writing it again without a sync tells them apart.
    if (!durable) written = calls_.write_at(target.fd, vector.data(), count, offset);
    if (written == 0) written = -EIO;
    if (written < 0)
      return std::unexpected(failure(static_cast<int>(-written), "write", target.name));
    if (!durable) target.mark_dirty(offset, offset + static_cast<uint64_t>(written));
    offset += static_cast<uint64_t>(written);
    target.size_bytes = std::max(target.size_bytes, offset);
    advance(vector, static_cast<size_t>(written));
  }
  return {};
}

Result<void> FileStore::sync(OpenFile& target) {
  const int error = target.failed ? -EIO : calls_.sync_data(target.fd);
  if (error < 0) {
    COTERIE_COVERAGE_MARK("failed sync");
    target.failed = true;
    // Never "no space": the data may have been dropped, and nothing can be said of the file any
    // more.
    return fail(Fault::io, failure(-error, "sync", target.name).message);
  }
  target.dirty_from = target.dirty_to = 0;
  return {};
}

Result<void> FileStore::sync_file(const DiskTask& task, const Breathe& breathe) {
  COTERIE_TRY(found, file(task.name));
  OpenFile& target = *found;
  // Written out slice by slice, the final sync has little left to do and urgent work can go in
  // between.
  const uint64_t end = target.dirty_to;
  for (uint64_t from = target.dirty_from; end - from > write_out_slice_bytes;
       from += write_out_slice_bytes) {
    const int error = calls_.write_out(target.fd, from, write_out_slice_bytes);
    if (error < 0 && !no_such_call(error)) {
      // The kernel reports an error once: the sync to come would not hear of it.
      target.failed = true;
      break;
    }
    if (!breathe()) return fail(Fault::io, "the node is stopping");
  }
  return sync(target);
}

Result<void> FileStore::read(DiskTask& task) {
  COTERIE_TRY(found, file(task.name, task.reads_back));
  COTERIE_ASSERT(task.buffer.size() == task.size_bytes);
  found->set_direct(false);
  if (task.reads_back && task.offset == 0) {
    // Its descriptor would still read it.
    if (!calls_.exists_at(directory_, task.name)) return fail(Fault::not_found, "it was removed");
    calls_.drop_cache(found->fd);
  }
  while (task.read_bytes < task.size_bytes) {
    const ssize_t got =
        calls_.read_at(found->fd, task.place + task.read_bytes, task.size_bytes - task.read_bytes,
                       task.offset + task.read_bytes);
    if (got < 0)
      return std::unexpected(failure(static_cast<int>(-got), "read", task.name, task.reads_back));
    if (got == 0) return fail(Fault::invalid, fmt::format("read beyond the end of {}", task.name));
    task.read_bytes += static_cast<size_t>(got);
  }
  return {};
}

Result<void> FileStore::rename(const DiskTask& task) {
  COTERIE_ASSERT(name_allowed(task.name) && name_allowed(task.to));
  forget(task.name);
  forget(task.to);
  const int error = calls_.rename_at(directory_, task.name, task.to);
  if (error == -ENOENT) return std::unexpected(no_file(task.name));
  if (error < 0) return std::unexpected(failure(-error, "rename", task.name));
  return sync_directory();
}

Result<void> FileStore::remove(const DiskTask& task, const Breathe& breathe) {
  COTERIE_ASSERT(name_allowed(task.name));
  OpenFilePtr kept_open = file(task.name).value_or(nullptr);
  forget(task.name);
  const int error = calls_.remove_at(directory_, task.name);
  if (error == -ENOENT) return std::unexpected(no_file(task.name));
  if (error < 0) return std::unexpected(failure(-error, "remove", task.name));
  COTERIE_CHECK(sync_directory());  // or it could come back, shorter than it was
  if (kept_open == nullptr) return {};
  if (kept_open->size_bytes < closed_apart_bytes) {
    free_blocks(*kept_open, breathe);
    return {};
  }
  const auto last = std::make_shared<OpenFilePtr>(std::move(kept_open));
  try {
    std::jthread closer([this, last](const std::stop_token& stop) {
      free_blocks(*std::exchange(*last, nullptr), [&] { return !stop.stop_requested(); });
    });
    const std::lock_guard guard(mutex_);
    closer_.swap(closer);  // the one before is stopped and joined without the lock
  } catch (const std::system_error&) {
    free_blocks(**last, breathe);  // the system refuses a thread, as when memory is short
  }
  return {};
}

// Its last close frees what is left. A link or a copy that somebody is making must stay whole.
void FileStore::free_blocks(OpenFile& removed, const Breathe& breathe) {
  if (removed.size_bytes <= free_slice_bytes || !calls_.is_last_reference(removed.fd)) return;
  while (removed.size_bytes > free_slice_bytes && breathe()) {
    removed.size_bytes -= free_slice_bytes;
    if (calls_.truncate(removed.fd, removed.size_bytes) < 0) return;
  }
}

Result<void> FileStore::sync_directory() {
  const int error = calls_.sync_all(directory_);
  if (error == 0 || os::has_no_directory_sync(-error)) return {};
  return fail(Fault::io,
              fmt::format("cannot sync the directory {}: {} (on {})", settings_.directory,
                          std::strerror(-error), describe_file_system(settings_.directory)));
}

}  // namespace coterie::world
