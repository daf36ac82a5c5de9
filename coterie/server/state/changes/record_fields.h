// A key with its value as a flat list of names and values: the form of a feed's entries and of a
// view's records (docs/reference/commands/feed.md#entries). It keeps any bytes, and needs no parser at the reader.
// Feeds hold these fields in the state, so they are format.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/text/short_copy.h"
#include "coterie/server/state/values/record.h"
#include "coterie/server/state/values/stream_id.h"

namespace coterie::state {

struct StreamEntry;

// Keeps its memory when it is cleared.
class RecordFields {
 public:
  RecordFields() = default;
  RecordFields(const RecordFields&) = delete;
  RecordFields& operator=(const RecordFields&) = delete;

  // Inline, because most names are constants.
  [[gnu::always_inline]] void add(std::string_view name, std::string_view value) {
    add_word(name), add_word(value);
  }
  void add_number(std::string_view name, int64_t value);
  // "+NAME" with its value, and "-NAME" with an empty one.
  void add_element(std::string_view name, std::string_view value);
  void add_deadline(std::string_view field, int64_t deadline_ms);  // "@NAME"
  void add_score(std::string_view member, double score);
  void add_stream_entry(const StreamEntry& entry);
  void add_removed(std::string_view name);
  // The field `value`, with up to `count` bytes of a string of either kind, from an offset on.
  void add_string(const Value& string, uint64_t first, uint64_t count);

  size_t words() const { return words_.size(); }
  // Of the words, with an allowance for the framing of each.
  uint64_t bytes() const { return used_ + 8 * uint64_t{words_.size()}; }
  void keep_words(size_t count);  // REQUIRES: count <= words()
  void clear() { keep_words(0); }
  std::span<const std::string_view> views() const { return words_; }  // valid until the next change

 private:
  // Of the word that add_word() will end.
  [[gnu::always_inline]] void add_piece(std::string_view piece) {
    if (text_.size() - used_ < piece.size()) grow(used_ + piece.size());
    copy_word(text_.data() + used_, piece);
    used_ += piece.size();
  }
  [[gnu::always_inline]] void add_word(std::string_view last_piece) {
    add_piece(last_piece);
    words_.emplace_back(text_.data() + word_start_, used_ - word_start_);
    word_start_ = used_;
  }
  void grow(size_t least_bytes);

  std::vector<char> text_;
  size_t used_ = 0, word_start_ = 0;
  std::vector<std::string_view> words_;  // in text_, one after the other
};

// `key`, `type`, and `expires` if the key has a deadline.
void add_key_fields(RecordFields& fields, const Record& record);

// Where a value continues: `ms` is a rank or an offset, except in a stream. It means the same on
// every replica. The beginning is {}.
using ValuePlace = StreamId;

// `more`: also the deadlines of a hash's fields, and `omits` for a stream that is more than its entries.
enum class Detail : uint8_t { elements, more };

// Adds `value` or the elements, from a place on, until `fields` has reached `bytes_max`; but always
// one element or some bytes. Fields of hashes that have expired at `now_ms` are left out. Returns the
// place to continue from, or none at the end. A document is one piece, however large.
std::optional<ValuePlace> add_value_fields(RecordFields& fields, const Value& value, int64_t now_ms,
                                           ValuePlace from, uint64_t bytes_max, Detail detail);

}  // namespace coterie::state
