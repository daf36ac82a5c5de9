// The documents of one index, and the lists that lead from a term or a number to candidates among them. Copies
// share their memory. The ids of documents depend on this node's history, so no reply may depend on them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/search/document.h"
#include "coterie/server/state/search/sketch_column.h"

namespace coterie::state::search {

// A term is a word, a stem, a tag or the name of a key that has failed, after three bytes that say which.
enum class Space : char { word = 'w', stem = 's', tag = 't', failure = 'f' };
inline constexpr size_t space_bytes = 3;
// `field` only counts for tags.
std::string term_of(Space space, uint16_t field, std::string_view text);

struct Posting {
  uint64_t place = 0;
  uint32_t id = 0;

  auto operator<=>(const Posting&) const = default;
};
struct PostingTraits {
  using Element = Posting;
  using Probe = Posting;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 63;
  static Probe probe(const Posting& posting) { return posting; }
  static uint64_t place(const Posting& posting) { return posting.place; }
};

struct NamedNumber {
  Bytes name;
  uint32_t number = 0;
};
struct NameTraits {
  using Element = NamedNumber;
  using Probe = std::string_view;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 63;
  static Probe probe(const NamedNumber& one) { return one.name.view(); }
};
struct IdTraits : NameTraits {
  static constexpr bool uniform_places = true;
  static uint64_t place(Probe key);
};
struct DictionaryTraits : NameTraits {
  static uint64_t place(Probe term);  // in the order of the terms
};

struct NumberedDocument : Document {
  uint32_t id = 0;
  // With its postings. This estimate depends on the document alone, and is format.
  uint32_t bytes = 0;

  [[gnu::always_inline]] void prefetch() const {
    const char* front = packed.view().data();
    const size_t size = std::min<size_t>(packed.size(), vectors.empty() ? 128 : 2'048);
    for (size_t at = 0; at < size; at += 64) __builtin_prefetch(front + at);
    __builtin_prefetch(front + size);
  }
};
struct DocumentTraits {
  using Element = NumberedDocument;
  using Probe = uint32_t;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 63;
  static Probe probe(const NumberedDocument& document) { return document.id; }
  static uint64_t place(Probe id) { return id; }
};

class Postings {
 public:
  // Ranks of a list. It has every document that was asked for, and may have others. Valid until a change.
  struct Range {
    const CowTree<PostingTraits>* list = nullptr;
    uint64_t first = 0, end = 0;
  };
  struct Totals {
    uint64_t documents = 0, failures = 0, words = 0;
    uint64_t bytes = 0;
  };

  // They are sorted and distinct.
  static std::vector<std::string> terms_of(const Schema& schema, const Document& document);

  const NumberedDocument* find(std::string_view key) const;
  // `document`: nullptr removes the key.
  void set(const Schema& schema, std::string_view key, const Document* document);

  const Totals& totals() const { return totals_; }
  const CowTree<DocumentTraits>& documents() const { return documents_; }
  // Each term, with the number of documents that have it.
  const CowTree<DictionaryTraits>& dictionary() const { return dictionary_; }
  Range with_term(std::string_view term) const;
  Range with_number(uint16_t field, double least, double most) const;  // of a place: its geohash
  // REQUIRES: there is a document
  const SketchColumn& sketches(uint16_t field) const { return sketches_[field]; }

  bool defragment(Mover& mover);

 private:
  void count(const NumberedDocument& document, int sign);
  void change_terms(uint32_t id, const std::vector<std::string>& before,
                    const std::vector<std::string>& after);
  void change_numbers(const Schema& schema, uint32_t id, const Document* before,
                      const Document* after);
  void change_sketches(const Schema& schema, uint32_t id, const Document* before,
                       const Document* after);

  CowTree<IdTraits> ids_;  // by key
  CowTree<DocumentTraits> documents_;
  CowTree<DictionaryTraits> dictionary_;
  CowTree<PostingTraits> terms_;                 // by half of a term's hash, and then the id
  std::vector<CowTree<PostingTraits>> numbers_;  // by field
  std::vector<SketchColumn> sketches_;           // by field
  uint32_t last_id_ = 0;
  Totals totals_;
};

}  // namespace coterie::state::search
