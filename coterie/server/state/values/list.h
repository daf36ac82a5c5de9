// A list: a sequence of byte strings (commands/list.cc).
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/base/digest.h"
#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/values/sequence.h"

namespace coterie::state {

struct ListTraits {
  using Element = Bytes;
  using Storage = LeafStorage;
  static constexpr bool ordered = false;
  static constexpr unsigned leaf_max = 126;  // a leaf takes 2 KiB, one of the allocator's sizes
  static constexpr uint64_t allowance = 16;
  static constexpr estimate::Tree nodes = {16, 126};
  static uint64_t digest(std::string_view element) { return hash_of(element); }
  static uint64_t digest(const Bytes& element) { return digest(element.view()); }
};

class ListValue : public SequenceValue<ListTraits> {
 public:
  static constexpr std::string_view type_name = "list";

  // Changes. REQUIRES: `element` is no view into this list.
  void push_front(std::string_view element) { insert(0, element); }
  void push_back(std::string_view element) { insert(size(), element); }
  // Before that rank. REQUIRES: rank <= size()
  void insert(uint64_t rank, std::string_view element);
  void set(uint64_t rank, std::string_view element);  // REQUIRES: rank < size()
  void trim(uint64_t first, uint64_t count);  // keeps these. It reads no block that goes whole
  Bytes pop_front() { return erase_at(0); }
  Bytes pop_back() { return erase_at(size() - 1); }

  bool read_element(snapshot::FrameReader& in) { return push_back(in.get_bytes()), true; }
};

}  // namespace coterie::state
