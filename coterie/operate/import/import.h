// Copies the data of Redis or Valkey into a cluster, from its files or from a running server
// (docs/operate/migration.md). Nothing is written until all of the copy has been read and examined. An import
// that was interrupted is resumed by running it again.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/text/losses.h"
#include "coterie/base/time.h"
#include "coterie/client/redis_url.h"

namespace coterie::importer {

struct Options {
  enum class Existing : uint8_t { refuse, replace, merge };  // what becomes of the target's keys
  enum class Compare : uint8_t { at_end, early, never };     // early: before following, not after

  std::vector<client::RedisUrl> target;  // some of its nodes
  Existing existing = Existing::refuse;
  Compare compare = Compare::at_end;
  bool force = false;               // go on in spite of obstacles and failed commands
  bool accepts_torn_end = false;    // of the last append-only file; `force` does too
  bool accepts_clients = false;     // of a target that cannot keep them out; `force` does too
  bool dry_run = false;             // stop before the first write
  Duration patience = seconds(60);  // with a source or a target that does not answer
  std::string renamed_commands;     // of the source: see server/state/data/renamed_commands.h
  std::string spool_directory = "/var/tmp";

  // For a running server.
  bool scan = false;                               // do not try PSYNC
  bool copy_settings = false, copy_users = false;  // otherwise their differences are only named
  const std::atomic<bool>* switch_over = nullptr;  // follow until it is set. nullptr: do not follow

  // Both take one line. `progress` is called often, and need not ask for its text.
  std::function<void(const std::string&)> say = [](const std::string&) {};
  std::function<void(const std::function<std::string()>&)> progress = [](const auto&) {};
};

struct Comparison {
  uint64_t keys = 0;
  Findings differences;
  Finding copied_again;  // keys that differed at first, and are equal now
};

// A setting or a user in which the two sides differ.
struct Mismatch {
  std::string line() const { return name.empty() ? text : name + ": " + text; }

  std::string name;  // empty: none could be compared
  std::string text;  // how it differs, and what was done or can be done
  bool copied = false;
  bool has_failed = false;  // it was to be copied
};

struct Report {
  std::string method;              // "file" (RDB), "aof", "psync" or "scan"
  std::vector<std::string> files;  // that were read, in order
  uint64_t torn_bytes = 0;         // left out at the end of the last of them
  bool resumed = false;
  uint64_t full_copies = 0;
  // Of the last full copy.
  uint64_t keys = 0, libraries = 0;
  uint64_t expired = 0;          // keys of a file that had expired, and were skipped
  uint64_t estimated_bytes = 0;  // as the memory limit counts them
  uint64_t storable_bytes = 0;   // the part of that which tiering keeps on the disk
  Findings left_out;
  // Of the replication stream, or of append-only files.
  uint64_t commands = 0;
  uint64_t commands_left_out = 0;  // for databases above 15
  uint64_t failed_commands = 0;    // with `force`

  std::vector<std::string> refusals;  // why it has not begun, each with what to do. Empty: it has
  // What has not arrived, if that keeps the import from ending. It can be resumed.
  std::string unfinished;
  std::vector<std::string> notes;
  std::vector<Mismatch> settings, users;
  std::optional<Comparison> comparison;
};

// Refusals and differences are in the report. After an error the import can be run again.
Result<Report> import_file(const std::string& path, const Options& options);  // see source_files.h
Result<Report> import_server(const client::RedisUrl& source, const Options& options);

}  // namespace coterie::importer
