// See schema.h.
#include "coterie/server/state/search/schema.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/words.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state::search {

namespace {

// Those of Redis' documentation.
constexpr std::string_view usual_stop_words[] = {
    "a",   "an",    "and",  "are",   "as",    "at",   "be",   "but", "by",  "for",  "if",
    "in",  "into",  "is",   "it",    "no",    "not",  "of",   "on",  "or",  "such", "that",
    "the", "their", "then", "there", "these", "they", "this", "to",  "was", "will", "with"};

void parse_vector_field(Arguments& outer, Field& field) {
  constexpr std::string_view algorithms[] = {"FLAT", "HNSW"};
  field.is_hnsw = outer.choice("the algorithm", algorithms) == 1;
  bool has_type = false, has_metric = false;
  Arguments in(outer.counted(algorithms[field.is_hnsw ? 1 : 0]));
  while (!in.at_end()) {
    if (in.option("TYPE")) {
      field.number_type = static_cast<NumberType>(in.choice("TYPE", number_type_names));
      has_type = true;
    } else if (in.option("DISTANCE_METRIC")) {
      field.metric = static_cast<Metric>(in.choice("DISTANCE_METRIC", metric_names));
      has_metric = true;
    } else if (in.option("DIM")) {
      field.dimensions = static_cast<size_t>(in.number("DIM", 1, limits::dimensions));
    } else if (in.option("M")) {
      field.links = in.number("M", 0, UINT32_MAX);
    } else if (in.option("EF_CONSTRUCTION")) {
      field.construction_width = in.number("EF_CONSTRUCTION", 0, UINT32_MAX);
    } else if (in.option("EF_RUNTIME") || in.option("EPSILON") || in.option("INITIAL_CAP") ||
               in.option("BLOCK_SIZE")) {
      in.real("an option of a vector", 0, 1e18);
    } else {
      in.refuse_option();
    }
  }
  if (!has_type || !has_metric || field.dimensions == 0)
    in.refuse("ERR the vector " + shown(field.name) + " needs TYPE, DIM and DISTANCE_METRIC");
  outer.check(in.outcome());
}

// False: the next word is no option.
bool parse_field_option(Arguments& in, Field& field) {
  const bool is_tag = field.type == FieldType::tag, is_text = field.type == FieldType::text;
  const auto flag = [&](std::string_view keyword, bool& target, bool value = true) {
    return in.option(keyword) && (target = value, true);
  };
  if (is_tag && in.option("SEPARATOR")) {
    field.separator = in.word("SEPARATOR");
    if (field.separator.size() > 1) in.refuse("ERR SEPARATOR takes one character");
    return true;
  }
  // A field may be named `weight`.
  const auto is_next_type = [&](std::string_view type) {
    return in.rest().size() > 1 && same_word(in.rest()[1], type);
  };
  if (is_text && std::ranges::none_of(field_type_names, is_next_type) && in.option("WEIGHT"))
    return field.weight = in.real("WEIGHT", 0, 1e9), true;
  if (is_text && in.option("PHONETIC"))
    in.refuse("ERR the option 'PHONETIC' is not supported here");
  return flag("SORTABLE", field.is_sortable) || flag("UNF", field.is_unnormalized) ||
         flag("NOINDEX", field.is_indexed, false) || flag("INDEXMISSING", field.indexes_missing) ||
         flag("INDEXEMPTY", field.indexes_empty) || flag("WITHSUFFIXTRIE", field.has_suffix_trie) ||
         (is_tag && flag("CASESENSITIVE", field.is_case_sensitive)) ||
         (is_text && flag("NOSTEM", field.stems, false));
}

void parse_field(Arguments& in, Schema& schema) {
  Field& field = schema.fields.emplace_back();
  field.name = field.identifier = in.word("SCHEMA");
  if (in.option("AS")) field.name = in.word("AS");
  if (!schema.is_json) {
    field.separator = ",";
  } else if (auto path = json::Path::parse(field.identifier)) {
    field.path = *std::move(path);
  } else {
    in.refuse("ERR " + shown(field.identifier) + " is no path: " + path.error().message);
  }
  field.type = static_cast<FieldType>(
      in.choice("for " + shown(field.name) + ", the type", field_type_names));
  if (field.type == FieldType::vector) parse_vector_field(in, field);
  while (parse_field_option(in, field)) continue;
  if (!schema.numbers.emplace(field.name, static_cast<uint16_t>(schema.numbers.size())).second)
    in.refuse("Duplicate field in schema - " + shown(field.name));
  if (schema.fields.size() > limits::fields)
    in.refuse(fmt::format("ERR an index has at most {} fields", limits::fields));
}

void parse_index_option(Arguments& in, Schema& schema) {
  constexpr std::string_view key_types[] = {"HASH", "JSON"};
  if (in.option("ON")) {
    schema.is_json = in.choice("ON", key_types) == 1;
  } else if (in.option("PREFIX")) {
    for (const std::string_view prefix : in.counted("PREFIX")) schema.prefixes.emplace_back(prefix);
  } else if (in.option("SCORE")) {
    schema.score = in.real("SCORE", 0, 1);
  } else if (in.option("LANGUAGE")) {
    in.choice("LANGUAGE", languages);
  } else if (in.option("STOPWORDS")) {
    auto& all = schema.stop_words.emplace();
    for (const std::string_view word : in.counted("STOPWORDS")) all.insert(lower_case(word));
  } else {
    in.refuse_option();
  }
}

}  // namespace

Result<SharedSchema> Schema::parse(Words words) {
  uint64_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size() + 1;
  Arguments in(words);
  if (in.word("the name").size() > limits::name_bytes || bytes > limits::definition_bytes) {
    return refusal(
        fmt::format("ERR the name of an index has at most {} bytes, and its definition {}",
                    limits::name_bytes, limits::definition_bytes));
  }
  auto schema = std::make_shared<Schema>();
  schema->words.assign(words.begin(), words.end());
  while (!in.at_end() && !in.option("SCHEMA")) parse_index_option(in, *schema);
  if (in.at_end()) in.refuse("ERR an index needs SCHEMA, and at least one field");
  while (!in.at_end()) parse_field(in, *schema);
  COTERIE_CHECK(in.outcome());
  if (schema->prefixes.empty()) schema->prefixes.emplace_back();
  return schema;
}

Result<SharedSchema> Schema::parse_stored(const std::vector<std::string>& words) {
  return parse(std::vector<std::string_view>(words.begin(), words.end()));
}

bool Schema::has_prefix_of(std::string_view key) const {
  return std::ranges::any_of(prefixes,
                             [&](const std::string& prefix) { return key.starts_with(prefix); });
}

std::optional<uint16_t> Schema::field_named(std::string_view field) const {
  const auto found = numbers.find(field);
  return found == numbers.end() ? std::nullopt : std::optional(found->second);
}

bool Schema::is_stop_word(std::string_view word) const {
  return stop_words ? stop_words->contains(word)
                    : std::ranges::binary_search(usual_stop_words, word);
}

}  // namespace coterie::state::search
