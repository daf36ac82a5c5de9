// A window that moves over the text of a file. The text is UTF-8 with '\n' as line end and without a
// byte order mark, whatever the file's encoding. gzip is unpacked.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include <sys/stat.h>

#include "coterie/base/result.h"
#include "coterie/base/text/text_decoder.h"
#include "coterie/data/gzip/gzip_reader.h"
#include "coterie/os/descriptor.h"

namespace coterie::pipe {

inline Error file_changed_while_read() {
  return {Fault::invalid,
          "the file has changed while it was read: run the pipe again when the file is complete"};
}

class TextFile {
 public:
  // `encoding` is as in TextOptions. Fault::invalid: no regular file.
  static Result<std::unique_ptr<TextFile>> open(const std::string& path,
                                                const std::string& encoding, std::stop_token stop);
  TextFile(const TextFile&) = delete;
  TextFile& operator=(const TextFile&) = delete;

  // Back to the beginning. From then on, UTF-8 is not checked, just as when it was given as the
  // encoding. The reader must then check each record.
  void rewind_as_utf8();
  // Like rewind_as_utf8(), and from then on a CR is an ordinary character.
  void rewind_keeping_returns();

  // Valid until the next call of a function that is not const, except consume().
  std::string_view window() const { return std::string_view(text_).substr(begin_); }
  bool window_reaches_end() const { return ended_; }
  // Reads until the window has `bytes` or reaches the end. Fault::invalid: the encoding is unknown,
  // the file is not text in it, or the file has changed since open().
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
  bool is_unchecked() const { return decoder_.is_unchecked(); }
  bool has_seen_return() const { return has_seen_return_; }  // a CR, which has become LF

 private:
  TextFile() = default;
  Result<std::string_view> read_stored();
  Result<std::string_view> read_unpacked();
  Result<void> read_block();

  os::Descriptor descriptor_;
  struct stat opened_ = {};
  std::stop_token stop_;
  TextOptions options_;

  std::optional<GzipReader> gzip_;
  TextDecoder decoder_;
  std::string block_, text_;
  size_t begin_ = 0;
  uint64_t file_offset_ = 0, offset_ = 0, line_ = 1;
  uint32_t checksum_before_ = 0;  // of the text before text_
  bool ended_ = false, has_seen_return_ = false;
};

}  // namespace coterie::pipe
