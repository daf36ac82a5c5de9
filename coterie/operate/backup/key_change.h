// Whether a backup may go on under another key than the last chain has. A key that is forgotten or
// mistaken must not lead to chains in plaintext, or to chains that the usual key cannot open.
#pragma once

#include <string>

#include "coterie/base/result.h"
#include "coterie/server/log/keyring.h"

namespace coterie::backup {

// In all of these, a null keyring and the id 0 stand for no encryption.
store::KeyId current_key(const store::Keyring* keys);

// Fault::invalid, with what to do, unless `last` is 0 or `keys` lists it, be it as a previous or a
// lost key.
Result<void> check_change_of_key(store::KeyId last, const store::Keyring* keys);

// The reason for a new chain. REQUIRES: last != next
std::string change_of_key_text(store::KeyId last, store::KeyId next);

}  // namespace coterie::backup
