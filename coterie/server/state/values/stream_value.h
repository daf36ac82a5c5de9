// A stream as a type of value: a shared reference to a Stream (stream.h). Unlike the other
// collections it goes on existing without entries.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "coterie/server/state/format/snapshot_format.h"

namespace coterie::state {

struct Stream;

class StreamValue {
 public:
  static constexpr std::string_view type_name = "stream";

  StreamValue() = default;
  StreamValue(const StreamValue& other);
  StreamValue(StreamValue&& other) noexcept : stream_(std::exchange(other.stream_, nullptr)) {}
  StreamValue& operator=(StreamValue other) noexcept {
    std::swap(stream_, other.stream_);
    return *this;
  }
  ~StreamValue();

  const Stream& get() const;
  Stream& change();  // copied first, in constant time, if another value shares it

  // What each type of value has; see value.h. The elements are those of a snapshot: the counters,
  // blocks of entries, groups, consumers and so on. There is always one.
  uint64_t elements() const;
  uint64_t content_bytes() const;
  uint64_t heap_bytes() const;
  uint64_t digest() const;
  uint64_t write_elements(uint64_t first, snapshot::ElementWriter& out) const;
  bool read_element(snapshot::FrameReader& in);
  bool defragment(Mover& mover);

 private:
  struct Shared;

  Shared* stream_ = nullptr;  // nullptr: never changed
};

}  // namespace coterie::state
