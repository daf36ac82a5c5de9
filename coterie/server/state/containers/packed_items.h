// A sequence of short byte strings and integers in one allocation, which copies share until one of
// them changes it. It holds every kind of small collection; the ideas are those of Redis' listpack
// and intset.
//
//   header | the bytes of all items | a tag for each item: its size, and whether it is an integer | trailer
//
// The tags stand apart, so the place of an item is a sum that is taken eight tags at a time, and
// searches can jump. Integers are little-endian two's complement, in as few bytes as they need. A
// sequence of nothing but integers may give them all one width instead, and then has no tags.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "coterie/server/state/containers/element_text.h"
#include "coterie/server/state/containers/heap_estimate.h"

namespace coterie::state {

class Mover;  // mover.h

struct PackedItem {
  static constexpr size_t bytes_max = 127;

  std::string_view bytes;  // empty for an integer
  std::optional<int64_t> integer;

  static PackedItem of_text(std::string_view text);  // an integer, if it is printed just so
  ElementText text() const { return integer ? ElementText(*integer) : ElementText(bytes); }
};

class PackedItems {
 public:
  // The place of an item, or the end; by default the first. Valid until the next change.
  struct Cursor {
    size_t index = 0;
    size_t offset = 0;
  };

  PackedItems() = default;
  // An empty sequence whose integers all take the width of the widest, until it gets a string.
  static PackedItems with_one_width() { return PackedItems(Header{.width = 1}); }
  PackedItems(const PackedItems& other) : header_(other.header_) {
    if (header_ != nullptr) ++header_->references;
  }
  PackedItems(PackedItems&& other) noexcept : header_(std::exchange(other.header_, nullptr)) {}
  PackedItems& operator=(PackedItems other) noexcept {
    std::swap(header_, other.header_);
    return *this;
  }
  ~PackedItems() {
    if (header_ != nullptr) release();
  }

  size_t size() const { return end().index; }
  size_t text_bytes() const { return header_ == nullptr ? 0 : header_->text_bytes; }
  size_t used_bytes() const { return header_ == nullptr ? 0 : header_->used_bytes(); }
  size_t heap_bytes() const { return size() == 0 ? 0 : estimate::piece_bytes(used_bytes()); }

  Cursor end() const {
    return header_ == nullptr ? Cursor() : Cursor{header_->count, header_->item_bytes};
  }
  // Takes time by the distance from `from`, or from the nearer end. REQUIRES: index <= size()
  Cursor seek(uint64_t index, Cursor from) const;
  Cursor seek(uint64_t index) const { return seek(index, index > size() / 2 ? end() : Cursor()); }
  // The first equal one among the items 0, stride, 2 * stride, ... REQUIRES: stride divides size()
  template <unsigned stride>
  std::optional<Cursor> find(const PackedItem& item) const;

  // REQUIRES: `at` is not the end
  Cursor next(Cursor at) const { return {at.index + 1, at.offset + (tag(at) & size_mask)}; }
  PackedItem get(Cursor at) const {
    const unsigned bytes = tag(at) & size_mask;
    if ((tag(at) & integer_flag) == 0) return {{data() + at.offset, bytes}, std::nullopt};
    return {{}, static_cast<int64_t>(word_before(data() + at.offset + bytes)) >> (64 - 8 * bytes)};
  }

  // Replaces `removed` items from `at` on. `text_bytes` is kept for the owner, who knows which items
  // count as text. REQUIRES: `added` are no views into this sequence; the whole stays below 64 KiB
  void splice(Cursor at, uint64_t removed, std::span<const PackedItem> added, size_t text_bytes);
  // After a removal: takes the form that with_one_width() would have given to the remaining items.
  void narrow();
  // Words of eight bytes that the owner keeps behind the items. REQUIRES: there are items, with tags
  void set_trailer(std::string_view words);
  std::string_view trailer() const {
    if (header_ == nullptr) return "";
    return {tags() + header_->tag_bytes(header_->count), header_->trailer_bytes()};
  }
  // One bit that the owner keeps. REQUIRES: mark() directly follows a splice(), so nothing is shared
  void mark() { header_->marked = 1; }
  bool is_marked() const { return header_ != nullptr && header_->marked != 0; }
  void defragment(Mover& mover);

 private:
  static constexpr unsigned size_mask = 0x7f, integer_flag = 0x80;

  struct Header {
    uint32_t references = 1;
    uint16_t count = 0;
    uint16_t item_bytes = 0;
    uint16_t text_bytes = 0;
    uint16_t width : 4 = 0;  // of every item; 0: there are tags
    uint16_t trailer_words : 11 = 0;
    uint16_t marked : 1 = 0;

    size_t tag_bytes(size_t items) const { return width == 0 ? items : 0; }
    unsigned bytes_for(const PackedItem& item) const;
    size_t trailer_bytes() const { return trailer_words * sizeof(uint64_t); }
    size_t used_bytes() const {
      return sizeof(Header) + item_bytes + tag_bytes(count) + trailer_bytes();
    }
  };

  // The eight bytes that end at any place behind the header, which has as many.
  static uint64_t word_before(const char* end) {
    static_assert(sizeof(Header) >= sizeof(uint64_t) && std::endian::native == std::endian::little);
    uint64_t word;
    std::memcpy(&word, end - sizeof word, sizeof word);
    return word;
  }

  explicit PackedItems(const Header& header);  // with room for what the header counts
  void release();
  char* data() const { return reinterpret_cast<char*>(header_ + 1); }
  char* tags() const { return data() + header_->item_bytes; }
  unsigned tag(Cursor at) const {
    return header_->width != 0 ? integer_flag | header_->width
                               : static_cast<uint8_t>(tags()[at.index]);
  }
  size_t bytes_between(size_t first, size_t behind) const;
  void widen_for(const PackedItem& item);
  void set_width(unsigned width);
  void resize_gap(Cursor first, Cursor behind, size_t items, size_t bytes);
  void put(Cursor at, const PackedItem& item);

  Header* header_ = nullptr;
};

}  // namespace coterie::state
