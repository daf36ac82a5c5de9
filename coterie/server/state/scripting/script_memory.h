// The memory that a script holds outside its heap and outside the data: notices that wait for its end,
// and what is kept to undo its changes. Like the size of the data it is an estimate that is the same on
// every replica, and its numbers are part of the log's format.
// The Executor limits the messages that are published.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/server/script/interpreter.h"
#include "coterie/server/state/execution/execution.h"

namespace coterie::state {

class ScriptMemory {
 public:
  explicit ScriptMemory(const StateData& state);

  // Called before and after each command of the script.
  void before(const Execution::Context& context, const CommandDefinition& command, uint8_t db,
              script::Words words);
  void after(const Execution::Context& context, const CommandDefinition& command,
             script::Words words);

  // True: the script must be stopped.
  bool exceeded() const;

 private:
  void count_notices(const Execution::Context& context, script::Words words);

  const StateData& state_;
  uint64_t bytes_max_;
  uint64_t notices_bytes_ = 0;  // for waiting clients, and "keymiss" events

  // The old versions of changed data stay until the script ends. They share most of their memory
  // with the new versions, and take no more than the least of these three numbers.
  uint64_t start_bytes_;       // all data, when the script began
  uint64_t keys_bytes_ = 0;    // the keys that it has changed, as they were
  uint64_t copies_bytes_ = 0;  // what its changes can have removed or copied
  bool counts_old_versions_;
  Revision start_revision_;

  // Of the command that is being executed.
  size_t pushed_before_ = 0;
  uint64_t bytes_before_ = 0;
  uint64_t new_keys_bytes_ = 0;  // of those that the script changes for the first time
};

// The keys that a script reads and changes, as this node lists them for CLIENT TRACKING
// (activity.h). A list that grows too long is replaced by the notice that all keys have changed, so
// clients drop their caches. Nothing that is replicated depends on it.
class ScriptAccesses {
 public:
  explicit ScriptAccesses(const StateData& state);

  void after_command();
  // A client caches the reply of a script that reads also under the keys that it has declared.
  void finish(script::Words declared_keys);

 private:
  Activity* activity_;  // nullptr: nothing is listed
  size_t first_ = 0;
  size_t counted_ = 0;
  uint64_t bytes_ = 0;
  uint64_t bytes_max_ = 0;
};

}  // namespace coterie::state
