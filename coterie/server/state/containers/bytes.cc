// See bytes.h.
#include "coterie/server/state/containers/bytes.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/server/state/containers/heap_estimate.h"
#include "coterie/server/state/containers/mover.h"
#include "coterie/server/state/containers/size_class.h"

namespace coterie::state {

namespace {

constexpr std::string_view line_end = "\r\n";
constexpr size_t length_max = size_t{1} << 30;
constexpr size_t first_line_room = 16;  // "$", ten digits and the line end

// Writes the first line of a bulk string so that it ends at `end`.
void write_first_line(char* end, size_t size) {
  end = std::copy_backward(line_end.begin(), line_end.end(), end);
  do {
    *--end = static_cast<char>('0' + size % 10);
  } while ((size /= 10) > 0);
  *--end = '$';
}

}  // namespace

Bytes::Bytes(std::string_view bytes) : Bytes() {
  if (bytes.size() <= inline_bytes_max) {
    if (!bytes.empty()) std::memcpy(raw_, bytes.data(), bytes.size());
    raw_[tag_at] = static_cast<char>(bytes.size());
    return;
  }
  *this = with_room_for(bytes.size());
  write_from(0, bytes);
}

Bytes Bytes::with_room_for(size_t bytes) {
  const bool framed = bytes >= shared_reply_bytes_least;
  const Slab* slab = Slab::allocate(bytes + (framed ? first_line_room + line_end.size() : 0));
  Bytes made;
  std::memcpy(made.raw_, &slab, sizeof(void*));
  std::memset(made.raw_ + 8, 0, sizeof(uint32_t));
  made.raw_[offset_at] = framed ? first_line_room : 0;
  made.raw_[tag_at] = tag_long;
  return made;
}

size_t Bytes::own_room() const {
  if (slab()->references > 1) return 0;
  return slab()->capacity_bytes - (is_framed() ? first_line_room + line_end.size() : 0);
}

// The bytes then end with these. REQUIRES: first + bytes.size() <= own_room()
void Bytes::write_from(size_t first, std::string_view bytes) {
  COTERIE_ASSERT(first + bytes.size() <= length_max);
  const auto size = static_cast<uint32_t>(first + bytes.size());
  if (!bytes.empty()) std::memmove(long_data() + first, bytes.data(), bytes.size());
  std::memcpy(raw_ + 8, &size, sizeof size);
  if (!is_framed()) return;
  write_first_line(long_data(), size);
  std::ranges::copy(line_end, long_data() + size);
}

void Bytes::write_bulk(ReplyBuilder& reply) const {
  if (!is_long() || !is_framed()) return reply.bulk(view());
  const char* first = long_data() - 1;
  while (*first != '$') --first;
  reply.share(Reply(*slab(), {first, long_data() + long_size() + line_end.size()}));
}

void Bytes::assign(std::string_view bytes) {
  const size_t room = is_long() ? own_room() : 0;
  if (bytes.size() <= inline_bytes_max || bytes.size() > room ||
      estimate::slab_bytes(bytes.size()) != estimate::slab_bytes(room)) {
    *this = Bytes(bytes);
    return;
  }
  write_from(0, bytes);
}

void Bytes::append(std::string_view more) {
  const size_t old_size = size();
  const size_t new_size = old_size + more.size();
  if (!is_long() && new_size <= inline_bytes_max) {
    if (!more.empty()) std::memcpy(raw_ + old_size, more.data(), more.size());
    raw_[tag_at] = static_cast<char>(new_size);
    return;
  }
  if (is_long() && new_size <= own_room()) return write_from(old_size, more);
  // With the rest of its size class as room, so that many small appends cost little each.
  const bool framed = sizeof(Slab) + new_size > shared_reply_bytes_least;
  const size_t others = sizeof(Slab) + (framed ? first_line_room + line_end.size() : 0);
  Bytes larger = with_room_for(size_class(others + new_size) - others);
  larger.write_from(0, view());
  larger.write_from(old_size, more);  // it may lie within the old bytes
  swap(larger);
}

char* Bytes::mutable_data() {
  if (!is_long()) return raw_;
  if (slab()->references > 1) *this = Bytes(view());
  return long_data();
}

void Bytes::defragment(Mover& mover) {
  if (!is_long()) return;
  if (slab()->references > 1) return mover.count(1);
  constexpr size_t trimmed_bytes_max = 128 << 10;  // longer ones have little to spare
  const size_t whole = sizeof(Slab) + slab()->capacity_bytes, spare = own_room() - size();
  if (whole <= trimmed_bytes_max && size_class(whole - spare) < size_class(whole)) {
    *this = Bytes(view());
    mover.count_copy(size());
  }
  Slab* own = slab();
  mover.offer(own, own->allocated_bytes());
  std::memcpy(raw_, &own, sizeof(void*));
}

void Bytes::defragment_with(Mover& mover, Bytes* twin) {
  mover.count(2);  // for the search
  if (twin == nullptr || twin->view().data() != view().data()) return;
  *twin = Bytes();
  defragment(mover);
  *twin = *this;
}

void Bytes::defragment_original(Mover& mover) {
  if (!is_long() || slab()->references == 1) return defragment(mover);
  auto* copy = static_cast<Slab*>(mover.better_copy(slab(), slab()->allocated_bytes()));
  if (copy == nullptr) return;
  copy->references = 1;
  slab()->release();
  std::memcpy(raw_, &copy, sizeof(void*));
}

void Bytes::follow(Mover& mover, const Bytes& original) {
  mover.count(2);  // for the search
  *this = original;
}

}  // namespace coterie::state
