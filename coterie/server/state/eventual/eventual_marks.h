// How far the writes of EVENTUAL have been applied, and which of them have failed; from feature level
// 7 on (docs/decisions/0051-eventual-writes.md).
//
// Each run of a node's process numbers its writes in a stream of its own. A stream's mark is the
// highest number that was applied, and nothing up to it is applied again. A node sends a stream only
// when the files of the earlier ones are gone for good, so it needs only its newest mark. The older
// ones are kept in case an old copy of its directory is started.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/digest.h"
#include "coterie/base/ids.h"

namespace coterie::state {

struct StateData;
namespace snapshot {
class FrameReader;
class FrameWriter;
}  // namespace snapshot

struct EventualMark {
  NodeId node;
  uint64_t stream = 0;
  uint64_t applied = 0;
  uint64_t failed = 0;  // of this stream and all earlier ones of the node
};

struct EventualFailure {
  static constexpr size_t text_bytes_max = 256;  // of each text; the rest is cut off

  NodeId node;
  uint64_t stream = 0;
  uint64_t number = 0;
  int64_t accepted_ms = 0;  // by the node's clock
  int64_t applied_ms = 0;   // log time
  uint8_t db = 0;
  std::string user, command, key, error;
};

// Never changed once it is part of a state.
class EventualMarks {
 public:
  // Beyond these, the marks that were used longest ago are dropped, and the oldest failures.
  static constexpr size_t marks_of_a_node_max = 8;
  static constexpr size_t marks_max = 1'024;
  static constexpr size_t failures_max = 128;

  // Makes it the mark that was used last, and adds it if there is none. Valid until the next call.
  EventualMark& use(NodeId node, uint64_t stream);
  void add_failure(EventualFailure failure);

  std::vector<EventualMark> marks;                               // by their last use
  std::vector<std::shared_ptr<const EventualFailure>> failures;  // the oldest first
};

// What one request has done with the writes of a stream.
struct EventualProgress {
  NodeId node = {};
  uint64_t stream = 0;
  uint64_t applied = 0;
  std::vector<EventualFailure> failures = {};

  void store(StateData& state) const;
  std::vector<std::string> arguments() const;  // of `mark-eventual` (eventual_write.h)
  // From those arguments that follow the stream. False: they are malformed.
  bool read(std::span<const std::string_view> args);
};

uint64_t eventual_applied(const StateData& state, NodeId node, uint64_t stream);  // 0: no mark
uint64_t eventual_failed(const StateData& state, NodeId node);

// For snapshots and digests (docs/formats/state-snapshot.md).
void write_eventual_marks(const StateData& state,
                          snapshot::FrameWriter& frame);                // if there are any
bool read_eventual_marks(StateData& state, snapshot::FrameReader& in);  // false: malformed
void add_eventual_marks_to(Digest& digest, const StateData& state);

}  // namespace coterie::state
