// Lets a node recover memory between the commands of an entry, a transaction or a script. One entry can
// write as much as the data may take, which is far more than a fragmented heap has room for.
#pragma once

#include <cstdint>

namespace coterie::state {

class Execution;
class Keyspace;

// A request that changes many keys keeps a copy of the keyspace (data/undo.h), and no piece can move then.
enum class UndoCopy : uint8_t { none, imminent, kept };

class WriteWatcher {
 public:
  // Before each command that writes to any state. It may free garbage and defragment keys, and must
  // change nothing that a state answers.
  virtual void before_write(const Keyspace& keys, UndoCopy copy) = 0;

 protected:
  ~WriteWatcher() = default;
};

// While it exists, `watcher` hears of the writes of this thread, unless that is nullptr.
class WriteWatch {
 public:
  explicit WriteWatch(WriteWatcher* watcher);
  ~WriteWatch();
  WriteWatch(const WriteWatch&) = delete;
  WriteWatch& operator=(const WriteWatch&) = delete;

 private:
  WriteWatcher* outer_;
};

// Before any command. Invalidates pointers into the keys if the command writes.
void tell_write_watcher(Execution& execution);
// Before a request that begins with such a copy. Likewise.
void tell_write_watcher_of_copy(const Keyspace& keys);

}  // namespace coterie::state
