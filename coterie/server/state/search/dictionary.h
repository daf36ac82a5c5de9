// The terms of one index, each with a small number. The numbers depend on this node's history. Copies share their memory.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/search/inverted_lists.h"

namespace coterie::state::search {

// A term is a word, a stem, a tag or the name of a key that has failed, after three bytes that say which.
enum class Space : char { word = 'w', stem = 's', tag = 't', failure = 'f' };
inline constexpr size_t space_bytes = 3;
// `field` only counts for tags.
std::string term_of(Space space, uint16_t field, std::string_view text);

struct NamedNumber {
  Bytes name;
  uint32_t number = 0;
};
struct NamedNumberTraits {
  using Element = NamedNumber;
  using Probe = std::string_view;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 63;
  static Probe probe(const NamedNumber& one) { return one.name.view(); }
  static uint64_t place(Probe name);  // in the order of the names
};
using NamedNumbers = CowTree<NamedNumberTraits>;

class Dictionary {
 public:
  struct Word {
    TermId id = 0;
    TermId stem = 0;  // 0: it is its own
  };

  const NamedNumbers& terms() const { return terms_; }
  // What the terms take, with the first blocks of their lists. It depends only on them, and is format.
  uint64_t bytes() const { return bytes_; }

  uint64_t bytes_to_add(std::string_view term) const;  // 0: it is there

  // These add what is missing. A stem stays as long as any of its words.
  Word add_word(std::string_view word);
  TermId add(std::string_view term);  // a tag or a failure
  void remove_word(TermId id);
  void remove(std::string_view term);

  // REQUIRES for both: it is the id of a word or a stem
  std::string_view text_of(TermId id) const {
    return words_.find(id)->term.view().substr(space_bytes);
  }
  TermId stem_of_word(TermId id) const { return words_.find(id)->link; }

  // For snapshots. A word has the id of its stem as its link, and a stem the number of its words.
  TermId last_word() const { return words_.empty() ? 0 : words_.at(words_.size() - 1)->id; }
  std::pair<std::string_view, uint32_t> saved_word(
      TermId id) const;  // the term is empty for any other id
  // These two take all ids in their order, before anything is added. False: it has that term already.
  bool restore_word(TermId id, std::string_view term, uint32_t link);
  void restore_gap(TermId id) { free_ids_.push_back(id); }

  bool defragment(Mover& mover);

 private:
  struct Entry {
    Bytes term;
    TermId id = 0;
    uint32_t link = 0;  // as in saved_word()
  };
  struct EntryTraits {
    using Element = Entry;
    using Probe = TermId;
    static constexpr bool ordered = true;
    static constexpr unsigned leaf_max = 63;
    static Probe probe(const Entry& entry) { return entry.id; }
    static uint64_t place(Probe id) { return id; }
  };
  struct FreeIdTraits {
    using Element = TermId;
    static constexpr bool ordered = false;
    static constexpr unsigned leaf_max = 252;
  };
  struct KnownWord {
    Bytes text;
    Word word;
  };
  // Recent words by their hash. A copy takes it over, since the copy is the one that will be written.
  struct Cache {
    Cache() = default;
    Cache(const Cache& other) { slots.swap(other.slots); }
    Cache& operator=(Cache other) noexcept { return slots.swap(other.slots), *this; }
    ~Cache() = default;
    KnownWord& slot_for(std::string_view word);

    mutable std::vector<KnownWord> slots;
  };

  Entry& entry_of(Space space, std::string_view text, bool& is_new);

  NamedNumbers terms_;
  CowTree<EntryTraits> words_;  // and stems
  CowTree<FreeIdTraits> free_ids_;
  Cache cache_;
  uint64_t bytes_ = 0;
};

}  // namespace coterie::state::search
