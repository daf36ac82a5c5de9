// Why a key has changed.
#pragma once

#include <compare>
#include <cstdint>
#include <string>

namespace coterie::undo {

struct Author {
  std::string user = {};   // empty: the cluster itself, or the log does not say
  bool is_copied = false;  // to a standby, from its primary

  auto operator<=>(const Author&) const = default;
};

struct Cause {
  enum class Within : uint8_t { nothing, script, transaction, several_groups };

  std::string command = {};  // the innermost, in upper case; or "expiry", "eviction" or "unknown"
  Within within = Within::nothing;
  Author author = {};

  auto operator<=>(const Cause&) const = default;
};

}  // namespace coterie::undo
