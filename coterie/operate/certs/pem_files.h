// Reads and replaces the files of keys and certificates. Every error names its file.
#pragma once

#include <filesystem>
#include <string_view>
#include <vector>

#include "coterie/operate/certs/issuing.h"

namespace coterie::certs {

using Path = std::filesystem::path;

// Also true for what cannot be read and for a dangling link, which must not be overwritten either.
bool is_present(const Path& path);

// Fault::not_found: it cannot be read. Fault::invalid: it holds no such thing.
Result<std::vector<tls::Certificate>> read_certificates(const Path& path);
Result<Key> read_key(const Path& path);

// A reader, or a crash, sees the old or the new file, never a part of one. A file that is replaced
// keeps its owner and permissions. A new one belongs to the owner of its folder, and a new key has
// mode 0600. False: the file had this content already. Fault::io: it cannot be written.
Result<bool> write_certificates(const Path& path,
                                const std::vector<tls::Certificate>& certificates);
Result<bool> write_key(const Path& path, const Key& key);
// Replaces `to`, durably. REQUIRES: both are in one folder
Result<void> move_file(const Path& from, const Path& to);

}  // namespace coterie::certs
