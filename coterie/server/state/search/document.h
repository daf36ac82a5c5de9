// What one index keeps of one key (docs/formats/search.md). It is enough to decide, score and sort any query,
// and to remove the key from the index again, so neither needs the value, which may be on the disk.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "coterie/base/codec.h"
#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/search/schema.h"

namespace coterie::state {

class Value;

namespace search {

// Strings in a row, each after its u16 size. Any bytes will do.
class Items {
 public:
  explicit Items(std::string_view bytes) : rest_(bytes) {}

  bool at_end() const { return rest_.size() < 2; }
  std::string_view next() {
    if (at_end()) return {};
    const std::string_view item = rest_.substr(2, load_le<uint16_t>(rest_.data()));
    rest_.remove_prefix(2 + item.size());
    return item;
  }

 private:
  std::string_view rest_;
};

void append_item(std::string& items, std::string_view item);

class Numbers {
 public:
  explicit Numbers(std::string_view bytes) : bytes_(bytes) {}

  size_t size() const { return bytes_.size() / sizeof(double); }
  double operator[](size_t i) const {
    return std::bit_cast<double>(load_le<uint64_t>(&bytes_[i * sizeof(double)]));
  }

 private:
  std::string_view bytes_;
};

// Copies share their memory. May be moved by memmove.
struct Document {
  // Of the first `fields` fields. Those that have expired by `now_ms` are left out. It adds what it costs a script to `steps`.
  // REQUIRES: the value has the schema's type
  static Document of(const Schema& schema, std::string_view key, const Value& value, int64_t now_ms,
                     size_t fields = SIZE_MAX, uint64_t* steps = nullptr);
  // As of(), but it may lack the words of its texts, which take the most time.
  static Document without_words(const Schema& schema, std::string_view key, const Value& value,
                                int64_t now_ms);
  // All of the text that sorted_text() begins. REQUIRES: the value is that of such a document
  static std::string whole_sorted_text(const Schema& schema, uint16_t field, const Value& value,
                                       int64_t now_ms);
  // Whether the value has something for a field from `first` on, or could have.
  static bool has_fields_from(size_t first, const Schema& schema, const Value& value);
  bool fits(size_t fields) const;  // for bytes from a snapshot
  // A copy in which `change(field, terms, out)` has appended other bytes in place of the terms of each text.
  Document with_texts(
      const Schema& schema,
      const std::function<void(uint16_t, std::string_view, std::string&)>& change) const;

  size_t fields() const { return load_le<uint32_t>(packed.view().data() + 4) / 4 - 4; }
  std::string_view key() const { return part(0); }
  // If this is not empty, the document has no fields, for this reason.
  std::string_view failure() const { return part(1); }
  // It has failed by one of our limits, and not by a value of the wrong type, so Redis would index the key.
  bool is_misfit() const;
  uint32_t length() const { return load_le<uint32_t>(packed.view().data()); }  // in words

  bool has(uint16_t field) const { return !part(field + 2u).empty(); }
  // The tags, or for each word of a text that word and its stem, which is empty if it is the same, and always in
  // the second edition. An empty word stands between two texts.
  Items terms(uint16_t field) const { return Items(bytes_of_terms(field)); }
  std::string_view bytes_of_terms(uint16_t field) const;
  std::string_view sorted_text(uint16_t field) const;
  Numbers numbers(uint16_t field) const { return Numbers(content(field)); }  // two for each place
  // For each vector, its u32 offset in `vectors`, and its sketch.
  std::string_view sketches(uint16_t field) const { return content(field); }
  // To the nearest of the field's vectors, if that is at most `most`.
  std::optional<float> distance(uint16_t field, NumberType type, const Probe& probe,
                                float most) const;

  Bytes packed;
  Bytes vectors;  // apart, so that a scan reads only the sketches

 private:
  [[gnu::always_inline]] std::string_view part(size_t number) const {
    const char* bytes = packed.view().data();
    if (8 + 4 * number >= load_le<uint32_t>(bytes + 4)) return {};  // a field that was added later
    const auto begin = load_le<uint32_t>(bytes + 4 + 4 * number);
    return {bytes + begin, load_le<uint32_t>(bytes + 8 + 4 * number) - begin};
  }
  std::string_view content(uint16_t field) const {
    const std::string_view own = part(field + 2u);
    return own.empty() ? own : own.substr(1);
  }
};

}  // namespace search

}  // namespace coterie::state
