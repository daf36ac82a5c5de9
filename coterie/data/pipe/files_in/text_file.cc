// See text_file.h.
#include "coterie/data/pipe/files_in/text_file.h"

#include <algorithm>
#include <cstring>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "coterie/base/crc32c.h"
#include "coterie/base/system_call.h"

namespace coterie::pipe {

namespace {

constexpr size_t text_block_bytes = size_t{256} << 10;

std::string version_of_file(const struct stat& status) {
  return fmt::format("{} {} {}.{}", status.st_ino, status.st_size, status.st_mtim.tv_sec,
                     status.st_mtim.tv_nsec);
}

}  // namespace

Result<std::unique_ptr<TextFile>> TextFile::open(const std::string& path,
                                                 const std::string& encoding,
                                                 std::stop_token stop) {
  std::unique_ptr<TextFile> file(new TextFile);
  // Without O_NONBLOCK, opening a named pipe would wait for a writer.
  const int fd =
      system_call([&] { return ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK); });
  if (fd < 0) return fail(fd == -ENOENT ? Fault::not_found : Fault::io, std::strerror(-fd));
  file->descriptor_ = os::Descriptor(fd);
  if (::fstat(fd, &file->opened_) != 0) return fail(Fault::io, std::strerror(errno));
  if (S_ISDIR(file->opened_.st_mode))
    return fail(Fault::invalid, "this is a folder: name one file in it");
  if (!S_ISREG(file->opened_.st_mode))
    return fail(Fault::invalid, "this cannot be read twice: save the data in a regular file first");
  file->stop_ = std::move(stop);
  file->options_ = {.encoding = encoding,
                    .advice =
                        "name the file's encoding with --encoding, such as windows-1252. "
                        "--encoding utf-8 sets aside the rows that are not UTF-8",
                    .passes_utf8 = names_utf8(encoding)};
  file->decoder_ = TextDecoder(file->options_);
  return file;
}

void TextFile::rewind_keeping_returns() {
  options_.keeps_returns = true;
  rewind_as_utf8();
}

void TextFile::rewind_as_utf8() {
  options_.passes_utf8 = true;
  decoder_ = TextDecoder(options_);
  gzip_.reset();
  text_.clear();
  begin_ = 0;
  file_offset_ = offset_ = 0;
  line_ = 1;
  checksum_before_ = 0;
  ended_ = false;
}

Result<void> TextFile::fill(size_t bytes) {
  if (window().size() >= bytes || ended_) return {};
  checksum_before_ = checksum();
  text_.erase(0, begin_);
  begin_ = 0;
  while (text_.size() < bytes && !ended_) COTERIE_CHECK(read_block());
  return {};
}

void TextFile::consume(size_t bytes) {
  const std::string_view gone = window().substr(0, bytes);
  for (size_t at = gone.find('\n'); at != gone.npos; at = gone.find('\n', at + 1)) ++line_;
  begin_ += bytes;
  offset_ += bytes;
}

Result<void> TextFile::skip_line() {
  while (true) {
    COTERIE_CHECK(fill(1));
    const size_t end = window().find('\n');
    consume(end == std::string_view::npos ? window().size() : end + 1);
    if (end != std::string_view::npos || ended_) return {};
  }
}

uint32_t TextFile::checksum() const {
  return crc32c(std::string_view(text_).substr(0, begin_), checksum_before_);
}

std::string TextFile::version() const { return version_of_file(opened_); }

Result<std::string_view> TextFile::read_stored() {
  block_.resize(text_block_bytes);
  const ssize_t count = system_call([&] {
    return ::pread(descriptor_.fd(), block_.data(), block_.size(),
                   static_cast<off_t>(file_offset_));
  });
  if (count < 0) return fail(Fault::io, std::strerror(static_cast<int>(-count)));
  struct stat now = {};
  if (::fstat(descriptor_.fd(), &now) != 0) return fail(Fault::io, std::strerror(errno));
  if (version_of_file(now) != version()) return std::unexpected(file_changed_while_read());
  const std::string_view bytes(block_.data(), std::min(static_cast<size_t>(count), bytes_unread()));
  file_offset_ += bytes.size();
  return bytes;
}

Result<std::string_view> TextFile::read_unpacked() {
  if (gzip_) return gzip_->next();
  COTERIE_TRY(bytes, read_stored());
  if (file_offset_ > bytes.size() || !bytes.starts_with(gzip_signature)) return bytes;
  file_offset_ = 0;
  return gzip_.emplace([this] { return read_stored(); }, "this", text_block_bytes).next();
}

Result<void> TextFile::read_block() {
  if (stop_.stop_requested()) return fail(Fault::timed_out, "reading was interrupted");
  COTERIE_TRY(bytes, read_unpacked());
  has_seen_return_ =
      has_seen_return_ || (!options_.keeps_returns && bytes.find('\r') != bytes.npos);
  ended_ = gzip_ ? bytes.size() < text_block_bytes : bytes.empty() || bytes_unread() == 0;
  COTERIE_CHECK(decoder_.feed(bytes, text_));
  return ended_ ? decoder_.finish(text_) : Result<void>();
}

}  // namespace coterie::pipe
