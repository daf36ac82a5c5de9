// See directory_store.h.
#include "coterie/operate/object_store/directory_store.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <functional>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/os/files.h"

namespace coterie::object_store {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view unfinished_prefix = ".unfinished-";
constexpr size_t file_piece_bytes = 1u << 20;
// Written data go to the disk in steps of this size. One large sync at the end would stall a node
// that has its log on the same disk.
constexpr int64_t write_back_bytes = 4 << 20;

std::unexpected<Error> file_error(std::string_view verb, const fs::path& path, int number) {
  const std::string text =
      fmt::format("cannot {} {}: {}", verb, path.string(), std::strerror(number));
  if (number == ENOSPC || number == EDQUOT || number == EFBIG)
    return fail(Fault::no_space, text + ". Free some space there, and try again");
  if (number == EACCES || number == EPERM || number == EROFS) return fail(Fault::refused, text);
  return fail(number == ENOENT ? Fault::not_found : Fault::io, text);
}

// A descriptor, or a negated errno.
os::Descriptor open_existing(const fs::path& path, int flags) {
  return os::Descriptor(system_call([&] { return ::open(path.c_str(), flags | O_CLOEXEC); }));
}

Result<void> sync_directory(const fs::path& directory) {
  if (const int error = os::sync_folder(directory)) return file_error("sync", directory, error);
  return {};
}

Result<void> make_directories(const fs::path& directory) {
  std::error_code ignored;
  if (directory.empty() || fs::is_directory(directory, ignored)) return {};
  COTERIE_CHECK(make_directories(directory.parent_path()));
  if (::mkdir(directory.c_str(), 0700) == 0) return sync_directory(directory.parent_path());
  const int number = errno;
  if (fs::is_directory(directory, ignored)) return {};
  return file_error("create the directory", directory, number == EEXIST ? ENOTDIR : number);
}

class FileWriter final : public ObjectWriter {
 public:
  FileWriter(os::DraftFile file, fs::path path) : file_(std::move(file)), path_(std::move(path)) {
    ::flock(file_.fd(), LOCK_EX | LOCK_NB);  // tells remove_abandoned() that the writer is alive
  }

  Result<void> append(std::string_view bytes) override {
    do {
      const std::string_view piece = bytes.substr(0, file_piece_bytes);
      if (const int error = file_.append(piece)) return file_error("write", path_, error);
      bytes.remove_prefix(piece.size());
      size_ += std::ssize(piece);
      start_write_back();
    } while (!bytes.empty());
    return {};
  }

  Result<void> finish() override {
    if (const int error = file_.commit(path_)) return file_error("write", path_, error);
    return sync_directory(path_.parent_path());
  }

 private:
  // Only a hint: finish() reports the errors.
  void start_write_back() {
    if (size_ - written_back_ < write_back_bytes) return;
    ::sync_file_range(file_.fd(), written_back_, size_ - written_back_, SYNC_FILE_RANGE_WRITE);
    written_back_ = size_;
  }

  os::DraftFile file_;
  fs::path path_;
  int64_t size_ = 0;
  int64_t written_back_ = 0;
};

class FileReader final : public ObjectReader {
 public:
  explicit FileReader(fs::path path)
      : path_(std::move(path)), file_(open_existing(path_, O_RDONLY)) {}

  int error_number() const { return std::max(-file_.fd(), 0); }

  Result<std::string_view> next() override {
    piece_.resize(file_piece_bytes);
    const ssize_t size =
        system_call([&] { return ::read(file_.fd(), piece_.data(), piece_.size()); });
    if (size < 0) return file_error("read", path_, static_cast<int>(-size));
    return std::string_view(piece_.data(), static_cast<size_t>(size));
  }

 private:
  fs::path path_;
  os::Descriptor file_;
  std::string piece_;
};

class DirectoryStore final : public ObjectStore {
 public:
  explicit DirectoryStore(std::string directory) : root_(std::move(directory)) {
    if (!root_.has_filename() && root_.has_relative_path()) root_ = root_.parent_path();
  }

  Result<std::unique_ptr<ObjectWriter>> create(const std::string& name) override {
    COTERIE_CHECK(check_object_name(name));
    fs::path path = root_ / name;
    COTERIE_CHECK(make_directories(path.parent_path()));
    os::DraftFile file(path.parent_path() / unfinished_prefix);
    if (file.error() != 0) return file_error("create", path, file.error());
    return std::make_unique<FileWriter>(std::move(file), std::move(path));
  }

  Result<std::unique_ptr<ObjectReader>> open(const std::string& name) override {
    COTERIE_CHECK(check_object_name(name));
    auto reader = std::make_unique<FileReader>(root_ / name);
    if (reader->error_number() != 0)
      return file_error("read", root_ / name, reader->error_number());
    return reader;
  }

  Result<std::vector<ObjectInfo>> list_folder(const std::string& folder,
                                              const Meanwhile& meanwhile) override {
    if (!folder.empty()) COTERIE_CHECK(check_object_name(folder));
    std::vector<ObjectInfo> objects;
    const auto take = [&](const std::string& name, const struct stat& status) {
      if (is_object_name(name)) objects.push_back({name, static_cast<uint64_t>(status.st_size)});
    };
    COTERIE_CHECK(walk(folder.empty() ? "" : folder + "/", take, meanwhile));
    std::ranges::sort(objects, {}, &ObjectInfo::name);
    return objects;
  }

  Result<std::vector<std::string>> folders(const Meanwhile& /*meanwhile*/) override {
    std::vector<std::string> names;
    std::error_code error, ignored;
    for (fs::directory_iterator entry(root_, error), end; !error && entry != end;
         entry.increment(error)) {
      std::string name = entry->path().filename();
      if (is_object_name(name) && entry->is_directory(ignored) && !entry->is_symlink(ignored))
        names.push_back(std::move(name));
    }
    if (error && error.value() != ENOENT) return file_error("list", root_, error.value());
    std::ranges::sort(names);
    return names;
  }

  Result<void> remove(const std::string& name) override {
    COTERIE_CHECK(check_object_name(name));
    const fs::path path = root_ / name;
    if (::unlink(path.c_str()) != 0) {
      if (errno == ENOENT) return {};
      return file_error("remove", path, errno);
    }
    fs::path folder = fs::path(name).parent_path();
    while (!folder.empty() && ::rmdir((root_ / folder).c_str()) == 0) folder = folder.parent_path();
    return sync_directory(root_ / folder);
  }

  Result<void> remove_abandoned() override {
    return walk("", [&](const std::string& name, const struct stat& status) {
      const fs::path path = root_ / name;
      if (!path.filename().string().starts_with(unfinished_prefix)) return;
      // The writer of a new, empty file may not have locked it yet.
      if (status.st_size == 0 && std::time(nullptr) - status.st_mtime < 60) return;
      const os::Descriptor file = open_existing(path, O_RDWR);
      if (file.is_open() && ::flock(file.fd(), LOCK_EX | LOCK_NB) == 0) ::unlink(path.c_str());
    });
  }

  std::string location() const override { return root_.string(); }

 private:
  using Visit = std::function<void(const std::string& name, const struct stat& status)>;

  // Visits the files below root_/prefix. Another process may remove some of them meanwhile.
  Result<void> walk(const std::string& prefix, const Visit& visit,
                    const Meanwhile& meanwhile = {}) const {
    std::error_code error;
    for (fs::directory_iterator entry(root_ / prefix, error), end; !error && entry != end;
         entry.increment(error)) {
      COTERIE_CHECK(give_way(meanwhile));
      const std::string name = prefix + entry->path().filename().string();
      struct stat status {};
      if (::stat(entry->path().c_str(), &status) != 0) continue;
      std::error_code ignored;
      if (S_ISREG(status.st_mode)) {
        visit(name, status);
      } else if (S_ISDIR(status.st_mode) && is_object_name(name) && !entry->is_symlink(ignored)) {
        COTERIE_CHECK(walk(name + "/", visit, meanwhile));
      }
    }
    if (error && error.value() != ENOENT)
      return file_error("list", prefix.empty() ? root_ : root_ / prefix, error.value());
    return {};
  }

  fs::path root_;
};

}  // namespace

std::unique_ptr<ObjectStore> make_directory_store(std::string directory) {
  return std::make_unique<DirectoryStore>(std::move(directory));
}

}  // namespace coterie::object_store
