// A state whose collections are stored in blocks, beside one that has them in memory.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/keyspace/value_sweep.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state::blocks {

struct CountingStorage : ValueStorage {
  bool write(StoredValue& value, std::string_view content) override {
    if (!value.is_missing) return true;
    contents[value.name] = content;
    written_bytes += content.size();
    value.is_missing = false;
    return true;
  }
  bool try_load(StoredValue& value) override {
    if (++blocking_reads == failing_read) lost = value.name;
    return value.name != lost && read(value);
  }
  void load(StoredValue& value) override { ASSERT_TRUE(try_load(value)); }
  void fetch(StoredValue& value) override { ASSERT_TRUE(read(value)); }
  void forget(const StoredValue& value) override { contents.erase(value.name); }

  bool read(StoredValue& value) {
    read_bytes += contents.at(value.name).size();
    return value.table->fill(value, contents.at(value.name));
  }

  std::map<ValueName, std::string> contents;
  uint64_t blocking_reads = 0, read_bytes = 0, written_bytes = 0;
  uint64_t failing_read = 0;  // the value of this blocking read is lost from then on
  std::optional<ValueName> lost;
};

struct TieredLog {
  using Words = LogDriver::Words;

  // The cache keeps only what it must.
  explicit TieredLog(uint64_t block_bytes = storable::block_bytes,
                     uint16_t feature_level = feature_level_known) {
    values->block_bytes = block_bytes;
    values->limits.directory_bytes_max = UINT64_MAX;
    log.feature_level = feature_level;
    log.acknowledge_all = true;
    session = log.open(1);
    log.apply(block_of({}, {encoded({"#1900", "1"})}));
  }
  TieredLog(const TieredLog&) = delete;
  TieredLog& operator=(const TieredLog&) = delete;
  ~TieredLog() {
    log = {};
    reclaim_all();
    values->close();
  }

  std::string run(const Words& words) { return log.run(session, words); }
  Footprint footprint() const { return log.state.data().keyspace.footprint(); }
  const Value& value_of(std::string_view key) const {
    return log.state.data().keyspace.find(0, KeyPlace(key), 0)->value;
  }
  void sweep(ValueSweep::Goal goal = ValueSweep::Goal::store, uint64_t step_bytes = 20'000) {
    ValueSweep pass(*values, goal);
    while (pass.step(log.state.store_values_in(values), step_bytes) == ValueSweep::Outcome::goes_on)
      continue;
  }
  void forget_counts() {
    values->trim();
    storage.blocking_reads = storage.read_bytes = storage.written_bytes = 0;
  }
  // Returns the snapshot's size.
  uint64_t reload(uint32_t checkpoint) {
    SnapshotSource source(log.state, checkpoint);
    SnapshotLoader loader(SnapshotLoader::Keep::all, values, checkpoint);
    uint64_t bytes = 0;
    while (const auto piece = source.next(5'000)) {
      EXPECT_TRUE(loader.feed(piece->view()));
      bytes += piece->size();
    }
    log.state = loader.finish().value_or(State());
    return bytes;
  }

  CountingStorage storage;
  std::shared_ptr<StoredValues> values = std::make_shared<StoredValues>(&storage);
  LogDriver log;
  SessionId session;
};

}  // namespace coterie::state::blocks
