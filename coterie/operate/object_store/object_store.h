// Where backups are kept: named objects in a directory, or under a prefix of an S3 bucket.
//
// An object appears whole or not at all, and is durable when finish() returns. Names consist of
// letters, digits, '-', '_' and '.', in parts that are separated by '/'. No part begins with '.'.
// Calls block. One thread uses a store at a time.
//
// Errors name the object and the cause. Fault::not_found: there is no such object. Fault::no_space:
// the disk or the bucket is full. Fault::refused: access is denied. Fault::io: the disk failed, or
// the server still failed after several tries.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"

namespace coterie::object_store {

bool is_object_name(std::string_view name);
Result<void> check_object_name(std::string_view name);  // Fault::invalid if it is none

struct ObjectInfo {
  std::string name;
  uint64_t size_bytes = 0;

  bool operator==(const ObjectInfo&) const = default;
};

// Called between the steps of long work, such as the pages of a listing. It may use the store. Its
// error ends the work. Null: there is nothing to do.
using Meanwhile = std::function<Result<void>()>;
inline Result<void> give_way(const Meanwhile& meanwhile) {
  return meanwhile ? meanwhile() : Result<void>();
}

// A writer that is destroyed before finish() leaves no object behind.
class ObjectWriter {
 public:
  virtual ~ObjectWriter() = default;
  virtual Result<void> append(std::string_view bytes) = 0;
  // Replaces an existing object of the same name.
  virtual Result<void> finish() = 0;
};

class ObjectReader {
 public:
  virtual ~ObjectReader() = default;
  // The next bytes, in a piece of any size; empty at the end. They are valid until the next call.
  virtual Result<std::string_view> next() = 0;
};

// Readers and writers must not outlive their store.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  virtual Result<std::unique_ptr<ObjectWriter>> create(const std::string& name) = 0;
  virtual Result<std::unique_ptr<ObjectReader>> open(const std::string& name) = 0;
  // The objects with valid names below `folder`, or all if that is empty, ordered by their whole
  // names. A directory that does not exist yet has none.
  virtual Result<std::vector<ObjectInfo>> list_folder(const std::string& folder,
                                                      const Meanwhile& meanwhile) = 0;
  // The folders at the top, in order. The cost does not depend on what they hold, which may be nothing.
  virtual Result<std::vector<std::string>> folders(const Meanwhile& meanwhile) = 0;
  // An object that is not there is no error.
  virtual Result<void> remove(const std::string& name) = 0;
  // Removes what writers have left behind when their process was killed. Writers that are at work
  // in other processes are left alone.
  virtual Result<void> remove_abandoned() = 0;
  // For messages: the directory, or s3://bucket/prefix.
  virtual std::string location() const = 0;

  Result<std::vector<ObjectInfo>> list() { return list_folder("", {}); }
  // A small object in one call.
  Result<void> put(const std::string& name, std::string_view bytes);
  // Fault::corrupt if it has more than `bytes_max`.
  Result<std::string> get(const std::string& name, size_t bytes_max);
};

// `location` is a directory, which is created with the first object, or s3://BUCKET[/PREFIX]. S3
// takes its settings and credentials from the usual sources of AWS (docs/operate/s3.md). No object is read or
// written yet.
// Fault::invalid: the location or a setting is wrong.
Result<std::unique_ptr<ObjectStore>> open_store(const std::string& location);

}  // namespace coterie::object_store
