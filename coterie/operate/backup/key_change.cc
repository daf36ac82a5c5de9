// See key_change.h.
#include "coterie/operate/backup/key_change.h"

#include <fmt/format.h>

namespace coterie::backup {

store::KeyId current_key(const store::Keyring* keys) {
  return keys == nullptr ? 0 : keys->current();
}

Result<void> check_change_of_key(store::KeyId last, const store::Keyring* keys) {
  if (last == 0 || (keys != nullptr && (keys->has(last) || keys->is_lost(last)))) return {};
  if (keys == nullptr) {
    return fail(Fault::invalid,
                fmt::format("the last chain is encrypted, and no key was given: give the key with "
                            "the id {} by --key-file or --key-command. To go on in plaintext, add "
                            "--change-key",
                            store::key_id_text(last)));
  }
  return fail(Fault::invalid,
              fmt::format("wrong key: the last chain has the key {}, and this backup was given the "
                          "key {}. To change keys, keep the old one on a further line of the key "
                          "file, or add --change-key",
                          store::key_id_text(last), store::key_id_text(keys->current())));
}

std::string change_of_key_text(store::KeyId last, store::KeyId next) {
  if (last == 0) return "the last chain is not encrypted, and this backup is";
  if (next == 0) return "the last chain is encrypted, and this backup is NOT: it was given no key";
  return fmt::format("the last chain has the key {}, and this backup the key {}",
                     store::key_id_text(last), store::key_id_text(next));
}

}  // namespace coterie::backup
