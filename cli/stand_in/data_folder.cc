// See data_folder.h.
#include "cli/stand_in/data_folder.h"

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <thread>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/files.h"
#include "coterie/base/text/readable.h"
#include "coterie/os/files.h"

namespace coterie::cli {

namespace {

constexpr std::string_view temporary_folder_prefix = "coterie-stand-in-";
// A server that is ending closes its port a moment before it lets go of its folder.
constexpr int claim_attempts = 200;
constexpr std::chrono::milliseconds claim_pause{10};

os::Descriptor lock_own_folder(const std::filesystem::path& path, int how) {
  os::Descriptor folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  struct stat facts {};
  if (::fstat(folder.fd(), &facts) != 0 || facts.st_uid != ::geteuid() ||
      ::flock(folder.fd(), how) != 0)
    return {};
  return folder;
}

void remove_abandoned_folders(const std::filesystem::path& parent) {
  namespace fs = std::filesystem;
  std::error_code error, ignored;
  for (fs::directory_iterator entry(parent, error), end; !error && entry != end;
       entry.increment(error)) {
    if (!entry->path().filename().string().starts_with(temporary_folder_prefix)) continue;
    // The marker is made under the lock. Without it, the folder is just being made, or is not ours.
    const os::Descriptor lock = lock_own_folder(entry->path(), LOCK_EX | LOCK_NB);
    if (lock.is_open() && fs::exists(entry->path() / ".temporary", ignored))
      fs::remove_all(entry->path(), ignored);
  }
}

std::unexpected<Error> cannot_make(const std::string& path) {
  return fail(Fault::io,
              fmt::format("cannot write {}: {}. Give dir a folder in which this user may write",
                          readable(path), std::strerror(errno)));
}

}  // namespace

Result<DataFolder> DataFolder::claim(const std::string& path, const std::string& listener,
                                     bool may_share_dir) {
  const std::string own_path = path + "-" + listener, lock_path = path + ".lock";
  if (std::error_code error; std::filesystem::exists(own_path, error))
    return claim(own_path, listener, false);
  os::Descriptor lock(::open(lock_path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!lock.is_open()) return cannot_make(lock_path);
  for (int attempt = 0; ::flock(lock.fd(), LOCK_EX | LOCK_NB) != 0; ++attempt) {
    if (errno != EWOULDBLOCK) return cannot_make(lock_path);
    // A new holder has had a pause in which to write its name.
    const std::string holder = attempt == 0 ? "" : read_bytes(lock_path, 1'024).value_or("");
    if (may_share_dir && !holder.empty() && holder != listener)
      return claim(own_path, listener, false);
    if (attempt == claim_attempts) {
      return fail(
          Fault::refused,
          fmt::format(
              "{} is already in use: stop that server, or give this one its own dir or dbfilename",
              readable(path)));
    }
    std::this_thread::sleep_for(claim_pause);
  }
  // A node can start on a full disk, so the name is not required.
  if (::ftruncate(lock.fd(), 0) == 0) static_cast<void>(os::write_all(lock.fd(), listener));
  return DataFolder(path, std::move(lock), false);
}

Result<DataFolder> DataFolder::make_temporary() {
  namespace fs = std::filesystem;
  std::error_code error;
  fs::path parent = fs::absolute(fs::temp_directory_path(error), error);
  if (::access(parent.c_str(), W_OK) != 0) parent = fs::current_path(error);
  remove_abandoned_folders(parent);
  std::string path = parent / fmt::format("{}XXXXXX", temporary_folder_prefix);
  if (::mkdtemp(path.data()) == nullptr) return cannot_make(path);
  DataFolder folder(path, lock_own_folder(path, LOCK_EX), true);
  if (!os::Descriptor(
           ::openat(folder.lock_.fd(), ".temporary", O_WRONLY | O_CREAT | O_CLOEXEC, 0600))
           .is_open())
    return cannot_make(path);
  return folder;
}

DataFolder::~DataFolder() {
  if (std::error_code ignored; is_temporary_ && lock_.is_open())
    std::filesystem::remove_all(path_, ignored);
}

}  // namespace coterie::cli
