// The query language of FT.SEARCH and FT.AGGREGATE (docs/develop/search.md), parsed for one schema.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/search/postings.h"
#include "coterie/server/state/values/geohash.h"

namespace coterie::state::search {

// Stands for some entries of the dictionary.
struct Pattern {
  enum class Form : uint8_t { exact, prefix, suffix, infix, fuzzy };

  bool accepts(std::string_view other) const;
  bool accepts_word(std::string_view word) const;  // or its stem, if this is about stems
  std::string first_term() const;                  // all that it accepts begin with this

  Space space = Space::word;
  uint16_t field = 0;  // of a tag
  std::string text = {};
  Form form = Form::exact;
  size_t edits = 0;
};

struct Nearness {
  uint16_t field = 0;
  Probe probe;
  std::string name = {};  // of the distance in the results. Empty: they do not have it
};

struct Condition {
  enum class Kind : uint8_t {
    stop_word,  // it is left out, and by itself matches nothing
    all_of,     // also `*`, with no parts
    any_of,
    negation,
    optional,
    phrase,  // its parts are words
    word,
    tag,
    range,
    circle,
    near,
    missing,
    empty_text,
  };

  Kind kind = Kind::stop_word;
  std::vector<Condition> parts = {};
  // The fields of a word, a phrase or an empty text.
  std::shared_ptr<const std::vector<uint16_t>> texts = nullptr;
  uint16_t field = 0;
  size_t number = 0;           // of its Pattern, or of its Nearness
  double least = 0, most = 0;  // both included; `most` is also a radius
  geo::Point center = {};
  double weight = 1;
};

struct Query {
  // FILTER or GEOFILTER of FT.SEARCH.
  struct Filter {
    std::string_view field;
    Words bounds;
  };
  // VSIM of FT.HYBRID.
  struct Similarity {
    std::string_view field, vector;
    uint64_t count = 0;
    std::optional<double> radius = {};
  };
  struct Options {
    std::map<std::string_view, std::string_view> parameters;
    std::vector<Filter> filters;
    std::optional<Similarity> similarity;
    uint64_t dialect = 1;
    bool is_verbatim = false;
    bool is_replay = false;  // of an entry from before Old::strict_queries
    bool is_exact = true;    // Feature::exact_search
  };
  // Any text will do. An error names the offset.
  static Result<Query> parse(std::string_view text, const Schema& schema, const Options& options);

  const Nearness* distance_named(std::string_view name) const;  // nullptr: there is none
  bool has_words() const;
  bool has_several_words() const;  // which a wildcard may stand for too
  bool uses_field_from(size_t first) const;

  Condition condition;
  std::vector<Pattern> patterns;
  std::vector<Nearness> vectors;
  std::optional<uint64_t> nearest;  // KNN, for the last of `vectors`
  size_t parts = 0;
  bool is_replay = false, is_exact = true;
};

}  // namespace coterie::state::search
