// What FT.CREATE defines. Only its words are stored, so the way they are read is format.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/json/path/path.h"
#include "coterie/server/state/search/arguments.h"
#include "coterie/server/state/search/tokenizer.h"
#include "coterie/server/state/search/vectors.h"

namespace coterie::state::search {

enum class FieldType : uint8_t { tag, text, numeric, geo, vector };

// The keywords, in the order of the enumerators.
inline constexpr std::string_view field_type_names[] = {"TAG", "TEXT", "NUMERIC", "GEO", "VECTOR"};
inline constexpr std::string_view number_type_names[] = {"FLOAT32",  "FLOAT64", "FLOAT16",
                                                         "BFLOAT16", "INT8",    "UINT8"};
inline constexpr std::string_view metric_names[] = {"COSINE", "L2", "IP"};
inline constexpr std::string_view algorithm_names[] = {"FLAT", "HNSW", "SVS-VAMANA"};
// The first edition has only the first.
inline constexpr std::string_view languages[] = {"english", "chinese", "japanese"};
// FT.CREATE puts this word after the name.
inline constexpr std::string_view second_edition_mark = "_EDITION2";
// From level 19 on, it puts this one instead if the index folds accents.
inline constexpr std::string_view third_edition_mark = "_EDITION3";

struct Field {
  std::string identifier, name;
  json::Path path;
  FieldType type = FieldType::tag;
  bool is_sortable = false, is_unnormalized = false, is_indexed = true;
  bool indexes_missing = false, indexes_empty = false, has_suffix_trie = false;
  std::string separator;  // of tags: one character, or none
  bool is_case_sensitive = false;
  double weight = 1;  // of text
  bool stems = true;
  // Of vectors. The options of a graph have no effect, and are only shown again.
  size_t dimensions = 0;
  NumberType number_type = NumberType::float32;
  Metric metric = Metric::cosine;
  std::string_view algorithm = algorithm_names[0];
  uint64_t links = 16, construction_width = 200;
  size_t end = 0;  // of its words in the definition

  size_t vector_bytes() const { return dimensions * bytes_of(number_type); }
};

struct Schema {
  // `words`: the arguments of FT.CREATE.
  static Result<std::shared_ptr<const Schema>> parse(Words words);
  static Result<std::shared_ptr<const Schema>> parse_stored(const std::vector<std::string>& words);

  const std::string& name() const { return words[0]; }
  bool has_prefix_of(std::string_view key) const;
  std::optional<uint16_t> field_named(std::string_view field) const;
  bool is_stop_word(std::string_view word) const;
  bool only_adds_fields_to(const Schema& earlier) const;

  std::vector<std::string> words;
  // It has Unicode's rules for words, more options, and another estimate of memory.
  bool is_second_edition = false;
  TextRules rules;
  std::vector<std::string_view>
      idle_options;  // they save memory in Redis, and are only shown again
  bool is_json = false;
  std::vector<std::string> prefixes;  // one at least
  double score = 1;
  std::optional<std::set<std::string, std::less<>>> stop_words;  // none: the usual ones
  std::vector<Field> fields;
  std::map<std::string, uint16_t, std::less<>> numbers;  // of the fields, by name
};

using SharedSchema = std::shared_ptr<const Schema>;

std::string unindexed_field_error(const Field& field);  // for a query that searches it

}  // namespace coterie::state::search
