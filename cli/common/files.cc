// See files.h.
#include "cli/common/files.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>

#include <fmt/format.h>
#include <sys/stat.h>

#include "cli/common/in_context.h"
#include "coterie/base/text/text_decoder.h"
#include "coterie/base/text/written_text.h"
#include "coterie/os/files.h"
#include "coterie/server/net/files/file_system.h"

namespace coterie::cli {

Result<std::string> read_bytes(const std::string& path, size_t bytes_max) {
  const auto unreadable = [&](std::string_view why) {
    return fail(Fault::not_found, fmt::format("cannot read {}: {}", path, why));
  };
  std::error_code error;
  if (std::filesystem::is_directory(path, error)) return unreadable("it is a folder");
  errno = 0;
  std::ifstream file(path, std::ios::binary);
  if (!file) return unreadable(std::strerror(errno));
  // In parts: a pipe does not say how long it is.
  std::string bytes;
  char part[16 << 10];
  while (file) {
    file.read(part, sizeof part);
    bytes.append(part, static_cast<size_t>(file.gcount()));
    if (bytes.size() > bytes_max)
      return fail(Fault::invalid, fmt::format("{}: more than {} bytes", path, bytes_max));
  }
  if (file.bad()) return unreadable(std::strerror(errno));
  return bytes;
}

namespace {

Result<std::string> read_decoded(const std::string& path, size_t bytes_max, TextOptions options) {
  COTERIE_TRY(bytes, read_bytes(path, bytes_max));
  return in_context(path, decode_text(bytes, std::move(options)));
}

}  // namespace

Result<std::string> read_text_file(const std::string& path, size_t bytes_max) {
  return read_decoded(path, bytes_max, {});
}

Result<std::string> read_lines_of_bytes(const std::string& path, size_t bytes_max) {
  return read_decoded(path, bytes_max, {.passes_utf8 = true});
}

Result<void> replace_file(const std::string& path, std::string_view text) {
  const auto failure = [&](int code) {
    return fail(Fault::io, fmt::format("{} cannot be replaced: {}", path, std::strerror(code)));
  };
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(path, error);
  struct stat old {};
  if (error || ::stat(real.c_str(), &old) != 0) return failure(error ? error.value() : errno);
  const auto [code, is_visible] =
      os::replace_durably(real, text, {old.st_uid, old.st_gid, old.st_mode & ACCESSPERMS});
  if (code == 0) return {};
  if (!is_visible) return failure(code);
  return fail(Fault::io, fmt::format("the directory of {} cannot be synced: {} (on {})", path,
                                     std::strerror(code), world::describe_file_system(path)));
}

bool write_file(std::string_view who, const std::string& path, std::string_view text) {
  errno = 0;
  std::ofstream file(path, std::ios::binary | std::ios::trunc);
  file.write(text.data(), static_cast<std::streamsize>(text.size()));
  file.close();
  if (file) return true;
  fmt::print(stderr, "{}: cannot write {}: {}\n", who, path, std::strerror(errno));
  return false;
}

namespace {

constexpr size_t password_file_bytes_max = 1 << 20;

std::unexpected<Error> refuse_file(std::string why) { return fail(Fault::invalid, std::move(why)); }

}  // namespace

Result<Password> password_in(std::string_view bytes) {
  std::string_view line = bytes.substr(0, bytes.find('\n'));
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (line.find('\0') != std::string_view::npos)
    return refuse_file("it is UTF-16, or not text: save it as UTF-8 without a byte order mark");
  if (without_blanks(line).empty()) return refuse_file("the first line is empty");
  Password password{std::string(line), {}};
  if (const auto text = decode_text(line); !text || *text != line) {
    password.remark =
        "the password begins with a byte order mark or is not UTF-8: clients must send the same "
        "bytes";
  } else if (without_blanks(line) != line) {
    password.remark = "the password begins or ends with a blank: clients must send it too";
  }
  return password;
}

Result<Password> read_password_file(const std::string& path) {
  COTERIE_TRY(bytes, read_bytes(path, password_file_bytes_max));
  COTERIE_TRY(password, in_context(path, password_in(bytes)));
  if (!password.remark.empty()) password.remark = fmt::format("{}: {}", path, password.remark);
  return password;
}

}  // namespace coterie::cli
