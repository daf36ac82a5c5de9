// A stream as a type of value: a shared reference to a Stream (stream.h). Unlike the other
// collections it goes on existing without entries.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "coterie/server/state/format/snapshot_format.h"

namespace coterie::state {

struct Stream;

class StreamValue {
 public:
  static constexpr std::string_view type_name = "stream";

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

 private:
  std::shared_ptr<Stream> stream_;  // nullptr: never changed
};

}  // namespace coterie::state
