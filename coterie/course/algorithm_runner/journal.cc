// See journal.h.
#include "coterie/course/algorithm_runner/journal.h"

#include <cerrno>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <unistd.h>

#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/base/system_call.h"
#include "coterie/os/files.h"
#include "coterie/server/world/frame.h"
#include "coterie/server/world/world.h"

namespace coterie::algorithm_runner {

namespace {

std::unexpected<Error> file_error(const std::string& path, int error = errno) {
  return fail(Fault::io, fmt::format("{}: {}", path, std::strerror(error)));
}

Result<void> sync_folder(const std::string& path) {
  if (const int error = os::sync_folder(path)) return file_error(path, error);
  return {};
}

Result<Journal::Content> parse_journal(const std::string& path, std::string_view bytes) {
  constexpr size_t header_bytes = 4 + world::frame_header_bytes;
  Journal::Content content;
  const auto damaged = [&] {
    return fail(Fault::corrupt,
                fmt::format("{} is damaged at byte {}. The node may have lost a promise, so it "
                            "cannot return: prepare a new group",
                            path, content.bytes));
  };
  while (bytes.size() >= header_bytes) {
    const std::string_view header = bytes.substr(4, world::frame_header_bytes);
    if (load_le<uint32_t>(bytes.data()) != crc32c(header)) return damaged();
    const size_t size = load_le<uint32_t>(header.data());
    if (size > world::frame_bytes_max) return damaged();
    if (size > bytes.size() - header_bytes) break;
    content.records.push_back(Payload::copy_of(bytes.substr(header_bytes, size)));
    if (world::frame_header({content.records.back()}).view() != header) return damaged();
    bytes.remove_prefix(header_bytes + size);
    content.bytes += header_bytes + size;
  }
  return content;
}

}  // namespace

Journal::Journal(const std::string& folder, int flags)
    : path_(folder + "/journal"), file_(::open(path_.c_str(), flags | O_CLOEXEC, 0600)) {}

Result<void> Journal::create(const std::string& folder, const Records& records) {
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (error) return fail(Fault::io, fmt::format("{}: {}", folder, error.message()));
  Journal journal(folder, O_WRONLY | O_CREAT | O_EXCL);
  if (!journal.file_.is_open()) return file_error(journal.path_);
  COTERIE_CHECK(journal.append(records));
  COTERIE_CHECK(sync_folder(folder));
  return sync_folder(folder + "/..");
}

Result<Journal::Content> Journal::read(const std::string& folder) {
  const Journal journal(folder, O_RDONLY);
  if (!journal.file_.is_open()) {
    if (errno != ENOENT) return file_error(journal.path_);
    return fail(Fault::not_found,
                fmt::format("{} is missing: name a node's folder, such as DIR/node1 after "
                            "coterie algorithm prepare",
                            journal.path_));
  }
  std::string bytes;
  for (;;) {
    char part[1 << 16];
    const auto count = system_call([&] { return ::read(journal.file_.fd(), part, sizeof(part)); });
    if (count < 0) return file_error(journal.path_);
    if (count == 0) return parse_journal(journal.path_, bytes);
    bytes.append(part, static_cast<size_t>(count));
  }
}

// The last process may have been killed between a write and its sync.
Result<Journal> Journal::open(const std::string& folder, const Content& content) {
  Journal journal(folder, O_WRONLY | O_APPEND);
  const int fd = journal.file_.fd();
  if (fd < 0 || ::ftruncate(fd, static_cast<off_t>(content.bytes)) != 0 || ::fdatasync(fd) != 0)
    return file_error(journal.path_);
  return journal;
}

Result<void> Journal::append(const Records& records) {
  if (records.empty()) return {};
  PayloadBuilder bytes;
  for (const Payload& record : records) {
    const Payload header = world::frame_header({record});
    wire::put_integer(bytes, crc32c(header.view()));
    bytes.append(header.view());
    bytes.append(record.view());
  }
  if (const int error = os::write_all(file_.fd(), bytes.view())) return file_error(path_, error);
  if (::fdatasync(file_.fd()) != 0) return file_error(path_);
  return {};
}

}  // namespace coterie::algorithm_runner
