// See schema.h.
#include "coterie/server/state/search/schema.h"

#include <algorithm>
#include <array>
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

constexpr size_t usual_stop_word_bytes_max = 5;

uint64_t number_of_short_word(std::string_view word) {
  uint64_t number = 1;
  for (const char letter : word) number = number << 8 | static_cast<uint8_t>(letter);
  return number;
}

// Each word of each text comes here.
bool is_usual_stop_word(std::string_view word) {
  static const auto numbers = [] {
    std::array<uint64_t, 128> table{};
    for (const std::string_view one : usual_stop_words) {
      size_t slot = number_of_short_word(one) % (table.size() - 1);
      while (table[slot] != 0) ++slot %= table.size();
      table[slot] = number_of_short_word(one);
    }
    return table;
  }();
  if (word.size() > usual_stop_word_bytes_max) return false;
  const uint64_t number = number_of_short_word(word);
  size_t slot = number % (numbers.size() - 1);
  while (numbers[slot] != 0 && numbers[slot] != number) ++slot %= numbers.size();
  return numbers[slot] != 0;
}

bool take_option_of_vamana(Arguments& in) {
  for (const char* option : {"COMPRESSION", "CONSTRUCTION_WINDOW_SIZE", "GRAPH_MAX_DEGREE",
                             "SEARCH_WINDOW_SIZE", "TRAINING_THRESHOLD", "REDUCE"}) {
    if (in.option(option)) return in.word(option), true;
  }
  return false;
}

void parse_vector_field(Arguments& outer, Field& field, bool is_second_edition) {
  field.algorithm = algorithm_names[outer.choice(
      "the algorithm", Words(algorithm_names).first(is_second_edition ? 3 : 2))];
  bool has_type = false, has_metric = false;
  Arguments in(outer.counted(field.algorithm));
  while (!in.at_end()) {
    if (in.option("TYPE")) {
      field.number_type = static_cast<NumberType>(
          in.choice("TYPE", Words(number_type_names).first(is_second_edition ? 6 : 4)));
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
    } else if (field.algorithm != algorithm_names[2] || !take_option_of_vamana(in)) {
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
  if (field.type == FieldType::vector) parse_vector_field(in, field, schema.is_second_edition);
  while (parse_field_option(in, field)) continue;
  field.end = schema.words.size() - in.rest().size();
  if (!schema.numbers.emplace(field.name, static_cast<uint16_t>(schema.numbers.size())).second)
    in.refuse("Duplicate field in schema - " + shown(field.name));
  if (schema.fields.size() > limits::fields)
    in.refuse(fmt::format("ERR an index has at most {} fields", limits::fields));
}

bool take_option_of_second_edition(Arguments& in, Schema& schema) {
  if (in.option("FOLDACCENTS")) return schema.rules.folds_accents = true;
  for (const char* option : {"MAXTEXTFIELDS", "NOOFFSETS", "NOHL", "NOFIELDS", "NOFREQS"}) {
    if (in.option(option)) return schema.idle_options.emplace_back(option), true;
  }
  return false;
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
    schema.rules.splits_ideographs =
        in.choice("LANGUAGE", Words(languages).first(schema.is_second_edition ? 3 : 1)) > 0;
  } else if (in.option("STOPWORDS")) {
    auto& all = schema.stop_words.emplace();
    for (const std::string_view word : in.counted("STOPWORDS"))
      all.insert(schema.rules.joins_forms ? std::string(word) : lower_case(word));
  } else if (!schema.is_second_edition || !take_option_of_second_edition(in, schema)) {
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
  schema->rules.joins_forms = in.option(third_edition_mark);
  schema->rules.knows_unicode = schema->is_second_edition =
      schema->rules.joins_forms || in.option(second_edition_mark);
  while (!in.at_end() && !in.option("SCHEMA")) parse_index_option(in, *schema);
  if (schema->rules.folds_accents && schema->stop_words) {
    for (const std::string& word : std::exchange(*schema->stop_words, {}))
      schema->stop_words->insert(normal_form(word, schema->rules));
  }
  if (in.at_end()) in.refuse("ERR an index needs SCHEMA, and at least one field");
  while (!in.at_end()) parse_field(in, *schema);
  COTERIE_CHECK(in.outcome());
  if (schema->prefixes.empty()) schema->prefixes.emplace_back();
  return schema;
}

Result<SharedSchema> Schema::parse_stored(const std::vector<std::string>& words) {
  return parse(std::vector<std::string_view>(words.begin(), words.end()));
}

std::string unindexed_field_error(const Field& field) {
  return "the field " + shown(field.name) +
         " has NOINDEX: create the index without that, or use FILTER in FT.AGGREGATE";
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
  return stop_words ? stop_words->contains(word) : is_usual_stop_word(word);
}

// The first added word could also be an option of the last earlier field.
bool Schema::only_adds_fields_to(const Schema& earlier) const {
  return fields.size() > earlier.fields.size() &&
         fields[earlier.fields.size() - 1].end == earlier.words.size() &&
         std::equal(earlier.words.begin(), earlier.words.end(), words.begin());
}

}  // namespace coterie::state::search
