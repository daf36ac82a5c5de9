// See random_access.h.
#include "coterie/server/net/files/random_access.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <optional>
#include <utility>

#include <fcntl.h>

#include "coterie/server/net/files/open_file.h"
#include "coterie/server/net/loop/signal_events.h"

namespace coterie::world {

namespace {
constexpr size_t random_threads_max = 16, batching_threads_max = 8;

uint64_t whole_sectors(uint64_t bytes) {
  return (bytes + direct_sector_bytes - 1) / direct_sector_bytes * direct_sector_bytes;
}
}  // namespace

// Only the loop's thread makes and destroys one.
struct RandomAccess::Request {
  std::string name;
  Disk::Done on_synced = {};  // empty: it is a read
  Disk::ReadDone on_read = {};
  uint64_t synced_size = 0;
  uint64_t first = 0;            // the offset of the first sector
  std::span<char> sectors = {};  // in the allocation of `bytes`
  Payload bytes = {};
  Result<void> result = {};
  size_t got = 0;  // of the sectors

  bool is_short_read() const { return !on_synced && sectors.size() <= 64u << 10; }
};

RandomAccess::RandomAccess(FileStore& store, std::function<void()> on_done)
    : store_(store), on_done_(std::move(on_done)) {}

RandomAccess::~RandomAccess() {
  {
    const std::lock_guard guard(mutex_);
    ending_ = true;
  }
  wake_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

Result<void> RandomAccess::write_now(const std::string& name, uint64_t offset,
                                     std::string_view bytes) {
  // No other thread changes `writers_`.
  if (!writers_.contains(name)) {
    const int fd = store_.calls_.open_at(store_.directory_, name, O_RDWR | O_CREAT);
    if (fd < 0) return std::unexpected(store_.failure(-fd, "create", name));
    const std::lock_guard guard(mutex_);
    if (writers_.size() >= store_.settings_.open_files_max / 2) writers_.erase(writers_.begin());
    writers_[name] = std::make_shared<FileStore::OpenFile>(store_.calls_, fd, name);
  }
  iovec part{const_cast<char*>(bytes.data()), bytes.size()};
  return store_.write_chunk(*writers_.at(name), {&part, bytes.empty() ? 0u : 1u}, offset, false);
}

auto RandomAccess::reader_of(const std::string& name) -> Result<File> {
  File replaced;  // it is closed without the lock
  const std::lock_guard guard(mutex_);
  // A direct read would have to wait until the range is written out.
  if (const auto writer = writers_.find(name); writer != writers_.end()) return writer->second;
  auto found = readers_.lower_bound(name);
  if (found != readers_.end() && found->first == name) return found->second;
  if (readers_.size() >= store_.settings_.random_files_max) {
    if (found == readers_.end()) found = readers_.begin();
    replaced = std::move(found->second);
    readers_.erase(found);
  }
  const int fd = store_.calls_.open_at(store_.directory_, name,
                                       O_RDONLY | (store_.direct_works_ ? O_DIRECT : 0));
  if (fd < 0) return std::unexpected(store_.failure(-fd, "open", name));
  return readers_[name] = std::make_shared<FileStore::OpenFile>(store_.calls_, fd, name);
}

void RandomAccess::close(const std::string& name) {
  const std::lock_guard guard(mutex_);
  writers_.erase(name);
  readers_.erase(name);
}

void RandomAccess::prepare_read(Request& request, uint64_t offset, uint64_t size_bytes) {
  const uint64_t lead = offset % direct_sector_bytes, length = whole_sectors(lead + size_bytes);
  PayloadBuilder buffer(length + direct_sector_bytes);
  buffer.extend(length + direct_sector_bytes);
  const Payload whole = buffer.take();
  const auto address = reinterpret_cast<uintptr_t>(whole.data());
  const uint64_t padding = whole_sectors(address) - address;
  request.first = offset - lead;
  request.sectors = {const_cast<char*>(whole.data()) + padding, length};
  request.bytes = whole.slice(padding + lead, size_bytes);
}

Result<void> RandomAccess::carry_out(Request& request) {
  if (!request.on_synced && request.got == request.sectors.size()) return {};
  COTERIE_TRY(file, reader_of(request.name));
  if (request.on_synced) {
    if (const int error = store_.calls_.sync_data(file->fd); error < 0)
      return fail(Fault::io, store_.failure(-error, "sync", request.name).message);
    if (store_.direct_works_) store_.calls_.drop_cache(file->fd);
    return store_.sync_directory();
  }
  const char* end = request.bytes.data() + request.bytes.size();
  for (size_t& got = request.got; !request.bytes.empty() && request.sectors.data() + got < end;) {
    const ssize_t count = store_.calls_.read_at(file->fd, request.sectors.data() + got,
                                                request.sectors.size() - got, request.first + got);
    if (count < 0)
      return std::unexpected(store_.failure(static_cast<int>(-count), "read", request.name));
    if (count == 0) return fail(Fault::invalid, "read beyond the end of " + request.name);
    got += static_cast<size_t>(count);
  }
  return {};
}

Result<Payload> RandomAccess::read_now(const std::string& name, uint64_t offset,
                                       uint64_t size_bytes) {
  Request request{name};
  prepare_read(request, offset, size_bytes);
  COTERIE_CHECK(carry_out(request));
  return request.bytes;
}

void RandomAccess::read(const std::string& name, uint64_t offset, uint64_t size_bytes,
                        Disk::ReadDone done) {
  ++under_way_;
  submitted_.push_back(std::make_unique<Request>(Request{name, {}, std::move(done)}));
  prepare_read(*submitted_.back(), offset, size_bytes);
}

void RandomAccess::sync(const std::string& name, Disk::Done done) {
  ++under_way_;
  const auto writer = writers_.find(name);
  submitted_.push_back(std::make_unique<Request>(Request{
      name, std::move(done), {}, writer == writers_.end() ? 0 : writer->second->size_bytes}));
}

void RandomAccess::work() {
  if (submitted_.empty()) return;
  while (threads_.size() <
         std::min(under_way_, batches_ ? batching_threads_max : random_threads_max)) {
    Result<std::thread> thread = start_thread_without_signals([this] { run(); });
    if (!thread) break;
    threads_.push_back(*std::move(thread));
  }
  Requests requests = std::exchange(submitted_, {});
  if (threads_.empty()) {  // the system refuses them
    for (const auto& request : requests) request->result = carry_out(*request);
    std::ranges::move(requests, std::back_inserter(done_));
    return on_done_();
  }
  {
    const std::lock_guard guard(mutex_);
    std::ranges::move(requests, std::back_inserter(queue_));
  }
  wake_.notify_one();  // it wakes the next
}

void RandomAccess::read_together(ReadBatch& batch, const Requests& requests) {
  std::array<File, ReadBatch::reads_max> files;
  std::array<ReadBatch::Read, ReadBatch::reads_max> reads;
  for (size_t i = 0; i < requests.size(); ++i) {
    files[i] = reader_of(requests[i]->name).value_or(nullptr);
    reads[i] = {files[i] != nullptr ? files[i]->fd : -1, requests[i]->sectors, requests[i]->first};
  }
  batch.run(std::span(reads).first(requests.size()));
  for (size_t i = 0; i < requests.size(); ++i) requests[i]->got = reads[i].got;
}

void RandomAccess::run() {
  std::optional<ReadBatch> batch;
  if (store_.settings_.batches_reads) batches_ = batch.emplace().works();
  Requests taken;
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return ending_ || !queue_.empty(); });
    if (ending_) return;
    const size_t most =
        batch && batch->works() && queue_.front()->is_short_read() ? ReadBatch::reads_max : 1;
    do {
      taken.push_back(std::move(queue_.front()));
      queue_.pop_front();
    } while (taken.size() < most && !queue_.empty() && queue_.front()->is_short_read());
    const bool has_more = !queue_.empty();
    lock.unlock();
    if (has_more) wake_.notify_one();
    if (taken.size() > 1) read_together(*batch, taken);
    for (const auto& request : taken) request->result = carry_out(*request);
    lock.lock();
    const bool is_first = done_.empty();
    std::ranges::move(taken, std::back_inserter(done_));
    taken.clear();
    if (!is_first) continue;
    lock.unlock();
    on_done_();
    lock.lock();
  }
}

void RandomAccess::deliver(const std::function<bool()>& stopped) {
  if (idle()) return;
  std::unique_lock lock(mutex_);
  if (done_.empty()) return;
  const Requests requests = std::exchange(done_, {});
  for (const auto& request : requests) {
    const auto writer = request->on_synced ? writers_.find(request->name) : writers_.end();
    if (writer != writers_.end() && writer->second->size_bytes == request->synced_size)
      writers_.erase(writer);
  }
  lock.unlock();
  under_way_ -= requests.size();
  for (const auto& request : requests) {
    if (stopped()) return;
    if (request->on_synced) {
      request->on_synced(request->result);
    } else {
      request->on_read(request->result ? Result<Payload>(request->bytes)
                                       : std::unexpected(request->result.error()));
    }
  }
}

}  // namespace coterie::world
