// See packed_members.h.
#include "coterie/server/state/containers/packed_members.h"

#include <bit>
#include <cmath>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"

namespace coterie::state {

namespace {

// It may be a view into `buffer`. Zero is shortest as a double: it has no byte.
PackedItem item_of_score(double score, char (&buffer)[sizeof(double)]) {
  if (score != 0 && std::abs(score) < 0x1p63 && std::trunc(score) == score)
    return {{}, static_cast<int64_t>(score)};
  const auto bits = std::bit_cast<uint64_t>(score);
  store_le(buffer, bits);
  return {{buffer + std::countr_zero(bits) / 8, buffer + sizeof buffer}, std::nullopt};
}

}  // namespace

double PackedMembers::score_at(Cursor at) const {
  const PackedItem item = items_.get(items_.next(at));
  if (item.integer) return static_cast<double>(*item.integer);
  uint64_t bits = 0;
  for (const char byte : item.bytes) bits = bits >> 8 | uint64_t{static_cast<uint8_t>(byte)} << 56;
  return std::bit_cast<double>(bits);
}

// The first member that is not before(Cursor), by bisection.
template <class Before>
auto PackedMembers::first_not(Before&& before) const -> Cursor {
  Cursor low;
  for (uint64_t count = size(); count > 0;) {
    const uint64_t half = count / 2;
    const Cursor middle = items_.seek(low.index + 2 * half, low);
    if (before(middle)) {
      low = next_member(middle);
      count -= half + 1;
    } else {
      count = half;
    }
  }
  return low;
}

auto PackedMembers::lower_bound(ScoredView element) const -> Cursor {
  return first_not([&](Cursor at) {
    const double here = score_at(at);
    return here < element.score || (here == element.score && member_at(at).view() < element.member);
  });
}

uint64_t PackedMembers::rank_of_score(double score, bool or_equal) const {
  const auto before = [&](Cursor at) {
    return or_equal ? score_at(at) <= score : score_at(at) < score;
  };
  return first_not(before).index / 2;
}

std::optional<double> PackedMembers::score(std::string_view member) const {
  const auto at = items_.find<2>(PackedItem::of_text(member));
  if (!at) return std::nullopt;
  return score_at(*at);
}

void PackedMembers::insert(ScoredView element) {
  COTERIE_ASSERT(has_room_for(element.member));
  char buffer[sizeof(double)];
  const PackedItem added[] = {PackedItem::of_text(element.member),
                              item_of_score(element.score, buffer)};
  items_.splice(lower_bound(element), 0, added, items_.text_bytes() + element.member.size());
}

bool PackedMembers::erase(std::string_view member) {
  const auto at = items_.find<2>(PackedItem::of_text(member));
  if (at) items_.splice(*at, 2, {}, items_.text_bytes() - member.size());
  return at.has_value();
}

void PackedMembers::erase_at(uint64_t first, uint64_t count) {
  COTERIE_ASSERT(count > 0 && first + count <= size());
  const Cursor begin = items_.seek(2 * first);
  size_t bytes = items_.text_bytes();
  for (Cursor at = begin; at.index < 2 * (first + count); at = next_member(at))
    bytes -= member_at(at).size();
  items_.splice(begin, 2 * count, {}, bytes);
}

}  // namespace coterie::state
