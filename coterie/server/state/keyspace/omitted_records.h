// Lets a tool replay a log on only some keys of a snapshot, in less memory. The keyspace goes on counting the
// memory of the omitted records, so limits and quotas decide as they did in the cluster. It reports each question
// whose answer might have been another with those records. The replay is exact as long as there is none.
#pragma once

#include <cstdint>
#include <string_view>

namespace coterie::state {

class Record;
struct StateData;

class OmittedRecords {
 public:
  // A SnapshotLoader asks this for each record that it has added to `state`.
  virtual bool omits(const StateData& state, uint8_t db, const Record& record) = 0;
  virtual void misses(uint8_t db, std::string_view key) = 0;  // a key was looked for in vain
  virtual void uses_all(uint8_t db) = 0;  // its keys were counted, listed, flushed or moved

 protected:
  ~OmittedRecords() = default;
};

}  // namespace coterie::state
