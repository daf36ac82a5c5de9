// See matcher.h.
#include "coterie/server/state/search/query/matcher.h"

#include <algorithm>
#include <cfloat>

#include "coterie/base/portable_math.h"

namespace coterie::state::search {

void Statistics::add(const Statistics& other) {
  documents += other.documents;
  words += other.words;
  of_patterns.resize(std::max(of_patterns.size(), other.of_patterns.size()));
  for (size_t i = 0; i < other.of_patterns.size(); ++i) of_patterns[i] += other.of_patterns[i];
}

std::optional<float> Matcher::distance(const Nearness& to, const Document& document,
                                       double most) const {
  return document.distance(to.field, schema_.fields[to.field].number_type, to.probe,
                           static_cast<float>(std::clamp<double>(most, -FLT_MAX, FLT_MAX)));
}

uint32_t Matcher::occurrences(const Condition& word, Items words, uint32_t most) const {
  const Pattern& pattern = query_.patterns[word.number];
  uint32_t found = 0;
  while (!words.at_end() && found < most) {
    const std::string_view plain = words.next(), stem = words.next();
    if (!plain.empty() && pattern.accepts(pattern.space == Space::stem ? stem : plain)) ++found;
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
          [&](uint16_t field) { return occurrences(condition, document.terms(field), 1) > 0; });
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
  for (const std::string& term : Postings::terms_of(schema_, document)) {
    for (size_t i = 0; i < query_.patterns.size() && Space{term[0]} != Space::tag; ++i) {
      const Pattern& pattern = query_.patterns[i];
      if (pattern.space == Space{term[0]} &&
          pattern.accepts(std::string_view(term).substr(space_bytes)))
        statistics.of_patterns[i] += factor;
    }
  }
}

// Robertson & Zaragoza 2009, "The Probabilistic Relevance Framework: BM25 and Beyond".
void Matcher::score_by(const Statistics& statistics) {
  const auto documents = static_cast<double>(statistics.documents);
  mean_length_ = std::max(static_cast<double>(statistics.words), 1.0) / std::max(documents, 1.0);
  for (const uint64_t count : statistics.of_patterns) {
    const double with_it = std::min(static_cast<double>(count), documents);
    rarity_.push_back(portable::log(1 + (documents - with_it + 0.5) / (with_it + 0.5)));
  }
  rarity_.resize(query_.patterns.size());
}

double Matcher::score(const Document& document) const {
  return schema_.score * (rarity_.empty() ? 1 : score_of(query_.condition, document));
}

double Matcher::score_of(const Condition& condition, const Document& document) const {
  using enum Condition::Kind;
  constexpr double k1 = 1.2, b = 0.75, score_max = 1e100;
  double sum = 0;
  if (condition.kind == word) {
    for (const uint16_t field : *condition.texts)
      sum +=
          schema_.fields[field].weight * occurrences(condition, document.terms(field), UINT32_MAX);
    sum = rarity_[condition.number] * sum * (k1 + 1) /
          (sum + k1 * (1 - b + b * document.length() / mean_length_));
  } else if (condition.kind == any_of || (condition.kind != negation && !condition.parts.empty() &&
                                          meets(condition, document))) {
    for (const Condition& part : condition.parts) sum += score_of(part, document);
  }
  return std::min(condition.weight * sum, score_max);
}

}  // namespace coterie::state::search
