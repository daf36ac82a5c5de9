// See input_file.h.
#include "coterie/data/pipe/files_in/input_file.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <set>

#include <fcntl.h>
#include <fmt/format.h>
#include <glob.h>
#include <poll.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/base/text/readable.h"
#include "coterie/data/gzip/gzip_reader.h"
#include "coterie/os/files.h"

namespace coterie::pipe {

namespace {

std::vector<std::string> paths_of_files(const std::vector<std::string>& patterns) {
  std::vector<std::string> paths;
  std::set<std::filesystem::path> seen;
  for (const std::string& pattern : patterns) {
    std::vector<std::string> matches = {pattern};
    std::error_code ignored;
    glob_t found = {};
    if (!std::filesystem::exists(pattern, ignored) &&
        ::glob(pattern.c_str(), GLOB_NOSORT, nullptr, &found) == 0)
      matches.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
    ::globfree(&found);
    std::ranges::sort(matches);
    for (std::string& match : matches) {
      if (seen.insert(std::filesystem::absolute(match, ignored).lexically_normal()).second)
        paths.push_back(std::move(match));
    }
  }
  return paths;
}

// Waits for the next bytes. Empty: the end.
Result<std::string_view> read_piped(int input, std::string& buffer, const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    pollfd waiting = {input, POLLIN, 0};
    if (::poll(&waiting, 1, 100) <= 0) continue;
    const ssize_t count = system_call([&] { return ::read(input, buffer.data(), buffer.size()); });
    if (count >= 0) return std::string_view(buffer.data(), static_cast<size_t>(count));
    if (count != -EAGAIN) return fail(Fault::io, std::strerror(static_cast<int>(-count)));
  }
  return fail(Fault::timed_out, "reading was interrupted");
}

Result<void> copy_piped(int input, InputFile& file, const std::stop_token& stop) {
  if (::isatty(input) != 0)
    return fail(Fault::invalid, "it is a terminal: pipe the data in, or name a file");
  const char* const chosen = std::getenv("TMPDIR");
  const std::string folder = chosen != nullptr && *chosen != 0 ? chosen : "/tmp";
  const auto failure = [&](int code) {
    return fail(code == ENOSPC || code == EDQUOT || code == EFBIG ? Fault::no_space : Fault::io,
                fmt::format("cannot keep a copy in {}: {}. Choose another folder with TMPDIR",
                            readable(folder), std::strerror(code)));
  };
  std::string name = folder + "/coterie-input-XXXXXX";
  const int copy = ::mkostemp(name.data(), O_CLOEXEC);
  if (copy < 0) return failure(errno);
  ::unlink(name.c_str());
  file.copy = os::Descriptor(copy);
  file.path = fmt::format("/proc/self/fd/{}", copy);
  std::string buffer(size_t{64} << 10, '\0'), head;
  while (true) {
    COTERIE_TRY(bytes, read_piped(input, buffer, stop));
    if (bytes.empty()) return {};
    head += bytes.substr(0, gzip_signature.size() - head.size());
    file.may_be_cut_off = head != gzip_signature && static_cast<unsigned char>(bytes.back()) > '\r';
    if (const int error = os::write_all(copy, bytes)) return failure(error);
  }
}

Result<void> copy_if_piped(InputFile& file, const std::stop_token& stop) {
  if (names_standard_input(file.path)) return copy_piped(STDIN_FILENO, file, stop);
  if (std::error_code ignored; !std::filesystem::is_fifo(file.path, ignored)) return {};
  const int input = ::open(file.path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (input < 0) return fail(Fault::io, std::strerror(errno));
  const os::Descriptor closer(input);
  return copy_piped(input, file, stop);
}

}  // namespace

Result<std::vector<InputFile>> find_input_files(const std::vector<std::string>& patterns,
                                                const std::stop_token& stop) {
  std::vector<InputFile> files;
  for (const std::string& path : paths_of_files(patterns)) {
    InputFile file{names_standard_input(path) ? "standard input" : readable(path, 4096), path};
    if (const Result<void> copied = copy_if_piped(file, stop); !copied)
      return fail(copied.error().fault, file.name + ": " + copied.error().message);
    files.push_back(std::move(file));
  }
  return files;
}

}  // namespace coterie::pipe
