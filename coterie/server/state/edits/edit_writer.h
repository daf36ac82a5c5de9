// Edits turn one version of some slots into another (docs/formats/shards.md#moving-slots). Each is a
// frame as in a snapshot.
#pragma once

#include <cstdint>
#include <string_view>
#include <type_traits>

#include "coterie/server/state/diff/work_budget.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/values/stream_id.h"

namespace coterie::state {

// Format.
enum class EditKind : uint8_t {
  remove_key = 1,
  open_new = 2,  // the edits up to `close_key` make its value
  open_old = 3,  // they change its value
  close_key = 4,
  rename_key = 5,
  elements = 10,
  overwrite = 11,
  list_insert = 12,
  list_remove = 13,
  set_element = 14,  // of a set, a hash or a sorted set
  remove_element = 15,
  set_node = 16,  // of a document
  remove_node = 17,
  begin_trees = 18,  // values/tree_frames.h
  stream_counters = 20,
  set_block = 21,
  remove_block = 22,
  set_message = 23,
  remove_message = 24,
  set_group = 25,
  remove_group = 26,
  set_consumer = 27,
  remove_consumer = 28,
  set_pending = 29,
  remove_pending = 30,
  leaf_elements = static_cast<uint8_t>(snapshot::FrameKind::leaf_elements),
};

class EditWriter : public WorkBudget {
 public:
  EditWriter(PayloadBuilder& out, uint64_t work_max)
      : WorkBudget(work_max, &out), out_(out), frame_(out) {}

  // The fields are numbers, stream ids and string views.
  template <class... Fields>
  void put(EditKind edit, const Fields&... fields) {
    begin(edit);
    (put_field(fields), ...);
    end();
  }
  // For an edit whose fields the caller writes. `tail` follows them.
  snapshot::FrameWriter& begin(EditKind edit) {
    frame_.begin(static_cast<snapshot::FrameKind>(edit));
    return frame_;
  }
  snapshot::FrameWriter& frame() { return frame_; }  // for an edit that is a frame of a snapshot
  void end(std::string_view tail = {}) {
    out_.append(tail);
    frame_.end();
    charge(work_of_edit);
  }

 private:
  template <class Field>
  void put_field(const Field& field) {
    if constexpr (std::is_integral_v<Field>) {
      frame_.put(field);
    } else if constexpr (std::is_same_v<Field, StreamId>) {
      frame_.put(field.ms);
      frame_.put(field.sequence);
    } else {
      frame_.put_bytes(field);
    }
  }

  PayloadBuilder& out_;
  snapshot::FrameWriter frame_;
};

}  // namespace coterie::state
