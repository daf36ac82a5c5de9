// See text_file.h.
#include "coterie/data/pipe/files_in/text_file.h"

#include <algorithm>
#include <cstring>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "coterie/base/crc32c.h"
#include "coterie/base/system_call.h"
#include "coterie/base/text/readable.h"

namespace coterie::pipe {

namespace {

constexpr size_t text_block_bytes = size_t{256} << 10;

// Formats that people mistake for CSV, beside those that TextDecoder knows.
constexpr std::pair<std::string_view, std::string_view> binary_formats[] = {
    {"\xd0\xcf\x11\xe0", "this is an Excel workbook (.xls): save it as CSV"},
    {"PAR1\x15", "this is a Parquet file: convert it to CSV or JSON lines"},
    {"\xfd\x37zXZ", "this is compressed: unpack it with unxz first"},
    {"BZh91AY", "this is compressed: unpack it with bunzip2 first"},
    {"%PDF-", "this is a PDF document: export its table as CSV"},
};

// Refuses what is not text at all. Otherwise, whether the file is UTF-16.
Result<bool> begins_as_utf16(std::string_view first_block) {
  for (const auto& [signature, advice] : binary_formats) {
    if (first_block.starts_with(signature)) return fail(Fault::invalid, std::string(advice));
  }
  if (first_block.size() > 262 && first_block[99] == 0 && first_block.substr(257, 5) == "ustar")
    return fail(Fault::invalid, "this is a tar archive: unpack it with tar first");
  TextDecoder probe;
  std::string text;
  // The decoder names a line unless it has recognized another format.
  if (auto fed = probe.feed(first_block.substr(0, 4), text);
      !fed && !fed.error().message.starts_with("line "))
    return std::unexpected(fed.error());
  return probe.encoding() == TextDecoder::Encoding::utf16_little_endian ||
         probe.encoding() == TextDecoder::Encoding::utf16_big_endian;
}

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
  file->descriptor_ =
      system_call([&] { return ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK); });
  if (file->descriptor_ < 0) {
    return fail(file->descriptor_ == -ENOENT ? Fault::not_found : Fault::io,
                std::strerror(-file->descriptor_));
  }
  if (::fstat(file->descriptor_, &file->opened_) != 0) return fail(Fault::io, std::strerror(errno));
  if (S_ISDIR(file->opened_.st_mode))
    return fail(Fault::invalid, "this is a folder: name one file in it");
  if (!S_ISREG(file->opened_.st_mode))
    return fail(Fault::invalid, "this cannot be read twice: save the data in a regular file first");
  file->stop_ = std::move(stop);
  file->encoding_ = encoding;
  if (const std::string name = in_lower_case(encoding); name == "utf-8" || name == "utf8") {
    file->mode_ = Mode::unchecked;
  } else if (!name.empty()) {
    iconv_t converter = ::iconv_open("UTF-8", encoding.c_str());
    if (reinterpret_cast<intptr_t>(converter) == -1) {
      return fail(Fault::invalid, fmt::format("the encoding '{}' is unknown: `iconv -l` lists all",
                                              readable(encoding)));
    }
    file->converter_ = converter;
    file->mode_ = Mode::converted;
  }
  return file;
}

TextFile::~TextFile() {
  if (converter_) ::iconv_close(*converter_);
  if (descriptor_ >= 0) ::close(descriptor_);
}

void TextFile::rewind_as_utf8() {
  prefers_utf8_ = true;
  rewind();
}

void TextFile::rewind_keeping_returns() {
  keeps_returns_ = true;
  rewind_as_utf8();
}

void TextFile::rewind() {
  if (converter_) ::iconv(*converter_, nullptr, nullptr, nullptr, nullptr);
  gzip_.reset();
  decoder_ = TextDecoder();
  unconverted_.clear();
  text_.clear();
  begin_ = 0;
  file_offset_ = offset_ = 0;
  line_ = 1;
  checksum_before_ = 0;
  ended_ = after_return_ = false;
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

bool TextFile::was_guessed_windows_1252() const {
  return mode_ == Mode::detected && decoder_.encoding() == TextDecoder::Encoding::windows_1252;
}

Result<std::string_view> TextFile::read_stored() {
  block_.resize(text_block_bytes);
  const ssize_t count = system_call([&] {
    return ::pread(descriptor_, block_.data(), block_.size(), static_cast<off_t>(file_offset_));
  });
  if (count < 0) return fail(Fault::io, std::strerror(static_cast<int>(-count)));
  struct stat now = {};
  if (::fstat(descriptor_, &now) != 0) return fail(Fault::io, std::strerror(errno));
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
  const bool is_first = file_offset_ == 0;
  COTERIE_TRY(bytes, read_unpacked());
  if (is_first && mode_ != Mode::converted) {
    COTERIE_TRY(is_utf16, begins_as_utf16(bytes));
    if (prefers_utf8_ && !is_utf16) mode_ = Mode::unchecked;
  }
  has_seen_return_ = has_seen_return_ || (!keeps_returns_ && bytes.find('\r') != bytes.npos);
  ended_ = gzip_ ? bytes.size() < text_block_bytes : bytes.empty() || bytes_unread() == 0;
  return decode(bytes);
}

Result<void> TextFile::decode(std::string_view bytes) {
  if (mode_ == Mode::converted) return convert(bytes);
  if (mode_ == Mode::unchecked) {
    append_with_plain_line_ends(bytes);
    return {};
  }
  Result<void> decoded = decoder_.feed(bytes, text_);
  if (decoded && ended_) decoded = decoder_.finish(text_);
  if (decoded) return {};
  return fail(Fault::invalid, decoded.error().message +
                                  ". Or name the file's encoding with --encoding; "
                                  "--encoding utf-8 sets aside the rows that are not UTF-8");
}

Result<void> TextFile::convert(std::string_view bytes) {
  unconverted_ += bytes;
  converted_.resize(text_block_bytes);
  char* in = unconverted_.data();
  size_t in_left = unconverted_.size();
  int problem = E2BIG;
  while (problem == E2BIG) {
    char* out = converted_.data();
    size_t out_left = converted_.size();
    const bool failed = ::iconv(*converter_, &in, &in_left, &out, &out_left) == SIZE_MAX;
    problem = failed ? errno : 0;
    append_with_plain_line_ends({converted_.data(), converted_.size() - out_left});
  }
  unconverted_.erase(0, unconverted_.size() - in_left);
  if (problem == 0 || (problem == EINVAL && !ended_)) return {};  // the next block has the rest
  const auto lines = static_cast<uint64_t>(std::count(text_.begin(), text_.end(), '\n'));
  return fail(Fault::invalid,
              fmt::format("line {}: the byte 0x{:02x} is not {}: check --encoding", line_ + lines,
                          static_cast<unsigned char>(unconverted_[0]), readable(encoding_)));
}

void TextFile::append_with_plain_line_ends(std::string_view bytes) {
  if (offset_ == 0 && text_.empty() && bytes.starts_with("\xef\xbb\xbf")) bytes.remove_prefix(3);
  while (!bytes.empty()) {
    if (after_return_ && bytes.front() == '\n') bytes.remove_prefix(1);
    const size_t plain = keeps_returns_ ? bytes.size() : std::min(bytes.find('\r'), bytes.size());
    text_.append(bytes, 0, plain);
    after_return_ = plain < bytes.size();
    if (after_return_) text_ += '\n';
    bytes.remove_prefix(plain + (after_return_ ? 1 : 0));
  }
}

}  // namespace coterie::pipe
