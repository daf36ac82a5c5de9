// For each term, the documents that have it, in the order of their ids and in compressed blocks. A posting takes
// one or two bytes, unless its field or its count is unusual. Copies share their memory.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/containers/cow_tree.h"

namespace coterie::state::search {

using TermId = uint32_t;  // never 0

// Seven bits in each byte, the lowest first. REQUIRES: there is room for ten bytes
inline char* put_varint(char* at, uint64_t number) {
  for (; number >= 0x80; number >>= 7) *at++ = static_cast<char>(number | 0x80);
  return *at = static_cast<char>(number), at + 1;
}
// Only for bytes that put_varint() has written.
[[gnu::always_inline]] inline uint64_t take_varint(const char*& at) {
  uint64_t number = 0;
  for (unsigned shift = 0;; shift += 7) {
    const auto byte = static_cast<uint8_t>(*at++);
    number |= uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return number;
  }
}

bool are_varints(std::string_view bytes);  // of up to 35 bits, so that take_varint() can read them

// How often one field of a document has the term.
struct Occurrences {
  uint32_t id = 0, count = 0;
  uint16_t field = 0;
};

// All postings of a document are in the same block.
struct PostingBlock {
  void append(const Occurrences& posting);  // REQUIRES: its id is not below `last_id`
  // For bytes from a snapshot. It sets the members that follow from them. False: they are no block.
  bool check_and_decode(std::vector<Occurrences>& all);
  uint64_t place() const { return uint64_t{term} << 32 | first_id; }

  TermId term = 0;
  uint32_t first_id = 0, last_id = 0;
  uint16_t last_field = 0, documents = 0;
  Bytes postings = {};
};

struct PostingBlockTraits {
  using Element = PostingBlock;
  using Probe = uint64_t;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 63;
  static Probe probe(const PostingBlock& block) { return block.place(); }
  static uint64_t place(Probe own) { return own; }
};

class InvertedLists {
 public:
  // Reads one list. Valid until a change.
  class Cursor {
   public:
    // Appends the postings of the ids from `first` up to `end`. Calls go in the order of the ids.
    void read(uint64_t first, uint64_t end, std::vector<Occurrences>& out);
    uint64_t next_id() const { return next_id_; }  // or less; above UINT32_MAX at the end

   private:
    friend class InvertedLists;
    Cursor(const InvertedLists& lists, TermId term) : lists_(&lists), term_(term) {}
    bool enter_block_with(uint64_t id);

    const InvertedLists* lists_;
    TermId term_;
    const PostingBlock* block_ = nullptr;
    const char* at_ = nullptr;
    Occurrences posting_;  // that has been decoded, and not read
    uint64_t next_id_ = 0;
  };

  InvertedLists() = default;
  InvertedLists(const InvertedLists& other);
  InvertedLists(InvertedLists&&) noexcept = default;
  InvertedLists& operator=(InvertedLists other) noexcept;
  ~InvertedLists() = default;

  // REQUIRES: no list has a later document
  void append(TermId term, const Occurrences& posting);
  // A count of 0 removes the posting. False: the list is empty now.
  bool set(TermId term, const Occurrences& posting);
  // Removes these documents in one pass over all lists, and returns the terms that have none left.
  // REQUIRES: the ids rise
  std::vector<TermId> remove(std::span<const uint32_t> ids);

  uint64_t documents_with(TermId term) const;
  Cursor cursor(TermId term) const { return settle(), Cursor(*this, term); }
  const CowTree<PostingBlockTraits>& blocks() const { return settle(), blocks_; }
  void restore(PostingBlock block) {
    blocks_.insert(std::move(block));
  }  // REQUIRES: it overlaps none
  bool defragment(Mover& mover);

 private:
  // The last that begins at or before `id`. nullptr: there is none. `rank` becomes that of the one after it.
  const PostingBlock* block_up_to(TermId term, uint64_t id, uint64_t& rank) const;
  void flush(PostingBlock& recent) const;
  void settle() const;

  mutable CowTree<PostingBlockTraits> blocks_;
  // New postings gather in this table, by their term, so that many documents share one search of the tree.
  // They go there before anything reads it.
  mutable std::vector<PostingBlock> recent_;
  mutable std::vector<uint32_t> used_slots_;
};

}  // namespace coterie::state::search
