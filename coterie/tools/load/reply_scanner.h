// Finds where replies of RESP2 end, and whether they hold an error. Unlike resp::ReplyParser it keeps
// no values, so a reply of any size or depth costs no memory: it counts the values that are missing.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace coterie::load {

class ReplyScanner {
 public:
  static constexpr size_t line_bytes_max = 64u << 10;
  static constexpr int64_t length_max = int64_t{1} << 40;  // of a string; of all open arrays

  enum class Found { reply, incomplete, malformed };

  // Removes bytes from the front, up to the end of a reply. REQUIRES: nothing was malformed before
  Found scan(std::string_view& bytes);
  // The first error in the reply just found, at any depth; empty: none.
  const std::string& error() const { return error_; }

 private:
  bool take_line(std::string_view line);

  int64_t values_left_ = 0;  // of this reply, that have not begun
  uint64_t bytes_left_ = 0;  // of a bulk string and the end of its line
  std::string line_;         // the beginning of one that came in pieces
  std::string error_;
};

}  // namespace coterie::load
