// See write_watch.h.
#include "coterie/server/state/write_watch.h"

#include "coterie/server/state/data/undo.h"
#include "coterie/server/state/execution/execution.h"

namespace coterie::state {

namespace {

UndoCopy undo_copy_before(Execution& execution) {
  const Undo* undo = execution.context().undo;
  if (undo == nullptr) return UndoCopy::none;
  if (undo->has_saved_all()) return UndoCopy::kept;
  // Each argument may be a key, and a command without keys may change all.
  const bool may_save_all = execution.command().keys.empty() ||
                            undo->saved_records() + execution.argc() > Undo::records_max;
  return may_save_all ? UndoCopy::imminent : UndoCopy::none;
}

}  // namespace

void tell_write_watcher(Execution& execution) {
  const Keyspace* keys = execution.context().writable;
  if (WriteWatch::is_heard() && keys != nullptr && execution.command().has(flag_write))
    WriteWatch::tell_of_write(*keys, undo_copy_before(execution));
}

void tell_write_watcher_of_copy(const Keyspace& keys) {
  WriteWatch::tell_of_write(keys, UndoCopy::imminent);
}

}  // namespace coterie::state
