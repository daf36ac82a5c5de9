// Writes a frozen copy of the keys and libraries as an RDB file, a piece at a time
// (docs/formats/rdb.md). A server opens only files up to its own version, and the version stands
// first. So the keys are walked twice: to find the oldest version that holds them, and to write them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

// The keys of a file. In a sharded cluster, those of the groups follow each other.
class RdbKeys {
 public:
  RdbKeys(Keyspace keyspace, int64_t now_ms);  // costs references, not data

  // Both do about as much work as writing `bytes` takes.
  void seek_version(size_t bytes);  // REQUIRES: !version()
  std::string next(size_t bytes);   // empty only at the end. REQUIRES: version()
  void want_values(size_t bytes, WantedValues& wanted) const;  // for the next of these calls
  std::optional<uint16_t> version() const;
  bool complete() const { return stage_ == Stage::complete; }

 private:
  enum class Stage : uint8_t { version, keys, complete };

  // False: all keys have been visited.
  bool walk(size_t bytes);
  void take(const Record& record);
  void continue_value();

  Keyspace keyspace_;
  int64_t now_ms_;
  Stage stage_ = Stage::version;
  uint16_t version_;
  uint8_t db_ = 0;
  uint16_t slot_ = 0;
  uint64_t rank_ = 0;
  int selected_db_ = -1;
  std::optional<Dump> value_;  // the one that is partly written
  uint64_t step_ = 1;          // so many of its elements at a time
  uint64_t work_ = 0;          // of this call, in bytes
  rdb::Writer out_;
};

// What stands around the keys.
class RdbFile {
 public:
  RdbFile(Libraries libraries, int64_t now_ms);

  void need_version(uint16_t version) { version_ = std::max(version_, version); }
  // Each returns the next piece of the file.
  std::string begin();
  std::string add(std::string keys, bool is_last);  // REQUIRES: has_begun()
  bool has_begun() const { return has_begun_; }

 private:
  Libraries libraries_;
  int64_t now_ms_;
  uint16_t version_;
  bool has_begun_ = false;
  uint64_t checksum_ = 0;
};

// The whole file of one state.
class RdbExport {
 public:
  // Without `with_keys` the file has only the libraries.
  RdbExport(const StateData& state, bool with_keys)
      : keys_(with_keys ? state.keyspace : Keyspace(), state.now_ms),
        file_(state.libraries, state.now_ms) {}

  // The next piece, which is empty only while the version is being found. REQUIRES: !complete()
  std::string next(size_t bytes);
  bool complete() const { return keys_.complete(); }
  const RdbKeys& keys() const { return keys_; }

 private:
  RdbKeys keys_;
  RdbFile file_;
};

}  // namespace coterie::state
