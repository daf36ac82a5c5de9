// See postings.h.
#include "coterie/server/state/search/postings.h"

#include <bit>
#include <map>
#include <set>
#include <utility>

#include "coterie/server/state/containers/defragment.h"
#include "coterie/server/state/containers/heap_estimate.h"
#include "coterie/server/state/search/words.h"
#include "coterie/server/state/values/geohash.h"

namespace coterie::state::search {

namespace {

constexpr uint64_t bytes_of_number = 34;

uint64_t place_of_number(double number) {
  const auto bits = std::bit_cast<uint64_t>(number + 0.0);
  return bits >> 63 != 0 ? ~bits : bits | uint64_t{1} << 63;
}

bool has_numbers(const Field& field) {
  return field.is_indexed && (field.type == FieldType::numeric || field.type == FieldType::geo);
}

// For entering it into the lists, or removing it.
uint64_t steps_for(const NumberedDocument* document) {
  return document == nullptr ? 0 : 48 * uint64_t{document->words} + 4 * uint64_t{document->bytes};
}

bool have_same_terms(const Schema& schema, const Document& one, const Document& other) {
  for (size_t i = 0; i < schema.fields.size(); ++i) {
    const auto field = static_cast<uint16_t>(i);
    if (schema.fields[i].type <= FieldType::text &&
        one.bytes_of_terms(field) != other.bytes_of_terms(field))
      return false;
  }
  return true;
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

}  // namespace

// A term of one field of a document.
struct Postings::Use {
  uint64_t order() const { return uint64_t{term} << 16 | field; }

  TermId term = 0;
  uint32_t count = 0;
  uint16_t field = 0;
  Space space = Space::word;
  std::string_view tag = {};
};

namespace {

// Adds the terms of one field to a list of uses, each once.
template <class Use>
class UseCounter {
 public:
  UseCounter(std::vector<Use>& uses, uint16_t field, size_t terms_most)
      : uses_(uses), field_(field), places_(std::bit_ceil(terms_most + 1)) {}

  Use& add(TermId term, Space space) {
    size_t slot = term * size_t{0x9e3779b1} >> 8;
    for (;; ++slot) {
      uint32_t& place = places_[slot & (places_.size() - 1)];
      if (place == 0) {
        uses_.push_back({term, 0, field_, space});
        place = static_cast<uint32_t>(uses_.size());
      }
      if (Use& use = uses_[place - 1]; use.term == term) return ++use.count, use;
    }
  }

 private:
  std::vector<Use>& uses_;
  uint16_t field_;
  std::vector<uint32_t> places_;  // in `uses_`, plus one
};

}  // namespace

void Postings::add_tags(const Schema& schema, const Document& document, std::vector<Use>& uses) {
  for (size_t i = 0; i < document.fields(); ++i) {
    const auto field = static_cast<uint16_t>(i);
    if (schema.fields[i].type != FieldType::tag || !document.has(field)) continue;
    UseCounter counter(uses, field, document.bytes_of_terms(field).size() / 2);
    for (Items tags = document.terms(field); !tags.at_end();) {
      const std::string_view tag = tags.next();
      Use& use = counter.add(dictionary_.add(term_of(Space::tag, field, tag)), Space::tag);
      use.tag = tag, use.count = 1;
    }
  }
}

NumberedDocument Postings::numbered(const Schema& schema, const Document& document,
                                    std::vector<Use>& uses) {
  uint32_t frequency_max = 0;
  uses.reserve(std::min<size_t>(document.length() + 8, 4'096));
  const auto number_words = [&](uint16_t field, std::string_view terms, std::string& out) {
    UseCounter counter(uses, field, terms.size() / 2);  // a word takes five bytes at least
    const size_t begin = out.size();
    out.resize(begin + 2 * terms.size() + 10);
    char* at = &out[begin];
    for (Items items(terms); !items.at_end(); items.next()) {
      const std::string_view text = items.next();
      const Dictionary::Word word = text.empty() ? Dictionary::Word() : dictionary_.add_word(text);
      at = put_varint(at, word.id);
      if (word.id != 0)
        frequency_max = std::max(frequency_max, counter.add(word.id, Space::word).count);
      if (word.stem != 0 && schema.fields[field].stems) counter.add(word.stem, Space::stem);
    }
    out.resize(static_cast<size_t>(at - out.data()));
  };
  NumberedDocument result{document.with_texts(schema, number_words)};
  add_tags(schema, document, uses);
  result.words = document.length();
  result.frequency_max = static_cast<uint16_t>(std::min<uint32_t>(frequency_max, UINT16_MAX));
  result.plain_kib = document.packed.size() / 1'024 & 0x7fff;
  result.has_failed = document.failure().empty() ? 0 : 1;
  return result;
}

auto Postings::uses_of(const Schema& schema, const NumberedDocument& document) -> std::vector<Use> {
  std::vector<Use> uses;
  for (size_t i = 0; i < document.fields(); ++i) {
    const auto field = static_cast<uint16_t>(i);
    if (schema.fields[i].type != FieldType::text) continue;
    const std::string_view ids = document.bytes_of_terms(field);
    UseCounter counter(uses, field, 2 * ids.size());
    for (const char* at = ids.data(); at != ids.data() + ids.size();) {
      const auto word = static_cast<TermId>(take_varint(at));
      if (word == 0) continue;
      counter.add(word, Space::word);
      if (const TermId stem = schema.fields[i].stems ? dictionary_.stem_of_word(word) : 0)
        counter.add(stem, Space::stem);
    }
  }
  add_tags(schema, document, uses);
  return uses;
}

Document Postings::plain(const Schema& schema, const NumberedDocument& document) const {
  return document.with_texts(schema, [&](uint16_t field, std::string_view ids, std::string& out) {
    const bool has_stems = schema.fields[field].stems && !schema.is_second_edition;
    for (const char* at = ids.data(); at != ids.data() + ids.size();) {
      const auto word = static_cast<TermId>(take_varint(at));
      const TermId stem = word != 0 && has_stems ? dictionary_.stem_of_word(word) : 0;
      for (const TermId id : {word, stem}) append_item(out, id != 0 ? dictionary_.text_of(id) : "");
    }
  });
}

// The first edition charges each document for a part of the dictionary.
uint64_t Postings::estimate_of(const Schema& schema, const Document& plain,
                               const NumberedDocument& document,
                               const std::vector<Use>& uses) const {
  constexpr uint64_t of_word = 48, of_tag = 64, of_posting = 4;
  uint64_t bytes =
      estimate::slab_bytes(plain.key().size()) + estimate::slab_bytes(plain.vectors.size());
  uint64_t size = plain.packed.size();
  for (size_t i = 0; i < plain.fields(); ++i) {
    const Field& own = schema.fields[i];
    const auto field = static_cast<uint16_t>(i);
    if (has_numbers(own)) bytes += bytes_of_number * plain.numbers(field).size();
    if (own.type == FieldType::vector && plain.has(field)) {
      const bool counts_outline =
          schema.is_second_edition && own.dimensions >= outlined_dimensions_least;
      bytes +=
          (sketch_bytes(own.dimensions) + (counts_outline ? sizeof(OutlineSketch) : 0)) * 9 / 8;
    }
    if (own.type == FieldType::text && schema.is_second_edition)
      size -= plain.bytes_of_terms(field).size();
  }
  if (schema.is_second_edition)
    return bytes + 120 + estimate::slab_bytes(size + uint64_t{document.words} * 5 / 2) +
           of_posting * uses.size();
  const auto of_term = [](uint64_t fixed, std::string_view text) {
    return fixed + estimate::slab_bytes(space_bytes + text.size());
  };
  std::vector<TermId> words;
  for (const Use& use : uses) {
    if (use.space == Space::tag) bytes += of_term(of_tag, use.tag);
    if (use.space != Space::tag) words.push_back(use.term);
  }
  for (const TermId word : sorted_set_of(std::move(words)))
    bytes += of_term(of_word, dictionary_.text_of(word));
  return bytes + 100 + estimate::slab_bytes(size) +
         (document.has_failed ? of_term(of_word, plain.key()) : 0);
}

const NumberedDocument* Postings::find(std::string_view key) const {
  const NamedNumber* id = ids_.find(key);
  return id != nullptr ? documents_.find(id->number) : nullptr;
}

uint64_t Postings::set(const Schema& schema, std::string_view key, const Document* document) {
  const NumberedDocument* old = find(key);
  if (old == nullptr && document == nullptr) return 0;
  std::vector<Use> uses;
  NumberedDocument now =
      document != nullptr ? numbered(schema, *document, uses) : NumberedDocument();
  if (old != nullptr && old->packed == now.packed && old->vectors == now.vectors)
    return 2 * steps_for(old);
  // After the ids have wrapped around, some are taken.
  while (old == nullptr && documents_.find(static_cast<uint32_t>(++ids_given_)) != nullptr)
    continue;
  const uint32_t id = now.id = old != nullptr ? old->id : static_cast<uint32_t>(ids_given_);
  if (document != nullptr)
    now.bytes = static_cast<uint32_t>(estimate_of(schema, *document, now, uses));
  if (now.has_failed) dictionary_.add(term_of(Space::failure, 0, key));
  if (old != nullptr && old->has_failed && !now.has_failed)
    dictionary_.remove(term_of(Space::failure, 0, key));
  if (old == nullptr && id == ids_given_) {
    for (const Use& use : uses) lists_.append(use.term, {id, use.count, use.field});
  } else if (old == nullptr || document == nullptr || !have_same_terms(schema, *old, now)) {
    change_lists(id, old != nullptr ? uses_of(schema, *old) : std::vector<Use>(), std::move(uses));
  }
  change_numbers(schema, id, old, document);
  change_sketches(schema, id, old, document);
  const uint64_t steps = steps_for(old) + steps_for(&now);
  if (old != nullptr) count(*old, -1);
  if (document == nullptr) {
    ids_.erase(key);
    documents_.erase(id);
    return steps;
  }
  count(now, 1);
  if (old == nullptr) ids_.insert({Bytes(key), id});
  *documents_.find_or_insert(id, id).first = std::move(now);
  return steps;
}

void Postings::remove(const Schema& schema, std::span<const std::string_view> keys) {
  constexpr uint64_t share_for_a_pass = 32;
  if (keys.size() * share_for_a_pass < documents_.size()) {
    for (const std::string_view key : keys) set(schema, key, nullptr);
    return;
  }
  std::vector<uint32_t> ids;
  std::map<TermId, std::string> tags;
  for (const std::string_view key : keys) {
    const NumberedDocument old = documents_.take(ids_.take(key).number);
    std::vector<Use> uses;
    add_tags(schema, old, uses);
    for (const Use& use : uses) tags.try_emplace(use.term, term_of(Space::tag, use.field, use.tag));
    if (old.has_failed) dictionary_.remove(term_of(Space::failure, 0, key));
    change_numbers(schema, old.id, &old, nullptr);
    change_sketches(schema, old.id, &old, nullptr);
    count(old, -1);
    ids.push_back(old.id);
  }
  std::ranges::sort(ids);
  for (const TermId term : lists_.remove(ids)) {
    if (const auto tag = tags.find(term); tag != tags.end()) {
      dictionary_.remove(tag->second);
    } else if (dictionary_.saved_word(term).first.starts_with(static_cast<char>(Space::word))) {
      dictionary_.remove_word(term);
    }
  }
}

bool Postings::has_room_for(const Schema& schema, const Document& document, uint64_t room,
                            uint64_t& bytes) const {
  constexpr uint64_t growth_of_a_byte_max = 64;
  if (document.packed.size() * growth_of_a_byte_max <= room) return true;
  bytes = 0;
  std::set<std::string> added;
  const auto add = [&](const std::string& term) {
    const uint64_t own = dictionary_.bytes_to_add(term);
    return own > 0 && added.insert(term).second && (bytes += own, true);
  };
  const NumberedDocument* old = find(document.key());
  for (size_t i = 0; i < document.fields(); ++i) {
    const auto field = static_cast<uint16_t>(i);
    const FieldType type = schema.fields[i].type;
    if (has_numbers(schema.fields[i])) {
      const size_t now = document.numbers(field).size();
      bytes += bytes_of_number * (now - std::min(now, old ? old->numbers(field).size() : 0));
    }
    if (type > FieldType::text) continue;
    for (Items terms = document.terms(field); !terms.at_end() && bytes <= room;) {
      const std::string text(terms.next());
      if (type == FieldType::tag) {
        add(term_of(Space::tag, field, text));
      } else if (terms.next(); !text.empty() && add(term_of(Space::word, 0, text))) {
        if (const std::string stem = stem_of(text); stem != text)
          add(term_of(Space::stem, 0, stem));
      }
    }
  }
  return bytes <= room;
}

bool Postings::restore(const Schema& schema, NumberedDocument document) {
  if (ids_.find(document.key()) != nullptr) return false;
  const uint32_t id = document.id;
  ids_given_ = id;
  document.words = document.length();
  document.has_failed = document.failure().empty() ? 0 : 1;
  if (document.has_failed) dictionary_.add(term_of(Space::failure, 0, document.key()));
  std::vector<Use> tags;
  add_tags(schema, document, tags);
  for (const Use& use : tags) lists_.append(use.term, {id, use.count, use.field});
  change_numbers(schema, id, nullptr, &document);
  change_sketches(schema, id, nullptr, &document);
  count(document, 1);
  ids_.insert({Bytes(document.key()), id});
  documents_.insert(std::move(document));
  return true;
}

void Postings::count(const NumberedDocument& document, int sign) {
  const auto factor = static_cast<uint64_t>(sign);
  (document.failure().empty() ? totals_.documents : totals_.failures) += factor;
  totals_.words += factor * document.length();
  totals_.bytes += factor * document.bytes;
  if (!document.has_failed || !document.is_misfit()) return;
  if (sign > 0) {
    misfits_.insert({Bytes(document.key()), document.id});
  } else {
    misfits_.erase(document.key());
  }
}

// Additions come first, so that a term which only moves to another field stays in the dictionary.
void Postings::change_lists(uint32_t id, std::vector<Use> before, std::vector<Use> after) {
  const auto is_same = [](const Use& one, const Use& other) {
    return one.order() == other.order() && one.count == other.count;
  };
  if (std::ranges::equal(before, after, is_same)) return;
  std::ranges::sort(before, {}, &Use::order);
  for (const Use& use : after) {
    const auto old = std::ranges::lower_bound(before, use.order(), {}, &Use::order);
    const bool was_there = old != before.end() && old->order() == use.order();
    if (!was_there || old->count != use.count) lists_.set(use.term, {id, use.count, use.field});
    if (was_there) old->count = 0;
  }
  for (const Use& use : before) {
    if (use.count == 0 || lists_.set(use.term, {id, 0, use.field})) continue;
    if (use.space == Space::word) dictionary_.remove_word(use.term);
    if (use.space == Space::tag) dictionary_.remove(term_of(Space::tag, use.field, use.tag));
  }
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
    const auto field = static_cast<uint16_t>(i);
    if (schema.fields[i].type != FieldType::vector) continue;
    const auto of = [&](const Document* one) { return one != nullptr ? one->sketches(field) : ""; };
    if (of(before) != of(after) || (!of(after).empty() && before->vectors != after->vectors))
      set_sketches(sketches_[i], schema, field, id, after);
  }
}

const SketchColumn& Postings::sketches(uint16_t field) const {
  static const SketchColumn none;
  return field < sketches_.size() ? sketches_[field] : none;
}

auto Postings::with_number(uint16_t field, double least, double most) const -> Range {
  if (field >= numbers_.size() || least > most) return {};
  const auto& list = numbers_[field];
  return {&list, list.rank_of_place(place_of_number(least)),
          list.rank_of_place(place_of_number(most) + 1)};
}

bool Postings::defragment(Mover& mover) {
  const auto move_name = [&](NamedNumber& one) { one.name.defragment(mover); };
  const auto move_document = [&](NumberedDocument& one) {
    one.packed.defragment(mover), one.vectors.defragment(mover);
  };
  const auto move_sketches = [&](SketchBlock& one) {
    one.sketches.defragment(mover), one.outlines.defragment(mover);
  };
  const size_t others = 4 + numbers_.size();
  return mover.each(others + sketches_.size(), [&](uint64_t i) {
    if (i >= others) return sketches_[i - others].defragment(mover, move_sketches);
    if (i == 0) return ids_.defragment(mover, move_name);
    if (i == 1) return dictionary_.defragment(mover);
    if (i == 2) return documents_.defragment(mover, move_document);
    return i == 3 ? lists_.defragment(mover) : numbers_[i - 4].defragment(mover);
  });
}

}  // namespace coterie::state::search
