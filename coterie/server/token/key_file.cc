// See key_file.h.
#include "coterie/server/token/key_file.h"

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::token {

namespace {

Result<std::string> read_key_file(const std::string& path) {
  std::error_code error;
  const uintmax_t size = std::filesystem::file_size(path, error);  // fails for a pipe
  if (error == std::errc::not_supported) return fail(Fault::invalid, "it is not a regular file");
  if (error) return fail(Fault::not_found, "it cannot be read: " + error.message());
  if (size > key_set_bytes_max)
    return fail(Fault::invalid, fmt::format("it is larger than {} bytes", key_set_bytes_max));
  std::ifstream file(path, std::ios::binary);
  if (!file)
    return fail(Fault::not_found, fmt::format("it cannot be read: {}", std::strerror(errno)));
  std::string bytes(size, '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(size));
  bytes.resize(static_cast<size_t>(file.gcount()));
  return bytes;
}

}  // namespace

Result<KeyFile> KeyFile::open(std::string path) {
  KeyFile file;
  file.path_ = std::move(path);
  COTERIE_CHECK(file.reload());
  return file;
}

std::optional<Result<void>> KeyFile::poll() {
  const tls::FileStamp before = std::exchange(seen_, tls::file_stamp(path_));
  const bool changed = seen_ != tried_;
  // A file may be unreadable for a passing reason, such as a lack of descriptors.
  if (seen_ != before || (!changed && !unreadable_)) return {};
  Result<void> reloaded = reload();
  if (!changed && unreadable_) return {};
  return reloaded;
}

Result<void> KeyFile::reload() {
  const auto refuse = [this](const Error& error) {
    return fail(error.fault, fmt::format("{}: {}", readable(path_), error.message));
  };
  tried_ = tls::file_stamp(path_);  // first, so that a change during the reading is noticed
  const Result<std::string> content = read_key_file(path_);
  unreadable_ = !content && content.error().fault == Fault::not_found;
  if (!content) return refuse(content.error());
  Result<KeySet> keys = KeySet::parse(*content);
  if (!keys) return refuse(keys.error());
  keys_ = *std::move(keys);
  return {};
}

}  // namespace coterie::token
