// See query.h.
#include "coterie/server/state/search/query/query.h"

#include <algorithm>

#include "coterie/server/state/search/words.h"

namespace coterie::state::search {

bool Pattern::accepts(std::string_view other) const {
  if (form == Form::exact) return other == text;
  if (form == Form::prefix) return other.starts_with(text);
  if (form == Form::suffix) return other.ends_with(text);
  return form == Form::infix ? other.find(text) != other.npos
                             : !other.empty() && is_within_edits(other, text, edits);
}

std::string Pattern::first_term() const {
  return term_of(space, field,
                 form == Form::exact || form == Form::prefix ? std::string_view(text) : "");
}

const Nearness* Query::distance_named(std::string_view name) const {
  const auto found = std::ranges::find(vectors, name, &Nearness::name);
  return found == vectors.end() || name.empty() ? nullptr : &*found;
}

bool Query::has_words() const {
  return std::ranges::any_of(patterns, [](const Pattern& one) { return one.space != Space::tag; });
}

}  // namespace coterie::state::search
