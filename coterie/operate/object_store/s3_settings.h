// Which bucket to use, and how to reach it (docs/operate/s3.md). The settings are those of AWS' own tools.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/operate/object_store/s3_profiles.h"

namespace coterie::object_store {

struct S3Settings {
  static constexpr size_t parts_max = 10'000;  // of an upload

  // The size of a part of an upload, counted from 0. Some servers demand parts of one size, and an
  // object's size is not known in advance. So parts grow only when their number nears the limit.
  uint64_t bytes_of_part(size_t index) const;

  std::string bucket;
  std::string prefix;      // empty, or it ends with '/'
  std::string bucket_url;  // without a '/' at its end
  std::string sts_url;     // likewise
  std::string region;
  std::string ca_file;  // empty: the system's authorities
  uint64_t first_part_bytes = 0;
  Variables variables;  // for the credentials, which are read when they are needed
};

// Fault::invalid.
Result<S3Settings> s3_settings(std::string_view location, const Variables& variables);
Result<S3Settings> s3_settings_from_environment(std::string_view location);

// `url` without a '/' at its end. Fault::invalid names `setting`.
Result<std::string> checked_endpoint(std::string_view url, std::string_view setting);

}  // namespace coterie::object_store
