// Turns the bytes of input files into lines: unpacks gzip, evens out line ends, and decodes a file that
// has a byte order mark or a named encoding. All other bytes pass unchanged, whether they are UTF-8 or not.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/text/text_decoder.h"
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
// or in another format that cannot be read. `encoding` is the user's, and may be empty.
Result<TextForm> form_of_text(std::string_view head, std::string_view encoding);

// Converts the text of one split. Its output ends with a newline, unless it is empty.
class TextFilter {
 public:
  explicit TextFilter(const Split& split)
      : form_(split.form),
        at_beginning_(split.begin == 0),
        decoder_({split.encoding, encoding_advice}) {}

  // The result is valid until the next call, and as long as `piece`. An empty piece ends the text.
  // Fault::invalid: it is not text in its encoding. REQUIRES: a mark is not divided between pieces
  Result<std::string_view> convert(std::string_view piece);

 private:
  std::string_view without_returns(std::string_view piece);

  TextForm form_;
  bool at_beginning_;          // of the file, where a byte order mark may be
  bool holds_return_ = false;  // the last byte was a CR, whose meaning depends on the next
  bool inside_line_ = false;
  TextDecoder decoder_;
  std::string text_;
};

}  // namespace coterie::map_reduce
