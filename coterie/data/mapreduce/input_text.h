// Turns the bytes of input files into lines: unpacks gzip, and evens out byte order marks, line ends and
// UTF-16. All other bytes pass unchanged, whether they are UTF-8 or not.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/text/written_text.h"
#include "coterie/data/gzip/gzip_reader.h"
#include "coterie/data/mapreduce/file.h"
#include "coterie/data/mapreduce/job.h"

namespace coterie::map_reduce {

inline constexpr size_t input_piece_bytes = 128u << 10;

// A range of a file, piece by piece.
class InputBytes {
 public:
  // `file` outlives it.
  InputBytes(const File& file, uint64_t begin, uint64_t end, bool is_gzip);

  // Valid until the next call. Empty: the end. Fault::invalid: the file is damaged or too short.
  Result<std::string_view> next();

 private:
  Result<std::string_view> read();

  const File& file_;
  uint64_t offset_, end_;
  std::string stored_;
  std::optional<GzipReader> gzip_;
};

// The form of a text that begins with `head`, which is its first piece. Fault::invalid: it is an archive
// or in another format that cannot be read.
Result<TextForm> form_of_text(std::string_view head);

// Converts text of one form. Its output ends with a newline, unless it is empty.
class TextFilter {
 public:
  // `at_beginning`: of the file, where a byte order mark may be.
  TextFilter(TextForm form, bool at_beginning) : form_(form), at_beginning_(at_beginning) {}

  // The result is valid until the next call, and as long as `piece`. An empty piece ends the text.
  // Fault::invalid: it is not valid UTF-16. REQUIRES: a mark is not divided between pieces
  Result<std::string_view> convert(std::string_view piece);

 private:
  std::string_view without_returns(std::string_view piece);

  TextForm form_;
  bool at_beginning_;
  bool holds_return_ = false;  // the last byte was a CR, whose meaning depends on the next
  bool inside_line_ = false;
  TextDecoder decoder_;
  std::string text_;
};

}  // namespace coterie::map_reduce
