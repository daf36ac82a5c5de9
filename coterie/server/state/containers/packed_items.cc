// See packed_items.h.
#include "coterie/server/state/containers/packed_items.h"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <cstring>
#include <new>

#include "coterie/base/assert.h"
#include "coterie/base/out_of_memory.h"
#include "coterie/server/state/containers/mover.h"
#include "coterie/server/state/containers/size_class.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

unsigned width_of(int64_t integer) {
  const auto magnitude = static_cast<uint64_t>(integer < 0 ? ~integer : integer);
  return static_cast<unsigned>(std::bit_width(magnitude)) / 8 + 1;
}

void move_bytes(char* to, std::string_view bytes) {
  if (to != bytes.data() && !bytes.empty()) std::memmove(to, bytes.data(), bytes.size());
}

}  // namespace

PackedItem PackedItem::of_text(std::string_view text) {
  const bool may_be_integer = !text.empty() && static_cast<uint8_t>(text[0]) <= '9';
  if (may_be_integer) {
    if (const auto parsed = parse_integer(text)) return {{}, *parsed};
  }
  return {text, std::nullopt};
}

unsigned PackedItems::Header::bytes_for(const PackedItem& item) const {
  if (!item.integer) return static_cast<unsigned>(item.bytes.size());
  return std::max<unsigned>(width, width_of(*item.integer));
}

// Within one size class a change needs no new allocation.
PackedItems::PackedItems(const Header& header) {
  void* memory = allocate_or_stop(size_class(header.used_bytes()));
  header_ = new (memory) Header(header);
  header_->references = 1;
}

void PackedItems::release() {
  if (--header_->references == 0) std::free(header_);
}

void PackedItems::defragment(Mover& mover) {
  if (header_ != nullptr && header_->references == 1)
    mover.offer(header_, size_class(used_bytes()));
}

// Four sums of 16 bits each in one word; the product adds them up in its highest quarter.
size_t PackedItems::bytes_between(size_t first, size_t behind) const {
  if (header_->width != 0) return (behind - first) * header_->width;
  constexpr uint64_t ones = 0x0001'0001'0001'0001, sizes = ones * size_mask;
  uint64_t sums = 0;
  const auto add = [&](uint64_t word) { sums += (word & sizes) + (word >> 8 & sizes); };
  for (; behind - first > 8; behind -= 8) add(word_before(tags() + behind));
  add(word_before(tags() + behind) >> (64 - 8 * (behind - first)));
  return static_cast<size_t>(sums * ones >> 48);
}

auto PackedItems::seek(uint64_t index, Cursor from) const -> Cursor {
  if (index == from.index) return from;
  COTERIE_ASSERT(index <= size());
  const auto to = static_cast<size_t>(index);
  const size_t bytes = bytes_between(std::min(to, from.index), std::max(to, from.index));
  return {to, to < from.index ? from.offset - bytes : from.offset + bytes};
}

// Names often begin alike, so their last eight bytes are compared first.
template <unsigned stride>
auto PackedItems::find(const PackedItem& item) const -> std::optional<Cursor> {
  if (header_ == nullptr || item.bytes.size() > PackedItem::bytes_max) return std::nullopt;
  const unsigned bytes = header_->bytes_for(item);
  const unsigned sought_tag = bytes | (item.integer ? integer_flag : 0);
  const uint64_t mask = bytes >= 8 ? UINT64_MAX : ~(UINT64_MAX >> 8 * bytes);
  uint64_t ending = 0;
  if (item.integer) {
    ending = static_cast<uint64_t>(*item.integer) << (64 - 8 * bytes);
  } else if (bytes >= 8) {
    ending = word_before(item.bytes.data() + bytes);
  } else {
    for (const char byte : item.bytes)
      ending = ending >> 8 | uint64_t{static_cast<uint8_t>(byte)} << 56;
  }
  for (Cursor at; at.index < header_->count;) {
    if ((word_before(data() + next(at).offset) & mask) == ending && tag(at) == sought_tag &&
        (bytes <= 8 || get(at).bytes == item.bytes))
      return at;
    for (unsigned i = 0; i < stride; ++i) at = next(at);
  }
  return std::nullopt;
}
template auto PackedItems::find<1>(const PackedItem&) const -> std::optional<Cursor>;
template auto PackedItems::find<2>(const PackedItem&) const -> std::optional<Cursor>;

void PackedItems::splice(Cursor at, uint64_t removed, std::span<const PackedItem> added,
                         size_t text_bytes) {
  if (header_ == nullptr) *this = PackedItems(Header());
  if (header_->width != 0) {
    for (const PackedItem& item : added) widen_for(item);
    at = seek(at.index);
  }
  size_t bytes = 0;
  for (const PackedItem& item : added) bytes += header_->bytes_for(item);
  resize_gap(at, seek(at.index + removed, at), added.size(), bytes);
  for (const PackedItem& item : added) {
    put(at, item);
    at = next(at);
  }
  COTERIE_ASSERT(text_bytes <= UINT16_MAX);
  header_->text_bytes = static_cast<uint16_t>(text_bytes);
}

// Packs all anew if the item does not fit the common width: wider, or with tags.
void PackedItems::widen_for(const PackedItem& item) {
  const unsigned width = item.integer ? header_->bytes_for(item) : 0;
  if (header_->width != 0 && header_->width != width) set_width(width);
}

void PackedItems::narrow() {
  if (size() == 0) return void(*this = PackedItems());
  unsigned width = 0;
  for (Cursor at; at.index < size(); at = next(at)) {
    const std::optional<int64_t> integer = get(at).integer;
    if (!integer) return;
    width = std::max(width, width_of(*integer));
    if (width == header_->width) return;
  }
  set_width(width);
}

void PackedItems::set_width(unsigned width) {
  PackedItems other(Header{.width = static_cast<uint8_t>(width)});
  for (Cursor at; at.index < size(); at = next(at)) {
    const PackedItem old = get(at);
    other.splice(other.end(), 0, {&old, 1}, text_bytes());
  }
  *this = std::move(other);
}

// Puts room for so many items of so many bytes where those from `first` to `behind` are, in an
// allocation that nobody shares.
void PackedItems::resize_gap(Cursor first, Cursor behind, size_t items, size_t bytes) {
  const size_t old_items = behind.index - first.index, old_bytes = behind.offset - first.offset;
  if (items == old_items && bytes == old_bytes && header_->references == 1) return;
  Header header = *header_;
  // What stays: before the gap among the items, between it and the gap among the tags, and behind.
  const std::string_view front(data(), first.offset);
  const std::string_view middle(data() + behind.offset, tags() + header.tag_bytes(first.index));
  const std::string_view back(tags() + header.tag_bytes(behind.index),
                              tags() + header.tag_bytes(header.count) + header.trailer_bytes());

  const size_t count = header.count - old_items + items;
  const size_t item_bytes = header.item_bytes - old_bytes + bytes;
  COTERIE_ASSERT(count + item_bytes <= UINT16_MAX);
  header.count = static_cast<uint16_t>(count);
  header.item_bytes = static_cast<uint16_t>(item_bytes);
  const bool grows = bytes > old_bytes;

  PackedItems old;  // keeps the three parts alive
  if (header.references > 1 || size_class(header.used_bytes()) != size_class(used_bytes())) {
    old = std::exchange(*this, PackedItems(header));
    move_bytes(data(), front);
  } else {
    header_->count = header.count;
    header_->item_bytes = header.item_bytes;
  }
  // In place, neither part may overwrite the other before that has moved.
  char* const middle_to = data() + first.offset + bytes;
  if (!grows) move_bytes(middle_to, middle);
  move_bytes(middle_to + middle.size() + header.tag_bytes(items), back);
  if (grows) move_bytes(middle_to, middle);
}

void PackedItems::set_trailer(std::string_view words) {
  Header header = *header_;
  header.trailer_words = static_cast<uint16_t>(words.size() / sizeof(uint64_t));
  COTERIE_ASSERT(header.width == 0 && header.trailer_bytes() == words.size());
  const std::string_view items(data(), tags() + header.count);
  if (header.references > 1 || size_class(header.used_bytes()) != size_class(used_bytes())) {
    PackedItems own(header);
    move_bytes(own.data(), items);
    *this = std::move(own);
  }
  header_->trailer_words = header.trailer_words;
  move_bytes(data() + items.size(), words);
}

void PackedItems::put(Cursor at, const PackedItem& item) {
  COTERIE_ASSERT(item.bytes.size() <= PackedItem::bytes_max);
  const unsigned bytes = header_->bytes_for(item);
  if (header_->width == 0)
    tags()[at.index] = static_cast<char>(bytes | (item.integer ? integer_flag : 0));
  char* const out = data() + at.offset;
  if (!item.integer) return move_bytes(out, item.bytes);
  for (unsigned i = 0; i < bytes; ++i) out[i] = static_cast<char>(*item.integer >> 8 * i);
}

}  // namespace coterie::state
