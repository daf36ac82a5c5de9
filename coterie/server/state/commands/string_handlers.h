// What the commands on strings and bitmaps share. A string is one piece of memory up to
// Limits::value_bytes_max, and lies in pages (values/paged_string.h) once it has grown beyond that. With
// tiering, a bitmap does so much earlier, so that a bit costs only its page.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "coterie/server/state/commands/handlers.h"

namespace coterie::state {

inline bool holds_string(const Value& value) {
  return value.is(ValueType::string) || value.is(ValueType::paged_string);
}

// As find_typed(), for both kinds of strings.
inline std::optional<const Record*> find_string(Execution& execution, std::string_view key) {
  const Record* record = execution.find(key);
  if (record == nullptr || holds_string(record->value)) return record;
  execution.reply().error(errors::wrong_type);
  return std::nullopt;
}

// What a parser of numbers is to read: of a paged string, a text that is no number either.
inline std::string_view text_as_number(const Value& string) {
  return string.is(ValueType::string) ? string.string() : "";
}

// Looks at a string of either kind. Valid until that is changed, and a piece only as blocks.h says.
class StringText {
 public:
  explicit StringText(const Value& string);
  // An absent key (nullptr) is an empty string.
  explicit StringText(const Record* record) {
    if (record != nullptr) *this = StringText(record->value);
  }

  uint64_t size() const { return paged_ == nullptr ? whole_.size() : paged_->size(); }
  // As much from an offset on as is one piece of memory, but no more than `most` bytes. It is empty
  // from the end of the string on.
  std::string_view piece_at(uint64_t offset, uint64_t most = UINT64_MAX) const;
  void write_bulk(const Range& range, ReplyBuilder& reply) const;  // REQUIRES: it is within
  // Copies as many bytes from an offset on; behind the end of the string they are zeros.
  void copy(uint64_t offset, uint64_t count, char* out) const;
  bool operator==(std::string_view other) const;

 private:
  std::string_view whole_;
  const PagedString* paged_ = nullptr;
};

// As a bulk string.
inline void write_whole_string(const Value& string, ReplyBuilder& reply) {
  if (string.is(ValueType::string)) return string.write_string(reply);
  const StringText text(string);
  text.write_bulk({0, text.size()}, reply);
}

// It reads no stored value. An absent key (nullptr) has the length 0.
inline uint64_t length_of_string(const Record* record) {
  return record != nullptr && record->value.is_stored() ? record->value.string_size()
                                                        : StringText(record).size();
}

// The memory that a string of so many bytes takes.
inline uint64_t estimate_of_string(uint64_t size) {
  return size > Limits::value_bytes_max ? PagedString::content_bytes_of(size) : size;
}
// How long a string can be at the execution's feature level.
uint64_t string_bytes_max(const Execution& execution);
// Whether a string of `size` bytes may be made to reach `end`. False: it would be too long, or
// there is no memory for it, and the error has been answered.
bool may_extend_string(Execution& execution, uint64_t size, uint64_t end);
// Writes bytes into the string at a key, which is made, or grows with zeros, as far as necessary.
// `size` is its present length. REQUIRES: the key holds no other type; may_extend_string()
void overwrite_string(Execution& execution, std::string_view key, uint64_t size, uint64_t offset,
                      std::string_view bytes);

}  // namespace coterie::state
