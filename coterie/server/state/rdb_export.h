// Writes a frozen copy of the keys and libraries as an RDB file for a target, a piece at a time
// (docs/formats/rdb.md). The version and the manifest stand first, and both can depend on any key. So the
// keys are walked twice: to survey them, and to write them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/rdb/manifest.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

namespace rdb {
class LinkedVectors;
}

// The keys of a file. In a sharded cluster, those of the groups follow each other.
class RdbKeys {
 public:
  RdbKeys(const StateData& state, rdb::Target target);  // costs references, not data

  // Both do about as much work as writing `bytes` takes.
  void survey(size_t bytes);       // REQUIRES: !version()
  std::string next(size_t bytes);  // empty only at the end. REQUIRES: version()
  void want_values(size_t bytes, WantedValues& wanted) const;  // for the next of these calls
  std::optional<uint16_t> version() const;
  const rdb::Manifest& manifest() const { return manifest_; }  // REQUIRES: version()
  bool complete() const { return stage_ == Stage::complete; }
  // Not empty: the survey has met a key whose value is lost, and never ends. The text names it.
  const std::string& lost_key() const { return lost_key_; }

 private:
  enum class Stage : uint8_t { survey, keys, complete };

  // False: all keys have been visited.
  bool walk(size_t bytes);
  void take(const Record& record);
  void survey_record(const Record& record);
  void write_record(const Record& record);
  void begin_value(const Value& value);
  void continue_value();

  Keyspace keyspace_;
  bool has_lost_values_;
  std::string lost_key_;
  int64_t now_ms_;
  rdb::Target target_;
  rdb::Manifest manifest_;
  Stage stage_ = Stage::survey;
  uint16_t version_;
  uint8_t db_ = 0;
  uint16_t slot_ = 0;
  uint64_t rank_ = 0;
  int selected_db_ = -1;
  std::optional<Dump> value_;  // the one that is partly written
  uint64_t step_ = 1;          // so many of its elements at a time
  uint64_t work_ = 0;          // of this call, in bytes
  rdb::Writer out_;
  std::shared_ptr<rdb::LinkedVectors> vectors_;  // in place of `value_`
};

// What stands around the keys.
class RdbFile {
 public:
  RdbFile(const StateData& state, int64_t now_ms, rdb::Target target);  // the control group's state

  void expect(uint16_t version,
              const rdb::Manifest& keys);  // those of each RdbKeys, before begin()
  // Each returns the next piece of the file.
  std::string begin();
  std::string add(std::string keys, bool is_last);  // REQUIRES: has_begun()
  bool has_begun() const { return has_begun_; }

 private:
  rdb::Target target_;
  rdb::Manifest manifest_;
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
  RdbExport(const StateData& state, bool with_keys, rdb::Target target = {});

  // The next piece, which is empty only during the survey. REQUIRES: !complete()
  std::string next(size_t bytes);
  bool complete() const { return keys_.complete(); }
  const RdbKeys& keys() const { return keys_; }

 private:
  RdbKeys keys_;
  RdbFile file_;
};

}  // namespace coterie::state
