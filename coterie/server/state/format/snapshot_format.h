// The form of a snapshot of the state (docs/formats/state-snapshot.md): frames, each a u32 size of
// what follows, a u8 kind, and fields; all little-endian. Byte strings are a u32 size and the
// bytes.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "coterie/base/codec.h"
#include "coterie/base/features.h"
#include "coterie/base/payload.h"
#include "coterie/server/state/containers/bytes.h"

namespace coterie::state::snapshot {

// A state is written in the oldest version that can hold its feature level, so that every program
// that knows the level can read it.
inline constexpr uint32_t format_version = 3;
constexpr uint32_t format_version_of(uint16_t feature_level) {
  if (!predates(feature_level, Old::snapshot_version_3)) return 3;
  return predates(feature_level, Old::stored_level) ? 1 : 2;
}

enum class FrameKind : uint8_t {
  header = 1,           // version and counters; the first frame
  record = 2,           // a key, with as many of its elements as the frame has
  elements = 3,         // more elements of the record before
  session = 4,          // a session
  kept_reply = 5,       // replies kept for the session before, in order; empty: the request waits
  late_reply = 6,       // a late reply of the session before
  waiter = 7,           // a waiting request
  once_client = 8,      // a client of ONCE
  once_reply = 9,       // a reply kept for the client before
  fence = 10,           // a resource of FENCE
  creations = 11,       // keys that came to be of late; from version 2 on
  script = 12,          // the source of a script
  library = 13,         // the source of a library of functions
  swaps = 16,           // when SWAPDB last brought keys into each database, if it ever did
  settings = 17,        // of the cluster, unless all are as by default
  timed_hash = 20,      // a record of a hash whose elements each begin with a deadline
  once_retired = 21,    // a bucket of fingerprints of retired ONCE clients
  fence_bucket = 22,    // a bucket of fingerprints of FENCE resources
  fence_family = 23,    // what is left of the dropped resources of a family
  subscribers = 30,     // counts of the subscribers of a session
  users = 31,           // the users, unless none was ever changed
  quotas = 40,          // memory quotas, and how far their keys have been counted
  user_limits = 41,     // the limits of users, if any has some
  current_import = 80,  // an import that has not ended
  eventual_marks = 60,  // how far the writes of EVENTUAL are applied, and those that failed
  feeds = 90,           // the rules of the change feeds
  views = 91,           // the leases of the open views
  shard = 100,          // the group's slots, its locks, and the map of the control group
  slot_import = 101,    // slots that are arriving from another group
  prefixes = 105,       // the prefix rules, if there have ever been any
  budget = 106,  // the group's shares of the limits on memory, and what transactions have reserved
  reservation = 110,      // the reservation that the waiter in the next frame has
  stored_record = 120,    // a key whose value is in the value files
  stored_blocks = 121,    // likewise, the next blocks of the stream before
  increment = 122,        // the other keys are in an older snapshot, which follows the end
  changed_ranges = 123,   // which keys an increment has
  record_by_trees = 124,  // a key whose collection follows tree by tree
  named_leaves = 125,     // its next leaves, which are in the value files
  leaf_elements = 126,    // its next elements
  changed_record = 127,   // a key of an increment, whose frames of elements may be in the base
  kept_blocks = 128,      // its next frames of elements are these ones of the base
  indexes = 130,          // the definitions of the search indexes, and their backlogs
  saved_index = 131,      // a part of the words, documents and lists of an index
  end = 255,              // u64 bytes before this frame, u32 CRC32C of them; the last frame
};

inline constexpr size_t frame_size_bytes = 4;
inline constexpr uint64_t once_reply_has_command = uint64_t{1} << 63;  // a bit of its number

// Builds frames. Of a large byte string at the end of a frame only a reference is kept: it is
// streamed (tail).
class FrameWriter {
 public:
  // A byte string from this size on ends its frame and is streamed.
  static constexpr size_t tail_bytes_least = 64 * 1024;

  explicit FrameWriter(PayloadBuilder& out) : out_(out) {}

  void begin(FrameKind kind) {
    start_ = out_.size();
    out_.extend(frame_size_bytes);
    out_.push(static_cast<char>(kind));
  }
  template <class T>
  void put(T value) {
    store_le(out_.extend(sizeof value), value);
  }
  void put_bytes(std::string_view bytes) {
    put(static_cast<uint32_t>(bytes.size()));
    out_.append(bytes);
  }
  // Like put_bytes, but of large ones only the size; then the frame must be ended with
  // end_with_tail(). True: so it is.
  bool put_bytes_or_tail(std::string_view bytes) {
    if (bytes.size() < tail_bytes_least) return put_bytes(bytes), false;
    put(static_cast<uint32_t>(bytes.size()));
    return true;
  }
  size_t frame_bytes() const { return out_.size() - start_; }
  std::string_view view() const { return out_.view().substr(start_); }
  void end(size_t tail_bytes = 0) {
    char size[frame_size_bytes];
    store_le(size, static_cast<uint32_t>(frame_bytes() - frame_size_bytes + tail_bytes));
    out_.overwrite(start_, {size, sizeof size});
  }

 private:
  PayloadBuilder& out_;
  size_t start_ = 0;
};

// Writes the elements of a value into a frame.
class ElementWriter {
 public:
  // A value that cannot find an element by its number notes in the bookmark where it has stopped. The
  // caller keeps it until the value's next frame.
  using Bookmark = std::vector<uint32_t>;
  explicit ElementWriter(FrameWriter& frame, Bookmark* bookmark = nullptr)
      : frame_(frame), bookmark_(bookmark) {}

  // For one more element.
  bool has_room() const {
    return !is_stopped_ && tail_.empty() && frame_.frame_bytes() < FrameWriter::tail_bytes_least &&
           (block_bytes == 0 || !ends_block());
  }
  template <class Number>
  void put_number(Number value) {
    frame_.put(value);
  }
  void put(std::string_view bytes) { frame_.put_bytes(bytes); }
  void put(const Bytes& bytes) { frame_.put_bytes(bytes.view()); }
  // The last byte string of an element: only that may become the frame's tail.
  void put_last(const Bytes& bytes) {
    if (frame_.put_bytes_or_tail(bytes.view())) tail_ = bytes;
  }
  const Bytes& tail() const { return tail_; }  // empty: there is none
  Bookmark* bookmark() const { return bookmark_; }
  void stop() { is_stopped_ = true; }

  bool stops_at_stored_blocks = false;  // of a stream, which the caller writes itself
  // Not 0: the elements decide where the frame ends, after so many bytes on average. So a change leaves
  // the frames behind it as they were.
  uint64_t block_bytes = 0;

 private:
  bool ends_block() const;

  FrameWriter& frame_;
  Bookmark* bookmark_;
  Bytes tail_;
  bool is_stopped_ = false;
  mutable size_t judged_bytes_ = frame_.frame_bytes();  // by ends_block()
};

// Reads the fields of a frame. The first failure is latched; ok() is asked at the end.
class FrameReader {
 public:
  explicit FrameReader(std::string_view fields) : rest_(fields) {}

  bool ok() const { return ok_; }
  bool at_end() const { return rest_.empty(); }
  template <class T>
  T get() {
    const std::string_view bytes = take(sizeof(T));
    return bytes.size() == sizeof(T) ? load_le<T>(bytes.data()) : T{};
  }
  std::string_view get_bytes() { return take(get<uint32_t>()); }

 private:
  std::string_view take(size_t count) {
    if (!ok_ || count > rest_.size()) {
      ok_ = false;
      rest_ = {};
      return {};
    }
    const std::string_view bytes = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return bytes;
  }

  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace coterie::state::snapshot
