// A set: members in the order of their hashes (commands/set.cc).
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/base/digest.h"
#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/values/sequence.h"

namespace coterie::state {

struct SetTraits {
  using Element = Bytes;
  using Storage = LeafStorage;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 127;  // a leaf takes 3 KiB, one of the allocator's sizes
  static constexpr uint64_t allowance = 24;
  static constexpr estimate::Tree nodes = {24, 127};
  using Probe = std::string_view;
  static Probe probe(const Bytes& element) { return element.view(); }
  static uint64_t place(Probe member) { return hash_of(member); }
  static uint64_t digest(std::string_view element) { return hash_of(element, 1); }
  static uint64_t digest(const Bytes& element) { return digest(element.view()); }
};

class SetValue : public SequenceValue<SetTraits> {
 public:
  static constexpr std::string_view type_name = "set";

  bool contains(std::string_view member) const;
  uint64_t place_at(uint64_t rank) const {
    return is_packed() ? SetTraits::place(at(rank).view()) : tree().place_at(rank);
  }
  uint64_t rank_of_place(uint64_t place) const;  // how many members have a lower one

  // Changes. REQUIRES: `member` is no view into this set.
  bool add(std::string_view member);  // true: it is new
  bool erase(std::string_view member);

  bool read_element(snapshot::FrameReader& in) { return add(in.get_bytes()); }
};

}  // namespace coterie::state
