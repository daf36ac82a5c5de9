// Bounds that the state machine itself keeps. They are part of the format: every replica has the
// same (a change needs a new feature level). What a client may ask is checked before the log, with
// these same numbers.
#pragma once

#include <cstdint>

namespace coterie::state {

struct Limits {
  // A string is one piece of memory: one that a snapshot shares is copied before it changes, and
  // that must not hold up a turn.
  static constexpr uint64_t value_bytes_max = 32u << 20;
  // Clients of ONCE; the longest-idle one is dropped first
  static constexpr uint64_t once_clients_max = 65'536;
  static constexpr uint64_t once_replies_max = 128;  // kept a client
  static constexpr int64_t once_silence_ms_max = 3'600'000;
  static constexpr int64_t session_silence_ms_max = 30'000;
  static constexpr uint64_t session_window = 4'096;  // numbers a session may have unacknowledged
  static constexpr uint64_t session_window_bytes = 64u << 20;
  // Later entries remove the rest: an entry must apply quickly, and expired data are already invisible.
  static constexpr uint64_t expired_removed_per_entry_max = 64;
  static constexpr uint64_t expired_fields_removed_per_entry_max = 256;
  static constexpr uint64_t sessions_max = 1'024;  // open at once; a further one is not opened
  static constexpr uint64_t once_client_bytes_max = 256;  // of a client's name
  // All kept replies; those of the longest-idle client are dropped first
  static constexpr uint64_t once_bytes_max = 256u << 20;
  // At it, FENCE refuses resources it has not seen
  static constexpr uint64_t fence_resources_max = 65'536;
  static constexpr uint64_t fence_resource_bytes_max = 256;  // of a resource's name
};

}  // namespace coterie::state
