// Bytes are a key, a string value or an element of a list, hash or set: 16 bytes that hold up to 15
// in place, and longer ones behind a counted reference. Copying never copies more than 16 bytes;
// append() to longer ones that nobody shares grows them in place, with room to spare.
//
// Very long ones lie in their slab as a bulk string, "$<size>\r\n<bytes>\r\n", so a reply that is
// nothing but them is one more reference.
//
// Not atomic: all copies belong to one thread. May be moved by memmove (the tables rely on it). The
// last of the 16 bytes is below 0x80, so a union can use higher values for its other members.
#pragma once

#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "coterie/base/reply.h"

namespace coterie::state {

class Mover;  // mover.h

class Bytes {
 public:
  static constexpr size_t inline_bytes_max = 15;
  static constexpr size_t shared_reply_bytes_least = 4096;  // the frame then costs under 0.5 %

  Bytes() { raw_[tag_at] = 0; }
  explicit Bytes(std::string_view bytes);
  Bytes(const Bytes& other) {
    std::memcpy(raw_, other.raw_, sizeof raw_);
    if (is_long()) ++slab()->references;
  }
  Bytes(Bytes&& other) noexcept {
    std::memcpy(raw_, other.raw_, sizeof raw_);
    other.raw_[tag_at] = 0;
  }
  Bytes& operator=(Bytes other) noexcept {
    swap(other);
    return *this;
  }
  ~Bytes() {
    if (is_long()) slab()->release();
  }
  void swap(Bytes& other) noexcept {
    char kept[sizeof raw_];
    std::memcpy(kept, raw_, sizeof raw_);
    std::memcpy(raw_, other.raw_, sizeof raw_);
    std::memcpy(other.raw_, kept, sizeof raw_);
  }

  // Valid until this object is changed or moved.
  [[gnu::always_inline]] std::string_view view() const {
    if (!is_long()) return {raw_, static_cast<size_t>(raw_[tag_at])};
    return {long_data(), long_size()};
  }
  size_t size() const { return is_long() ? long_size() : static_cast<size_t>(raw_[tag_at]); }
  bool empty() const { return size() == 0; }
  std::string text() const { return std::string(view()); }
  bool operator==(const Bytes& other) const { return view() == other.view(); }
  void write_bulk(ReplyBuilder& reply) const;  // as reply.bulk(view())

  // In place if nobody shares the old bytes and the new ones fit, in the same size class.
  void assign(std::string_view bytes);
  // REQUIRES: size() + more.size() <= 1 GiB
  void append(std::string_view more);
  // The bytes for changing in place, copied first when they are shared. Valid until the next call
  // of another function.
  char* mutable_data();

  void defragment(Mover& mover);
  // For bytes that a collection holds twice, as in two trees. If has_one_twin(), it looks for the
  // other holder, and both move together. nullptr, or one that holds other memory: nothing moves.
  bool has_one_twin() const { return is_long() && slab()->references == 2; }
  void defragment_with(Mover& mover, Bytes* twin);
  // For a short name that any number of entries repeat. The original goes ahead as a copy, and the
  // others follow when the walk comes to them. find() -> Bytes looks the original up.
  void defragment_original(Mover& mover);
  template <class Find>
  void follow_original(Mover& mover, Find&& find) {
    if (is_long()) follow(mover, find());
  }

 private:
  static constexpr size_t offset_at = 12, tag_at = 15;
  static constexpr char tag_long = 0x7f;

  static Bytes with_room_for(size_t bytes);  // long and empty
  bool is_long() const { return raw_[tag_at] == tag_long; }
  // REQUIRES for the rest: is_long()
  Slab* slab() const {
    Slab* pointer;
    std::memcpy(&pointer, raw_, sizeof pointer);
    return pointer;
  }
  char* long_data() const { return slab()->bytes() + raw_[offset_at]; }
  uint32_t long_size() const {
    uint32_t size;
    std::memcpy(&size, raw_ + 8, sizeof size);
    return size;
  }
  bool is_framed() const { return raw_[offset_at] != 0; }
  size_t own_room() const;  // 0 if the slab is shared
  void write_from(size_t first, std::string_view bytes);
  void follow(Mover& mover, const Bytes& original);

  // Up to 15 bytes and their number; or the slab, u32 size, u8 offset in the slab, and tag_long.
  alignas(8) char raw_[16];
};

}  // namespace coterie::state
