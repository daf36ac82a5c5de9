// See hybrid_options.h.
#include "coterie/server/state/search/query/hybrid_options.h"

#include <algorithm>
#include <cfloat>

#include <fmt/format.h>

#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state::search {

namespace {

void expect_clause(Arguments& in, std::string_view keyword) {
  if (!in.option(keyword))
    in.refuse(fmt::format("ERR {} is missing: FT.HYBRID takes SEARCH query VSIM @field $vector",
                          keyword));
}

template <class Text>
bool take_score_name(Arguments& in, Text& name) {
  if (!in.option("YIELD_SCORE_AS")) return false;
  return name = in.word("YIELD_SCORE_AS").substr(0, limits::name_bytes), true;
}

// The search is exact, so the options that tune a graph have no effect.
void take_vector_method(Arguments& outer, bool is_range, HybridOptions& all) {
  Arguments in(outer.counted(is_range ? "RANGE" : "KNN"));
  while (!in.at_end()) {
    if (!is_range && in.option("K")) {
      all.similarity.count = in.number("K", 1, limits::results);
    } else if (is_range && in.option("RADIUS")) {
      all.similarity.radius = in.real("RADIUS", 0, DBL_MAX);
      all.similarity.count = limits::results;
    } else if (in.option("EF_RUNTIME") || in.option("EPSILON") || in.option("SHARD_K_RATIO")) {
      in.real("an option of VSIM", 0, DBL_MAX);
    } else if (!take_score_name(in, all.fusion.vector_score)) {
      in.refuse_option();
    }
  }
  outer.check(in.outcome());
  if (is_range && !all.similarity.radius) outer.refuse("ERR RANGE needs a RADIUS");
}

// It is a query by itself, or a number of words of which the query is the first.
void take_vector_filter(Arguments& outer, HybridOptions& all) {
  const bool is_counted = !outer.at_end() && parse_integer(outer.rest()[0]);
  Arguments list(is_counted ? outer.counted("FILTER") : Words());
  Arguments& in = is_counted ? list : outer;
  all.filter = in.word("FILTER");
  while (in.option("POLICY") || in.option("BATCH_SIZE")) in.word("an option of FILTER");
  if (!list.at_end()) list.refuse_option();
  outer.check(list.outcome());
}

void take_combination(Arguments& outer, HybridOptions& all) {
  constexpr std::string_view methods[] = {"RRF", "LINEAR"};
  Fusion& fusion = all.fusion;
  fusion.is_linear = outer.choice("COMBINE", methods) == 1;
  const bool is_counted = !outer.at_end() && parse_integer(outer.rest()[0]);
  Arguments in(is_counted ? outer.counted("COMBINE") : Words());
  while (!in.at_end()) {
    if (in.option("WINDOW")) {
      all.window = in.number("WINDOW", 1, limits::hybrid_window);
    } else if (!fusion.is_linear && in.option("CONSTANT")) {
      fusion.constant = in.real("CONSTANT", 0, 1e9);
    } else if (fusion.is_linear && in.option("ALPHA")) {
      fusion.alpha = in.real("ALPHA", -1e9, 1e9);
    } else if (fusion.is_linear && in.option("BETA")) {
      fusion.beta = in.real("BETA", -1e9, 1e9);
    } else if (!take_score_name(in, all.score_name)) {
      in.refuse_option();
    }
  }
  outer.check(in.outcome());
  take_score_name(outer, all.score_name);
}

}  // namespace

HybridOptions HybridOptions::take(Arguments& in) {
  HybridOptions all;
  expect_clause(in, "SEARCH");
  all.text = in.word("SEARCH");
  for (bool goes_on = true; goes_on;)
    goes_on = in.option("SCORER") ? (all.scorer = in.word("SCORER"), true)
                                  : take_score_name(in, all.fusion.text_score);
  expect_clause(in, "VSIM");
  all.similarity = {in.word("VSIM"), in.word("VSIM"), 10};
  if (const bool is_range = in.option("RANGE"); is_range || in.option("KNN"))
    take_vector_method(in, is_range, all);
  take_score_name(in, all.fusion.vector_score);
  if (in.option("FILTER")) take_vector_filter(in, all);
  take_score_name(in, all.fusion.vector_score);
  if (in.option("COMBINE")) take_combination(in, all);
  all.similarity.count = std::min(all.similarity.count, all.window);
  return all;
}

}  // namespace coterie::state::search
