// A sorted set: members with scores, in the order of score and member (commands/sorted_set.cc). A
// small one is packed (packed_members.h). Otherwise two counted trees hold it: one
// finds a member, the other a rank or a range of scores.
#pragma once

#include <bit>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/digest.h"
#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/containers/heap_estimate.h"
#include "coterie/server/state/containers/packed_members.h"
#include "coterie/server/state/containers/packed_or_large.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/values/leaf_storage.h"

namespace coterie::state {

class CollectionTrees;  // collection_trees.h

struct ScoredMember {
  Bytes member;
  double score = 0;
};

// Numbers in the order of the scores. REQUIRES: it is not -0
inline uint64_t place_of_score(double score) {
  const auto bits = std::bit_cast<uint64_t>(score);
  constexpr uint64_t sign = uint64_t{1} << 63;
  return (bits & sign) != 0 ? ~bits : bits | sign;
}

inline uint64_t digest_of(ScoredView element) {
  return hash_of({reinterpret_cast<const char*>(&element.score), sizeof element.score},
                 hash_of(element.member, 5));
}

struct ScoredByMember {
  using Element = ScoredMember;
  using Storage = LeafStorage;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 63;  // a leaf takes 2 KiB, one of the allocator's sizes
  using Probe = std::string_view;
  static Probe probe(const ScoredMember& element) { return element.member.view(); }
  static uint64_t place(Probe member) { return hash_of(member); }
  static uint64_t digest(const ScoredMember& element) {
    return digest_of({element.member.view(), element.score});
  }
};

struct ScoredByScore {
  using Element = ScoredMember;
  using Storage = LeafStorage;
  static constexpr bool ordered = true, tied_places = true;
  static constexpr unsigned leaf_max = ScoredByMember::leaf_max;
  struct Probe {
    double score = 0;
    std::string_view member;
    std::string_view name() const { return member; }
    // Among equal scores: the tree looks at the place first.
    bool operator<(const Probe& other) const { return member < other.member; }
    bool operator==(const Probe& other) const { return member == other.member; }
  };
  static Probe probe(const ScoredMember& element) { return {element.score, element.member.view()}; }
  static uint64_t place(const Probe& probe) { return place_of_score(probe.score); }
};

class SortedSetValue {
 public:
  using MemberTree = CowTree<ScoredByMember>;

  static constexpr std::string_view type_name = "zset";

  bool is_packed() const { return form_.is_packed(); }  // no reply may depend on it
  uint64_t size() const { return is_packed() ? form_.packed().size() : trees().by_score.size(); }
  std::optional<double> score(std::string_view member) const;  // none: no such member
  ScoredMember at(uint64_t rank) const;                        // REQUIRES: rank < size()
  // Copies of up to `count` elements from a rank on.
  std::vector<ScoredMember> range(uint64_t first, uint64_t count) const;
  // How many stand before it, or before where it would stand.
  uint64_t rank_of(double score, std::string_view member) const;
  // How many have a lower score; with `or_equal` those with this one count, too.
  uint64_t rank_of_score(double score, bool or_equal) const;
  // Calls visit(ScoredView) -> bool in order from a rank on, until it returns false.
  template <class Visit>
  void visit(uint64_t first, Visit&& visit) const {
    if (is_packed()) return form_.packed().visit(first, visit);
    trees().by_score.visit(first, [&](const ScoredMember& element) {
      return visit(ScoredView{element.member.view(), element.score});
    });
  }
  // In the order of the members' hashes. That of a packed set is made for the call.
  MemberTree by_member() const;
  // REQUIRES for both: !is_packed()
  const CowTree<ScoredByScore>& by_score() const { return trees().by_score; }
  std::optional<double> only_score() const;  // none: the members have several
  bool has_stored_leaves() const {
    return !is_packed() &&
           (trees().by_member.has_stored_leaves() || trees().by_score.has_stored_leaves());
  }

  // Changes. A score of -0 becomes 0. REQUIRES: it is a number; `member` is no view into this set.
  bool set(std::string_view member, double score);     // true: the member is new
  void insert(std::string_view member, double score);  // REQUIRES: it is not there
  void update(std::string_view member, double score);  // REQUIRES: it is there
  bool erase(std::string_view member);                 // false: it is not there
  ScoredMember erase_at(uint64_t rank);                // REQUIRES: rank < size()
  void erase_range(uint64_t first, uint64_t count);    // REQUIRES: 0 < count <= size() - first

  // What each type of value has; see value.h.
  uint64_t elements() const { return size(); }
  uint64_t content_bytes() const;
  uint64_t heap_bytes() const;
  uint64_t digest() const;
  uint64_t write_elements(uint64_t first, snapshot::ElementWriter& out) const;
  bool read_element(snapshot::FrameReader& in);
  bool defragment(Mover& mover);

 private:
  friend class CollectionTrees;
  struct Trees {
    explicit Trees(const PackedMembers& packed);

    MemberTree by_member;
    CowTree<ScoredByScore> by_score;
    estimate::Texts<PackedMembers::member_bytes_max> texts;

    void insert(ScoredView element);
  };
  template <class Visit>
  void visit_owned(uint64_t first, Visit&& visit) const;  // as visit(), with a ScoredMember
  const Trees& trees() const { return form_.large(); }
  void pack_if_small();  // REQUIRES: !is_packed()

  PackedOrLarge<PackedMembers, Trees> form_;
};

}  // namespace coterie::state
