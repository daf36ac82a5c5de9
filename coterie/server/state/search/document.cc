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

// A stored document has only the text of its failure, so these are format.
static_assert(limits::document_bytes == 4'194'304 && limits::term_bytes == 65'535);
constexpr std::string_view costly_path_fault = "has a path that takes too much work",
                           large_document_fault =
                               "makes the index of this key exceed 4194304 bytes",
                           long_term_fault = "has a word or tag of more than 65535 bytes",
                           odd_vector_fault = "has a number that is not finite, or is too large";

size_t header_bytes(size_t fields) { return 4 * (fields + 4); }

std::string sorted_form(const Field& field, std::string_view text, size_t bytes_max) {
  if (!field.is_sortable || field.is_unnormalized || field.is_case_sensitive)
    return std::string(text.substr(0, bytes_max));
  return lower_case(text).substr(0, bytes_max);
}

class DocumentBuilder {
 public:
  DocumentBuilder(const Schema& schema, size_t fields, std::string_view key,
                  std::string_view failure = {})
      : schema_(schema), fields_(schema.fields.data(), std::min(fields, schema.fields.size())) {
    packed_.reserve(256);
    packed_.resize(header_bytes(fields_.size()));
    for (const std::string_view part : {key, failure}) {
      begin_part();
      packed_ += part;
    }
  }

  // Returns why it cannot be indexed, or nothing.
  std::string add_fields(const Value& value, int64_t now_ms) {
    for (const Field& field : fields_) {
      begin_part();
      field_ = &field;
      if (!schema_.is_json) {
        if (const auto text = value.hash().find(field.identifier, now_ms)) add_string(text->view());
      } else if (const auto matches = field.path.find(value.json().root(), budget_)) {
        for (const json::Match& match : *matches) add_node(*match.node, true);
      } else {
        fault_ = costly_path_fault;
      }
      if (!goes_on()) return "the field " + shown(field.name) + " " + fault_;
    }
    return {};
  }

  void skip_words() { skips_words_ = true; }
  // Whether the words could not have made it fail.
  bool is_far_from_limits() const {
    return read_bytes_ < limits::term_bytes / 4 &&
           packed_.size() + vectors_.size() < limits::document_bytes / 2;
  }
  uint64_t steps() const {
    return 200 + 32 * fields_.size() + 8 * budget_.used + read_bytes_ + vectors_.size();
  }

  Document finish() {
    while (4 + 4 * parts_ < header_bytes(fields_.size())) begin_part();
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
    if (packed_.size() + vectors_.size() > limits::document_bytes) fault_ = large_document_fault;
    return fault_.empty();
  }
  void add_item(std::string_view item) {
    if (item.size() > limits::term_bytes) fault_ = long_term_fault;
    append_item(packed_, item);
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
    read_bytes_ += text.size();
    if (field_->type == FieldType::vector) return add_vector(text);
    if (field_->type == FieldType::geo) return add_place(text);
    if (field_->type == FieldType::numeric) {
      if (const auto number = parse_double(text)) return add_double(*number);
      fault_ = "is no number";
      return;
    }
    const bool is_first = note_presence();
    if (is_first) add_item(sorted_form(*field_, text, limits::sorted_bytes));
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
    if (skips_words_) return;
    if (!is_first) add_item({}), add_item({});
    packed_.reserve(packed_.size() + std::min(2 * text.size(), limits::document_bytes));
    Tokenizer words(text, schema_.rules);
    for (std::string_view word; goes_on() && !(word = words.next()).empty();) {
      if (words.follows_gap()) add_item({}), add_item({});
      if (schema_.is_stop_word(word)) continue;
      add_item(word);
      if (field_->stems && !schema_.is_second_edition) {
        const std::string stem = stem_of(std::string(word));
        add_item(stem == word ? std::string_view() : stem);
      } else {
        packed_ += '\0', packed_ += '\0';
      }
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
      fault_ = odd_vector_fault;
    }
  }

  const Schema& schema_;
  const std::span<const Field> fields_;
  const Field* field_ = nullptr;
  std::string packed_, vectors_, fault_;
  json::Budget budget_;
  size_t parts_ = 0, read_bytes_ = 0;
  uint32_t words_ = 0;
  bool is_present_ = false, skips_words_ = false;
};

}  // namespace

void append_item(std::string& items, std::string_view item) {
  items += static_cast<char>(item.size());
  items += static_cast<char>(item.size() >> 8);
  items += item;
}

Document Document::of(const Schema& schema, std::string_view key, const Value& value,
                      int64_t now_ms, size_t fields, uint64_t* steps) {
  DocumentBuilder builder(schema, fields, key);
  const std::string failure = builder.add_fields(value, now_ms);
  if (steps != nullptr) *steps += builder.steps();
  return failure.empty() ? builder.finish()
                         : DocumentBuilder(schema, fields, key, failure).finish();
}

Document Document::without_words(const Schema& schema, std::string_view key, const Value& value,
                                 int64_t now_ms) {
  DocumentBuilder builder(schema, SIZE_MAX, key);
  builder.skip_words();
  const bool is_valid = builder.add_fields(value, now_ms).empty() && builder.is_far_from_limits();
  return is_valid ? builder.finish() : of(schema, key, value, now_ms);
}

std::string Document::whole_sorted_text(const Schema& schema, uint16_t field, const Value& value,
                                        int64_t now_ms) {
  const Field& own = schema.fields[field];
  if (!schema.is_json) {
    const auto text = value.hash().find(own.identifier, now_ms);
    return text ? sorted_form(own, text->view(), SIZE_MAX) : "";
  }
  std::string first;
  const auto look = [&](uint32_t, const std::string_view*, const json::Node& node) {
    if (node.is(json::Kind::string)) first = sorted_form(own, node.as_string(), SIZE_MAX);
    return first.empty();
  };
  json::Budget budget;
  const auto matches = own.path.find(value.json().root(), budget);
  for (size_t i = 0; matches && i < matches->size() && first.empty(); ++i) {
    const json::Node& node = *(*matches)[i].node;
    node.is(json::Kind::array) ? node.visit(0, look) : look(0, nullptr, node);
  }
  return first;
}

bool Document::has_fields_from(size_t first, const Schema& schema, const Value& value) {
  json::Budget budget;
  return std::ranges::any_of(std::span(schema.fields).subspan(first), [&](const Field& field) {
    if (!schema.is_json) return value.hash().find(field.identifier, INT64_MIN).has_value();
    const auto matches = field.path.find(value.json().root(), budget);
    return !matches || !matches->empty();
  });
}

bool Document::is_misfit() const {
  const std::string_view why = failure();
  return why.ends_with(costly_path_fault) || why.ends_with(large_document_fault) ||
         why.ends_with(long_term_fault) || why.ends_with(odd_vector_fault);
}

bool Document::fits(size_t fields) const {
  size_t offset = header_bytes(fields);
  if (packed.size() < offset || load_le<uint32_t>(&packed.view()[4]) != offset) return false;
  for (size_t at = 4; at < header_bytes(fields) && offset <= packed.size(); at += 4) {
    const size_t next = load_le<uint32_t>(&packed.view()[at]);
    if (next < std::exchange(offset, next)) return false;
  }
  return offset == packed.size();
}

Document Document::with_texts(
    const Schema& schema,
    const std::function<void(uint16_t, std::string_view, std::string&)>& change) const {
  const auto is_text = [&](size_t i) { return schema.fields[i].type == FieldType::text; };
  size_t first_text = 0;
  while (first_text < fields() && !is_text(first_text)) ++first_text;
  if (first_text == fields()) return *this;
  std::string changed(packed.view().substr(0, load_le<uint32_t>(&packed.view()[12])));
  changed.reserve(packed.size());
  for (size_t i = 0; i < fields(); ++i) {
    const auto field = static_cast<uint16_t>(i);
    const std::string_view whole = part(i + 2), terms = is_text(i) ? bytes_of_terms(field) : "";
    changed += whole.substr(0, whole.size() - terms.size());
    if (!terms.empty()) change(field, terms, changed);
    store_le(&changed[16 + 4 * i], static_cast<uint32_t>(changed.size()));
  }
  return {Bytes(changed), vectors};
}

std::string_view Document::bytes_of_terms(uint16_t field) const {
  const std::string_view all = content(field);
  return all.substr(std::min(2 + sorted_text(field).size(), all.size()));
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
