// A *bulk command* is a short request that changes much, such as COPY, SUNIONSTORE or FLUSHDB. A following Redis
// can repeat it, which takes fewer bytes than its effects do (docs/decisions/0105-redis-as-a-follower.md). So the
// followed node freezes the data before and after it.
//
// That is the node's own business, and only saves bytes. A bulk command that is missed, or that is undone later,
// shows in the differences between the frozen copies like any other change.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/state/data/state_data.h"

namespace coterie::state {

class Execution;

// What a follower is to hold.
struct FollowedData {
  Keyspace keyspace;
  Libraries libraries;
  int64_t now_ms = 0;
  std::shared_ptr<StoredValues> stored_values;
  std::vector<Keyspace> of_other_groups = {};  // no slot has keys in two of them
};
using FollowedCopy = std::shared_ptr<const FollowedData>;

FollowedCopy freeze_for_followers(const StateData& state);

struct BulkCommand {
  struct Key {
    uint8_t db = 0;
    std::string name;

    bool operator==(const Key&) const = default;
  };

  uint8_t db = 0;
  std::vector<std::string> words;  // the name is in lower case
  std::vector<Key> keys;           // that it reads or writes. None: it works on whole databases
  FollowedCopy before, after;
  uint64_t effect_bytes = 0;  // about what its effects would take
  uint64_t made_bytes = 0;    // of a value that only `after` may keep in memory
};
using BulkCommands = std::vector<std::shared_ptr<const BulkCommand>>;

// Lives for one execution of a command that writes.
class BulkCommandWatch {
 public:
  // None: it is no bulk command, or its keys are too small for one.
  static std::optional<BulkCommandWatch> before(const Execution& execution);
  // Call it if the command has succeeded. Null: it has changed too little.
  std::shared_ptr<const BulkCommand> after(const Execution& execution) &&;

  enum class Effect : uint8_t {
    fills_first_key,
    fills_second_key,
    shrinks_keys,
    shifts_in_key,
    on_databases
  };

 private:
  BulkCommandWatch(Effect effect, BulkCommand command)
      : effect_(effect), command_(std::move(command)) {}

  void measure_keys(const Keyspace& now);

  Effect effect_;
  BulkCommand command_;
};

}  // namespace coterie::state
