// A string as a value: bytes, or an integer as text (commands/string.cc, commands/counter.cc).
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "coterie/base/digest.h"
#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/containers/heap_estimate.h"
#include "coterie/server/state/format/snapshot_format.h"

namespace coterie::state {

class StringValue : public Bytes {
 public:
  static constexpr std::string_view type_name = "string";

  StringValue() = default;
  explicit StringValue(std::string_view bytes) : Bytes(bytes) {}
  explicit StringValue(Bytes bytes) : Bytes(std::move(bytes)) {}

  // Also for strings that are embedded in their Value.
  static uint64_t content_bytes_of(std::string_view string) {
    return content_bytes_of(string.size());
  }
  static uint64_t content_bytes_of(size_t size) {
    constexpr uint64_t short_bytes_max = 15, allowance = 8;
    return size <= short_bytes_max ? 0 : size + allowance;
  }
  static uint64_t digest_of(std::string_view string) { return hash_of(string, 3); }

  uint64_t elements() const { return 1; }
  uint64_t content_bytes() const { return content_bytes_of(view()); }
  uint64_t heap_bytes() const { return estimate::slab_bytes(size()); }
  uint64_t digest() const { return digest_of(view()); }
  uint64_t write_elements(uint64_t, snapshot::ElementWriter& out) const {
    if (!out.has_room()) return 0;
    out.put_last(*this);
    return 1;
  }
  bool read_element(snapshot::FrameReader& in) {
    Bytes::operator=(Bytes(in.get_bytes()));
    return true;
  }
  bool defragment(Mover& mover) { return Bytes::defragment(mover), true; }
};

}  // namespace coterie::state
