// See matcher.h.
#include "coterie/server/state/search/query/matcher.h"

#include <algorithm>
#include <cfloat>
#include <map>
#include <set>
#include <string>

#include "coterie/server/state/search/words.h"

namespace coterie::state::search {

std::optional<float> Matcher::distance(const Nearness& to, const Document& document,
                                       double most) const {
  return document.distance(to.field, schema_.fields[to.field].number_type, to.probe,
                           static_cast<float>(std::clamp<double>(most, -FLT_MAX, FLT_MAX)));
}

uint32_t Matcher::occurrences(const Condition& word, const Document& document, uint16_t field,
                              uint32_t most) const {
  const Pattern& pattern = query_.patterns[word.number];
  if (pattern.space == Space::stem && !schema_.fields[field].stems) return 0;
  uint32_t found = 0;
  for (Items words = document.terms(field); !words.at_end() && found < most; words.next()) {
    if (const std::string_view one = words.next(); !one.empty() && pattern.accepts_word(one))
      ++found;
  }
  return found;
}

bool Matcher::has_phrase(const Condition& phrase, Items words) const {
  for (; !words.at_end(); words.next(), words.next()) {
    Items rest = words;
    const auto comes_next = [&](const Condition& part) {
      return rest.next() == query_.patterns[part.number].text && (rest.next(), true);
    };
    if (std::ranges::all_of(phrase.parts, comes_next)) return true;
  }
  return false;
}

bool Matcher::meets(const Condition& condition, const Document& document) const {
  using enum Condition::Kind;
  const auto is_met = [&](const Condition& part) { return meets(part, document); };
  const auto in_any_text = [&](const auto& test) {
    return std::ranges::any_of(*condition.texts, test);
  };
  switch (condition.kind) {
    case all_of:
      return std::ranges::all_of(condition.parts, is_met);
    case any_of:
      return std::ranges::any_of(condition.parts, is_met);
    case negation:
      return !is_met(condition.parts[0]);
    case stop_word:
    case optional:
      return condition.kind == optional;
    case phrase:
      return in_any_text(
          [&](uint16_t field) { return has_phrase(condition, document.terms(field)); });
    case word:
      return in_any_text(
          [&](uint16_t field) { return occurrences(condition, document, field, 1) > 0; });
    case empty_text:
      return in_any_text([&](uint16_t field) {
        return schema_.fields[field].indexes_empty && document.has(field) &&
               document.sorted_text(field).empty();
      });
    case tag:
      for (Items tags = document.terms(condition.field); !tags.at_end();) {
        if (query_.patterns[condition.number].accepts(tags.next())) return true;
      }
      return false;
    case near:
      return distance(query_.vectors[condition.number], document, condition.most).has_value();
    case missing:
      return !document.has(condition.field);
    case range:
    case circle:
      break;
  }
  const Numbers numbers = document.numbers(condition.field);
  const size_t step = condition.kind == circle ? 2 : 1;
  for (size_t i = 0; i + step <= numbers.size(); i += step) {
    const double number =
        step == 1 ? numbers[i]
                  : geo::distance_meters(condition.center, {numbers[i], numbers[i + 1]});
    if (number >= condition.least && number <= condition.most) return true;
  }
  return false;
}

void Matcher::count(const Document& document, int sign, Statistics& statistics) const {
  if (!document.failure().empty()) return;
  const auto factor = static_cast<uint64_t>(sign);
  statistics.documents += factor;
  statistics.words += factor * document.length();
  std::set<std::string_view> words;
  std::set<std::string> stems;
  for (size_t i = 0; i < document.fields(); ++i) {
    if (schema_.fields[i].type != FieldType::text) continue;
    for (Items all = document.terms(static_cast<uint16_t>(i)); !all.at_end(); all.next()) {
      const std::string_view word = all.next();
      if (word.empty()) continue;
      words.insert(word);
      if (!schema_.fields[i].stems) continue;
      if (std::string stem = stem_of(std::string(word)); stem != word)
        stems.insert(std::move(stem));
    }
  }
  for (size_t i = 0; i < query_.patterns.size(); ++i) {
    const Pattern& pattern = query_.patterns[i];
    if (pattern.space == Space::tag) continue;
    const auto accepts = [&](std::string_view word) { return pattern.accepts(word); };
    statistics.of_patterns[i] +=
        factor * (pattern.space == Space::stem ? stems.count(pattern.text)
                  : pattern.form == Pattern::Form::exact
                      ? words.count(pattern.text)
                      : static_cast<size_t>(std::ranges::count_if(words, accepts)));
  }
}

uint32_t Matcher::frequency_max(const Document& document) const {
  uint32_t most = 0;
  for (size_t i = 0; i < document.fields(); ++i) {
    if (schema_.fields[i].type != FieldType::text) continue;
    std::map<std::string_view, uint32_t> counts;
    for (Items all = document.terms(static_cast<uint16_t>(i)); !all.at_end(); all.next()) {
      if (const std::string_view word = all.next(); !word.empty())
        most = std::max(most, ++counts[word]);
    }
  }
  return std::min<uint32_t>(most, UINT16_MAX);
}

double Matcher::score(const Scorer& scorer, const Document& document) const {
  if (!scorer.counts_words()) return scorer.total(1, 1, 1);
  return scorer.total(score_of(scorer, query_.condition, document), document.length(),
                      scorer.needs_frequency_max() ? frequency_max(document) : 0);
}

double Matcher::score_of(const Scorer& scorer, const Condition& condition,
                         const Document& document) const {
  using enum Condition::Kind;
  double sum = 0;
  if (condition.kind == word) {
    for (const uint16_t field : *condition.texts)
      sum += schema_.fields[field].weight * occurrences(condition, document, field, UINT32_MAX);
    sum = scorer.of_word(condition.number, sum, document.length());
  } else if (condition.kind == any_of || (condition.kind != negation && !condition.parts.empty() &&
                                          meets(condition, document))) {
    for (const Condition& part : condition.parts)
      sum = scorer.joined(condition, sum, score_of(scorer, part, document));
  }
  return Scorer::weighted(condition, sum);
}

}  // namespace coterie::state::search
