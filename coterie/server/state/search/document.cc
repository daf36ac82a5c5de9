// See document.h.
#include "coterie/server/state/search/document.h"

#include <cmath>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/words.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/geohash.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state::search {

namespace {

template <class Number>
void append_number(std::string& out, Number number) {
  char bytes[sizeof number];
  store_le(bytes, number);
  out.append(bytes, sizeof bytes);
}

size_t header_bytes(const Schema& schema) { return 4 * (schema.fields.size() + 4); }

class DocumentBuilder {
 public:
  DocumentBuilder(const Schema& schema, std::string_view key, std::string_view failure = {})
      : schema_(schema) {
    packed_.reserve(256);
    packed_.resize(header_bytes(schema));
    for (const std::string_view part : {key, failure}) {
      begin_part();
      packed_ += part;
    }
  }

  // Returns why it cannot be indexed, or nothing.
  std::string add_fields(const Value& value, int64_t now_ms) {
    json::Budget budget;
    for (const Field& field : schema_.fields) {
      begin_part();
      field_ = &field;
      if (!schema_.is_json) {
        if (const auto text = value.hash().find(field.identifier, now_ms)) add_string(text->view());
      } else if (const auto matches = field.path.find(value.json().root(), budget)) {
        for (const json::Match& match : *matches) add_node(*match.node, true);
      } else {
        fault_ = "has a path that takes too much work";
      }
      if (!goes_on()) return "the field " + shown(field.name) + " " + fault_;
    }
    return {};
  }

  Document finish() {
    while (4 + 4 * parts_ < header_bytes(schema_)) begin_part();
    store_le(packed_.data(), words_);
    return {Bytes(packed_), Bytes(vectors_)};
  }

 private:
  void begin_part() {
    store_le(&packed_[4 + 4 * parts_++], static_cast<uint32_t>(packed_.size()));
    is_present_ = false;
  }
  // True: this is the field's first value.
  bool note_presence() { return !std::exchange(is_present_, true) && (packed_ += '\1', true); }
  bool goes_on() {
    if (packed_.size() + vectors_.size() > limits::document_bytes)
      fault_ = fmt::format("makes the index of this key exceed {} bytes", limits::document_bytes);
    return fault_.empty();
  }
  void add_item(std::string_view item) {
    if (item.size() > limits::term_bytes)
      fault_ = fmt::format("has a word or tag of more than {} bytes", limits::term_bytes);
    append_number(packed_, static_cast<uint16_t>(item.size()));
    packed_ += item;
  }
  void add_double(double number) {
    note_presence();
    append_number(packed_, std::bit_cast<uint64_t>(number + 0.0));  // without the sign of a zero
  }

  void add_node(const json::Node& node, bool may_be_array) {
    using json::Kind;
    const FieldType type = field_->type;
    if (node.is(Kind::null) || !goes_on()) return;
    if (type == FieldType::vector) return add_array_as_vector(node);
    if (node.is(Kind::array) && may_be_array) {
      node.visit(0, [&](uint32_t, const std::string_view*, const json::Node& child) {
        return add_node(child, false), true;
      });
      note_presence();
    } else if (type == FieldType::numeric) {
      node.is_number() ? add_double(node.as_real()) : add_string({});
    } else if (node.is(Kind::boolean) && type == FieldType::tag) {
      add_string(node.as_boolean() ? "true" : "false");
    } else if (node.is(Kind::string)) {
      add_string(node.as_string());
    } else {
      fault_ = "is no string";
    }
  }

  void add_string(std::string_view text) {
    if (field_->type == FieldType::vector) return add_vector(text);
    if (field_->type == FieldType::geo) return add_place(text);
    if (field_->type == FieldType::numeric) {
      if (const auto number = parse_double(text)) return add_double(*number);
      fault_ = "is no number";
      return;
    }
    const bool is_first = note_presence();
    if (is_first) {
      const bool is_raw =
          !field_->is_sortable || field_->is_unnormalized || field_->is_case_sensitive;
      const std::string folded = is_raw ? std::string() : lower_case(text);
      add_item((is_raw ? text : folded).substr(0, limits::sorted_bytes));
    }
    if (field_->is_indexed)
      field_->type == FieldType::tag ? add_tags(text) : add_words(text, is_first);
  }

  void add_tags(std::string_view text) {
    for (size_t begin = 0; begin <= text.size() && goes_on();) {
      const size_t end = std::min(text.find_first_of(field_->separator, begin), text.size());
      const std::string_view tag = without_blanks(text.substr(begin, end - begin));
      if (!tag.empty() || field_->indexes_empty)
        field_->is_case_sensitive ? add_item(tag) : add_item(lower_case(tag));
      begin = end + 1;
    }
  }

  void add_words(std::string_view text, bool is_first) {
    if (!is_first) add_item({}), add_item({});
    for (std::string word; goes_on() && !(word = take_word(text)).empty();) {
      if (schema_.is_stop_word(word)) continue;
      const std::string stem = field_->stems ? stem_of(word) : word;
      add_item(word);
      add_item(stem == word ? std::string_view() : stem);
      ++words_;
    }
  }

  void add_place(std::string_view text) {
    const size_t gap = text.find_first_of(", ");
    const auto longitude = parse_double(text.substr(0, gap));
    const auto latitude = parse_double(without_blanks(text.substr(gap + 1)));
    if (gap != text.npos && longitude && latitude && geo::is_on_map({*longitude, *latitude}))
      return add_double(*longitude), add_double(*latitude);
    fault_ = "is no place of the form longitude,latitude";
  }

  void add_array_as_vector(const json::Node& array) {
    Vector vector;
    const auto add = [&](uint32_t, const std::string_view*, const json::Node& child) {
      return child.is_number() && (vector.push_back(child.as_real()), true);
    };
    if (array.is(json::Kind::array) && array.size() == field_->dimensions && array.visit(0, add))
      return add_vector(encode_vector(vector, field_->number_type));
    fault_ = fmt::format("is no array of {} numbers", field_->dimensions);
  }

  void add_vector(std::string_view bytes) {
    if (bytes.size() != field_->vector_bytes()) {
      fault_ = fmt::format("has {} bytes instead of {}", bytes.size(), field_->vector_bytes());
    } else if (const auto vector = decode_vector(bytes, field_->number_type)) {
      note_presence();
      append_number(packed_, static_cast<uint32_t>(vectors_.size()));
      packed_ += sketch_of(*vector);
      vectors_ += bytes;
    } else {
      fault_ = "has a number that is not finite, or is too large";
    }
  }

  const Schema& schema_;
  const Field* field_ = nullptr;
  std::string packed_, vectors_, fault_;
  size_t parts_ = 0;
  uint32_t words_ = 0;
  bool is_present_ = false;
};

}  // namespace

Document Document::of(const Schema& schema, std::string_view key, const Value& value,
                      int64_t now_ms) {
  DocumentBuilder builder(schema, key);
  const std::string failure = builder.add_fields(value, now_ms);
  return failure.empty() ? builder.finish() : DocumentBuilder(schema, key, failure).finish();
}

bool Document::fits(const Schema& schema) const {
  size_t offset = header_bytes(schema);
  for (size_t at = 4; at < header_bytes(schema) && offset <= packed.size(); at += 4) {
    const size_t next = load_le<uint32_t>(&packed.view()[at]);
    if (next < std::exchange(offset, next)) return false;
  }
  return offset == packed.size();
}

Items Document::terms(uint16_t field) const {
  Items items(content(field));
  items.next();
  return items;
}

std::string_view Document::sorted_text(uint16_t field) const {
  return Items(content(field)).next();
}

std::optional<float> Document::distance(uint16_t field, NumberType type, const Probe& probe,
                                        float most) const {
  const size_t each = 4 + sketch_bytes(probe.dimensions());
  std::optional<float> nearest;
  for (std::string_view rest = content(field); rest.size() >= each; rest.remove_prefix(each)) {
    if (probe.distance_least(rest.substr(4)) > most) continue;
    const size_t offset = std::min<size_t>(load_le<uint32_t>(rest.data()), vectors.size());
    const auto vector =
        decode_vector(vectors.view().substr(offset, probe.dimensions() * bytes_of(type)), type);
    if (!vector || vector->size() != probe.dimensions()) continue;
    if (const float own = probe.distance(*vector); own <= most) nearest = most = own;
  }
  return nearest;
}

}  // namespace coterie::state::search
