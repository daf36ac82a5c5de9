// Names in the order of their deadlines: what expires next is the first, and what has expired is
// counted by a rank. The keyspace has such trees of its keys, a hash one of its fields.
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/values/leaf_storage.h"

namespace coterie::state {

inline constexpr int64_t no_deadline = INT64_MAX;

// A key, or a field of a hash, by its deadline.
struct Deadline {
  int64_t deadline_ms = 0;
  Bytes key;
};

struct DeadlineTraits {
  using Element = Deadline;
  using Storage = LeafStorage;
  static constexpr bool ordered = true, tied_places = true;
  static constexpr unsigned leaf_max = 64;
  struct Probe {
    int64_t deadline_ms;
    std::string_view key;
    std::string_view name() const { return key; }
    auto operator<=>(const Probe&) const = default;
  };
  static Probe probe(const Deadline& deadline) {
    return {deadline.deadline_ms, deadline.key.view()};
  }
  static uint64_t place(const Probe& probe) {
    return static_cast<uint64_t>(probe.deadline_ms) ^ (uint64_t{1} << 63);
  }
  static int64_t deadline_at(uint64_t place) {
    return static_cast<int64_t>(place ^ (uint64_t{1} << 63));
  }
  static uint64_t digest(const Deadline&) { return 0; }  // follows from the records
};

// How many deadlines are not after now.
inline uint64_t count_passed(const CowTree<DeadlineTraits>& deadlines, int64_t now_ms) {
  if (now_ms == INT64_MAX) return deadlines.size();
  return deadlines.rank_of_place(DeadlineTraits::place({now_ms + 1, {}}));
}

}  // namespace coterie::state
