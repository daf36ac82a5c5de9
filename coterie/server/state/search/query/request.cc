// See request.h.
#include "coterie/server/state/search/query/request.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/words.h"

namespace coterie::state::search {

namespace {

constexpr std::string_view reducer_names[] = {"COUNT", "SUM", "MIN", "MAX", "AVG", "TOLIST"};
constexpr std::string_view key_cell = "__key", score_cell = "__score";

// Names are resolved at the end, because the query can be parsed only when all options are known.
class RequestParser {
 public:
  RequestParser(SearchRequest& request, Words args, bool is_strict) : request_(request), in_(args) {
    options_.is_strict = is_strict;
  }

  Result<void> parse() {
    const bool searches = request_.kind == SearchRequest::Kind::search;
    const std::string_view text = in_.word("the query");
    while (!in_.at_end()) {
      if (!common_option()) searches ? search_option() : aggregate_option();
      if (request_.steps.size() > limits::steps)
        in_.refuse(fmt::format("ERR an aggregation has at most {} steps", limits::steps));
    }
    COTERIE_CHECK(in_.outcome());
    COTERIE_TRY(query, Query::parse(text, schema_, options_));
    request_.query = std::move(query);
    searches ? resolve_search() : resolve_aggregation();
    request_.rows_max = std::min(request_.rows_max, request_.query.nearest.value_or(UINT64_MAX));
    COTERIE_CHECK(in_.outcome());
    // redis-py names TFIDF in every aggregation, also in those that use no score.
    constexpr std::string_view scorers[] = {"BM25STD", "BM25"};
    Arguments scorer(Words(&scorer_, 1));
    if (request_.with_scores || request_.needs_statistics()) scorer.choice("SCORER", scorers);
    return scorer.outcome();
  }

 private:
  using enum Source::Kind;

  bool common_option() {
    constexpr std::string_view dialects[] = {"1", "2"};
    if (in_.option("VERBATIM")) {
      options_.is_verbatim = true;
    } else if (in_.option("DIALECT")) {
      options_.dialect = 1 + in_.choice("DIALECT", dialects);
    } else if (in_.option("SCORER")) {
      scorer_ = in_.word("SCORER");
    } else if (in_.option("LANGUAGE")) {
      in_.choice("LANGUAGE", languages);
    } else if (in_.option("TIMEOUT")) {
      in_.number("TIMEOUT", 0, INT64_MAX);  // a result is never partial
    } else if (in_.option("PARAMS")) {
      const Words all = in_.counted("PARAMS");
      if (all.size() % 2 != 0) in_.refuse("ERR PARAMS takes names and values in pairs");
      for (size_t i = 0; i + 1 < all.size(); i += 2) options_.parameters[all[i]] = all[i + 1];
    } else {
      return false;
    }
    return true;
  }

  // Each name is looked up for each row.
  std::string name(std::string_view text) {
    if (++names_ > limits::fields || text.size() > limits::name_bytes)
      in_.refuse(fmt::format("ERR a request names at most {} fields, of up to {} bytes each",
                             limits::fields, limits::name_bytes));
    return std::string(text.substr(
        text.starts_with('@') && request_.kind == SearchRequest::Kind::aggregate ? 1 : 0,
        limits::name_bytes));
  }
  void take_wanted(std::string_view keyword) {
    Arguments list(in_.counted(keyword));
    while (!list.at_end() && names_ <= limits::fields) {
      const std::string from = name(list.word(keyword));
      wanted_.emplace_back(from, list.option("AS") ? name(list.word("AS")) : from);
    }
    in_.check(list.outcome());
  }
  static bool is_descending(Arguments& in) { return !in.option("ASC") && in.option("DESC"); }

  void search_option() {
    if (in_.option("NOCONTENT")) {
      request_.with_content = false;
    } else if (in_.option("WITHSCORES")) {
      request_.with_scores = true;
    } else if (in_.option("RETURN")) {
      take_wanted("RETURN");
      request_.with_content &= !wanted_.empty();
    } else if (in_.option("SORTBY")) {
      sorted_name_ = in_.word("SORTBY");
      if (sorted_name_->starts_with('@')) sorted_name_->remove_prefix(1);
      request_.descending = is_descending(in_);
    } else if (in_.option("LIMIT")) {
      request_.offset = in_.number("LIMIT", 0, limits::results);
      request_.count = in_.number("LIMIT", 0, limits::results);
    } else {
      in_.refuse_option();
    }
  }

  void aggregate_option() {
    using enum PipelineStep::Kind;
    if (in_.option("LOAD")) {
      in_.option("*") ? void(loads_all_ = true) : take_wanted("LOAD");
    } else if (in_.option("ADDSCORES")) {
      request_.with_scores = true;
    } else if (const bool applies = in_.option("APPLY"); applies || in_.option("FILTER")) {
      const std::string_view text = in_.word(applies ? "APPLY" : "FILTER");
      auto expression =
          Expression::parse(text, Expression::Language::aggregation, options_.is_strict);
      if (!expression) return in_.refuse(expression.error().message);
      request_.steps.push_back({applies ? apply : filter, *std::move(expression)});
      if (applies) request_.steps.back().names = {name(in_.option("AS") ? in_.word("AS") : text)};
    } else if (in_.option("GROUPBY")) {
      group_by(request_.steps.emplace_back(PipelineStep{group}));
    } else if (in_.option("SORTBY")) {
      sort_by(request_.steps.emplace_back(PipelineStep{sort}));
    } else if (in_.option("LIMIT")) {
      limit_to({.offset = in_.number("LIMIT", 0, UINT32_MAX),
                .count = in_.number("LIMIT", 0, UINT32_MAX)});
    } else if (in_.option("WITHCURSOR")) {
      request_.page_rows = 1'000;
    } else if (request_.page_rows > 0 && in_.option("COUNT")) {
      request_.page_rows = in_.number("COUNT", 1, UINT32_MAX);
    } else if (request_.page_rows > 0 && in_.option("MAXIDLE")) {
      request_.idle_ms = std::min(request_.idle_ms, in_.number("MAXIDLE", 1, INT64_MAX));
    } else if (in_.option(pages_option)) {
      request_.in_pages = request_.page_rows > 0;
    } else {
      in_.refuse_option();
    }
  }

  // As in Redis, a sort keeps ten rows unless MAX or the LIMIT beside it says otherwise.
  void sort_by(PipelineStep& step) {
    for (Arguments list(in_.counted("SORTBY")); !list.at_end() && names_ <= limits::fields;) {
      step.names.push_back(name(list.word("SORTBY")));
      step.descending.push_back(is_descending(list));
    }
    step.count = in_.option("MAX") ? in_.number("MAX", 0, UINT32_MAX) : 0;
    if (step.count == 0) step.count = 10;
    auto& steps = request_.steps;
    if (steps.size() < 2 || steps.end()[-2].kind != PipelineStep::Kind::limit) return;
    step.count = steps.end()[-2].offset + steps.end()[-2].count;
    std::swap(steps.end()[-2], step);
  }
  void limit_to(PipelineStep limit) {
    for (size_t i = request_.steps.size();
         i-- > 0 && request_.steps[i].kind != PipelineStep::Kind::group;) {
      if (request_.steps[i].kind == PipelineStep::Kind::sort)
        request_.steps[i].count = limit.offset + limit.count;
    }
    request_.steps.push_back(std::move(limit));
  }

  void group_by(PipelineStep& step) {
    for (const std::string_view one : in_.counted("GROUPBY")) {
      if (names_ <= limits::fields) step.names.push_back(name(one));
    }
    while (in_.option("REDUCE")) {
      const size_t kind = in_.choice("REDUCE", reducer_names);
      const Words inputs = in_.counted(reducer_names[kind]);
      if (inputs.size() != (kind == 0 ? 0 : 1))
        return in_.refuse("ERR COUNT takes no field, and the other reducers take one");
      Reducer& reducer = step.reducers.emplace_back(
          Reducer{static_cast<Reducer::Kind>(kind), name(kind == 0 ? "" : inputs[0])});
      if (reducer.kind == Reducer::Kind::sum) reducer.of_nothing = Datum::of(0.0);
      if (options_.is_strict)
        reducer.of_nothing = Datum::of(reducer.kind == Reducer::Kind::min   ? HUGE_VAL
                                       : reducer.kind == Reducer::Kind::max ? -HUGE_VAL
                                                                            : std::nan(""));
      reducer.name =
          in_.option("AS")
              ? name(in_.word("AS"))
              : "__generated_alias" + lower_case(std::string(reducer_names[kind]) + reducer.input);
    }
  }

  std::optional<Source> sortable_source(std::string_view from) const {
    if (const Nearness* vector = request_.query.distance_named(from))
      return Source{distance, std::string(from),
                    static_cast<size_t>(vector - request_.query.vectors.data())};
    const std::optional<uint16_t> field = schema_.field_named(from);
    if (!field || schema_.fields[*field].type == FieldType::vector) return std::nullopt;
    return Source{indexed, std::string(from), *field};
  }

  // As in Redis, a sortable field of a hash that is used without LOAD has the form by which it is sorted.
  void add_source(const std::string& from, const std::string& as, bool is_loaded = true) {
    if (!known_.insert(as).second) return;
    const bool aggregates = request_.kind == SearchRequest::Kind::aggregate;
    Source source{value, {}, 0, from};
    if (request_.query.distance_named(from) != nullptr) {
      source = *sortable_source(from);
    } else if (const auto number = schema_.field_named(from)) {
      const Field& field = schema_.fields[*number];
      source = {aggregates && field.type == FieldType::numeric ? indexed : value,
                {},
                *number,
                field.identifier,
                field.path};
      source.folds_case = !is_loaded && options_.is_strict && field.is_sortable &&
                          !schema_.is_json && !field.is_unnormalized && !field.is_case_sensitive;
    } else if (from == key_cell || (from == score_cell && request_.with_scores)) {
      source.kind = from == key_cell ? key : score;
    } else if (schema_.is_json) {
      auto path = json::Path::parse(from);
      if (!path) return;
      source.path = *std::move(path);
    }
    source.name = as;
    request_.sources.push_back(std::move(source));
  }
  void add_distances() {
    for (const Nearness& vector : request_.query.vectors) {
      if (!vector.name.empty()) add_source(vector.name, vector.name);
    }
  }

  void resolve_search() {
    if (sorted_name_ && !(request_.sorted_by = sortable_source(*sorted_name_)))
      return in_.refuse("Property " + shown(*sorted_name_) + " not loaded nor in schema");
    const Query& query = request_.query;
    if (query.nearest && sorted_name_ == query.vectors.back().name && !request_.descending)
      request_.sorted_by.reset();
    if (!request_.sorts_again()) request_.rows_max = request_.offset + request_.count;
    request_.steps.push_back({.offset = request_.offset, .count = request_.count});
    if (!request_.with_content) return;
    for (const auto& [from, as] : wanted_) add_source(from, as);
    if (!wanted_.empty()) return;
    add_distances();
    if (sorted_name_) add_source(std::string(*sorted_name_), std::string(*sorted_name_));
    request_.sources.push_back({whole_value});
  }

  void resolve_aggregation() {
    using enum PipelineStep::Kind;
    if (request_.with_scores) add_source(std::string(score_cell), std::string(score_cell));
    add_distances();
    for (const auto& [from, as] : wanted_) add_source(from, as);
    bool is_grouped = false;
    const auto need = [&](const std::string& cell) {
      if (!is_grouped && (loads_all_ || schema_.field_named(cell)))
        add_source(cell, cell, loads_all_);
      if (!known_.contains(cell))
        in_.refuse("Property " + shown(cell) + " not loaded nor in pipeline");
    };
    for (const PipelineStep& step : request_.steps) {
      std::ranges::for_each(
          step.kind == apply || step.kind == filter ? step.expression.names() : step.names, need);
      for (const Reducer& reducer : step.reducers) {
        if (reducer.kind != Reducer::Kind::count) need(reducer.input);
      }
      if (step.kind == group) known_.clear(), is_grouped = true;
      known_.insert(step.names.begin(), step.names.end());
      for (const Reducer& reducer : step.reducers) known_.insert(reducer.name);
    }
    if (loads_all_) request_.sources.push_back({whole_value});
    const auto first = std::ranges::find_if(
        request_.steps, [](const PipelineStep& step) { return step.kind != apply; });
    if (first != request_.steps.end() && first->kind == limit)
      request_.rows_max = first->offset + first->count;
  }

  SearchRequest& request_;
  const Schema& schema_ = *request_.schema;
  Arguments in_;
  Query::Options options_;
  std::vector<std::pair<std::string, std::string>> wanted_;  // with the names that they get
  std::optional<std::string_view> sorted_name_;
  std::set<std::string> known_;  // the cells that rows have
  std::string_view scorer_ = "BM25STD";
  size_t names_ = 0;
  bool loads_all_ = false;
};

}  // namespace

Result<SearchRequest> SearchRequest::parse(Kind kind, SharedSchema schema, Words args,
                                           bool is_strict) {
  SearchRequest request{kind, std::move(schema)};
  if (kind != Kind::info) COTERIE_CHECK(RequestParser(request, args, is_strict).parse());
  return request;
}

bool SearchRequest::reads_values() const {
  return std::ranges::any_of(sources,
                             [](const Source& one) { return one.kind >= Source::Kind::value; });
}

}  // namespace coterie::state::search
