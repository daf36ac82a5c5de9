// See request.h.
#include "coterie/server/state/search/query/request.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/query/hybrid_options.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state::search {

namespace {

constexpr std::string_view key_cell = "__key", score_cell = "__score";

// Names are resolved at the end, because the query can be parsed only when all options are known.
class RequestParser {
 public:
  RequestParser(SearchRequest& request, Words args, const SearchRequest::Rules& rules)
      : request_(request),
        in_(args),
        steps_(in_, request.steps, rules.is_replay, request.kind != Kind::search) {
    options_.is_replay = rules.is_replay;
    options_.is_exact = rules.is_exact;
    options_.dialect = request.kind == Kind::hybrid ? 2 : rules.dialect;
    request.timeout_ms = rules.timeout_ms;
    request.omits_misfits = rules.omits_misfits || !rules.is_exact;
  }

  Result<void> parse() {
    if (request_.kind == Kind::tag_values) return tag_values();
    if (request_.kind == Kind::hybrid)
      hybrid_ = HybridOptions::take(in_), scorer_ = hybrid_->scorer;
    const bool searches = request_.kind == Kind::search;
    const std::string_view text = hybrid_ ? hybrid_->text : in_.word("the query");
    while (!in_.at_end()) {
      if (!common_option()) searches ? search_option() : aggregate_option();
    }
    COTERIE_CHECK(in_.outcome());
    COTERIE_TRY(query, Query::parse(text, schema_, options_));
    request_.query = std::move(query);
    searches ? resolve_search() : hybrid_ ? resolve_hybrid() : resolve_aggregation();
    request_.rows_max = std::min(request_.rows_max, request_.query.nearest.value_or(UINT64_MAX));
    // redis-py names a scorer in every aggregation, also in those that use no score.
    if (request_.with_scores || request_.needs_statistics()) resolve_scorer();
    return in_.outcome();
  }

 private:
  using enum Source::Kind;
  using Kind = SearchRequest::Kind;

  // One that old entries did not have.
  bool newer_option(std::string_view keyword) { return !options_.is_replay && in_.option(keyword); }

  bool common_option() {
    constexpr std::string_view dialects[] = {"1", "2", "3", "4"};
    if (in_.option("VERBATIM")) {
      options_.is_verbatim = true;
    } else if (in_.option("DIALECT")) {
      options_.dialect =
          1 + in_.choice("DIALECT", Words(dialects).first(options_.is_replay ? 2 : 4));
    } else if (in_.option("SCORER")) {
      scorer_ = in_.word("SCORER");
    } else if (in_.option("LANGUAGE")) {  // the rules are those of the index
      const size_t known = options_.is_replay ? 1 : std::size(languages);
      if (in_.choice("LANGUAGE", Words(languages).first(known)) > 0 && options_.is_exact &&
          !schema_.rules.splits_ideographs)
        in_.refuse("ERR the index does not have this LANGUAGE: give it to FT.CREATE");
    } else if (in_.option("TIMEOUT")) {
      request_.timeout_ms = std::min<uint64_t>(in_.number("TIMEOUT", 0, INT64_MAX), UINT32_MAX);
    } else if (in_.option("PARAMS")) {
      const Words all = in_.counted("PARAMS");
      if (all.size() % 2 != 0) in_.refuse("ERR PARAMS takes names and values in pairs");
      for (size_t i = 0; i + 1 < all.size(); i += 2) options_.parameters[all[i]] = all[i + 1];
    } else {
      return newer_option("WITHCOUNT") ||
             newer_option("WITHOUTCOUNT");  // the count is always exact
    }
    return true;
  }

  void take_wanted(std::string_view keyword) {
    Arguments list(in_.counted(keyword));
    while (!list.at_end() && !steps_.has_too_many_names()) {
      const std::string from = steps_.name(list.word(keyword));
      wanted_.emplace_back(from, list.option("AS") ? steps_.name(list.word("AS")) : from);
    }
    in_.check(list.outcome());
  }

  void search_option() {
    if (in_.option("NOCONTENT")) {
      request_.with_content = false;
    } else if (in_.option("WITHSCORES")) {
      request_.with_scores = true;
    } else if (newer_option("WITHPAYLOADS")) {
      request_.with_payloads = true;
    } else if (newer_option("WITHSORTKEYS")) {
      request_.with_sort_keys = true;
    } else if (in_.option("RETURN")) {
      take_wanted("RETURN");
      request_.with_content &= !wanted_.empty();
    } else if (in_.option("SORTBY")) {
      sorted_name_ = in_.word("SORTBY");
      if (sorted_name_->starts_with('@')) sorted_name_->remove_prefix(1);
      request_.descending = takes_descending(in_);
    } else if (in_.option("LIMIT")) {
      request_.offset = in_.number("LIMIT", 0, limits::results);
      request_.count = in_.number("LIMIT", 0, limits::results);
    } else if (const bool is_range = newer_option("FILTER");
               is_range || newer_option("GEOFILTER")) {
      take_filter(is_range ? 2 : 4);
    } else if (const bool marks = newer_option("HIGHLIGHT"); marks || newer_option("SUMMARIZE")) {
      take_highlights(request_.highlights ? *request_.highlights : request_.highlights.emplace(),
                      marks);
    } else {
      in_.refuse_option();
    }
  }

  void take_filter(size_t bounds) {
    const std::string_view field = in_.word("FILTER");
    const Words rest = in_.rest();
    for (size_t i = 0; i < bounds; ++i) in_.word("FILTER");
    if (in_.outcome()) options_.filters.push_back({field, rest.first(bounds)});
  }

  std::string short_text(std::string_view what) {
    const std::string_view text = in_.word(what);
    if (text.size() > limits::mark_bytes)
      in_.refuse(fmt::format("ERR {} takes texts of up to {} bytes", what, limits::mark_bytes));
    return std::string(text.substr(0, limits::mark_bytes));
  }
  void take_highlights(Highlights& all, bool marks) {
    std::vector<uint16_t>& fields = (marks ? all.marked : all.shortened).emplace();
    for (const std::string_view one : in_.option("FIELDS") ? in_.counted("FIELDS") : Words()) {
      const std::optional<uint16_t> field = schema_.field_named(steps_.name(one));
      if (!field) return in_.refuse("Property " + shown(one) + " is not in schema");
      fields.push_back(*field);
    }
    if (marks && in_.option("TAGS"))
      all.opening = short_text("TAGS"), all.closing = short_text("TAGS");
    while (!marks) {
      if (in_.option("FRAGS")) {
        all.passages = in_.number("FRAGS", 1, UINT16_MAX);
      } else if (in_.option("LEN")) {
        all.words = in_.number("LEN", 1, UINT16_MAX);
      } else if (in_.option("SEPARATOR")) {
        all.separator = short_text("SEPARATOR");
      } else {
        return;
      }
    }
  }

  void aggregate_option() {
    if (steps_.step() || (hybrid_ && in_.option("NOSORT"))) return;
    if (in_.option("LOAD")) {
      in_.option("*") ? void(loads_all_ = true) : take_wanted("LOAD");
    } else if (in_.option("ADDSCORES")) {
      request_.with_scores = true;
    } else if (!hybrid_ && in_.option("WITHCURSOR")) {
      request_.page_rows = 1'000;
    } else if (request_.page_rows > 0 && in_.option("COUNT")) {
      request_.page_rows = in_.number("COUNT", 1, UINT32_MAX);
    } else if (request_.page_rows > 0 && in_.option("MAXIDLE")) {
      request_.idle_ms = std::min(request_.idle_ms, in_.number("MAXIDLE", 1, INT64_MAX));
    } else if (in_.option(pages_option)) {
      request_.in_pages = request_.page_rows > 0;
    } else if (request_.in_pages && newer_option(from_key_option)) {
      request_.from_key = in_.word(from_key_option);
    } else {
      in_.refuse_option();
    }
  }

  void resolve_scorer() {
    // In the order of Scoring, after the old name of the first.
    constexpr std::string_view scorers[] = {"BM25STD",      "BM25",    "BM25STD.TANH",
                                            "BM25STD.NORM", "TFIDF",   "TFIDF.DOCNORM",
                                            "DISMAX",       "DOCSCORE"};
    constexpr std::string_view without_distance = ".NOSLOP";
    const size_t name_bytes = scorer_.size() - std::min(scorer_.size(), without_distance.size());
    const bool ignores_distance =
        options_.is_exact && same_word(scorer_.substr(name_bytes), without_distance);
    if (ignores_distance) scorer_ = scorer_.substr(0, name_bytes);
    Arguments scorer(Words(&scorer_, 1));
    const size_t chosen =
        scorer.choice("SCORER", Words(scorers).first(options_.is_replay ? 2 : std::size(scorers)));
    in_.check(scorer.outcome());
    request_.scoring = static_cast<Scoring>(std::max<size_t>(chosen, 1) - 1);
    if (options_.is_exact && chosen == 1)
      in_.refuse("ERR the scorer BM25 has an outdated formula, and is not supported: use BM25STD");
    const bool is_tfidf =
        request_.scoring == Scoring::tfidf || request_.scoring == Scoring::tfidf_over_length;
    if (options_.is_exact && is_tfidf && !ignores_distance && request_.query.has_several_words()) {
      in_.refuse(fmt::format(
          "ERR {0} divides by the distance between the words, which is not supported: use "
          "BM25STD, or {0}{1} for scores without it",
          scorers[chosen], without_distance));
    }
    if (request_.scoring == Scoring::bm25_over_best && !request_.ranks_by_score())
      in_.refuse("ERR BM25STD.NORM needs results in the order of their scores: use BM25STD");
  }

  std::optional<Source> sortable_source(std::string_view from) const {
    if (const Nearness* vector = request_.query.distance_named(from))
      return Source{distance, std::string(from),
                    static_cast<size_t>(vector - request_.query.vectors.data())};
    const std::optional<uint16_t> field = schema_.field_named(from);
    if (!field || schema_.fields[*field].type == FieldType::vector) return std::nullopt;
    return Source{indexed, std::string(from), *field};
  }

  bool shows_all() const { return options_.dialect >= 3 && schema_.is_json; }
  void add_whole_value() {
    request_.sources.push_back({.kind = whole_value, .shows_all = shows_all()});
  }

  // As in Redis, a sortable field of a hash that is used without LOAD has the form by which it is sorted.
  void add_source(const std::string& from, const std::string& as, bool is_loaded = true) {
    if (!known_.insert(as).second) return;
    const bool aggregates = request_.kind != Kind::search;
    Source source{value, {}, 0, from};
    if (request_.query.distance_named(from) != nullptr) {
      source = *sortable_source(from);
    } else if (const auto number = schema_.field_named(from)) {
      const Field& field = schema_.fields[*number];
      source = {aggregates && field.type == FieldType::numeric && !shows_all() ? indexed : value,
                {},
                *number,
                field.identifier,
                field.path};
      source.folds_case = !is_loaded && !options_.is_replay && field.is_sortable &&
                          !schema_.is_json && !field.is_unnormalized && !field.is_case_sensitive;
    } else if (from == key_cell || (from == score_cell && request_.with_scores)) {
      source.kind = from == key_cell ? key : score;
    } else if (schema_.is_json) {
      auto path = json::Path::parse(from);
      if (!path && options_.is_exact && from.starts_with('$'))
        in_.refuse("ERR " + shown(from) + " is no path: " + path.error().message);
      if (!path) return;
      source.path = *std::move(path);
    }
    source.name = as;
    source.shows_all = shows_all();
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
    add_whole_value();
  }

  void resolve_steps() {
    add_distances();
    for (const auto& [from, as] : wanted_) add_source(from, as);
    bool is_grouped = false;
    const auto need = [&](const std::string& cell) {
      const bool is_own = hybrid_ && (cell == key_cell || cell == score_cell);
      if (!is_grouped && (loads_all_ || is_own || schema_.field_named(cell)))
        add_source(cell, cell, loads_all_);
      if (!known_.contains(cell))
        in_.refuse("Property " + shown(cell) + " not loaded nor in pipeline");
    };
    for (const PipelineStep& step : request_.steps) {
      std::ranges::for_each(step.is_for_each_row() ? step.expression.names() : step.names, need);
      for (const Reducer& reducer : step.reducers) {
        if (reducer.kind != Reducer::Kind::count) need(reducer.input);
        if (!reducer.by.empty()) need(reducer.by);
      }
      if (step.kind == PipelineStep::Kind::group) known_.clear(), is_grouped = true;
      known_.insert(step.names.begin(), step.names.end());
      for (const Reducer& reducer : step.reducers) known_.insert(reducer.name);
    }
    if (loads_all_) add_whole_value();
  }

  void resolve_aggregation() {
    using enum PipelineStep::Kind;
    if (request_.with_scores) add_source(std::string(score_cell), std::string(score_cell));
    resolve_steps();
    const auto& steps = request_.steps;
    const auto first =
        std::ranges::find_if(steps, [](const PipelineStep& step) { return step.kind != apply; });
    if (first != steps.end() && first->kind == limit) {
      request_.rows_max = first->offset + first->count;
    } else if (!options_.is_replay && !request_.query.nearest) {
      const auto last = std::ranges::find_if_not(steps, &PipelineStep::is_for_each_row);
      request_.treats_rows_singly = last == steps.end();
      if (last != steps.end())
        request_.leading_steps = static_cast<size_t>(last - steps.begin()) + 1;
    }
    if (!request_.may_be_cut()) request_.from_key.reset();
  }

  void resolve_hybrid() {
    if (request_.query.nearest) return in_.refuse("ERR the query of SEARCH takes no KNN: use VSIM");
    request_.with_scores = true;
    request_.rows_max = hybrid_->window;
    request_.fusion = hybrid_->fusion;
    const bool loads = loads_all_ || !wanted_.empty();
    if (!loads) add_source(std::string(key_cell), std::string(key_cell));
    if (!loads || !hybrid_->score_name.empty())
      add_source(std::string(score_cell),
                 std::string(hybrid_->score_name.empty() ? score_cell : hybrid_->score_name));
    known_.insert({request_.fusion.text_score, request_.fusion.vector_score});
    resolve_steps();
    if (std::ranges::none_of(request_.steps, [](const PipelineStep& step) {
          return step.kind >= PipelineStep::Kind::sort;
        }))
      request_.steps.push_back({.count = 10});
    options_.similarity = hybrid_->similarity;
    Result<Query> query = Query::parse(hybrid_->filter, schema_, options_);
    if (!query) return in_.refuse(query.error().message);
    SearchRequest other{Kind::aggregate, request_.schema, *std::move(query), request_.sources};
    std::erase_if(other.sources, [](const Source& one) { return one.kind == distance; });
    other.rows_max = hybrid_->similarity.count;
    other.omits_misfits = request_.omits_misfits;
    request_.by_vector = std::make_shared<const SearchRequest>(std::move(other));
  }

  // It is an aggregation that groups all documents by their tags.
  Result<void> tag_values() {
    const std::optional<uint16_t> field = schema_.field_named(in_.word("the field"));
    if (!field) return refusal("No such field");
    if (schema_.fields[*field].type != FieldType::tag) return refusal("Not a tag field");
    if (options_.is_exact && !schema_.fields[*field].is_indexed)
      return refusal("ERR " + unindexed_field_error(schema_.fields[*field]));
    COTERIE_TRY(query, Query::parse("*", schema_, options_));
    COTERIE_TRY(has_tag,
                Expression::parse("exists(@tag)", Expression::Language::aggregation, false));
    request_.query = std::move(query);
    request_.sources = {{tags, "tag", *field}};
    request_.steps = {{.kind = PipelineStep::Kind::group, .names = {"tag"}},
                      {PipelineStep::Kind::filter, std::move(has_tag)}};
    request_.leading_steps = 1;
    return {};
  }

  SearchRequest& request_;
  const Schema& schema_ = *request_.schema;
  Arguments in_;
  StepParser steps_;
  std::optional<HybridOptions> hybrid_;
  Query::Options options_;
  std::vector<std::pair<std::string, std::string>> wanted_;  // with the names that they get
  std::optional<std::string_view> sorted_name_;
  std::set<std::string> known_;  // the cells that rows have
  std::string_view scorer_ = "BM25STD";
  bool loads_all_ = false;
};

}  // namespace

Result<SearchRequest> SearchRequest::parse(Kind kind, SharedSchema schema, Words args,
                                           const Rules& rules) {
  SearchRequest request{kind, std::move(schema)};
  if (kind != Kind::info) COTERIE_CHECK(RequestParser(request, args, rules).parse());
  return request;
}

bool SearchRequest::reads_values() const {
  return std::ranges::any_of(sources,
                             [](const Source& one) { return one.kind >= Source::Kind::value; });
}

}  // namespace coterie::state::search
