// Writes ordinary files, and replaces them so that nobody sees a part of one. A node's data
// directory goes through server/world instead, where it can be simulated.
//
// Results are 0 or an errno, because each program has its own advice for a failure.
#pragma once

#include <cerrno>
#include <string>
#include <string_view>

#include <sys/types.h>

#include "coterie/os/descriptor.h"

namespace coterie::os {

// After a failure a part may have been written.
[[nodiscard]] int write_all(int fd, std::string_view bytes);

// Whether this errno from fsync() of a directory says that the file system has no such operation,
// as some network file systems and shared folders of virtual machines do. Nothing more can be done
// for a file's name there, so every caller goes on. Any other error is a failure.
constexpr bool has_no_directory_sync(int error) { return error == EINVAL || error == EOPNOTSUPP; }

// Makes the names in a folder durable, where the file system can. Empty: the current folder.
[[nodiscard]] int sync_folder(const std::string& path);

// A file under a temporary name, which is removed unless it is committed. After a failure, every
// call returns that failure.
class DraftFile {
 public:
  // Its path is `prefix` and six random characters, and its mode is 0600.
  explicit DraftFile(const std::string& prefix);
  DraftFile(DraftFile&&) noexcept = default;
  ~DraftFile();

  int error() const { return error_; }
  int fd() const { return file_.fd(); }
  int append(std::string_view bytes);
  // Syncs and renames it. The new name is durable only after sync_folder().
  [[nodiscard]] int commit(const std::string& path);

 private:
  std::string path_;
  Descriptor file_;  // open for as long as `path_` exists
  int error_ = 0;
};

struct FileAccess {
  uid_t user;
  gid_t group;
  mode_t mode;
  bool owner_is_optional = false;  // a process that may not give files away keeps this one
};

struct Replacement {
  int error = 0;
  bool is_visible = false;  // with an error: only the sync of the folder has failed
};

// After a crash the file has its old or its new content. It need not exist. A symbolic link at
// `path` is replaced, not followed.
[[nodiscard]] Replacement replace_durably(const std::string& path, std::string_view bytes,
                                          const FileAccess& access);

// For a file that has one writer, and need not survive a power failure: writes `draft` with the
// default permissions, and renames it without a sync.
[[nodiscard]] int replace_without_sync(const std::string& path, const std::string& draft,
                                       std::string_view bytes);

}  // namespace coterie::os
