// See packed_members.h.
#include "coterie/store/state/packed_members.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <new>

#include "coterie/base/assert.h"
#include "coterie/store/state/numbers.h"

namespace coterie::state {

PackedMembers::~PackedMembers() {
  if (header_ != nullptr && --header_->references == 0) std::free(header_);
}

std::optional<std::string_view> PackedMembers::binary_of(std::string_view member, Buffer& out) {
  int64_t number = parse_integer(member).value_or(-1);
  if (number < 0) return std::nullopt;
  auto first = out.end();
  for (; number > 0; number >>= 8) *--first = static_cast<char>(number);
  return std::string_view(first, out.end());
}

std::string_view PackedMembers::decimal_of(std::string_view binary, Buffer& out) {
  uint64_t number = 0;
  for (const char byte : binary) number = number << 8 | static_cast<uint8_t>(byte);
  return {out.data(), std::to_chars(out.data(), out.data() + out.size(), number).ptr};
}

auto PackedMembers::at(uint64_t rank) const -> Entry {
  Entry entry{begin()};
  for (; rank > 0; --rank) entry = entry.next();
  return entry;
}

auto PackedMembers::find(std::string_view member) const -> Entry {
  Buffer buffer;
  const auto binary = binary_of(member, buffer);
  const std::string_view stored = binary.value_or(member);
  Entry entry{begin()};
  for (const char* const stop = end(); entry.begin != stop; entry = entry.next()) {
    const std::string_view here = entry.stored();
    // Members often begin alike: a look at the last byte spares most comparisons.
    if (here.size() != stored.size() || (!here.empty() && here.back() != stored.back())) continue;
    if (here == stored && entry.is_number() == binary.has_value()) break;
  }
  return entry;
}

auto PackedMembers::lower_bound(ScoredView element) const -> std::pair<Entry, uint64_t> {
  Entry entry{begin()};
  uint64_t rank = 0;
  Buffer digits;
  for (const char* const stop = end(); entry.begin != stop; entry = entry.next(), ++rank) {
    const double here = entry.score();
    if (here > element.score || (here == element.score && entry.member(digits) >= element.member))
      break;
  }
  return {entry, rank};
}

uint64_t PackedMembers::rank_of_score(double score, bool or_equal) const {
  auto [entry, rank] = lower_bound({"", score});
  for (; or_equal && entry.begin != end() && entry.score() == score; entry = entry.next()) ++rank;
  return rank;
}

std::optional<double> PackedMembers::score(std::string_view member) const {
  const Entry entry = find(member);
  if (entry.begin == end()) return std::nullopt;
  return entry.score();
}

void PackedMembers::insert(ScoredView element) {
  static_assert(members_max * (Entry::sizes_bytes + member_bytes_max + sizeof(double)) <=
                UINT16_MAX);
  const std::string_view member = element.member;
  COTERIE_ASSERT(has_room_for(member));
  Buffer buffer;
  const auto binary = binary_of(member, buffer);
  const std::string_view stored = binary.value_or(member);
  const auto bits = std::bit_cast<uint64_t>(element.score);
  char whole[sizeof bits];
  store_le(whole, bits);
  const std::string_view kept(whole + std::countr_zero(bits) / 8, whole + sizeof whole);

  char* out =
      splice(lower_bound(element).first, 0, Entry::sizes_bytes + stored.size() + kept.size());
  *out++ = static_cast<char>(stored.size());
  *out++ = static_cast<char>(kept.size() | (binary ? Entry::number_flag : 0));
  std::copy(kept.begin(), kept.end(), std::copy(stored.begin(), stored.end(), out));
  ++header_->count;
  header_->member_bytes = static_cast<uint16_t>(header_->member_bytes + member.size());
}

bool PackedMembers::erase(std::string_view member) {
  const Entry entry = find(member);
  if (entry.begin == end()) return false;
  erase_from(entry, 1);
  return true;
}

void PackedMembers::erase_at(uint64_t first, uint64_t count) {
  COTERIE_ASSERT(count > 0 && first + count <= size());
  erase_from(at(first), count);
}

void PackedMembers::erase_from(Entry first, uint64_t count) {
  Entry behind = first;
  size_t erased_bytes = 0;
  Buffer digits;
  for (uint64_t i = 0; i < count; ++i, behind = behind.next())
    erased_bytes += behind.member(digits).size();
  splice(first, static_cast<size_t>(behind.begin - first.begin), 0);
  header_->count = static_cast<uint16_t>(header_->count - count);
  header_->member_bytes = static_cast<uint16_t>(header_->member_bytes - erased_bytes);
}

// Replaces bytes by a gap, and returns the gap. The piece is made anew at its exact size: that
// leaves copies alone, wastes no room, and costs less than the walk that found the place.
char* PackedMembers::splice(Entry at, size_t removed_bytes, size_t added_bytes) {
  const PackedMembers old = std::exchange(*this, {});
  Header header = old.header_ == nullptr ? Header{} : *old.header_;
  header.references = 1;
  header.entry_bytes = static_cast<uint16_t>(header.entry_bytes - removed_bytes + added_bytes);
  void* memory = std::malloc(sizeof header + header.entry_bytes);
  COTERIE_ASSERT(memory != nullptr);
  header_ = new (memory) Header(header);
  char* gap = std::copy<const char*>(old.begin(), at.begin, begin());
  std::copy(at.begin + removed_bytes, old.end(), gap + added_bytes);
  return gap;
}

}  // namespace coterie::state
