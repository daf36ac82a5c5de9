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

// A stem has the first letter of its word.
bool Pattern::accepts_word(std::string_view word) const {
  if (space != Space::stem) return accepts(word);
  return word != text && word.substr(0, 1) == text.substr(0, 1) &&
         stem_of(std::string(word)) == text;
}

std::string Pattern::first_term() const {
  return term_of(space, field,
                 form == Form::exact || form == Form::prefix ? std::string_view(text) : "");
}

const Nearness* Query::distance_named(std::string_view name) const {
  const auto found = std::ranges::find(vectors, name, &Nearness::name);
  return found == vectors.end() || name.empty() ? nullptr : &*found;
}

bool Query::uses_field_from(size_t first) const {
  using enum Condition::Kind;
  const auto is_late = [&](uint16_t field) { return field >= first; };
  const auto uses = [&](const auto& self, const Condition& one) -> bool {
    if (one.kind == word || one.kind == empty_text) return std::ranges::any_of(*one.texts, is_late);
    return is_late(one.field) ||
           std::ranges::any_of(one.parts, [&](const Condition& part) { return self(self, part); });
  };
  return uses(uses, condition) || std::ranges::any_of(vectors, is_late, &Nearness::field);
}

// A word may be followed by its stem, and by the word that equals that stem.
bool Query::has_several_words() const {
  size_t words = 0;
  for (size_t i = 0; i < patterns.size(); ++i) {
    const bool is_stem =
        i > 0 && patterns[i - 1].space == Space::stem && patterns[i - 1].text == patterns[i].text;
    if (patterns[i].space == Space::word && !is_stem)
      words += patterns[i].form == Pattern::Form::exact ? 1u : 2u;
  }
  return words > 1;
}

bool Query::has_words() const {
  return std::ranges::any_of(patterns, [](const Pattern& one) { return one.space != Space::tag; });
}

}  // namespace coterie::state::search
