// The bytes of a small array or object, with all that lies below it. Only for the sources of Node.
//
//   container   code | nodes | text | allowances | children | the start of each later item | items
//   string      code | its bytes
//   number      code, with the size of its text | as many bytes as it needs, the lowest first
//
// An array has an item for each element. An object has two for each member: the name and the value. The
// counts and starts take one byte each if all fit, and otherwise two. Equal values have equal bytes
// wherever they lie. Their size is format, since the estimate counts it (docs/formats/estimate.md).
#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string_view>

#include "coterie/base/codec.h"
#include "coterie/server/state/containers/size_class.h"
#include "coterie/server/state/json/node.h"

namespace coterie::state::json {

// The first byte of a value. A lower one than `null` is that integer.
enum class PackedCode : uint8_t {
  null = 100,
  no,
  yes,
  string,
  empty_array,
  empty_object,
  array,
  object,
  wide_array,
  wide_object,
  integer = 0x80,  // the sign is its lowest bit
  natural = 0xa0,
  real = 0xc0,
  decimal = 0xe0  // a real, as an integer of ten thousandths
};
inline constexpr uint8_t packed_text_bytes_mask = 0x1f;
inline constexpr double packed_decimal_scale = 10'000;

// The bytes follow it in one allocation.
struct PackedBlock {
  uint32_t references = 1;
  uint16_t size = 0;
  bool digest_known = false;
  uint64_t digest = 0;

  static PackedBlock* make(size_t bytes);  // with the room of its whole size class
  char* bytes() { return reinterpret_cast<char*>(this + 1); }
  static size_t heap_bytes(size_t bytes) { return size_class(sizeof(PackedBlock) + bytes); }
};

// The bytes of a node. REQUIRES: it is no tree, and outlives this
class PackedValue {
 public:
  explicit PackedValue(const Node& node);

  size_t size() const { return (code_ ? 1 : 0) + number_bytes_ + rest_.size(); }
  void write(char* out) const;

 private:
  void set_code(PackedCode code) { code_ = static_cast<uint8_t>(code); }
  void set_number(PackedCode code, uint8_t text_bytes, uint64_t number);

  std::optional<uint8_t> code_;  // none: `rest_` begins with it
  unsigned number_bytes_ = 0;
  uint64_t number_ = 0;
  std::string_view rest_;
};

// What replacing a value adds to the counts of each container around it.
struct PackedGrowth {
  PackedGrowth(const Weight& before, size_t bytes_before, const Weight& after, size_t bytes_after);

  int nodes, text, allowances, bytes;
};

class PackedContainer {
 public:
  PackedContainer() = default;  // without children
  // Most callers need only a few of its members.
  [[gnu::always_inline]] explicit PackedContainer(std::string_view bytes)
      : counts_(bytes.data() + 1) {
    const auto code = static_cast<PackedCode>(bytes[0]);
    width_ = code >= PackedCode::wide_array ? 2 : 1;
    arity_ = code == PackedCode::object || code == PackedCode::wide_object ? 2 : 1;
    items_ = size() * arity_;
    body_ = {counts_ + (children_at + items_) * width_, bytes.data() + bytes.size()};
  }

  // REQUIRES: it has children
  uint32_t size() const { return count(children_at); }
  Weight weight_of_children() const;  // without heap_bytes
  std::string_view name(uint32_t rank) const { return item(2 * rank); }
  std::string_view value(uint32_t rank) const { return item((rank + 1) * arity_ - 1); }
  std::optional<uint32_t> rank_of(std::string_view sought) const;

  uint32_t items() const { return items_; }
  uint32_t start(uint32_t index) const {  // REQUIRES: index <= items()
    if (index == items_) return static_cast<uint32_t>(body_.size());
    return index == 0 ? 0 : count(children_at + index);
  }

  bool keeps_layout(const PackedGrowth& growth) const;  // it stays packed, and its counts as wide
  // Updates the counts for growth within the child at a rank. `bytes`: the start of this container, or
  // of a copy of it. REQUIRES: keeps_layout(growth)
  void note_growth(char* bytes, uint32_t rank, PackedGrowth growth) const;

 private:
  friend class PackedWriter;
  static constexpr size_t nodes_at = 0, text_at = 1, allowances_at = 2, children_at = 3;

  uint32_t count(size_t at) const {
    return width_ == 1 ? static_cast<uint8_t>(counts_[at]) : load_le<uint16_t>(counts_ + 2 * at);
  }
  std::string_view item(uint32_t index) const {
    return {body_.data() + start(index), body_.data() + start(index + 1)};
  }

  const char* counts_ = nullptr;
  uint32_t width_ = 1, arity_ = 1, items_ = 0;
  std::string_view body_;
};

// Makes a packed container. Its caller adds exactly as many items and bytes as it has announced.
class PackedWriter {
 public:
  // REQUIRES: items > 0, and fits(of_children)
  PackedWriter(Kind kind, const Weight& of_children, uint32_t items, size_t item_bytes);
  static bool fits(const Weight& of_children) {
    return of_children.text_bytes + 1 <= packed_text_bytes_max;
  }

  char* add(size_t bytes);  // returns where the item is to be written
  void add_all(std::string_view bytes, std::span<const uint16_t> starts);  // as the only call
  void copy(const PackedContainer& from, uint32_t first, uint32_t behind);
  Node finish() { return std::move(made_); }

 private:
  void put_count(size_t at, uint64_t count);
  template <class StartOf>
  void put_starts(uint32_t items, StartOf start_of);

  Node made_;
  char* counts_ = nullptr;
  char* body_ = nullptr;
  size_t width_;
  size_t items_ = 0, bytes_ = 0;  // so far
};

}  // namespace coterie::state::json
