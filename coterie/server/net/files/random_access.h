// The part of a disk for files that are read at random (world::Disk::read_now and the following). It has its
// own descriptors and threads, so that many reads are under way at once, and none waits for the log. The
// threads begin with the first request. Reads pass the page cache by if the log's writes do.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "coterie/server/net/files/file_store.h"
#include "coterie/server/net/files/read_batch.h"

namespace coterie::world {

class RandomAccess {
 public:
  // `on_done` is called by another thread when deliver() has something to do. `store` outlives this.
  RandomAccess(FileStore& store, std::function<void()> on_done);
  ~RandomAccess();

  Result<void> write_now(const std::string& name, uint64_t offset, std::string_view bytes);
  Result<Payload> read_now(const std::string& name, uint64_t offset, uint64_t size_bytes);
  void read(const std::string& name, uint64_t offset, uint64_t size_bytes, Disk::ReadDone done);
  void sync(const std::string& name, Disk::Done done);
  void close(const std::string& name);

  // For the loop.
  void work();  // hands the requests of this turn to the threads
  void deliver(const std::function<bool()>& stopped);
  bool idle() const { return under_way_ == 0; }

 private:
  using File = FileStore::OpenFilePtr;
  struct Request;
  using Requests = std::deque<std::unique_ptr<Request>>;

  static void prepare_read(Request& request, uint64_t offset, uint64_t size_bytes);
  Result<File> reader_of(const std::string& name);
  Result<void> carry_out(Request& request);
  void read_together(ReadBatch& batch, const Requests& requests);
  void run();

  FileStore& store_;
  const std::function<void()> on_done_;
  Requests submitted_;
  size_t under_way_ = 0;
  std::vector<std::thread> threads_;
  std::atomic<bool> batches_ = false;  // a thread takes several short reads at once
  std::mutex mutex_;                   // guards what follows
  std::condition_variable wake_;
  // A writer stays open until its file is synced, so that no error gets lost.
  std::map<std::string, File> writers_, readers_;
  Requests queue_, done_;
  bool ending_ = false;
};

}  // namespace coterie::world
