// The nodes and zones that an operator has drained. They are replicated, so that a node stays drained
// through the restarts of its maintenance. They change no data: node/control/zones.h and
// connection/topology/drain.h act on them.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/result.h"

namespace coterie::state {

inline constexpr uint16_t change_drains_number = 1250;
inline constexpr size_t zone_bytes_max = 63;
inline constexpr size_t drains_max = 64;
inline constexpr int64_t drain_grace_seconds_max = 3'600;

// The error says what a name may consist of. No name of a zone is a number.
Result<void> check_zone_name(std::string_view name);
// A target is the number of a node, as std::to_string writes it, or the name of a zone.
Result<void> check_drain_target(std::string_view target);

struct Drains {
  // The cluster that they hold for, in hex. A cluster that is restored from its data has another
  // identity and other machines, and ignores them.
  std::string cluster;
  std::map<std::string, int64_t> grace_seconds;  // by target

  bool empty() const { return grace_seconds.empty(); }
  bool operator==(const Drains&) const = default;

  // `words`: drain CLUSTER TARGET SECONDS, or undrain CLUSTER TARGET. Returns whether the target was
  // drained before. The error is a reply.
  Result<bool> change(std::span<const std::string_view> words);
};

}  // namespace coterie::state
