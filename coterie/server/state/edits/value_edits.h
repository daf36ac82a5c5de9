// The edits that turn one version of a value into another, exactly: with the deadlines of fields, and with
// a stream's blocks, groups and producers. They encode the changes of diff/differ.h.
#pragma once

#include <memory>
#include <span>

#include "coterie/server/state/edits/edit_writer.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state {

class WantedValues;

inline constexpr uint64_t removed_in_one_edit_max = 1024;  // of a list. It is format

// The values outlive it, and do not change.
class ValueEdits {
 public:
  virtual ~ValueEdits() = default;
  // Goes on while `out` has room. True: all are written.
  virtual bool write(EditWriter& out) = 0;
  virtual uint64_t blocks_done() const { return 0; }  // of a stream, or elements of a whole value
  // As want_content(), for the next edits that lead to this value.
  virtual uint64_t want_values(const Value& value, uint64_t bytes_max, WantedValues& wanted) const;
};

// They begin with an empty value of the type. `value` may be one that is only half edited.
std::unique_ptr<ValueEdits> edits_from_empty(const Value& value);
// The same for a collection, tree by tree. `missing`: of each tree, if the value is only half built.
std::unique_ptr<ValueEdits> tree_edits(const Value& value, std::span<const uint64_t> missing = {});
// nullptr: there are none, or edits_from_empty() is cheaper.
std::unique_ptr<ValueEdits> edits_between(const Value& before, const Value& after);
// False: the edit is malformed, or does not fit the value, which may have changed all the same.
bool apply_edit(EditKind edit, snapshot::FrameReader& in, Value& value);

}  // namespace coterie::state
