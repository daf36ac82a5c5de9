// The packed entries of a block of a stream, in memory or stored (stored_value.h). Reading stored ones may
// wait for the disk. May be moved by memmove.
#pragma once

#include <cstddef>
#include <cstdint>
#include <new>
#include <string_view>
#include <utility>

#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/values/stored_value.h"

namespace coterie::state {

class BlockBytes {
 public:
  BlockBytes() { new (raw_) Bytes(); }
  explicit BlockBytes(std::string_view bytes) { new (raw_) Bytes(bytes); }
  explicit BlockBytes(StoredRef stored);
  BlockBytes(const BlockBytes& other);
  BlockBytes(BlockBytes&& other) noexcept : BlockBytes() { std::swap(raw_, other.raw_); }
  BlockBytes& operator=(BlockBytes other) noexcept { return std::swap(raw_, other.raw_), *this; }
  ~BlockBytes() { is_stored() ? as<StoredRef>().~StoredRef() : as<Bytes>().~Bytes(); }

  bool is_stored() const { return raw_[sizeof raw_ - 1] == tag_of_stored; }
  StoredValue& stored() const { return *as<StoredRef>(); }  // REQUIRES: is_stored()
  size_t size() const { return is_stored() ? stored().count : as<Bytes>().size(); }
  std::string_view view() const;
  Bytes bytes() const { return is_stored() ? Bytes(view()) : as<Bytes>(); }
  bool operator==(const BlockBytes& other) const;
  uint64_t storable_bytes() const;  // as Footprint::storable

  void append(std::string_view more);
  void defragment(Mover& mover);

 private:
  static constexpr unsigned char tag_of_stored = 0x80;  // where Bytes has a lower value

  template <class Content>
  Content& as() const {
    return *std::launder(reinterpret_cast<Content*>(const_cast<unsigned char*>(raw_)));
  }

  alignas(Bytes) unsigned char raw_[sizeof(Bytes)] = {};
};

}  // namespace coterie::state
