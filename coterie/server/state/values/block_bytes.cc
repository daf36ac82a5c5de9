// See block_bytes.h.
#include "coterie/server/state/values/block_bytes.h"

#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

BlockBytes::BlockBytes(StoredRef stored) {
  new (raw_) StoredRef(std::move(stored));
  raw_[sizeof raw_ - 1] = tag_of_stored;
}

BlockBytes::BlockBytes(const BlockBytes& other) {
  if (other.is_stored()) {
    new (raw_) StoredRef(other.as<StoredRef>());
    raw_[sizeof raw_ - 1] = tag_of_stored;
  } else {
    new (raw_) Bytes(other.as<Bytes>());
  }
}

std::string_view BlockBytes::view() const {
  return is_stored() ? stored().content().string() : as<Bytes>().view();
}

bool BlockBytes::operator==(const BlockBytes& other) const {
  if (size() != other.size()) return false;
  if (is_stored() && other.is_stored() && &stored() == &other.stored()) return true;
  return view().data() == other.view().data() || view() == other.view();
}

uint64_t BlockBytes::storable_bytes() const {
  return size() > storable::string_bytes_max ? 0 : storable::saving(estimate::slab_bytes(size()));
}

void BlockBytes::append(std::string_view more) {
  if (is_stored()) *this = BlockBytes(view());
  as<Bytes>().append(more);
}

void BlockBytes::defragment(Mover& mover) {
  if (is_stored()) {
    as<StoredRef>().defragment(mover);
  } else {
    as<Bytes>().defragment(mover);
  }
}

}  // namespace coterie::state
