// A window that moves over the text of a file. The text is UTF-8 with '\n' as line end and without a
// byte order mark, whatever the file's encoding. gzip is unpacked.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include <iconv.h>
#include <sys/stat.h>

#include "coterie/base/result.h"
#include "coterie/base/text/written_text.h"
#include "coterie/data/gzip/gzip_reader.h"

namespace coterie::pipe {

inline Error file_changed_while_read() {
  return {Fault::invalid,
          "the file has changed while it was read: run the pipe again when the file is complete"};
}

class TextFile {
 public:
  // An empty `encoding` is detected. Fault::invalid: no regular file, or an unknown encoding.
  static Result<std::unique_ptr<TextFile>> open(const std::string& path,
                                                const std::string& encoding, std::stop_token stop);
  ~TextFile();
  TextFile(const TextFile&) = delete;
  TextFile& operator=(const TextFile&) = delete;

  // Back to the beginning. From then on, a file that is not UTF-16 is taken as UTF-8 without a check,
  // as it is when the encoding was given as UTF-8. The reader must then check each record.
  void rewind_as_utf8();
  void rewind();
  // Like rewind_as_utf8(), and from then on a CR is an ordinary character.
  void rewind_keeping_returns();

  // Valid until the next call of a function that is not const, except consume().
  std::string_view window() const { return std::string_view(text_).substr(begin_); }
  bool window_reaches_end() const { return ended_; }
  // Reads until the window has `bytes` or reaches the end. Fault::invalid: the file is not text in
  // its encoding, or it has changed since open().
  Result<void> fill(size_t bytes);
  // REQUIRES: bytes <= window().size()
  void consume(size_t bytes);
  // Consumes up to and including the next line end, however far away it is.
  Result<void> skip_line();

  uint64_t offset() const { return offset_; }  // how much text was consumed
  uint32_t checksum() const;                   // of that text
  uint64_t line() const { return line_; }      // at which the window begins
  uint64_t file_bytes() const { return static_cast<uint64_t>(opened_.st_size); }  // of the file
  uint64_t bytes_unread() const { return file_bytes() - file_offset_; }
  // Differs between two opens if the file was written or replaced in between.
  std::string version() const;
  bool is_unchecked() const { return mode_ == Mode::unchecked; }
  bool was_guessed_windows_1252() const;
  bool has_seen_return() const { return has_seen_return_; }  // a CR, which has become LF

 private:
  enum class Mode : uint8_t { detected, unchecked, converted };

  TextFile() = default;
  Result<std::string_view> read_stored();
  Result<std::string_view> read_unpacked();
  Result<void> read_block();
  Result<void> decode(std::string_view bytes);
  Result<void> convert(std::string_view bytes);
  void append_with_plain_line_ends(std::string_view bytes);

  int descriptor_ = -1;
  struct stat opened_ = {};
  std::stop_token stop_;
  std::string encoding_;
  std::optional<iconv_t> converter_;
  Mode mode_ = Mode::detected;
  bool prefers_utf8_ = false, keeps_returns_ = false;

  std::optional<GzipReader> gzip_;
  TextDecoder decoder_;
  std::string block_, converted_, unconverted_, text_;
  size_t begin_ = 0;
  uint64_t file_offset_ = 0, offset_ = 0, line_ = 1;
  uint32_t checksum_before_ = 0;  // of the text before text_
  bool ended_ = false, after_return_ = false, has_seen_return_ = false;
};

}  // namespace coterie::pipe
