// Reads entries back from the places where they were written, and checks them as recovery does.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/base/result.h"
#include "coterie/server/log/assemble_log.h"
#include "coterie/server/log/recovery.h"

namespace coterie::store {

// One read of one file. It stays valid whatever happens to the log.
class EntryReader {
 public:
  // For the entries of `run` from `first` on. REQUIRES: its segment is in `live`
  EntryReader(const EntryRun& run, Index first, const std::vector<LiveSegment>& live,
              const ReplicaId& replica);

  std::string file() const { return segment_name(run_.sequence); }
  uint64_t offset() const { return run_.offset; }
  uint64_t size_bytes() const { return run_.end - run_.offset; }

  // Takes what the disk has answered. Returns the entries before the first bad record, or Fault::io
  // if there is none.
  Result<std::vector<Entry>> entries_in(const Result<Payload>& piece) const;

 private:
  Result<Entry> entry_at(const Payload& piece, uint64_t& offset) const;

  EntryRun run_;
  Index first_;
  uint32_t seed_;
  DataKey key_;
};

// All entries of a log that was just recovered, from `first` on.
Result<std::vector<Entry>> load_entries(const AssembledLog& log, Index first,
                                        const ReplicaId& replica, const FileLoader& load);

}  // namespace coterie::store
