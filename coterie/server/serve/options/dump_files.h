// Where a stand-in's dumps go (cli/stand_in/saved_files.h). Any thread may call it, but one at a time.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "coterie/base/result.h"

namespace coterie::server {

class DumpFiles {
 public:
  virtual ~DumpFiles() = default;

  virtual Result<void> append(std::string_view bytes) = 0;
  // What was appended replaces the last dump, durably.
  virtual Result<void> commit() = 0;
  // Ends each dump, whatever has become of it.
  virtual void close() = 0;
  // The node is stopping, and the last dump has all its writes.
  virtual void note_complete() = 0;
};

struct DumpOptions {
  // A node that has neither is no stand-in, or a temporary one.
  std::shared_ptr<DumpFiles> files;
  std::string refusal;        // not empty: why it writes no dump
  bool appends = false;       // `appendonly yes`: without save points, Redis' default ones hold
  bool lacks_writes = false;  // the dump is older than the node's data at its start
};

inline constexpr std::string_view default_save_points = "3600 1 300 100 60 10000";

}  // namespace coterie::server
