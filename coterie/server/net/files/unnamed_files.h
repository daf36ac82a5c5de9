// Files that end with the process, however it ends. They take room in their directory's file system, but
// have no name there: only this object knows them, by one descriptor each. The directory lists none.
#pragma once

#include <map>
#include <mutex>
#include <string>

#include "coterie/server/net/files/file_calls.h"

namespace coterie::world {

// For one directory, without direct I/O. Any thread may use it.
class UnnamedFiles final : public FileCalls {
 public:
  ~UnnamedFiles() override;

  int open_at(int directory, const std::string& name, int flags) override;
  int rename_at(int directory, const std::string& from, const std::string& to) override;
  int remove_at(int directory, const std::string& name) override;
  bool exists_at(int directory, const std::string& name) override;
  bool is_last_reference(int /*fd*/) override { return false; }  // a lease overlooks duplicates

 private:
  std::mutex mutex_;
  std::map<std::string, int> files_;
};

}  // namespace coterie::world
