// The documents of one index, and the lists that lead from a term or a number to them. Copies
// share their memory. The ids of documents depend on this node's history, so no reply may depend on them.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/search/dictionary.h"
#include "coterie/server/state/search/document.h"
#include "coterie/server/state/search/sketch_column.h"

namespace coterie::state::search {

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

// In place of its terms, a text has the id of each word as a varint, and 0 for an empty word. So it has the
// positions of the words, and tells from which lists to remove the document.
struct NumberedDocument : Document {
  uint32_t id = 0;
  // With its postings. This estimate depends on the document alone, and is format.
  uint32_t bytes = 0;
  uint32_t words = 0;                               // length(), without a look at the bytes
  uint16_t frequency_max = 0;                       // of a word in one field
  uint16_t plain_kib : 15 = 0, has_failed : 1 = 0;  // the former of Postings::plain()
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
  // Ranks of a list of numbers. Valid until a change.
  struct Range {
    const CowTree<PostingTraits>* list = nullptr;
    uint64_t first = 0, end = 0;
  };
  struct Totals {
    uint64_t documents = 0, failures = 0, words = 0;
    uint64_t bytes = 0;  // of the documents
  };

  const NumberedDocument* find(std::string_view key) const;
  // `document`: nullptr removes the key. Returns what that costs a script.
  uint64_t set(const Schema& schema, std::string_view key, const Document* document);
  // The same for many keys, which is quicker. REQUIRES: it has each, and they differ
  void remove(const Schema& schema, std::span<const std::string_view> keys);
  // Whether set() may begin, since the new terms and numbers take at most `room`. Otherwise `bytes` exceeds that.
  bool has_room_for(const Schema& schema, const Document& document, uint64_t room,
                    uint64_t& bytes) const;

  Document plain(const Schema& schema, const NumberedDocument& document) const;  // as it was set

  const Totals& totals() const { return totals_; }
  // What no document accounts for. The estimates of the first edition include it.
  uint64_t shared_bytes(const Schema& schema) const {
    return schema.is_second_edition ? dictionary_.bytes() : 0;
  }
  const CowTree<DocumentTraits>& documents() const { return documents_; }
  const NamedNumbers& ids() const { return ids_; }  // of the documents, in the order of their keys
  const NamedNumbers& misfits() const { return misfits_; }  // those of ids() that is_misfit()
  const Dictionary& dictionary() const { return dictionary_; }
  const InvertedLists& lists() const { return lists_; }
  Range with_number(uint16_t field, double least, double most) const;  // of a place: its geohash
  const SketchColumn& sketches(uint16_t field) const;

  // For snapshots: first the words, then the documents by their ids, and then the lists of words.
  Dictionary& dictionary_to_restore() { return dictionary_; }
  bool restore(const Schema& schema, NumberedDocument document);  // false: it has that key already
  InvertedLists& lists_to_restore() { return lists_; }

  bool defragment(Mover& mover);

 private:
  void count(const NumberedDocument& document, int sign);
  struct Use;
  std::vector<Use> uses_of(const Schema& schema, const NumberedDocument& document);
  NumberedDocument numbered(const Schema& schema, const Document& document, std::vector<Use>& uses);
  void add_tags(const Schema& schema, const Document& document, std::vector<Use>& uses);
  void change_lists(uint32_t id, std::vector<Use> before, std::vector<Use> after);
  uint64_t estimate_of(const Schema& schema, const Document& plain,
                       const NumberedDocument& document, const std::vector<Use>& uses) const;
  void change_numbers(const Schema& schema, uint32_t id, const Document* before,
                      const Document* after);
  void change_sketches(const Schema& schema, uint32_t id, const Document* before,
                       const Document* after);

  NamedNumbers ids_, misfits_;
  CowTree<DocumentTraits> documents_;
  Dictionary dictionary_;
  InvertedLists lists_;
  std::vector<CowTree<PostingTraits>> numbers_;  // by field
  std::vector<SketchColumn> sketches_;           // by field
  uint64_t ids_given_ = 0;
  Totals totals_;
};

}  // namespace coterie::state::search
