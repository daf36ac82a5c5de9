// Turns the bytes of a text file into UTF-8 with '\n' as line end and without a byte order mark. A file
// is in the encoding of its mark, or else in the one that the user has named, or else in UTF-8. Nothing
// is guessed, because text in one code page is also valid, and wrong, in most others. iconv converts.
//
// Source: The Unicode Standard, 3.10 (encoding schemes, marks).
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "coterie/base/result.h"

namespace coterie {

inline constexpr std::string_view encoding_advice = "name the file's encoding with --encoding";

struct TextOptions {
  std::string encoding = {};  // a name that iconv knows. If there is one, zero bytes are text
  std::string_view advice = "save the file as UTF-8";  // ends the errors; must outlive the decoder
  bool passes_utf8 = false;    // UTF-8 is not checked: the caller sets bad records aside
  bool keeps_returns = false;  // CR is an ordinary character. Needs `encoding` or unchecked UTF-8
};

// The encoding that the byte order mark at the front of `head` stands for. Empty: there is no mark.
std::string_view encoding_of_mark(std::string_view head);
bool names_utf8(std::string_view encoding);

// Fault::invalid, with what to do: a file that begins with `head` is an archive, a workbook or the like.
Result<void> refuse_other_formats(std::string_view head);

// For a file that comes in parts, which may be cut anywhere. After an error nothing more may be fed.
class TextDecoder {
 public:
  explicit TextDecoder(TextOptions options = {}) : options_(std::move(options)) {}

  // Appends what `bytes` say to `text`; the last of them may wait for the next call. Fault::invalid:
  // the encoding is unknown, the file has another format, or "line 3, column 7: ..." and the advice.
  Result<void> feed(std::string_view bytes, std::string& text);
  // To be called once, at the end.
  Result<void> finish(std::string& text);

  // Whether the text so far may hold bytes that are no UTF-8.
  bool is_unchecked() const { return has_begun_ && options_.passes_utf8 && !converter_; }

 private:
  Result<void> begin();
  Result<void> convert(std::string& text);
  // Takes whole characters from the front of `utf8`. What is left waits for more bytes.
  Result<void> take(std::string_view& utf8, std::string& text);
  void put_run(std::string_view run, std::string& text);
  std::unexpected<Error> wrong(char byte) const;

  TextOptions options_;
  std::string encoding_;                                          // the one in force
  std::unique_ptr<void, int (*)(void*)> converter_{nullptr, {}};  // null for UTF-8
  std::string rest_;                                              // fed, but not decoded yet
  bool has_begun_ = false, has_ended_ = false;
  bool is_strict_ = false;          // zero bytes are refused, and marks are dropped in every line
  bool after_return_ = false;       // the last character was a CR: an LF would belong to it
  uint64_t line_ = 1, column_ = 1;  // of the next character
};

// The same for a whole file.
Result<std::string> decode_text(std::string_view bytes, TextOptions options = {});

}  // namespace coterie
