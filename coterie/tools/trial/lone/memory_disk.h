// Stored values (server/state/values/stored_values.h) whose disk is a map. It reads at once, and counts its reads.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "coterie/base/assert.h"
#include "coterie/server/state/keyspace/value_sweep.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::trial::lone {

class MemoryDisk final : private state::ValueStorage {
 public:
  explicit MemoryDisk(uint64_t block_bytes) { values->block_bytes = block_bytes; }
  MemoryDisk(const MemoryDisk&) = delete;
  MemoryDisk& operator=(const MemoryDisk&) = delete;
  ~MemoryDisk() override { values->close(); }

  // Leaves nothing in the cache that nobody holds.
  void sweep(state::State& state, state::ValueSweep::Goal goal, uint64_t step_bytes) {
    state::ValueSweep pass(*values, goal);
    while (pass.step(state.store_values_in(values), step_bytes) ==
           state::ValueSweep::Outcome::goes_on)
      continue;
    values->trim();
  }
  void lose(state::StoredValue& value) {
    lost_.insert(value.name);
    value.is_missing = true;
  }

  const std::shared_ptr<state::StoredValues> values =
      std::make_shared<state::StoredValues>(static_cast<state::ValueStorage*>(this));
  uint64_t reads = 0;
  bool would_have_halted = false;  // a command could not go on without a lost value

 private:
  bool write(state::StoredValue& value, std::string_view content) override {
    contents_[value.name] = content;
    lost_.erase(value.name);
    value.is_missing = false;
    return true;
  }
  bool try_load(state::StoredValue& value) override {
    ++reads;
    const auto found = contents_.find(value.name);
    return found != contents_.end() && !lost_.contains(value.name) &&
           values->fill(value, found->second);
  }
  void load(state::StoredValue& value) override {
    if (try_load(value)) return;
    would_have_halted = true;
    const bool is_sound = values->fill(value, contents_.at(value.name));
    COTERIE_ASSERT(is_sound);
  }
  void fetch(state::StoredValue& value) override { try_load(value); }
  void forget(const state::StoredValue& value) override { contents_.erase(value.name); }

  std::map<state::ValueName, std::string> contents_;
  std::set<state::ValueName> lost_;
};

}  // namespace coterie::trial::lone
