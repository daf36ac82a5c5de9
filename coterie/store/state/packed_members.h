// The members of a small sorted set in one piece of memory, in the order of score and member; the
// idea is that of Redis' listpack. Every operation walks from the front, which for some KiB is as
// quick as a tree. Copies share the piece until one of them changes it.
//
// An entry is: u8 size of the member, u8 size of the score, the member, the score. Of the score's
// eight bytes the low ones are left out as far as they are zero: 1.5 takes two, 1,000,001 four. A
// member that is a natural number, as ids are, is kept in binary, and a flag beside the size of the score says so.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "coterie/base/codec.h"

namespace coterie::state {

// One that visit() gives is valid during that call alone: the member may be printed for it.
struct ScoredView {
  std::string_view member;
  double score = 0;
};

class PackedMembers {
 public:
  static constexpr uint64_t members_max = 128;
  static constexpr uint64_t member_bytes_max = 64;

  PackedMembers() = default;
  PackedMembers(const PackedMembers& other) : header_(other.header_) {
    if (header_ != nullptr) ++header_->references;
  }
  PackedMembers(PackedMembers&& other) noexcept : header_(std::exchange(other.header_, nullptr)) {}
  PackedMembers& operator=(PackedMembers other) noexcept {
    std::swap(header_, other.header_);
    return *this;
  }
  ~PackedMembers();

  uint64_t size() const { return header_ == nullptr ? 0 : header_->count; }
  uint64_t member_bytes() const { return header_ == nullptr ? 0 : header_->member_bytes; }
  bool has_room_for(std::string_view member) const {
    return size() < members_max && member.size() <= member_bytes_max;
  }

  std::optional<double> score(std::string_view member) const;
  // How many stand before it, or before where it would stand.
  uint64_t rank_of(ScoredView element) const { return lower_bound(element).second; }
  // How many have a lower score; with `or_equal` those with this one count, too.
  uint64_t rank_of_score(double score, bool or_equal) const;
  // Calls visit(ScoredView) -> bool in order from a rank on, until it returns false.
  template <class Visit>
  void visit(uint64_t first, Visit&& visit) const {
    if (first >= size()) return;
    Buffer digits;
    for (Entry entry = at(first); entry.begin != end(); entry = entry.next()) {
      if (!visit(ScoredView{entry.member(digits), entry.score()})) return;
    }
  }

  void insert(ScoredView element);                // REQUIRES: it is not there, and has room
  bool erase(std::string_view member);            // false: it is not there
  void erase_at(uint64_t first, uint64_t count);  // REQUIRES: 0 < count <= size() - first

 private:
  using Buffer = std::array<char, 20>;  // for a number, in decimal or binary
  struct Header {
    uint32_t references = 1;
    uint16_t count = 0;
    uint16_t entry_bytes = 0;
    uint16_t member_bytes = 0;
  };
  struct Entry {
    static constexpr size_t sizes_bytes = 2;
    static constexpr uint8_t number_flag = 0x10;
    const char* begin;

    std::string_view stored() const {
      return {begin + sizes_bytes, static_cast<uint8_t>(begin[0])};
    }
    bool is_number() const { return (begin[1] & number_flag) != 0; }
    std::string_view member(Buffer& digits) const {
      return is_number() ? decimal_of(stored(), digits) : stored();
    }
    unsigned score_bytes() const { return static_cast<uint8_t>(begin[1]) % number_flag; }
    Entry next() const { return {begin + sizes_bytes + stored().size() + score_bytes()}; }
    // Loads the eight bytes that end the entry. Of the first one, some may be the header's.
    double score() const {
      static_assert(sizeof(Header) >= sizeof(double));
      if (score_bytes() == 0) return 0;
      const uint64_t kept = UINT64_MAX << (64 - 8 * score_bytes());
      return std::bit_cast<double>(load_le<uint64_t>(next().begin - sizeof(double)) & kept);
    }
  };

  // High byte first, without leading zeros. None: it is not how a natural number is printed.
  static std::optional<std::string_view> binary_of(std::string_view member, Buffer& out);
  static std::string_view decimal_of(std::string_view binary, Buffer& out);

  char* begin() const {
    return header_ == nullptr ? nullptr : reinterpret_cast<char*>(header_ + 1);
  }
  const char* end() const { return header_ == nullptr ? nullptr : begin() + header_->entry_bytes; }
  Entry at(uint64_t rank) const;
  Entry find(std::string_view member) const;                         // at end(): there is none
  std::pair<Entry, uint64_t> lower_bound(ScoredView element) const;  // with its rank
  void erase_from(Entry first, uint64_t count);
  char* splice(Entry at, size_t removed_bytes, size_t added_bytes);

  Header* header_ = nullptr;  // the entries follow it
};

}  // namespace coterie::state
