// Unpacks gzip (RFC 1952) piece by piece, with ISA-L.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "coterie/base/result.h"

struct inflate_state;  // NOLINT(readability-identifier-naming): ISA-L names it

namespace coterie {

inline constexpr std::string_view gzip_signature = "\x1f\x8b\x08";

class GzipReader {
 public:
  // Returns the next packed bytes, which stay valid until its next call. Empty: the end.
  using Input = std::function<Result<std::string_view>()>;

  // `name` is what messages call the file.
  GzipReader(Input input, std::string name, size_t piece_bytes);
  ~GzipReader();

  // Valid until the next call, and shorter than `piece_bytes` only at the end. Errors are those of
  // the input, and Fault::invalid if the file is damaged or too short.
  Result<std::string_view> next();

 private:
  Input input_;
  std::string name_, piece_;
  std::unique_ptr<inflate_state> state_;
};

}  // namespace coterie
