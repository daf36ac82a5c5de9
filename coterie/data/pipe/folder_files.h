// The files of a folder sink: its manifest, and its two series of parts. See folder_sink.h.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/os/descriptor.h"

namespace coterie::pipe {

// Calls to the file system. Their errors name the file; a full disk is Fault::no_space.
class FolderDisk {
 public:
  using Path = std::filesystem::path;

  explicit FolderDisk(std::function<Result<void>()> before_change)
      : before_change_(std::move(before_change)) {}

  Result<void> make_folder(const Path& path) const;  // durably, with its parents
  Result<os::Descriptor> create(const Path& path) const;
  Result<void> write(const os::Descriptor& file, const Path& path, std::string_view bytes) const;
  Result<void> sync(const os::Descriptor& file, const Path& path) const;
  Result<void> sync_folder(const Path& path) const;
  Result<void> rename(const Path& from,
                      const Path& to) const;    // Fault::not_found: `from` is missing
  Result<void> remove(const Path& path) const;  // with all that is in it, if it exists

  // Passes the file on in pieces. Fault::not_found: it is missing.
  static Result<void> read(const Path& path,
                           const std::function<Result<void>(std::string_view)>& take);
  // Of a folder that may be missing. `take` may remove the entry.
  static Result<void> list(const Path& path, const std::function<Result<void>(const Path&)>& take);
  // Held until the descriptor is closed. Fault::timed_out: another process has held it for long.
  static Result<os::Descriptor> lock(const Path& path, const std::stop_token& stop);

 private:
  Result<void> may_change() const { return before_change_ ? before_change_() : Result<void>(); }

  std::function<Result<void>()> before_change_;
};

// Parts are numbered from 1.
struct Series {
  uint64_t first = 1;       // earlier ones are to be removed
  uint64_t last = 0;        // below `first`: there is none
  uint64_t last_bytes = 0;  // 0: the next record begins a new part
  uint64_t pending = 1;     // from this one on, they may still have their hidden names
};

struct Manifest {
  std::string format = {};
  std::vector<std::string> columns = {};
  bool columns_are_chosen = false;  // by the user, so a record may have other members too
  Series data = {}, rejected = {};
  std::string transaction = {};  // begins the hidden names
  std::string checkpoint = {};
};

std::string encode_manifest(const Manifest& manifest);
// Fault::corrupt.
Result<Manifest> decode_manifest(std::string_view text);

// Where the parts of a series are.
struct PartNames {
  std::filesystem::path folder;
  std::filesystem::path hidden_prefix;  // followed by the name of the part
  std::string extension;

  std::filesystem::path visible(uint64_t number) const;
  std::filesystem::path hidden(uint64_t number) const;
};

// Appends to a series within one transaction, under hidden names.
class SeriesWriter {
 public:
  SeriesWriter(const FolderDisk& disk, PartNames names, Series committed, uint64_t part_bytes);

  // `header` begins each part.
  Result<void> append(std::string_view header, std::string_view line);
  // The next record begins a new series.
  void forget();
  // Syncs the parts. Returns the series for the manifest.
  Result<Series> finish();

 private:
  Result<void> open_part(std::string_view header);
  Result<void> write_buffer();
  Result<void> close_part();

  const FolderDisk& disk_;
  PartNames names_;
  Series series_;
  uint64_t part_bytes_;
  os::Descriptor file_;
  std::string buffer_;
};

}  // namespace coterie::pipe
