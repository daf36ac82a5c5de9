// The bytes of the `identity` file (docs/formats/log.md): who owns the data directory, written
// twice in one file, which is written under another name, synced and renamed.
#pragma once

#include <optional>
#include <string_view>

#include "coterie/base/payload.h"
#include "coterie/base/result.h"
#include "coterie/server/log/log.h"

namespace coterie::store {

inline constexpr uint32_t identity_format_version = 1;
inline constexpr size_t bootstrap_bytes_max = 1u << 20;

// REQUIRES: identity.bootstrap.size() <= bootstrap_bytes_max
Payload encode_identity(const ReplicaIdentity& identity);

struct IdentityScan {
  std::optional<ReplicaIdentity> identity;  // none: both copies are bad
  bool one_bad = false;
};

// Reads the bytes of an identity file; any bytes will do. Fault::invalid: of another format
// version.
Result<IdentityScan> scan_identity(std::string_view file);

}  // namespace coterie::store
