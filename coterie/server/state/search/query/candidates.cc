// See candidates.h.
#include "coterie/server/state/search/query/candidates.h"

#include <algorithm>
#include <string>
#include <utility>

namespace coterie::state::search {

Candidates::Candidates(const Postings& postings, const Query& query)
    : postings_(postings),
      query_(query),
      statistics_{postings.totals().documents, postings.totals().words,
                  std::vector<uint64_t>(query.patterns.size())},
      of_patterns_(query.patterns.size(), Ranges(std::in_place)) {}

bool Candidates::look_up(int64_t& work) {
  constexpr size_t ranges_of_pattern_max = 16'384;  // with more, it narrows nothing down
  for (; next_pattern_ < query_.patterns.size(); ++next_pattern_, terms_seen_ = 0) {
    const Pattern& pattern = query_.patterns[next_pattern_];
    const std::string first = pattern.first_term();
    Ranges& own = of_patterns_[next_pattern_];
    bool is_interrupted = false;
    postings_.dictionary().visit(
        postings_.dictionary().rank_of(std::string_view(first)) + terms_seen_,
        [&](const NamedNumber& term) {
          is_interrupted = work <= 0;
          if (is_interrupted || !term.name.view().starts_with(first)) return false;
          ++terms_seen_;
          work -= pattern.form == Pattern::Form::fuzzy ? 4 : 1;
          if (pattern.accepts(term.name.view().substr(space_bytes))) {
            if (pattern.space != Space::tag) statistics_.of_patterns[next_pattern_] += term.number;
            own && own->size() < ranges_of_pattern_max
                ? own->push_back(postings_.with_term(term.name.view()))
                : own.reset();
          }
          return pattern.form != Pattern::Form::exact;
        });
    if (is_interrupted) return false;
  }
  ranges_ = ranges_for(query_.condition);
  return true;
}

uint64_t Candidates::count_of(const Ranges& ranges) const {
  if (!ranges) return postings_.documents().size();
  uint64_t sum = 0;
  for (const Postings::Range& range : *ranges) sum += range.end - range.first;
  return sum;
}

auto Candidates::ranges_for(const Condition& condition) -> Ranges {
  using enum Condition::Kind;
  if (condition.kind == word || condition.kind == tag)
    return std::move(of_patterns_[condition.number]);
  Ranges found(std::in_place);
  if (condition.kind == range) {
    found->push_back(postings_.with_number(condition.field, condition.least, condition.most));
  } else if (condition.kind == circle) {
    const double meters = std::min(condition.most, 5e7) + 1;  // a geohash is coarser than the place
    for (const geo::ScoreRange& cell :
         geo::Area(condition.center, {false, meters, meters}).ranges())
      found->push_back(postings_.with_number(condition.field, cell.from, cell.below));
  } else if (condition.kind == any_of) {
    for (const Condition& part : condition.parts) {
      const Ranges more = ranges_for(part);
      if (!more) return std::nullopt;
      found->insert(found->end(), more->begin(), more->end());
    }
  } else if (condition.kind != stop_word) {
    found.reset();
  }
  if (condition.kind != all_of && condition.kind != phrase) return found;
  for (const Condition& part : condition.parts) {
    if (Ranges own = ranges_for(part); count_of(own) < count_of(found)) found = std::move(own);
  }
  return found;
}

}  // namespace coterie::state::search
