// Finds and opens the files that a path stands for: an RDB file, an append-only file or a manifest
// (docs/formats/aof.md). They are only read.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/operate/import/import.h"
#include "coterie/operate/import/spool.h"

namespace coterie::importer {

struct SourceFile {
  // For an error that continues the sentence "The file ...".
  std::unexpected<Error> failure(const Error& error) const;

  std::string path;
  MappedFile content;           // without a torn end
  uint64_t snapshot_bytes = 0;  // it begins with so much in the RDB format, and commands follow
};

struct SourceFiles {
  std::vector<SourceFile> files;  // at least one, in order. Only the first can have a snapshot
  bool is_append_only = false;
  uint64_t torn_bytes = 0;
};

// Checks the form of all commands, but not the values of the snapshot. Tells Options::say of a
// torn end. Errors name the file.
Result<SourceFiles> open_source_files(const std::string& path, const Options& options);

}  // namespace coterie::importer
