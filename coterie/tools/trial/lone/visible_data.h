// What another server must hold of a state's keys, given what it lacks (docs/operate/export.md). The rules are stated
// here a second time, and use nothing of server/state/rdb/target.h.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "coterie/tools/trial/lone/lone_log.h"

namespace coterie::trial::lone {

enum Ability : uint16_t {
  has_libraries = 1 << 0,  // and the counters of streams, which came with the same version
  has_active_times = 1 << 1,
  has_field_deadlines = 1 << 2,
  has_vector_sets = 1 << 3,
  has_producers = 1 << 4,
  has_released_entries = 1 << 5,
  has_documents = 1 << 6,
  has_filters = 1 << 7,
};

struct OtherServer {
  std::string_view name;  // empty: that of `redis-cli --rdb`
  uint16_t version;       // of its files. 0: any
  unsigned abilities;
};
std::span<const OtherServer> other_servers();

struct VisibleData {
  std::map<std::string, uint64_t> digests;  // by a description of the key
  uint64_t left_out = 0, changed = 0;       // keys and libraries
};

// Without `with_times`, the times of deliveries and consumers do not count.
VisibleData visible_data(const state::State& state, int64_t now_ms, unsigned abilities,
                         bool with_times);
// The copy is not excused for anything that it has in excess.
Wrong wrong_copy(const VisibleData& expected, const state::State& copy, int64_t now_ms,
                 unsigned abilities, bool with_times);

}  // namespace coterie::trial::lone
