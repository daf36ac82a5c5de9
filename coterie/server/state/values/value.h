// A Value is what a key holds: a string, a list, a hash, a set, a sorted set, a stream, a document, a vector set or a Bloom filter.
// Copies share their content,
// except for a string that is embedded: it lies in the room of the Value. That is 16 bytes, except at
// the end of a record (record.h).
//
// A value may be stored (stored_value.h). Its content is then read from the disk when it is needed, and
// views of it are valid only as StoredValue::content() says. An accessor that is not const brings it back for good.
// Of a large collection only the leaves are stored (blocks.h).
//
// A type of value is a class in a header of its own, and a row below. The class takes 16 bytes at most, and has
//   type_name                        as TYPE answers it
//   elements()                       0: the key that holds it does not exist; 1 for a string
//   content_bytes()                  with an allowance for each element, as Footprint::nominal
//   heap_bytes()                     what it takes outside its record, as Footprint::heap
//   digest()                         of the content, the same on every replica
//   write_elements(first, writer)    into a snapshot, while there is room; returns how many
//   read_element(reader)             out of one; false: it contradicts those before
//   defragment(mover)                see containers/mover.h; the class itself may be moved by memcpy
#pragma once

#include <cstddef>
#include <cstdint>
#include <new>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "coterie/base/assert.h"
#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/values/field_types.h"
#include "coterie/server/state/values/footprint.h"
#include "coterie/server/state/values/hash.h"
#include "coterie/server/state/values/json_value.h"
#include "coterie/server/state/values/list.h"
#include "coterie/server/state/values/paged_string.h"
#include "coterie/server/state/values/set.h"
#include "coterie/server/state/values/sorted_set.h"
#include "coterie/server/state/values/stored_value.h"
#include "coterie/server/state/values/stream_value.h"
#include "coterie/server/state/values/string.h"

namespace coterie::state {

// The types in the order of their numbers. Format: snapshots hold the numbers.
enum class ValueType : uint8_t {
  string = 1,
  list,
  hash,
  set,
  sorted_set,
  stream,
  paged_string,
  json,
  vector_set,
  bloom_filter
};
using ValueContent =
    std::variant<StringValue, ListValue, HashValue, SetValue, SortedSetValue, StreamValue,
                 PagedString, JsonValue, VectorSetValue, BloomFilterValue>;

inline constexpr uint8_t value_classes = std::variant_size_v<ValueContent>;  // the highest number
inline constexpr uint8_t value_types = 6;    // the first so many are those that Redis 7 has
std::string_view type_name(ValueType type);  // as TYPE answers

class Value {
 public:
  static constexpr size_t own_room_bytes = 16;  // outside a record
  static constexpr size_t room_bytes_least = sizeof(void*);

  Value() = default;  // an empty string
  explicit Value(std::string_view string) { *this = string; }
  explicit Value(Bytes string) { emplace(StringValue(std::move(string))); }
  explicit Value(ValueType type);  // empty. REQUIRES: one of the list
  explicit Value(StoredRef stored) { refer_to(std::move(stored)); }  // REQUIRES: it is no block
  Value(const Value& other) { *this = other; }
  Value(Value&& other) noexcept { *this = std::move(other); }
  Value& operator=(const Value& other);
  Value& operator=(Value&& other) noexcept;
  Value& operator=(std::string_view string);  // in place if it can; may be a part of string()
  ~Value() {
    if (!embedded_) clear();
  }

  ValueType type() const { return static_cast<ValueType>(type_); }
  bool is(ValueType type) const { return this->type() == type; }
  // REQUIRES: type() is that type (asserted).
  std::string_view string() const {  // valid until this object is changed or moved
    const Value& own = loaded();
    return own.embedded_ ? std::string_view(own.room(), own.embedded_bytes_)
                         : own.in_room<StringValue>().view();
  }
  size_t string_size() const { return stored_ ? stored().count : string().size(); }
  void write_string(ReplyBuilder& reply) const {  // as a bulk string; a very long one is shared
    const Value& own = loaded();
    own.embedded_ ? reply.bulk(own.string()) : own.in_room<StringValue>().write_bulk(reply);
  }
  const ListValue& list() const { return as<ListValue>(); }
  const HashValue& hash() const { return as<HashValue>(); }
  const SetValue& set() const { return as<SetValue>(); }
  const SortedSetValue& sorted_set() const { return as<SortedSetValue>(); }
  const StreamValue& stream() const { return as<StreamValue>(); }
  const JsonValue& json() const { return as<JsonValue>(); }
  // Of a hash, or of one of field_types.h.
  bool has_fields() const { return is(ValueType::hash) || type() >= ValueType::vector_set; }
  const HashValue& fields() const;
  bool set_field(std::string_view name, std::string_view text);  // true: it is new
  bool erase_field(std::string_view name);                       // false: it is not there
  // Neither reads a stored value.
  bool has_field_deadlines() const {
    return is(ValueType::hash) && (stored_ ? stored().has_deadlines != 0 : hash().has_deadlines());
  }
  FieldDeadlines field_deadlines() const;  // REQUIRES: has_field_deadlines()
  char* string_for_write() {
    load();
    return embedded_ ? room() : as<StringValue>().mutable_data();
  }
  void append_to_string(std::string_view more);
  ListValue& list() { return as<ListValue>(); }
  HashValue& hash() { return as<HashValue>(); }
  SetValue& set() { return as<SetValue>(); }
  SortedSetValue& sorted_set() { return as<SortedSetValue>(); }
  StreamValue& stream() { return as<StreamValue>(); }
  JsonValue& json() { return as<JsonValue>(); }
  template <class Content>
  const Content& as() const {
    return loaded().template in_room<Content>();
  }
  template <class Content>
  Content& as() {
    load();
    return const_cast<Content&>(in_room<Content>());
  }

  bool is_stored() const { return stored_; }
  StoredValue& stored() const { return *reference(); }  // REQUIRES: is_stored()
  bool can_be_stored() const;                           // as a whole, even if that saves nothing
  bool has_stored_leaves() const;                       // see blocks.h
  void load() {
    if (stored_) [[unlikely]]
      take_content();
  }

  // What the types have in common, above.
  uint64_t elements() const;
  uint64_t content_bytes() const;
  Footprint footprint() const;  // of a string: as if it were not embedded
  uint64_t digest() const;      // of type and content
  uint64_t write_elements(uint64_t first, snapshot::ElementWriter& out) const;
  // Reads one element or more, up to `most`, and returns how many; 0: as if read_element() fails.
  // `timed`: they are the fields of a hash, each with a deadline.
  uint64_t read_elements(snapshot::FrameReader& in, uint64_t most, bool timed);
  bool read_element(snapshot::FrameReader& in);
  bool defragment(Mover& mover);

  static size_t class_bytes(ValueType type);  // the room that a value of the type needs at least

 private:
  friend class Record;
  static constexpr unsigned size_bits = 12;

  template <class Content, uint8_t index = 0>
  static constexpr uint8_t number_of() {
    if constexpr (std::is_same_v<Content, std::variant_alternative_t<index, ValueContent>>) {
      return index + 1;
    } else {
      return number_of<Content, index + 1>();
    }
  }
  // A counter's record has too little room for the class of a long string. If it grows into one, the
  // room holds a pointer to that until the record is reallocated.
  template <class Content>
  bool is_boxed() const {
    return sizeof(Content) > room_bytes_least && sizeof(Content) > room_bytes_;
  }
  template <class Content>
  const Content& in_room() const {
    if (embedded_ || type_ != number_of<Content>()) wrong_type();
    if (is_boxed<Content>()) [[unlikely]]
      return **std::launder(reinterpret_cast<Content* const*>(room_));
    return *std::launder(reinterpret_cast<const Content*>(room_));
  }
  const Value& loaded() const {
    if (stored_) [[unlikely]]
      return stored().content();
    return *this;
  }
  StoredRef& reference() const {
    return *std::launder(reinterpret_cast<StoredRef*>(const_cast<char*>(room_)));
  }
  void take_content();
  // REQUIRES for both: embedded_, so that there is nothing to destroy
  void refer_to(StoredRef stored);
  template <class Content>
  void emplace(Content content) {
    static_assert(sizeof(Content) <= own_room_bytes && alignof(Content) <= alignof(Value));
    if (is_boxed<Content>()) {
      new (room_) Content*(new Content(std::move(content)));
    } else {
      new (room_) Content(std::move(content));
    }
    type_ = number_of<Content>();
    embedded_ = false;
  }
  void clear();  // to an empty string
  void embed(std::string_view string);
  bool copies_bytes_of(const Value& other) const;
  // Not by way of room_, whose bounds it may exceed.
  char* room() { return reinterpret_cast<char*>(this) + offsetof(Value, room_); }
  const char* room() const { return const_cast<Value*>(this)->room(); }
  [[noreturn]] static void wrong_type();

  uint32_t type_ : 5 = number_of<StringValue>();
  uint32_t stored_ : 1 = false;   // the room holds a StoredRef
  uint32_t embedded_ : 1 = true;  // the room holds the bytes of a string, else one of ValueContent
  uint32_t embedded_bytes_ : size_bits = 0;
  // These three describe the memory that the Value lies in. A Record sets them; no assignment does.
  uint32_t room_bytes_ : size_bits = own_room_bytes;
  uint32_t has_deadline_ : 1 = false;
  uint32_t key_bytes_ = 0;
  alignas(8) char room_[own_room_bytes] = {};
};

}  // namespace coterie::state
