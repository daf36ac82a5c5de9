// Converts text files to UTF-8 with '\n' as line end. Editors, shells and spreadsheets put a byte
// order mark in front, end lines with CR LF or CR alone, and write UTF-16 (`>` of PowerShell,
// "Unicode" of Notepad) or the code page of western Windows. Whatever reads files that people write
// converts them here; the result has no byte order mark.
//
// Sources: The Unicode Standard, 3.10 (encoding schemes, marks); WHATWG Encoding Standard,
// windows-1252.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "coterie/base/result.h"

namespace coterie {

// For what comes in parts. After an error nothing more may be fed.
class TextDecoder {
 public:
  enum class Encoding : uint8_t { utf8, utf16_little_endian, utf16_big_endian, windows_1252 };
  // Bytes that are no UTF-8: a guess takes them for Windows-1252. Refused where a wrong guess would
  // change what the text says.
  enum class Guesses : uint8_t { allowed, refused };

  explicit TextDecoder(Guesses guesses = Guesses::allowed) : guesses_(guesses) {}

  // Appends what `bytes` say to `text`. Fault::invalid: "line 3, column 7: ..." and what to do, for
  // what is no text, is in no encoding that is known, or in two.
  Result<void> feed(std::string_view bytes, std::string& text);
  // To be called once, at the end.
  Result<void> finish(std::string& text);

  Encoding encoding() const { return encoding_; }

 private:
  Result<void> detect(std::string& text);
  // Each takes whole characters from the front of `bytes`; what is left waits for more of them.
  Result<void> take(std::string_view& bytes, std::string& text);
  Result<void> take_utf8(std::string_view& bytes, std::string& text);
  Result<void> take_utf16(std::string_view& bytes, std::string& text);
  Result<void> take_windows_1252(std::string_view& bytes, std::string& text);
  // REQUIRES: no byte of `run` is zero, a CR, or beyond ASCII
  void put_run(std::string_view run, std::string& text);
  Result<void> put(uint32_t character, std::string& text);
  std::unexpected<Error> wrong(std::string_view why) const;

  Guesses guesses_;
  Encoding encoding_ = Encoding::utf8;
  bool detected_ = false;
  bool ended_ = false;
  bool after_return_ = false;       // the last character was a CR: an LF would belong to it
  uint64_t line_ = 1, column_ = 1;  // of the next character
  uint64_t utf8_line_ = 0;          // of the first character of UTF-8 beyond ASCII; 0: none yet
  std::string rest_;                // begins a character that is not complete, or the whole text
};

struct WrittenText {
  std::string text;
  std::string remark;  // what was guessed, to be told to the user; empty: nothing
};

// The same for a whole file.
Result<WrittenText> read_written_text(std::string_view bytes);

// Without blanks on either side: spaces, tabs, and the space that does not break (U+00A0).
std::string_view without_blanks(std::string_view text);
// For words and names: their letters of ASCII alone change.
std::string in_lower_case(std::string_view text);

}  // namespace coterie
