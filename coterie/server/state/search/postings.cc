// See postings.h.
#include "coterie/server/state/search/postings.h"

#include <bit>
#include <utility>

#include "coterie/base/digest.h"
#include "coterie/server/state/containers/defragment.h"
#include "coterie/server/state/containers/heap_estimate.h"
#include "coterie/server/state/values/geohash.h"

namespace coterie::state::search {

namespace {

uint64_t place_of_term(std::string_view term) { return hash_of(term) >> 33 << 32; }

uint64_t place_of_number(double number) {
  const auto bits = std::bit_cast<uint64_t>(number + 0.0);
  return bits >> 63 != 0 ? ~bits : bits | uint64_t{1} << 63;
}

bool has_numbers(const Field& field) {
  return field.is_indexed && (field.type == FieldType::numeric || field.type == FieldType::geo);
}

template <class Element>
std::vector<Element> sorted_set_of(std::vector<Element> all) {
  if (all.size() < 2) return all;
  std::ranges::sort(all);
  all.erase(std::unique(all.begin(), all.end()), all.end());
  return all;
}

// Calls change(element, is_added) for those that only one of two sorted sets has.
template <class Element, class Change>
void each_difference(const std::vector<Element>& before, const std::vector<Element>& after,
                     const Change& change) {
  auto old = before.begin(), now = after.begin();
  while (old != before.end() || now != after.end()) {
    if (old != before.end() && now != after.end() && *old == *now) {
      ++old, ++now;
    } else if (now == after.end() || (old != before.end() && *old < *now)) {
      change(*old++, false);
    } else {
      change(*now++, true);
    }
  }
}

void change_list(CowTree<PostingTraits>& list, uint32_t id, std::vector<uint64_t> before,
                 std::vector<uint64_t> after) {
  each_difference(sorted_set_of(std::move(before)), sorted_set_of(std::move(after)),
                  [&](uint64_t place, bool is_added) {
                    if (is_added) {
                      list.insert({place, id});
                    } else {
                      list.take(Posting{place, id});
                    }
                  });
}

std::vector<uint64_t> places_of_numbers(const Document* document, uint16_t field, FieldType type) {
  std::vector<uint64_t> places;
  const Numbers numbers = document != nullptr ? document->numbers(field) : Numbers({});
  for (size_t i = 0; i < numbers.size(); ++i) {
    if (type == FieldType::numeric) {
      places.push_back(place_of_number(numbers[i]));
    } else if (i % 2 == 1 && geo::is_on_map({numbers[i - 1], numbers[i]})) {
      places.push_back(place_of_number(geo::score_of({numbers[i - 1], numbers[i]})));
    }
  }
  return places;
}

// Most words are in the dictionary already, and many tags are not.
uint64_t estimate_of(const Schema& schema, const Document& document,
                     const std::vector<std::string>& terms) {
  constexpr uint64_t of_any_document = 100, of_number = 34, of_word = 48, of_tag = 64;
  uint64_t bytes = of_any_document;
  for (const size_t size : {document.key().size(), document.packed.size(), document.vectors.size()})
    bytes += estimate::slab_bytes(size);
  for (const std::string& term : terms)
    bytes += (Space{term[0]} == Space::tag ? of_tag : of_word) + estimate::slab_bytes(term.size());
  for (size_t i = 0; i < schema.fields.size(); ++i) {
    if (has_numbers(schema.fields[i]))
      bytes += of_number * document.numbers(static_cast<uint16_t>(i)).size();
    if (schema.fields[i].type == FieldType::vector && document.has(static_cast<uint16_t>(i)))
      bytes += sketch_bytes(schema.fields[i].dimensions) * 9 / 8;
  }
  return bytes;
}

}  // namespace

std::string term_of(Space space, uint16_t field, std::string_view text) {
  std::string term(space_bytes, static_cast<char>(space));
  if (space == Space::tag) store_le(&term[1], field);
  term += text;
  return term;
}

uint64_t IdTraits::place(Probe key) { return hash_of(key) >> 32; }

uint64_t DictionaryTraits::place(Probe term) {
  uint64_t first = 0;
  for (size_t i = 0; i < sizeof first; ++i)
    first = first << 8 | (i < term.size() ? static_cast<uint8_t>(term[i]) : 0u);
  return first;
}

std::vector<std::string> Postings::terms_of(const Schema& schema, const Document& document) {
  std::vector<std::string> terms;
  terms.reserve(schema.fields.size());
  if (!document.failure().empty()) terms.push_back(term_of(Space::failure, 0, document.key()));
  for (size_t i = 0; i < schema.fields.size(); ++i) {
    const auto field = static_cast<uint16_t>(i);
    const FieldType type = schema.fields[i].type;
    for (Items items = document.terms(field); type == FieldType::tag && !items.at_end();)
      terms.push_back(term_of(Space::tag, field, items.next()));
    for (Items items = document.terms(field); type == FieldType::text && !items.at_end();) {
      for (const Space space : {Space::word, Space::stem}) {
        if (const std::string_view text = items.next(); !text.empty())
          terms.push_back(term_of(space, 0, text));
      }
    }
  }
  return sorted_set_of(std::move(terms));
}

const NumberedDocument* Postings::find(std::string_view key) const {
  const NamedNumber* id = ids_.find(key);
  return id != nullptr ? documents_.find(id->number) : nullptr;
}

void Postings::set(const Schema& schema, std::string_view key, const Document* document) {
  const NumberedDocument* old = find(key);
  if (old == nullptr ? document == nullptr
                     : document != nullptr && old->packed == document->packed &&
                           old->vectors == document->vectors)
    return;
  // After the ids have wrapped around, some are taken.
  while (old == nullptr && documents_.find(++last_id_) != nullptr) continue;
  const uint32_t id = old != nullptr ? old->id : last_id_;
  std::vector<std::string> before, after;
  if (old != nullptr) before = terms_of(schema, *old);
  if (document != nullptr) after = terms_of(schema, *document);
  if (before != after) change_terms(id, before, after);
  change_numbers(schema, id, old, document);
  change_sketches(schema, id, old, document);
  if (old != nullptr) count(*old, -1);
  if (document == nullptr) {
    ids_.erase(key);
    documents_.erase(id);
    return;
  }
  NumberedDocument now{*document, id, static_cast<uint32_t>(estimate_of(schema, *document, after))};
  count(now, 1);
  if (old == nullptr) ids_.insert({Bytes(key), id});
  *documents_.find_or_insert(id, id).first = std::move(now);
}

void Postings::count(const NumberedDocument& document, int sign) {
  const auto factor = static_cast<uint64_t>(sign);
  (document.failure().empty() ? totals_.documents : totals_.failures) += factor;
  totals_.words += factor * document.length();
  totals_.bytes += factor * document.bytes;
}

void Postings::change_terms(uint32_t id, const std::vector<std::string>& before,
                            const std::vector<std::string>& after) {
  each_difference(before, after, [&](std::string_view term, bool is_added) {
    const auto [entry, is_new] = dictionary_.find_or_insert(term, DictionaryTraits::place(term));
    if (is_new) entry->name = Bytes(term);
    if ((is_added ? ++entry->number : --entry->number) == 0) dictionary_.erase(term);
  });
  const auto places_of = [&](const std::vector<std::string>& terms) {
    std::vector<uint64_t> places(terms.size());
    for (size_t i = 0; i < terms.size(); ++i) places[i] = place_of_term(terms[i]) | id;
    return places;
  };
  change_list(terms_, id, places_of(before), places_of(after));
}

void Postings::change_numbers(const Schema& schema, uint32_t id, const Document* before,
                              const Document* after) {
  numbers_.resize(schema.fields.size());
  for (size_t i = 0; i < schema.fields.size(); ++i) {
    if (!has_numbers(schema.fields[i])) continue;
    const auto field = static_cast<uint16_t>(i);
    const FieldType type = schema.fields[i].type;
    change_list(numbers_[i], id, places_of_numbers(before, field, type),
                places_of_numbers(after, field, type));
  }
}

void Postings::change_sketches(const Schema& schema, uint32_t id, const Document* before,
                               const Document* after) {
  sketches_.resize(schema.fields.size());
  for (size_t i = 0; i < schema.fields.size(); ++i) {
    const auto of = [&](const Document* one) {
      return one != nullptr ? one->sketches(static_cast<uint16_t>(i)) : "";
    };
    if (schema.fields[i].type == FieldType::vector && of(before) != of(after))
      set_sketches(sketches_[i], schema.fields[i].dimensions, id, of(after));
  }
}

auto Postings::with_term(std::string_view term) const -> Range {
  const uint64_t first = place_of_term(term);
  return {&terms_, terms_.rank_of_place(first), terms_.rank_of_place(first + UINT32_MAX + 1)};
}

auto Postings::with_number(uint16_t field, double least, double most) const -> Range {
  if (numbers_.empty() || least > most) return {};
  const auto& list = numbers_[field];
  return {&list, list.rank_of_place(place_of_number(least)),
          list.rank_of_place(place_of_number(most) + 1)};
}

bool Postings::defragment(Mover& mover) {
  const auto move_name = [&](NamedNumber& one) { one.name.defragment(mover); };
  const auto move_document = [&](NumberedDocument& one) {
    one.packed.defragment(mover), one.vectors.defragment(mover);
  };
  const auto move_sketches = [&](SketchBlock& one) { one.sketches.defragment(mover); };
  const size_t others = 4 + numbers_.size();
  return mover.each(others + sketches_.size(), [&](uint64_t i) {
    if (i >= others) return sketches_[i - others].defragment(mover, move_sketches);
    if (i == 0) return ids_.defragment(mover, move_name);
    if (i == 1) return dictionary_.defragment(mover, move_name);
    if (i == 2) return documents_.defragment(mover, move_document);
    return (i == 3 ? terms_ : numbers_[i - 4]).defragment(mover);
  });
}

}  // namespace coterie::state::search
