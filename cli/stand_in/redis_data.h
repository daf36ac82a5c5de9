// Redis' data files in the current folder, and what tells one version of them from another.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "cli/stand_in/translation.h"

namespace coterie::cli {

// Of an RDB file, a single append-only file, or all files that a manifest lists.
struct FileStamp {
  uint64_t content = 0;  // a digest of the sizes and of both ends, which have a time and a checksum
  int64_t modified = 0;  // in seconds, because archives keep no more

  bool operator==(const FileStamp&) const = default;
};

FileStamp stamp_of_open_file(int descriptor);

struct RedisData {
  explicit RedisData(const Translation& translation);

  // The manifest, or else the single append-only file of Redis 6. Empty: there is neither.
  std::filesystem::path append_only() const;
  // The file that Redis would load. Empty: there is none.
  std::filesystem::path source() const;
  // Both the dump and append_only(), as far as they are there.
  std::vector<std::filesystem::path> all() const;
  FileStamp stamp_of(const std::filesystem::path& file) const;
  uintmax_t size_of(const std::filesystem::path& file) const;
  // Those that a manifest lists, or else the file itself.
  std::vector<std::filesystem::path> parts_of(const std::filesystem::path& file) const;

  // All are absolute.
  std::filesystem::path dump, single_file, manifest;
  bool appends;
};

}  // namespace coterie::cli
