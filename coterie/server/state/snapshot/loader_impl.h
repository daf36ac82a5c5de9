// What a SnapshotLoader (snapshot.h) has read so far. Only for the sources that implement it.
#pragma once

#include <optional>
#include <string>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/snapshot/block_merger.h"
#include "coterie/server/state/snapshot/increments.h"
#include "coterie/server/state/snapshot/saved_indexes.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/server/state/snapshot/stored_frames.h"

namespace coterie::state {

struct SnapshotLoader::Impl {
  using FrameKind = snapshot::FrameKind;
  using FrameReader = snapshot::FrameReader;

  static Error malformed(const char* what) {
    return {Fault::corrupt, std::string("snapshot with ") + what};
  }
  static Result<void> malformed_unless(bool is_read, const char* what) {
    if (is_read) return {};
    return std::unexpected(malformed(what));
  }

  Keep keep = Keep::all;
  StateData state;
  StoredFrames stored;
  SnapshotParts parts;
  SavedIndexReader saved_indexes;
  BlockMerger merger;
  uint64_t merged_bytes = 0;
  std::string waiting;  // of a frame that is not complete
  uint64_t bytes_before = 0;
  uint32_t crc = 0;
  bool begun = false;
  bool ended = false;
  std::optional<Error> failed;

  // The record whose elements are coming.
  uint8_t db = 0;
  LoadedRecord record;
  uint64_t elements_missing = 0;
  bool timed_hash = false;
  // The session whose replies are coming.
  SessionId session_id;
  Session session;
  // The client whose replies are coming.
  OnceClient client;
  uint64_t replies_missing = 0;
  uint64_t last_session = 0, last_waiter = 0, once_uses = 0;
  std::optional<ElementReservation> reservation;  // for the next waiter
  OmittedRecords* omitted = nullptr;

  Result<void> frames(std::string_view& bytes);
  Result<void> frame(std::string_view whole);
  Result<bool> merge(std::string_view frame);  // false: it is no part of a changed record
  Result<void> take(FrameKind kind, FrameReader& in);
  Result<void> take_structure(FrameKind kind, FrameReader& in);
  Result<void> take_header(FrameReader& in);
  Result<void> take_settings(FrameReader& in);
  Result<void> take_swaps(FrameReader& in);
  Result<void> take_users(FrameReader& in);
  Result<void> take_limits(FrameKind kind, FrameReader& in);
  Result<void> take_code(FrameKind kind, FrameReader& in);
  Result<void> take_slots(FrameKind kind, FrameReader& in);
  Result<void> take_record(FrameKind kind, FrameReader& in);
  Result<void> take_elements(FrameReader& in);
  Result<void> take_stored(FrameKind kind, FrameReader& in);
  Result<void> take_leaves(FrameKind kind, FrameReader& in);
  Result<void> complete_record();
  Result<void> take_session(FrameReader& in);
  Result<void> take_kept_replies(FrameReader& in);
  Result<void> take_late_reply(FrameReader& in);
  Result<void> take_reservation(FrameReader& in);
  Result<void> take_waiter(FrameReader& in);
  Result<void> take_once_client(FrameReader& in);
  Result<void> take_once_reply(FrameReader& in);
  Result<void> take_once_retired(FrameReader& in);
  Result<void> take_fence(FrameKind kind, FrameReader& in);
  Result<void> take_creations(FrameReader& in);
  Result<void> take_subscribers(FrameReader& in);
  Result<void> complete_session();
  Result<void> complete_client();
};

}  // namespace coterie::state
