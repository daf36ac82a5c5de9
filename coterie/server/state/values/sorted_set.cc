// See values/sorted_set.h.
#include "coterie/server/state/values/sorted_set.h"

#include <cmath>

#include "coterie/server/state/containers/defragment.h"

namespace coterie::state {

SortedSetValue::Trees::Trees(const PackedMembers& packed) {
  packed.visit(0, [&](ScoredView element) { return insert(element), true; });
}

void SortedSetValue::Trees::insert(ScoredView element) {
  ScoredMember fresh{Bytes(element.member), element.score};
  by_member.insert(fresh);
  by_score.insert(std::move(fresh));
  texts.add(element.member.size());
}

std::optional<double> SortedSetValue::score(std::string_view member) const {
  if (is_packed()) return form_.packed().score(member);
  const ScoredMember* found = trees().by_member.find(member);
  if (found == nullptr) return std::nullopt;
  return found->score;
}

template <class Visit>
void SortedSetValue::visit_owned(uint64_t first, Visit&& visit) const {
  if (!is_packed()) return trees().by_score.visit(first, visit);
  form_.packed().visit(first, [&](ScoredView one) {
    return visit(ScoredMember{Bytes(one.member), one.score});
  });
}

std::vector<ScoredMember> SortedSetValue::range(uint64_t first, uint64_t count) const {
  std::vector<ScoredMember> all;
  if (count == 0) return all;
  all.reserve(std::min(count, size()));
  visit_owned(first, [&](const ScoredMember& element) {
    return all.push_back(element), all.size() < count;
  });
  return all;
}

ScoredMember SortedSetValue::at(uint64_t rank) const {
  COTERIE_ASSERT(rank < size());
  ScoredMember found;
  visit_owned(rank, [&](const ScoredMember& element) { return found = element, false; });
  return found;
}

uint64_t SortedSetValue::rank_of(double score, std::string_view member) const {
  if (is_packed()) return form_.packed().rank_of({member, score});
  return trees().by_score.rank_of(ScoredByScore::Probe{score + 0.0, member});
}

uint64_t SortedSetValue::rank_of_score(double score, bool or_equal) const {
  if (is_packed()) return form_.packed().rank_of_score(score, or_equal);
  return trees().by_score.rank_of_place(place_of_score(score + 0.0) + (or_equal ? 1 : 0));
}

SortedSetValue::MemberTree SortedSetValue::by_member() const {
  if (!is_packed()) return trees().by_member;
  MemberTree tree;
  visit_owned(0, [&](const ScoredMember& element) { return tree.insert(element), true; });
  return tree;
}

std::optional<double> SortedSetValue::only_score() const {
  constexpr uint64_t sign = uint64_t{1} << 63;
  const uint64_t place = by_score().place_at(0);
  if (place != by_score().place_at(size() - 1)) return std::nullopt;
  return std::bit_cast<double>((place & sign) != 0 ? place ^ sign : ~place);
}

bool SortedSetValue::set(std::string_view member, double score) {
  const bool fresh = !this->score(member);
  fresh ? insert(member, score) : update(member, score);
  return fresh;
}

void SortedSetValue::insert(std::string_view member, double score) {
  const ScoredView element{member, score + 0.0};
  if (is_packed() && form_.packed().has_room_for(member)) return form_.packed().insert(element);
  form_.large_for_write().insert(element);
}

void SortedSetValue::update(std::string_view member, double score) {
  score += 0.0;
  if (is_packed()) {
    form_.packed().erase(member);
    return form_.packed().insert({member, score});
  }
  Trees& own = form_.large_for_write();
  ScoredMember* element = own.by_member.find_for_write(member);
  COTERIE_ASSERT(element != nullptr);
  own.by_score.take(ScoredByScore::probe(*element));
  element->score = score;
  own.by_score.insert(*element);
}

bool SortedSetValue::erase(std::string_view member) {
  if (is_packed()) return form_.packed().erase(member);
  if (!score(member)) return false;
  Trees& own = form_.large_for_write();
  const ScoredMember gone = own.by_member.take(member);
  own.by_score.take(ScoredByScore::probe(gone));
  own.texts.remove(gone.member.size());
  pack_if_small();
  return true;
}

ScoredMember SortedSetValue::erase_at(uint64_t rank) {
  if (is_packed()) {
    ScoredMember gone = at(rank);
    form_.packed().erase_at(rank, 1);
    return gone;
  }
  Trees& own = form_.large_for_write();
  ScoredMember gone = own.by_score.erase_at(rank);
  own.by_member.take(gone.member.view());
  own.texts.remove(gone.member.size());
  pack_if_small();
  return gone;
}

void SortedSetValue::erase_range(uint64_t first, uint64_t count) {
  if (count == size()) {
    *this = {};  // large trees are freed a little at a time
  } else if (is_packed()) {
    form_.packed().erase_at(first, count);
  } else {
    for (; count > 0; --count) erase_at(first);
  }
}

void SortedSetValue::pack_if_small() {
  if (trees().texts.too_long > 0 || size() > PackedMembers::small_members_max) return;
  PackedMembers small;
  visit(0, [&](ScoredView element) { return small.insert(element), true; });
  form_ = {};
  form_.packed() = std::move(small);
}

uint64_t SortedSetValue::heap_bytes() const {
  constexpr uint64_t trees_bytes = 48;
  constexpr estimate::Tree nodes{32, 63};
  // While a set arrives tree by tree, the second tree may be shorter, and both may be empty.
  const uint64_t count = is_packed() ? size() : std::max<uint64_t>(trees().by_member.size(), 1);
  if (is_packed() && count <= PackedMembers::small_members_max) return form_.packed().heap_bytes();
  const uint64_t bytes = is_packed() ? form_.packed().member_bytes() : trees().texts.bytes;
  const bool fits =
      is_packed() || (trees().texts.too_long == 0 && count <= PackedMembers::members_max);
  return trees_bytes + 2 * nodes.bytes(count) +
         (fits ? estimate::average_slab_bytes(count, bytes) : trees().texts.slabs);
}

// By the form that a set of these sizes would have, since the real one depends on its history.
uint64_t SortedSetValue::content_bytes() const {
  constexpr uint64_t small_allowance = 8;
  constexpr uint64_t small_members_max = 128, small_member_bytes_max = 64;
  constexpr uint64_t tree_allowance = 64;
  const uint64_t bytes = is_packed() ? form_.packed().member_bytes() : trees().texts.bytes;
  const bool small = size() <= small_members_max && bytes <= size() * small_member_bytes_max;
  return bytes + size() * (small ? small_allowance : tree_allowance);
}

uint64_t SortedSetValue::digest() const {
  if (!is_packed()) return trees().by_member.digest();
  uint64_t sum = 0;
  form_.packed().visit(0, [&](ScoredView element) { return sum += digest_of(element), true; });
  return tree::whole_digest(size(), sum);
}

uint64_t SortedSetValue::write_elements(uint64_t first, snapshot::ElementWriter& out) const {
  uint64_t written = 0;
  visit_owned(first, [&](const ScoredMember& element) {
    if (!out.has_room()) return false;
    out.put_number(std::bit_cast<uint64_t>(element.score));
    out.put_last(element.member);
    return ++written, true;
  });
  return written;
}

bool SortedSetValue::read_element(snapshot::FrameReader& in) {
  const auto score = std::bit_cast<double>(in.get<uint64_t>());
  const std::string_view member = in.get_bytes();
  return !std::isnan(score) && set(member, score);
}

bool SortedSetValue::defragment(Mover& mover) {
  Trees* own = form_.defragment(mover);
  if (own == nullptr) return true;
  const auto move_member = [&](ScoredMember& one) {
    if (!one.member.has_one_twin()) return one.member.defragment(mover);
    ScoredMember* twin = own->by_member.find_unshared(one.member.view());
    one.member.defragment_with(mover, twin == nullptr ? nullptr : &twin->member);
  };
  return mover.in_turn([&] { return own->by_member.defragment(mover); },
                       [&] { return own->by_score.defragment(mover, move_member); });
}

}  // namespace coterie::state
