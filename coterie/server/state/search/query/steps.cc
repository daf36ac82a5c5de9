// See steps.h.
#include "coterie/server/state/search/query/steps.h"

#include <cmath>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/words.h"

namespace coterie::state::search {

namespace {
constexpr std::string_view reducer_names[] = {"COUNT",
                                              "SUM",
                                              "MIN",
                                              "MAX",
                                              "AVG",
                                              "TOLIST",
                                              "COUNT_DISTINCT",
                                              "COUNT_DISTINCTISH",
                                              "STDDEV",
                                              "QUANTILE",
                                              "FIRST_VALUE",
                                              "RANDOM_SAMPLE"};
}  // namespace

int64_t PipelineStep::work_for(const Row& row) const {
  const uint64_t of_functions =
      expression.calls() > 0 ? expression.calls() * (2 + row.bytes() / 256) : 0;
  return static_cast<int64_t>(4 + expression.size() + 4 * names.size() + reducers.size() +
                              of_functions);
}

std::string StepParser::name(std::string_view text) {
  if (++names_ > limits::fields || text.size() > limits::name_bytes)
    in_.refuse(fmt::format("ERR a request names at most {} fields, of up to {} bytes each",
                           limits::fields, limits::name_bytes));
  return std::string(
      text.substr(text.starts_with('@') && takes_at_signs_ ? 1 : 0, limits::name_bytes));
}

bool StepParser::has_too_many_names() const { return names_ > limits::fields; }

bool StepParser::step() {
  using enum PipelineStep::Kind;
  if (const bool applies = in_.option("APPLY"); applies || in_.option("FILTER")) {
    const std::string_view text = in_.word(applies ? "APPLY" : "FILTER");
    auto expression = Expression::parse(text, Expression::Language::aggregation, is_replay_);
    if (!expression) return in_.refuse(expression.error().message), true;
    steps_.push_back({applies ? apply : filter, *std::move(expression)});
    if (applies) steps_.back().names = {name(in_.option("AS") ? in_.word("AS") : text)};
  } else if (in_.option("GROUPBY")) {
    group_by(steps_.emplace_back(PipelineStep{group}));
  } else if (in_.option("SORTBY")) {
    sort_by(steps_.emplace_back(PipelineStep{sort}));
  } else if (in_.option("LIMIT")) {
    limit_to({.offset = in_.number("LIMIT", 0, UINT32_MAX),
              .count = in_.number("LIMIT", 0, UINT32_MAX)});
  } else {
    return false;
  }
  if (steps_.size() > limits::steps)
    in_.refuse(fmt::format("ERR an aggregation has at most {} steps", limits::steps));
  return true;
}

// As in Redis, a sort keeps ten rows unless MAX or the LIMIT beside it says otherwise.
void StepParser::sort_by(PipelineStep& step) {
  for (Arguments list(in_.counted("SORTBY")); !list.at_end() && !has_too_many_names();) {
    step.names.push_back(name(list.word("SORTBY")));
    step.descending.push_back(takes_descending(list));
  }
  step.count = in_.option("MAX") ? in_.number("MAX", 0, UINT32_MAX) : 0;
  if (step.count == 0) step.count = 10;
  if (steps_.size() < 2 || steps_.end()[-2].kind != PipelineStep::Kind::limit) return;
  step.count = steps_.end()[-2].offset + steps_.end()[-2].count;
  std::swap(steps_.end()[-2], step);
}

void StepParser::limit_to(PipelineStep limit) {
  for (size_t i = steps_.size(); i-- > 0 && steps_[i].kind != PipelineStep::Kind::group;) {
    if (steps_[i].kind == PipelineStep::Kind::sort) steps_[i].count = limit.offset + limit.count;
  }
  steps_.push_back(std::move(limit));
}

void StepParser::group_by(PipelineStep& step) {
  for (const std::string_view one : in_.counted("GROUPBY")) {
    if (!has_too_many_names()) step.names.push_back(name(one));
  }
  while (in_.option("REDUCE")) step.reducers.push_back(reducer());
}

Reducer StepParser::reducer() {
  using enum Reducer::Kind;
  constexpr size_t kinds_below_level_18 = 6, sample_size_max = 1'000;
  const size_t kind = in_.choice(
      "REDUCE",
      Words(reducer_names).first(is_replay_ ? kinds_below_level_18 : std::size(reducer_names)));
  const std::string_view keyword = reducer_names[kind];
  const Words words = in_.counted(keyword);
  Reducer own{static_cast<Reducer::Kind>(kind)};
  if (own.kind < quantile && words.size() != (own.kind == count ? 0 : 1))
    return in_.refuse("ERR COUNT takes no field, and the other reducers take one"), own;
  Arguments inputs(words);
  own.input = name(own.kind == count ? "" : inputs.word(keyword));
  if (own.kind == quantile) own.share = inputs.real(keyword, 0, 1);
  if (own.kind == quantile && !inputs.at_end())
    inputs.number(keyword, 1, UINT32_MAX);  // it is exact
  if (own.kind == sample) own.sample_size = inputs.number(keyword, 1, sample_size_max);
  if (own.kind == first && inputs.option("BY"))
    own.by = name(inputs.word("BY")), own.descending = takes_descending(inputs);
  if (!inputs.at_end()) inputs.refuse_option();
  in_.check(inputs.outcome());
  if (own.kind == sum) own.of_nothing = Datum::of(0.0);
  if (!is_replay_)
    own.of_nothing = Datum::of(own.kind == min   ? HUGE_VAL
                               : own.kind == max ? -HUGE_VAL
                                                 : std::nan(""));
  if (in_.option("AS")) return own.name = name(in_.word("AS")), own;
  own.name = std::string(keyword) + own.input;
  for (const std::string_view word :
       inputs.outcome() && words.size() > 1 ? words.subspan(1) : Words())
    own.name.append(",").append(word.substr(word.starts_with('@') ? 1 : 0, limits::name_bytes));
  own.name = "__generated_alias" + lower_case(own.name);
  return own;
}

}  // namespace coterie::state::search
