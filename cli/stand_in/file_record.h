// The file FOLDER.loaded says which of Redis' files belong to the data in a stand-in's folder. By it a start
// tells a dump that was put back from one that the node has loaded or written itself.
// docs/formats/stand-in.md has its format, and docs/operate/stand-in.md the rules.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <vector>

#include "cli/stand_in/redis_data.h"
#include "coterie/base/result.h"

namespace coterie::cli {

struct FileRecord {
  std::vector<FileStamp> found;    // Redis' files that the node has loaded or started beside
  std::vector<FileStamp> written;  // by the node
  bool is_complete = false;        // the node has stopped alone, and its last dump has every write
  uint64_t folder_inode = 0;       // another one: the folder and the files were copied together

  bool has_written(const FileStamp& stamp) const;  // a file with this content

  static std::optional<FileRecord> read(const std::filesystem::path& folder);
  Result<void> write(const std::filesystem::path& folder) const;
};

// Whether a start is to load data.source(). If the folder exists, the load then replaces it.
// Fault::corrupt: loading would lose writes, and going on would ignore what the operator has done.
// `shares_dir`: the files are another stand-in's.
Result<bool> is_load_due(const RedisData& data, const std::filesystem::path& folder,
                         bool shares_dir);

// The record of a node that is about to take writes. It is stored, or if the disk is full the old one
// is removed.
FileRecord record_start(const RedisData& data, const std::filesystem::path& folder);

}  // namespace coterie::cli
