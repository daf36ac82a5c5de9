// Reads a data directory and decides what of it is valid. Everything here takes bytes: the Log
// gives it the files of its disk, the fuzzers what they like.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/payload.h"
#include "coterie/base/result.h"
#include "coterie/server/log/assemble_log.h"
#include "coterie/server/log/log.h"
#include "coterie/server/log/state_format.h"
#include "coterie/server/world/world.h"

namespace coterie::store {

inline constexpr std::string_view identity_file = "identity";
inline constexpr std::string_view identity_file_new = "identity.tmp";
inline constexpr std::string_view state_file = "state";
inline constexpr std::string_view state_file_new = "state.tmp";
// While a running log replaces a damaged file. The names above may be removed at any time by then.
inline constexpr std::string_view identity_file_repaired = "identity.new";
inline constexpr std::string_view state_file_repaired = "state.new";

// A name that the log gives to its files, finished or not. Other files are left alone.
bool is_log_file(std::string_view name);

struct RecoveredDirectory {
  Recovery recovery;
  StateRecord state;  // as on the disk, and what recovery has found; when there is an identity
  unsigned state_spare_slot = 0;
  AssembledLog log;                    // its outline has gone to `recovery`
  uint32_t sequence_max = 0;           // of all segments that are there or were
  std::vector<std::string> all_files;  // of the log
  std::vector<std::string> useless;    // temporary files, bad snapshots, and those that are older
  std::vector<std::string> older_snapshots;  // than the one that was loaded
  std::vector<std::string> leftovers;        // see Log::leftovers()
  Index snapshot_missing;                    // of the newest snapshot that cannot be used; 0: none
};

// A piece of a file that was listed.
using FileLoader = std::function<Result<Payload>(std::string_view name, uint64_t offset_bytes,
                                                 uint64_t size_bytes)>;

// Fault::invalid: another format, another replica's file, or a master key that is not in `keys`.
// Fault::io: identity or state cannot be read, or an entry that was good a moment ago.
// The message says what to do. Otherwise something is
// recovered, if only that nothing can be.
// `taker` may be null: see Log::open().
Result<RecoveredDirectory> recover_directory(const std::vector<world::FileInfo>& files,
                                             const FileLoader& load, SnapshotTaker* taker = nullptr,
                                             const Keyring* keys = nullptr,
                                             const LogLoading& loading = {});

// Reads only the headers of segments and snapshots. Fault::invalid: one of them is intact and names
// a master key that is not in `keys`. All other faults are left to recover_directory().
Result<void> check_master_keys(const std::vector<world::FileInfo>& files, const FileLoader& load,
                               const Keyring* keys);

}  // namespace coterie::store
