// The files of one data directory, and how each kind of task is carried out so that what is said to
// be durable is:
//   - a new file is filled and synced under a temporary name and then renamed, so it exists whole
//   or not at all;
//   - after creating, renaming and removing, the directory is synced;
//   - a write that finds no room leaves the file as long as it was;
//   - a sync that fails once fails for good: the kernel may have dropped the data and forgotten
//   that it did.
//
// Two threads may carry out tasks at the same time if no two touch the same file; list() and load()
// are for the start.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include "coterie/server/net/files/disk_task.h"
#include "coterie/server/net/files/file_calls.h"

namespace coterie::world {

class FileStore {
 public:
  // Called between the slices of long work, so that urgent work need not wait; false: give up, the
  // node ends.
  using Breathe = std::function<bool()>;

  struct Settings {
    std::string directory;
    bool write_and_sync_in_one = true;
    size_t open_files_max = 64;   // beyond: the one unused for longest is closed
    bool direct_io = false;       // see DiskLimits
    size_t random_files_max = 8;  // likewise
    bool batches_reads = false;   // likewise
  };

  // Makes the directory if need be and locks it for this process. Fault::refused: another process
  // has it. `calls` outlives the store.
  static Result<std::unique_ptr<FileStore>> open(Settings settings, FileCalls& calls);
  ~FileStore();
  FileStore(const FileStore&) = delete;
  FileStore& operator=(const FileStore&) = delete;

  // A line for the log if the file system cannot sync directories (file_system.h); otherwise empty.
  std::string durability_warning();

  std::optional<uint64_t> free_bytes() const;  // as Disk::free_bytes()
  Result<std::vector<FileInfo>> list();
  Result<Payload> load(const std::string& name);
  // Fault::invalid when the range does not lie within the file.
  Result<Payload> load_piece(const std::string& name, uint64_t offset, uint64_t size_bytes);

  // Writes to one file, in order, with one sync at the end if any of them asks for it.
  // REQUIRES: all are of kind write and have the same name.
  void write(std::span<DiskTask* const> group);
  // Any other task, or a single write.
  void carry_out(DiskTask& task, const Breathe& breathe);

  // A name the disk accepts: 1 to 200 of the bytes a file name may have, not beginning with a dot.
  static bool name_allowed(std::string_view name);

 private:
  friend class RandomAccess;
  struct OpenFile;
  using OpenFilePtr = std::shared_ptr<OpenFile>;

  FileStore(Settings settings, FileCalls& calls);
  int make_directory();  // 0, or the errno
  Result<void> lock();
  Result<std::vector<std::string>> names() const;  // of everything in the directory
  Result<void> remove_leftovers();
  Result<OpenFilePtr> file(const std::string& name, bool reads_back = false);
  void forget(const std::string& name);
  Result<void> create(const DiskTask& task, const Breathe& breathe);
  Result<void> fill(OpenFile& file, const DiskTask& task, const Breathe& breathe);
  Result<bool> write_direct(OpenFile& file, const DiskTask& task);
  Result<void> write_parts(OpenFile& file, const DiskTask& task, bool synced);
  Result<void> write_chunk(OpenFile& file, std::span<iovec> vector, uint64_t offset, bool synced);
  Result<void> sync(OpenFile& file);
  Result<void> sync_file(const DiskTask& task, const Breathe& breathe);
  Result<void> read(DiskTask& task);
  Result<void> rename(const DiskTask& task);
  Result<void> remove(const DiskTask& task, const Breathe& breathe);
  void free_blocks(OpenFile& removed, const Breathe& breathe);
  Result<void> sync_directory();
  Error no_file(std::string_view name) const;
  Error failure(int error, std::string_view what, std::string_view name,
                bool reads_back = false) const;

  Settings settings_;
  FileCalls& calls_;
  std::atomic<bool> write_synced_works_;
  std::atomic<bool> direct_works_ = false;
  int directory_ = -1;
  int lock_ = -1;
  std::mutex mutex_;  // guards files_ and use_count_; a file itself is used by one thread at a time
  std::map<std::string, OpenFilePtr> files_;
  uint64_t use_count_ = 0;
  std::jthread closer_;  // of a large file that was removed; guarded by the mutex
};

}  // namespace coterie::world
