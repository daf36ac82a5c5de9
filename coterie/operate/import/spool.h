// The files of an import: those in which it keeps what a server has sent, and mapped ones.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/os/descriptor.h"

namespace coterie::importer {

// A file's bytes, which the kernel reads and drops as they are used. If the file shrinks meanwhile,
// the process gets SIGBUS.
class MappedFile {
 public:
  // Fault::not_found, or Fault::invalid for what is not a regular file.
  static Result<MappedFile> open(const std::string& path);
  static Result<MappedFile> of_descriptor(int descriptor, uint64_t size);

  std::string_view bytes() const { return {data_.get(), size_}; }
  MappedFile first(uint64_t size) const;  // at most so many of its bytes

 private:
  std::shared_ptr<const char> data_;
  size_t size_ = 0;
};

// A file without a name, which vanishes with the process. All errors are Fault::no_space, and say
// what to do.
class SpoolFile {
 public:
  static Result<std::unique_ptr<SpoolFile>> create(const std::string& directory);

  Result<void> append(std::string_view bytes);
  // At least one byte. REQUIRES: offset < size()
  Result<std::string_view> read(uint64_t offset, std::span<char> buffer) const;
  uint64_t size() const { return size_; }
  Result<MappedFile> map() const { return MappedFile::of_descriptor(file_.fd(), size_); }

 private:
  SpoolFile(int descriptor, std::string directory)
      : file_(descriptor), directory_(std::move(directory)) {}

  os::Descriptor file_;
  std::string directory_;
  uint64_t size_ = 0;
};

}  // namespace coterie::importer
