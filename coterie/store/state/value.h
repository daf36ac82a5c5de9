// A Value is what a key holds: a string, a list, a hash, a set, a sorted set or a stream. Copies share their content.
//
// A type of value is a class in a header of its own, and a row below. The class has
//   type_name                        as TYPE answers it
//   commands()                       the definitions of its commands, at the end of its source
//   elements()                       0: the key that holds it does not exist; 1 for a string
//   content_bytes()                  with an allowance for each element, for the estimate of memory
//   digest()                         of the content, the same on every replica
//   write_elements(first, writer)    into a snapshot, while there is room; returns how many
//   read_element(reader)             out of one; false: it contradicts those before
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>
#include <variant>

#include "coterie/store/state/bytes.h"
#include "coterie/store/state/value_hash.h"
#include "coterie/store/state/value_list.h"
#include "coterie/store/state/value_set.h"
#include "coterie/store/state/value_sorted_set.h"
#include "coterie/store/state/value_stream.h"
#include "coterie/store/state/value_string.h"

namespace coterie::state {

// The types in the order of their numbers. Format: snapshots hold the numbers.
enum class ValueType : uint8_t { string = 1, list, hash, set, sorted_set, stream };
using ValueContent =
    std::variant<StringValue, ListValue, HashValue, SetValue, SortedSetValue, StreamValue>;

inline constexpr uint8_t value_types = std::variant_size_v<ValueContent>;  // the highest number
std::string_view type_name(ValueType type);                                // as TYPE answers

class Value {
 public:
  Value() = default;  // an empty string
  explicit Value(std::string_view string) : content_(StringValue(string)) {}
  explicit Value(Bytes string) : content_(StringValue(std::move(string))) {}
  explicit Value(ValueType type);  // empty. REQUIRES: one of the list

  ValueType type() const { return static_cast<ValueType>(content_.index() + 1); }
  bool is(ValueType type) const { return this->type() == type; }
  // REQUIRES: type() is that type (asserted).
  const Bytes& string() const { return as<StringValue>(); }
  const ListValue& list() const { return as<ListValue>(); }
  const HashValue& hash() const { return as<HashValue>(); }
  const SetValue& set() const { return as<SetValue>(); }
  const SortedSetValue& sorted_set() const { return as<SortedSetValue>(); }
  const StreamValue& stream() const { return as<StreamValue>(); }
  Bytes& string() { return as<StringValue>(); }
  ListValue& list() { return as<ListValue>(); }
  HashValue& hash() { return as<HashValue>(); }
  SetValue& set() { return as<SetValue>(); }
  SortedSetValue& sorted_set() { return as<SortedSetValue>(); }
  StreamValue& stream() { return as<StreamValue>(); }
  template <class Content>
  const Content& as() const {
    if (const auto* content = std::get_if<Content>(&content_)) [[likely]]
      return *content;
    wrong_type();
  }
  template <class Content>
  Content& as() {
    return const_cast<Content&>(std::as_const(*this).template as<Content>());
  }

  // What the types have in common, above.
  uint64_t elements() const;
  uint64_t content_bytes() const;
  uint64_t digest() const;  // of type and content
  uint64_t write_elements(uint64_t first, snapshot::ElementWriter& out) const;
  bool read_element(snapshot::FrameReader& in);

 private:
  [[noreturn]] static void wrong_type();

  [[no_unique_address]] ValueContent content_;  // a Record uses its padding
};

}  // namespace coterie::state
