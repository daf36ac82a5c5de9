// See write_watcher.h.
#include "coterie/server/state/keyspace/write_watcher.h"

#include <utility>

namespace coterie::state {

namespace {
thread_local const WriteWatch* innermost_watch = nullptr;
}

WriteWatch::WriteWatch(WriteWatcher* watcher)
    : watcher_(watcher),
      outer_(std::exchange(innermost_watch, watcher != nullptr ? this : nullptr)) {}

WriteWatch::~WriteWatch() { innermost_watch = outer_; }

bool WriteWatch::is_heard() { return innermost_watch != nullptr; }

void WriteWatch::tell_of_write(const Keyspace& keys, UndoCopy copy) {
  for (const WriteWatch* watch = innermost_watch; watch != nullptr; watch = watch->outer_)
    watch->watcher_->before_write(keys, copy);
}

void WriteWatch::tell_of_indexing(const Record& record) {
  for (const WriteWatch* watch = innermost_watch; watch != nullptr; watch = watch->outer_)
    watch->watcher_->before_indexing(record);
}

}  // namespace coterie::state
