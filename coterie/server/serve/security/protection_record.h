// The file `safeguards` in a data directory (docs/formats/safeguards.md): how the node was protected
// when it last ran. A node does not start with less, unless it is told to drop a safeguard.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/connection/access/protection.h"
#include "coterie/server/net/peers/peer_secret.h"
#include "coterie/server/serve/options/serve_options.h"

namespace coterie::server {

inline constexpr std::string_view safeguards_file = "safeguards";

struct ProtectionRecord {
  uint32_t safeguards = 0;  // see bit_of()
  bool demands_secret = false;
  std::vector<world::PeerKey> peer_keys = {};  // both as in PeerSecret
  store::KeyId master_key = 0;                 // under which the peer keys are stored

  bool operator==(const ProtectionRecord&) const = default;
};

// What the options give a node. Users are left out, because they come with the data.
Protection protection_of(const ServeOptions& options);
// Those that it has, and those that it lacks although it was not told to drop them.
uint32_t safeguards_of(const ServeOptions& options);
uint32_t safeguards_lacked_by(const ServeOptions& options);

// The record in `options.data`, which is empty if there is none. Fault::invalid: the options lack one
// of its safeguards, or it cannot be read. The message says what to do.
Result<ProtectionRecord> check_protection(const ServeOptions& options);
// Version 0.5 has listed a node's safeguards in an extended attribute, and has counted users as a login.
// So that one is checked only when the users are known. Then the attribute is removed.
Result<void> check_login_of_attribute(const ServeOptions& options, bool has_login);
// Waits for the disk. The peer keys are encrypted if the node's data are.
Result<void> save_protection(const ServeOptions& options, const ProtectionRecord& record);

}  // namespace coterie::server
