// The folder in which a stand-in keeps its data, and the lock by which it alone has that folder.
// docs/operate/stand-in.md has the rules.
#pragma once

#include <filesystem>
#include <string>

#include "coterie/base/result.h"
#include "coterie/os/descriptor.h"

namespace coterie::cli {

class DataFolder {
 public:
  // The folder need not exist. `listener` tells this server from others: its port or its socket. With
  // `may_share_dir`, it gets the folder PATH-LISTENER if another server has `path`, and from then on.
  // Fault::refused: the folder is in use. Fault::io: its lock cannot be made.
  static Result<DataFolder> claim(const std::string& path, const std::string& listener,
                                  bool may_share_dir);
  // A private folder in $TMPDIR, or else in the current folder, which ends with this object. Those
  // that killed processes have left are removed.
  static Result<DataFolder> make_temporary();

  DataFolder(DataFolder&&) = default;
  ~DataFolder();

  const std::filesystem::path& path() const { return path_; }

 private:
  DataFolder(std::filesystem::path path, os::Descriptor lock, bool is_temporary)
      : path_(std::move(path)), lock_(std::move(lock)), is_temporary_(is_temporary) {}

  std::filesystem::path path_;
  os::Descriptor lock_;
  bool is_temporary_;
};

}  // namespace coterie::cli
