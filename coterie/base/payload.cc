// See payload.h.
#include "coterie/base/payload.h"

#include <algorithm>
#include <cstdlib>
#include <new>

#include "coterie/base/assert.h"
#include "coterie/base/out_of_memory.h"

namespace coterie {

namespace {

// Each reply and each read has a small slab, and a turn makes and drops them by the hundred: more
// than the allocator's own cache of a thread holds. So they are kept for the next turn, in a free
// list for each size, 2 MiB in all. Not where a sanitizer must see the end of each.
#if defined(__SANITIZE_ADDRESS__)
constexpr bool recycles = false;
#elif defined(__has_feature)
constexpr bool recycles = !__has_feature(address_sanitizer);
#else
constexpr bool recycles = true;
#endif
constexpr size_t size_step_bytes = 16;
constexpr size_t sizes = 16;
constexpr size_t free_slabs_max = 1'024;  // of one size

struct FreeSlab {
  FreeSlab* next;
};
struct FreeList {
  FreeSlab* first = nullptr;
  size_t room = 0;
};
thread_local FreeList free_lists[sizes];
thread_local bool free_lists_opened = false;

// The lists have room only while this exists: a static Payload may be dropped after it.
struct OpenFreeLists {
  OpenFreeLists() {
    for (FreeList& list : free_lists) list.room = free_slabs_max;
  }
  ~OpenFreeLists() {
    for (FreeList& list : free_lists) {
      list.room = 0;
      while (list.first != nullptr) std::free(std::exchange(list.first, list.first->next));
    }
  }
};

// nullptr: such slabs are not kept.
FreeList* free_list_for(size_t capacity_bytes) {
  const size_t size = (sizeof(Slab) + capacity_bytes - 1) / size_step_bytes;
  return recycles && size < sizes ? &free_lists[size] : nullptr;
}

size_t whole_steps(size_t bytes) {
  const size_t step = recycles ? size_step_bytes : 1;
  return (bytes + step - 1) / step * step;
}

void* new_memory(size_t bytes) {
  if (!std::exchange(free_lists_opened, true)) {
    thread_local const OpenFreeLists open;
  }
  return allocate_or_stop(whole_steps(bytes));
}

}  // namespace

Slab* Slab::allocate(size_t capacity_bytes) {
  COTERIE_ASSERT(capacity_bytes <= payload_bytes_max);
  const Slab slab{1, static_cast<uint32_t>(capacity_bytes)};
  FreeList* list = free_list_for(capacity_bytes);
  if (list == nullptr || list->first == nullptr)
    return new (new_memory(sizeof(Slab) + capacity_bytes)) Slab(slab);
  ++list->room;
  FreeSlab* const next = list->first->next;
  return new (std::exchange(list->first, next)) Slab(slab);
}

size_t Slab::allocated_bytes() const { return whole_steps(sizeof(Slab) + capacity_bytes); }

void Slab::deallocate(Slab* slab) {
  FreeList* list = free_list_for(slab->capacity_bytes);
  if (list == nullptr || list->room == 0) return std::free(slab);
  --list->room;
  list->first = new (slab) FreeSlab{list->first};
}

Payload Payload::copy_of(std::string_view bytes) {
  Payload result;
  if (bytes.empty()) return result;
  result.slab_ = Slab::allocate(bytes.size());
  std::memcpy(result.slab_->bytes(), bytes.data(), bytes.size());
  result.data_ = result.slab_->bytes();
  result.size_ = static_cast<uint32_t>(bytes.size());
  return result;
}

Payload Payload::slice(size_t offset, size_t size_bytes) const {
  COTERIE_ASSERT(offset <= size_ && size_bytes <= size_ - offset);
  if (size_bytes == 0) return {};
  Payload result(*this);
  result.data_ = data_ + offset;
  result.size_ = static_cast<uint32_t>(size_bytes);
  return result;
}

Payload Payload::slice_of(std::string_view part) const {
  if (part.empty()) return {};
  COTERIE_ASSERT(part.data() >= data_ && part.data() + part.size() <= data_ + size_);
  return slice(static_cast<size_t>(part.data() - data_), part.size());
}

PayloadBuilder::PayloadBuilder(size_t expected_bytes) {
  if (expected_bytes > 0) slab_ = Slab::allocate(expected_bytes);
}

PayloadBuilder::~PayloadBuilder() {
  if (slab_ != nullptr) slab_->release();
}

char* PayloadBuilder::extend(size_t count) {
  if (slab_ == nullptr || slab_->capacity_bytes - size_ < count) grow(size_ + count);
  char* place = slab_->bytes() + size_;
  size_ += count;
  return place;
}

void PayloadBuilder::grow(size_t least) {
  const size_t doubled =
      slab_ == nullptr ? 64
                       : std::min<size_t>(size_t{slab_->capacity_bytes} * 2, payload_bytes_max);
  Slab* larger = Slab::allocate(std::max(least, doubled));
  if (slab_ != nullptr) {
    std::memcpy(larger->bytes(), slab_->bytes(), size_);
    slab_->release();
  }
  slab_ = larger;
}

void PayloadBuilder::overwrite(size_t offset, std::string_view bytes) {
  COTERIE_ASSERT(offset + bytes.size() <= size_);
  std::memcpy(slab_->bytes() + offset, bytes.data(), bytes.size());
}

Payload PayloadBuilder::take() {
  Payload result;
  if (size_ == 0) return result;
  result.slab_ = std::exchange(slab_, nullptr);
  result.data_ = result.slab_->bytes();
  result.size_ = static_cast<uint32_t>(std::exchange(size_, 0));
  return result;
}

}  // namespace coterie
