// See stream.h.
#include "coterie/operate/backup/stream.h"

#include <cerrno>
#include <cstring>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/base/text/readable.h"
#include "coterie/os/files.h"

namespace coterie::backup {

namespace {

constexpr size_t stream_buffer_bytes = 1u << 20;

std::unexpected<Error> stream_failure(int error, std::string_view what) {
  return fail(error == ENOSPC || error == EDQUOT ? Fault::no_space : Fault::io,
              fmt::format("{}: {}", what, std::strerror(error)));
}

class StandardOutput final : public object_store::ObjectWriter {
 public:
  Result<void> append(std::string_view bytes) override {
    if (const int error = os::write_all(STDOUT_FILENO, bytes)) return failure(error);
    return {};
  }
  Result<void> finish() override {
    struct stat about {};
    if (::fstat(STDOUT_FILENO, &about) != 0 || !S_ISREG(about.st_mode)) return {};
    if (const int error = system_call([] { return ::fsync(STDOUT_FILENO); }); error < 0)
      return failure(-error);
    return {};
  }

 private:
  static std::unexpected<Error> failure(int error) {
    return stream_failure(error,
                          "the backup is incomplete, since standard output cannot be written");
  }
};

class StreamReader final : public object_store::ObjectReader {
 public:
  StreamReader(int descriptor, std::string name)
      : descriptor_(descriptor), name_(std::move(name)) {}
  ~StreamReader() override {
    if (descriptor_ != STDIN_FILENO) ::close(descriptor_);
  }
  StreamReader(const StreamReader&) = delete;
  StreamReader& operator=(const StreamReader&) = delete;

  Result<std::string_view> next() override {
    const auto count =
        system_call([&] { return ::read(descriptor_, buffer_.data(), buffer_.size()); });
    if (count < 0) return stream_failure(static_cast<int>(-count), name_ + " cannot be read");
    return std::string_view(buffer_.data(), static_cast<size_t>(count));
  }

 private:
  int descriptor_;
  std::string name_;
  std::string buffer_ = std::string(stream_buffer_bytes, '\0');
};

}  // namespace

std::unique_ptr<object_store::ObjectWriter> standard_output() {
  return std::make_unique<StandardOutput>();
}

bool is_stream(const std::string& from) {
  struct stat about {};
  return from == "-" || (::stat(from.c_str(), &about) == 0 && !S_ISDIR(about.st_mode));
}

Result<std::unique_ptr<object_store::ObjectReader>> open_stream(const std::string& from) {
  const std::string name = from == "-" ? "standard input" : readable(from);
  const int descriptor =
      from == "-" ? STDIN_FILENO
                  : system_call([&] { return ::open(from.c_str(), O_RDONLY | O_CLOEXEC); });
  if (descriptor < 0) return stream_failure(-descriptor, name + " cannot be opened");
  return std::unique_ptr<object_store::ObjectReader>(
      std::make_unique<StreamReader>(descriptor, name));
}

}  // namespace coterie::backup
