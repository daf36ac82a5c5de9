// The members of a small sorted set as packed items (packed_items.h), each followed by its score, in
// the order of score and member.
//
// A score that is a whole number is kept as an integer. Of the eight bytes of any other, the low ones
// are left out as far as they are zero: 1.5 takes two.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "coterie/server/state/containers/packed_items.h"

namespace coterie::state {

// One that visit() gives is valid during that call alone: the member may be printed for it.
struct ScoredView {
  std::string_view member;
  double score = 0;
};

class PackedMembers {
 public:
  static constexpr uint64_t members_max = 136;
  static constexpr uint64_t member_bytes_max = 64;
  static constexpr uint64_t small_members_max = 128;  // as PackedElements::is_small()

  uint64_t size() const { return items_.size() / 2; }
  uint64_t member_bytes() const { return items_.text_bytes(); }
  uint64_t heap_bytes() const { return items_.heap_bytes(); }
  bool has_room_for(std::string_view member) const {
    return size() < members_max && member.size() <= member_bytes_max;
  }

  std::optional<double> score(std::string_view member) const;
  // How many stand before it, or before where it would stand.
  uint64_t rank_of(ScoredView element) const { return lower_bound(element).index / 2; }
  // How many have a lower score; with `or_equal` those with this one count, too.
  uint64_t rank_of_score(double score, bool or_equal) const;
  // Calls visit(ScoredView) -> bool in order from a rank on, until it returns false.
  template <class Visit>
  void visit(uint64_t first, Visit&& visit) const {
    if (first >= size()) return;
    for (Cursor at = items_.seek(2 * first); at.index < items_.size(); at = next_member(at)) {
      if (!visit(ScoredView{member_at(at).view(), score_at(at)})) return;
    }
  }

  void insert(ScoredView element);  // REQUIRES: it is not there, and has room; the score is not -0
  bool erase(std::string_view member);            // false: it is not there
  void erase_at(uint64_t first, uint64_t count);  // REQUIRES: 0 < count <= size() - first

  void defragment(Mover& mover) { items_.defragment(mover); }

 private:
  using Cursor = PackedItems::Cursor;  // always that of a member, or the end

  Cursor next_member(Cursor at) const { return items_.next(items_.next(at)); }
  ElementText member_at(Cursor at) const { return items_.get(at).text(); }
  double score_at(Cursor at) const;
  template <class Before>
  Cursor first_not(Before&& before) const;
  Cursor lower_bound(ScoredView element) const;

  PackedItems items_;
};

}  // namespace coterie::state
