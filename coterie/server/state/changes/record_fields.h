// A key with its value as a flat list of names and values: the form of a feed's entries and of a
// view's records (docs/reference/data/feeds.md#entries). It keeps any bytes, and needs no parser at the reader.
// Feeds hold these fields in the state, so they are format.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/values/record.h"
#include "coterie/server/state/values/stream_id.h"

namespace coterie::state {

struct StreamEntry;

// Keeps its memory when it is cleared.
class RecordFields {
 public:
  void add(std::string_view name, std::string_view value) { add_word(name), add_word(value); }
  void add_number(std::string_view name, int64_t value);
  // "+NAME" with its value, and "-NAME" with an empty one.
  void add_element(std::string_view name, std::string_view value);
  void add_score(std::string_view member, double score);
  void add_stream_entry(const StreamEntry& entry);
  void add_removed(std::string_view name);
  // The field `value`, with up to `count` bytes of a string of either kind, from an offset on.
  void add_string(const Value& string, uint64_t first, uint64_t count);

  size_t words() const { return ends_.size(); }
  // Of the words, with an allowance for the framing of each.
  uint64_t bytes() const { return text_.size() + 8 * uint64_t{ends_.size()}; }
  void keep_words(size_t count);  // REQUIRES: count <= words()
  void clear() { keep_words(0); }
  std::span<const std::string_view> views();  // valid until the next change

 private:
  void add_word(std::string_view word) { text_ += word, ends_.push_back(text_.size()); }

  std::string text_;
  std::vector<size_t> ends_;
  std::vector<std::string_view> views_;
};

// `key`, `type`, and `expires` if the key has a deadline.
void add_key_fields(RecordFields& fields, const Record& record);

// Where a value continues: `ms` is a rank or an offset, except in a stream. It means the same on
// every replica. The beginning is {}.
using ValuePlace = StreamId;

// Adds `value` or the elements, from a place on, until `fields` has reached `bytes_max`; but always
// one element or some bytes. Fields of hashes that have expired at `now_ms` are left out. Returns the
// place to continue from, or none at the end. A document is one piece, however large.
std::optional<ValuePlace> add_value_fields(RecordFields& fields, const Value& value, int64_t now_ms,
                                           ValuePlace from, uint64_t bytes_max);

}  // namespace coterie::state
