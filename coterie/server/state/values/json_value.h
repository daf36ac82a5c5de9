// A JSON document as a type of value (commands/json/). It is never empty: null, [] and {} are
// documents too.
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/server/state/format/snapshot_format.h"

namespace coterie::state {

namespace json {
class Node;  // json/node.h
}

class JsonValue {
 public:
  static constexpr std::string_view type_name = "ReJSON-RL";
  static constexpr uint64_t content_bytes_max = uint64_t{512} << 20;  // it is format

  JsonValue();  // null
  JsonValue(const JsonValue& other);
  JsonValue(JsonValue&& other) noexcept;
  JsonValue& operator=(JsonValue other) noexcept;
  ~JsonValue();

  const json::Node& root() const;
  json::Node& root();

  // What each type of value has; see value.h. The elements are the nodes, in the order of the text.
  uint64_t elements() const;
  uint64_t content_bytes() const;
  uint64_t heap_bytes() const;
  uint64_t digest() const;
  // REQUIRES: `out` has a bookmark
  uint64_t write_elements(uint64_t first, snapshot::ElementWriter& out) const;
  bool read_element(snapshot::FrameReader& in) { return read_elements(in, 1) == 1; }
  bool defragment(Mover& mover);

  // Reads a node and those below it that follow, up to `most` in all. That is quicker than one by one.
  // Returns how many; 0: they are malformed. REQUIRES: most > 0
  uint64_t read_elements(snapshot::FrameReader& in, uint64_t most);

 private:
  alignas(8) char root_[16];  // a json::Node, whose header most users of values do not need
};

}  // namespace coterie::state
