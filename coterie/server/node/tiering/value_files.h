// The value files of a replica (log/value_format.h). Records are appended to the newest one, and can be read
// at once. They become durable in the background. A file gets its index only when its records are durable,
// and no later process adds records to it. Before each sync it is padded to a whole physical sector.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "coterie/server/log/value_format.h"
#include "coterie/server/node/tiering/tiering_options.h"

namespace coterie::node {

struct ValueFile {
  store::ValueFormat format;
  uint32_t size = 0;  // without what is still in the buffer
  uint32_t synced_size = 0;
  uint32_t index_offset = 0;                    // 0: it has no index yet
  std::vector<store::IndexEntry> entries = {};  // until it has
  uint64_t live_bytes = 0;
  std::optional<uint64_t> record_bytes = {};  // live or not; none: there may be unknown ones
  uint64_t needed_until =
      0;  // the copies of its values are durable when ValueFiles::durable() is here
  bool is_damaged = false;
  bool is_outdated = false;  // it holds deleted values that are to be erased
  bool is_being_removed = false;

  std::string name() const { return store::value_file_name(format.number); }
};

class ValueFiles {
 public:
  // `io` outlives it.
  ValueFiles(const TieringIo& io, uint32_t file_bytes) : io_(io), file_bytes_(file_bytes) {}

  // Reads their headers. Errors tell the user what to do.
  Result<void> open(std::span<const world::FileInfo> directory);
  // From its index, or else from all its records that are whole. Waits for the disk.
  std::vector<store::IndexEntry> entries_of(ValueFile& file);

  // Whether later records may be compressed, which older versions cannot read.
  void set_compression(bool compresses) { compresses_ = compresses; }
  // None: the disk has less room than that, or has failed.
  std::optional<state::FilePlace> append(const state::ValueName& name, std::string_view content,
                                         uint64_t free_bytes_least);
  bool is_open(const ValueFile& file) const { return open_ == &file; }
  // An earlier process has left its last sector partly filled, where an index would endanger records.
  bool cannot_get_index(const ValueFile& file) const;
  void close_file();  // the next record begins another, unless the disk is full

  // Begins to make all records durable, unless that is under way. False: the disk is full.
  bool sync();
  uint64_t appended() const { return appended_; }  // bytes since the start
  uint64_t durable() const { return durable_; }    // of those
  bool is_behind() const;                          // who can wait should append nothing now

  // Any range of whole records. `done` may be called at once.
  void read(const state::FilePlace& range, const world::Disk::ReadDone& done);
  Result<Payload> read_now(const state::FilePlace& range);
  // None: `record` is not what was written there under that name.
  std::optional<Payload> content_of(const Result<Payload>& record, const state::FilePlace& place,
                                    const state::ValueName& name) const;

  void outdate_those_with_unused_records();  // FileCare then empties and removes them
  bool has_outdated() const;
  void remove(ValueFile& file);
  std::map<uint32_t, ValueFile>& all() { return files_; }
  const std::map<uint32_t, ValueFile>& all() const { return files_; }

 private:
  bool is_in_buffer(const state::FilePlace& range) const;
  std::string_view compressed(std::string_view content, std::string& room);
  bool write(ValueFile& file, std::string_view bytes);
  bool flush();
  bool flush_whole_sectors();
  void on_synced(uint32_t number, uint32_t size);
  void scan(ValueFile& file);

  const TieringIo& io_;
  const uint32_t file_bytes_;
  std::map<uint32_t, ValueFile> files_;
  uint32_t last_number_ = 0;
  ValueFile* open_ = nullptr;
  PayloadBuilder buffer_;  // the end of that file
  bool is_full_ = false;   // the disk has refused it
  uint64_t appended_ = 0, durable_ = 0;
  bool compresses_ = false;
  unsigned vain_tries_ = 0, skipped_tries_ = 0;  // of compressing; both in a row
  size_t syncs_ = 0;                             // under way
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie::node
