// What a transaction asks the group that keeps a record of ONCE or FENCE, in a Lock (operations.h). Their wire
// form is format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>

#include "coterie/base/payload.h"

namespace coterie::state {

// About a number of ONCE, or a resource of FENCE.
struct NameQuestion {
  bool is_once = false;
  std::string name = {};
  uint64_t number = 0;

  bool operator==(const NameQuestion&) const = default;
  bool operator<(const NameQuestion& other) const {
    return std::tie(is_once, name, number) < std::tie(other.is_once, other.name, other.number);
  }
};
struct NameAnswer {
  Payload reply = {};  // what ONCE answers without executing its command; empty: it executes it
  uint64_t token = 0;  // both as in FenceTable::Threshold
  bool seen = false;
  uint64_t command = 0;  // as in OnceReply

  static constexpr size_t wire_fields_min = 3;

  bool operator==(const NameAnswer&) const = default;
};

}  // namespace coterie::state
