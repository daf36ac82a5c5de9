// See key_source.h.
#include "coterie/server/encryption/key_source.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <system_error>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/encryption/cryptography.h"
#include "coterie/server/encryption/key_command.h"
#include "coterie/server/encryption/key_text.h"
#include "coterie/server/log/recovery.h"

namespace coterie::encryption {

namespace {

// Fewer bytes if the file ends before. From offset 0 it may be a pipe.
Result<std::string> read_range(const std::string& path, uint64_t offset, uint64_t size_bytes) {
  errno = 0;
  std::ifstream file(path, std::ios::binary);
  if (offset > 0) file.seekg(static_cast<std::streamoff>(offset));
  std::string bytes(size_bytes, '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(size_bytes));
  if (!file && !file.eof())
    return fail(Fault::not_found, "it cannot be read: " + std::generic_category().message(errno));
  bytes.resize(static_cast<size_t>(file.gcount()));
  return bytes;
}

Result<MasterKeys> keys_in(std::string_view place, const Result<std::string>& bytes) {
  const auto at_place = [&](const Error& error) {
    return fail(error.fault, fmt::format("{}: {}", place, error.message));
  };
  if (!bytes) return at_place(bytes.error());
  if (bytes->size() > key_text_bytes_max)
    return at_place({Fault::invalid, "it is far too large to hold keys: check the path"});
  auto keys = parse_keys(*bytes);
  if (!keys) return at_place(keys.error());
  return keys;
}

Result<MasterKeys> keys_in_file(std::string_view setting, const std::string& path) {
  return keys_in(fmt::format("{}: '{}'", setting, readable(path)),
                 read_range(path, 0, key_text_bytes_max + 1));
}

Result<MasterKeys> keys_from_command(const std::string& setting, const std::string& command) {
  const Result<std::string> output = run_key_command(command);
  return keys_in(output ? setting + ": its output" : setting, output);
}

}  // namespace

Result<std::shared_ptr<const store::Keyring>> read_keys(const KeySource& source) {
  COTERIE_TRY(keys, source.file.empty() ? keys_from_command(source.command_setting, source.command)
                                        : keys_in_file(source.file_setting, source.file));
  if (!source.previous_file.empty()) {
    COTERIE_TRY(more, keys_in_file("--encryption-previous-key-file", source.previous_file));
    if (more.current) keys.previous.push_back(*more.current);
    keys.previous.insert(keys.previous.end(), more.previous.begin(), more.previous.end());
    keys.lost.merge(more.lost);
  }
  return std::make_shared<const store::Keyring>(openssl_cryptography(), keys.current, keys.previous,
                                                keys.lost);
}

Result<void> check_directory_keys(const std::string& directory, const store::Keyring* keys) {
  std::vector<world::FileInfo> files;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    std::error_code no_size;
    const uint64_t size_bytes = entry->file_size(no_size);
    if (!no_size) files.push_back({entry->path().filename(), size_bytes});
  }
  std::ranges::sort(files, {}, &world::FileInfo::name);
  const auto load = [&](std::string_view name, uint64_t offset,
                        uint64_t size_bytes) -> Result<Payload> {
    COTERIE_TRY(bytes, read_range(fmt::format("{}/{}", directory, name), offset, size_bytes));
    return Payload::copy_of(bytes);
  };
  const Result<void> known = store::check_master_keys(files, load, keys);
  if (known) return {};
  return fail(Fault::invalid, fmt::format("{}/{}", directory, known.error().message));
}

}  // namespace coterie::encryption
