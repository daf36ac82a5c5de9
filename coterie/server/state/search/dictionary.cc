// See dictionary.h.
#include "coterie/server/state/search/dictionary.h"

#include <algorithm>

#include "coterie/base/codec.h"
#include "coterie/server/state/containers/defragment.h"
#include "coterie/server/state/containers/heap_estimate.h"
#include "coterie/server/state/search/words.h"

namespace coterie::state::search {

namespace {
uint64_t bytes_of_term(std::string_view term) {
  constexpr uint64_t of_word = 160, of_tag = 104;
  const bool is_word = Space{term[0]} == Space::word || Space{term[0]} == Space::stem;
  return (is_word ? of_word : of_tag) + estimate::slab_bytes(term.size());
}
}  // namespace

std::string term_of(Space space, uint16_t field, std::string_view text) {
  std::string term(space_bytes, static_cast<char>(space));
  if (space == Space::tag) store_le(&term[1], field);
  term += text;
  return term;
}

uint64_t NamedNumberTraits::place(Probe name) {
  uint64_t first = 0;
  for (size_t i = 0; i < sizeof first; ++i)
    first = first << 8 | (i < name.size() ? static_cast<uint8_t>(name[i]) : 0u);
  return first;
}

// By FNV-1a, which is quick for short words. A collision only costs a search of the tree.
auto Dictionary::Cache::slot_for(std::string_view word) -> KnownWord& {
  uint32_t hash = 2'166'136'261;
  for (const char letter : word) hash = (hash ^ static_cast<uint8_t>(letter)) * 16'777'619;
  return slots[(hash ^ hash >> 16) & (slots.size() - 1)];
}

uint64_t Dictionary::bytes_to_add(std::string_view term) const {
  return terms_.find(term) != nullptr ? 0 : bytes_of_term(term);
}

TermId Dictionary::add(std::string_view term) {
  if (const NamedNumber* known = terms_.find(term)) return known->number;
  const TermId id = free_ids_.empty() ? static_cast<TermId>(terms_.size() + 1)
                                      : free_ids_.erase_at(free_ids_.size() - 1);
  terms_.insert({Bytes(term), id});
  bytes_ += bytes_of_term(term);
  return id;
}

void Dictionary::remove(std::string_view term) {
  bytes_ -= bytes_of_term(term);
  free_ids_.push_back(terms_.take(term).number);
  if (terms_.empty()) *this = {};
}

auto Dictionary::entry_of(Space space, std::string_view text, bool& is_new) -> Entry& {
  const std::string term = term_of(space, 0, text);
  const TermId id = add(term);
  const auto [entry, is_added] = words_.find_or_insert(id, id);
  is_new = is_added;
  if (is_new) *entry = {terms_.find(std::string_view(term))->name, id};
  return *entry;
}

auto Dictionary::add_word(std::string_view word) -> Word {
  constexpr size_t slots_least = 16, slots_most = 65'536;
  if (const size_t size = cache_.slots.size(); size <= words_.size() && size < slots_most)
    cache_.slots = std::vector<KnownWord>(std::max(2 * size, slots_least));
  KnownWord& known = cache_.slot_for(word);
  if (known.word.id != 0 && known.text.view() == word) return known.word;
  bool is_new = false;
  const Entry& entry = entry_of(Space::word, word, is_new);
  Word found{entry.id, entry.link};
  if (const std::string stem = is_new ? stem_of(std::string(word)) : "";
      !stem.empty() && stem != word) {
    Entry& of_stem = entry_of(Space::stem, stem, is_new);
    ++of_stem.link;
    found.stem = of_stem.id;
    words_.find_for_write(found.id)->link = found.stem;
  }
  if (word.size() <= Bytes::inline_bytes_max) known = {Bytes(word), found};
  return found;
}

void Dictionary::remove_word(TermId id) {
  const Entry entry = words_.take(id);
  if (!cache_.slots.empty()) cache_.slot_for(entry.term.view().substr(space_bytes)) = {};
  if (entry.link != 0 && --words_.find_for_write(entry.link)->link == 0)
    remove(words_.take(entry.link).term.view());
  remove(entry.term.view());
}

std::pair<std::string_view, uint32_t> Dictionary::saved_word(TermId id) const {
  const Entry* entry = words_.find(id);
  return {entry != nullptr ? entry->term.view() : "", entry != nullptr ? entry->link : 0};
}

bool Dictionary::restore_word(TermId id, std::string_view term, uint32_t link) {
  const auto [named, is_added] = terms_.find_or_insert(term, NamedNumberTraits::place(term));
  if (!is_added) return false;
  *named = {Bytes(term), id};
  words_.insert({named->name, id, link});
  bytes_ += bytes_of_term(term);
  return true;
}

bool Dictionary::defragment(Mover& mover) {
  const auto move_name = [&](NamedNumber& one) { one.name.defragment(mover); };
  return mover.in_turn([&] { return terms_.defragment(mover, move_name); },
                       [&] { return words_.defragment(mover); });
}

}  // namespace coterie::state::search
