// A StoredValue stands in memory for a value, or a block of a stream or collection, whose content is on this node's disk
// (docs/decisions/0091-tiering.md). It never changes, and it knows all that digests and estimates need. Keys
// and frozen copies with the same content share one, so moving the content updates a single place.
#pragma once

#include <compare>
#include <cstdint>
#include <new>
#include <optional>
#include <utility>

namespace coterie::state {

class Mover;         // containers/mover.h
class StoredValues;  // stored_values.h
class Value;
struct CachedValue;
namespace tree {
struct Node;
}

// The first half of the SHA-256 of the encoded content (value_content.h). It is the same on every node.
struct ValueName {
  uint64_t high = 0, low = 0;

  auto operator<=>(const ValueName&) const = default;
};

// No content has this name. It is the value of a key that was computed from a lost value (state/salvage.h).
inline constexpr ValueName unknown_value_name{UINT64_MAX, UINT64_MAX};

// Of a hash whose fields expire, as HashValue has them.
struct FieldDeadlines {
  int64_t first_ms = 0, last_ms = 0;

  bool operator==(const FieldDeadlines&) const = default;
};

// What a checkpoint holds in place of the content.
struct ValueSummary {
  static constexpr uint8_t block_mark = 0x40;

  bool is_block() const { return (type & block_mark) != 0; }  // of a collection

  ValueName name = {};
  uint64_t digest = 0;
  uint32_t count = 0;              // the elements of a collection; the bytes of a string or a block
  uint32_t nominal = 0, heap = 0;  // as in Footprint
  // A ValueType, of which that of streams stands for one block. Or block_mark and a LeafKind.
  uint8_t type = 0;
  std::optional<FieldDeadlines> deadlines = {};

  bool operator==(const ValueSummary&) const = default;
};

struct FilePlace {
  uint32_t file = 0;  // 0: nowhere
  uint32_t offset = 0, bytes = 0;

  bool operator==(const FilePlace&) const = default;
};

struct StoredValue {
  static constexpr unsigned size_bits = 28;

  // Waits for the disk unless it is cached, and then evicts others if the cache is full. Without a ValuePin, the
  // result is valid only until two other stored values have been used, or StoredValues::trim() is called.
  const Value& content();  // REQUIRES: !is_block
  const tree::Node*
  leaf();  // the same for a block of a collection, whose validity blocks.h describes
  void keep_for(uint32_t naming_checkpoint);
  bool is_cached() const;
  ValueSummary summary() const;
  // They follow this object in its allocation. REQUIRES: has_deadlines
  const FieldDeadlines& deadlines() const {
    return *std::launder(reinterpret_cast<const FieldDeadlines*>(this + 1));
  }

  StoredValues* table = nullptr;
  CachedValue* cached = nullptr;
  uint32_t references = 0;
  uint32_t count = 0;
  uint32_t nominal : size_bits = 0;
  uint32_t type : 4 = 0;
  uint32_t heap : size_bits = 0;
  uint32_t is_missing : 1 = true;  // the disk has no copy that is believed to be good
  uint32_t is_retired : 1 =
      false;  // it is on the table's list of those that only checkpoints may need
  uint32_t has_deadlines : 1 = false;
  uint32_t is_block : 1 = false;  // `type` is then a LeafKind
  uint64_t digest = 0;
  ValueName name = {};
  StoredValue* next = nullptr;  // in its bucket
  FilePlace place = {};
  uint32_t checkpoint = 0;  // the newest that names it
};

// A counted reference to one, or to none. Not atomic; may be moved by memmove.
class StoredRef {
 public:
  StoredRef() = default;
  explicit StoredRef(StoredValue* value) : value_(value) {
    if (value_ != nullptr) ++value_->references;
  }
  StoredRef(const StoredRef& other) : StoredRef(other.value_) {}
  StoredRef(StoredRef&& other) noexcept : value_(std::exchange(other.value_, nullptr)) {}
  StoredRef& operator=(StoredRef other) noexcept {
    std::swap(value_, other.value_);
    return *this;
  }
  ~StoredRef() {
    if (value_ != nullptr && --value_->references == 0) release(*value_);
  }

  // For a holder that cannot have a destructor.
  StoredValue* hand_over() { return std::exchange(value_, nullptr); }
  static StoredRef take_over(StoredValue* value) {
    StoredRef reference;
    reference.value_ = value;
    return reference;
  }

  explicit operator bool() const { return value_ != nullptr; }
  StoredValue& operator*() const { return *value_; }
  StoredValue* operator->() const { return value_; }
  bool defragment(Mover& mover);

 private:
  static void release(StoredValue& value);

  StoredValue* value_ = nullptr;
};

// While it exists, a content that has been loaded stays in memory. It loads nothing itself.
class ValuePin {
 public:
  // Of a Value or BlockBytes. It does nothing unless that is stored.
  template <class Holder>
  explicit ValuePin(const Holder& holder) {
    if (holder.is_stored()) [[unlikely]]
      hold(holder.stored());
  }
  ValuePin(ValuePin&&) noexcept = default;
  ~ValuePin() {
    if (value_) [[unlikely]]
      let_go();
  }

 private:
  void hold(StoredValue& value);
  void let_go();

  StoredRef value_;
};

// Which values can leave memory. These numbers are format (docs/formats/estimate.md).
namespace storable {
inline constexpr uint64_t bytes_least = 256;
inline constexpr uint64_t string_bytes_max = 32u << 20;     // also of a block
inline constexpr uint64_t collection_bytes_max = 1u << 20;  // nominal; a larger one is in blocks
inline constexpr uint64_t overhead_bytes = 96;              // a StoredValue and its bucket
inline constexpr uint64_t block_bytes = 10u << 10;          // on average, as blocks.h counts them
// What stays in memory of a tree, and of each of its blocks.
inline constexpr uint64_t root_bytes = 1'792, block_overhead_bytes = 208;

// What is saved if so much of the heap gives way to a StoredValue.
constexpr uint64_t saving(uint64_t heap_bytes) {
  return heap_bytes < bytes_least ? 0 : heap_bytes - overhead_bytes;
}
}  // namespace storable

}  // namespace coterie::state
