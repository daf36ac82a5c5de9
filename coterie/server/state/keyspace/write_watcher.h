// Lets a node look after its memory in the middle of an entry, a transaction or a script. One entry can write as much
// as the data may take, which is far more than a fragmented heap has room for.
#pragma once

#include <cstdint>

namespace coterie::state {

class Keyspace;
class Record;

// A request that changes many keys keeps a copy of the keyspace (data/undo.h), and no piece can move then.
enum class UndoCopy : uint8_t { none, imminent, kept };

// A watcher must change nothing that a state answers.
class WriteWatcher {
 public:
  // Before each command that writes to any state. It may free garbage and defragment keys.
  virtual void before_write(const Keyspace& /*keys*/, UndoCopy /*copy*/) {}
  // Before an index makes a document of the record. It must leave the keys where they are.
  virtual void before_indexing(const Record& /*record*/) {}

 protected:
  ~WriteWatcher() = default;
};

// While it exists, `watcher` hears of the writes of this thread, and so do the watchers of the enclosing watches. With
// nullptr, none does.
class WriteWatch {
 public:
  explicit WriteWatch(WriteWatcher* watcher);
  ~WriteWatch();
  WriteWatch(const WriteWatch&) = delete;
  WriteWatch& operator=(const WriteWatch&) = delete;

  static bool is_heard();
  static void tell_of_write(const Keyspace& keys, UndoCopy copy);
  static void tell_of_indexing(const Record& record);

 private:
  WriteWatcher* const watcher_;
  const WriteWatch* const outer_;
};

}  // namespace coterie::state
