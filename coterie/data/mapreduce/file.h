// Files whose errors name the file and the cause: Fault::not_found, Fault::no_space or Fault::io.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include <sys/stat.h>

#include "coterie/base/result.h"
#include "coterie/os/descriptor.h"

namespace coterie::map_reduce {

// "cannot `verb` `path`: ..." for the errno `number`.
std::unexpected<Error> file_error(std::string_view verb, std::string_view path, int number);

Result<os::Pipe> create_pipe();

class File {
 public:
  static Result<File> open(const std::string& path);
  // For writing. It must not exist yet.
  static Result<File> create(const std::string& path);

  const std::string& path() const { return path_; }
  Result<struct stat> status() const;
  // Returns less than `size` only at the end of the file.
  Result<size_t> read_at(uint64_t offset, char* into, size_t size) const;
  Result<void> write(std::string_view bytes);
  Result<void> sync();
  // A network file system may report a failed write only here.
  Result<void> close();

 private:
  File(int number, std::string path) : descriptor_(number), path_(std::move(path)) {}

  os::Descriptor descriptor_;
  std::string path_;
};

// Reads at most 16 MiB.
Result<std::string> read_small_file(const std::string& path);
Result<void> create_small_file(const std::string& path, std::string_view bytes);
// Writes over the beginning of a file that exists. Fault::not_found: it does not.
Result<void> overwrite_file(const std::string& path, std::string_view bytes);
Result<uint32_t> checksum_of_file(const std::string& path);  // CRC32C

bool file_exists(const std::string& path);
Result<void> make_folder(const std::string& path);  // which may exist
Result<void> sync_folder(const std::string& path);
Result<void> rename_file(const std::string& from, const std::string& to);
// As far as it can.
void remove_tree(const std::string& path);

}  // namespace coterie::map_reduce
