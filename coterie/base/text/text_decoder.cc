// See text_decoder.h.
#include "coterie/base/text/text_decoder.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include <fmt/format.h>
#include <iconv.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/utf8.h"
#include "coterie/base/text/written_text.h"

namespace coterie {

namespace {

using namespace std::string_view_literals;

// The mark of UTF-32LE begins with that of UTF-16LE, so it comes first.
constexpr std::pair<std::string_view, std::string_view> byte_order_marks[] = {
    {"\xff\xfe\0\0"sv, "UTF-32LE"},
    {"\0\0\xfe\xff"sv, "UTF-32BE"},
    {"\xff\xfe", "UTF-16LE"},
    {"\xfe\xff", "UTF-16BE"},
    {"\xef\xbb\xbf", "UTF-8"}};

struct OtherFormat {
  size_t offset;
  std::string_view signature, told;
};
constexpr OtherFormat other_formats[] = {
    {0, "PK\x03\x04", "a ZIP archive or a workbook (.xlsx): unpack it, or save it as CSV"},
    {0, "\xd0\xcf\x11\xe0", "an Excel workbook (.xls): save it as CSV"},
    {0, "PAR1\x15", "a Parquet file: convert it to CSV or JSON lines"},
    {0, "%PDF-", "a PDF document: export its text"},
    {0, "\x1f\x8b\x08", "compressed with gzip: unpack it with gunzip first"},
    {0, "\x28\xb5\x2f\xfd", "compressed with zstd: unpack it with unzstd first"},
    {0, "\x04\x22\x4d\x18", "compressed with lz4: unpack it with unlz4 first"},
    {0, "\xfd\x37zXZ", "compressed with xz: unpack it with unxz first"},
    {4, "1AY&SY", "compressed with bzip2: unpack it with bunzip2 first"},
    {257, "ustar\0"sv, "a tar archive: unpack it with tar first"},
    {257, "ustar  \0"sv, "a tar archive: unpack it with tar first"},
};
constexpr size_t signature_end_max = 265;

}  // namespace

std::string_view encoding_of_mark(std::string_view head) {
  for (const auto& [mark, encoding] : byte_order_marks) {
    if (head.starts_with(mark)) return encoding;
  }
  return {};
}

bool names_utf8(std::string_view encoding) {
  const std::string name = in_lower_case(encoding);
  return name == "utf-8" || name == "utf8";
}

Result<void> refuse_other_formats(std::string_view head) {
  for (const OtherFormat& format : other_formats) {
    if (head.size() > format.offset && head.substr(format.offset).starts_with(format.signature))
      return fail(Fault::invalid, fmt::format("this is {}", format.told));
  }
  return {};
}

Result<void> TextDecoder::feed(std::string_view bytes, std::string& text) {
  rest_ += bytes;
  if (!has_begun_ && !has_ended_ && rest_.size() < signature_end_max) return {};
  if (!has_begun_) COTERIE_CHECK(begin());
  if (converter_) return convert(text);
  std::string_view left = rest_;
  COTERIE_CHECK(take(left, text));
  rest_.erase(0, rest_.size() - left.size());
  return {};
}

Result<void> TextDecoder::finish(std::string& text) {
  has_ended_ = true;
  return feed({}, text);
}

Result<void> TextDecoder::begin() {
  has_begun_ = true;
  COTERIE_CHECK(refuse_other_formats(rest_));
  encoding_ = encoding_of_mark(rest_);
  if (encoding_ == "UTF-8" && options_.passes_utf8) rest_.erase(0, 3);  // take() would pass it too
  if (encoding_.empty()) encoding_ = options_.encoding.empty() ? "UTF-8" : options_.encoding;
  if (!names_utf8(encoding_)) {
    iconv_t opened = ::iconv_open("UTF-8", encoding_.c_str());
    if (reinterpret_cast<intptr_t>(opened) == -1) {
      return fail(Fault::invalid, fmt::format("the encoding '{}' is unknown: `iconv -l` lists all",
                                              readable(encoding_)));
    }
    converter_ = {opened, ::iconv_close};
  }
  is_strict_ = options_.encoding.empty() && !is_unchecked();
  if (is_strict_) options_.keeps_returns = false;
  return {};
}

Result<void> TextDecoder::convert(std::string& text) {
  char* in = rest_.data();
  size_t in_left = rest_.size();
  // Without input, iconv gives up a letter that it holds back in case an accent follows.
  for (bool flushes = false;; flushes = in_left == 0) {
    std::array<char, 16 << 10> buffer;
    char* out = buffer.data();
    size_t out_left = buffer.size();
    const size_t done =
        ::iconv(converter_.get(), flushes ? nullptr : &in, &in_left, &out, &out_left);
    const int problem = done == SIZE_MAX ? errno : 0;
    std::string_view utf8(buffer.data(), out);
    COTERIE_CHECK(take(utf8, text));
    if (problem == EILSEQ || (problem == EINVAL && has_ended_)) return wrong(*in);
    if (flushes || (!has_ended_ && (problem != E2BIG || in_left == 0))) break;
  }
  rest_.erase(0, rest_.size() - in_left);
  return {};
}

Result<void> TextDecoder::take(std::string_view& utf8, std::string& text) {
  const auto is_plain = [](char c) { return static_cast<signed char>(c) > 0 && c != '\r'; };
  while (true) {
    const size_t plain =
        is_unchecked()
            ? std::min(utf8.find('\r'), utf8.size())
            : static_cast<size_t>(std::ranges::find_if_not(utf8, is_plain) - utf8.begin());
    put_run(utf8.substr(0, plain), text);
    utf8.remove_prefix(plain);
    if (utf8.empty()) return {};
    const Character character = first_character(utf8);
    if (character.is_cut && !has_ended_) return {};
    if (character.bytes == 0 || (character.code == 0 && is_strict_)) return wrong(utf8[0]);
    const bool ends_line = character.code == '\r' && !options_.keeps_returns;
    // Files that were put one behind the other bring their marks along.
    if (character.code != 0xfeff || column_ > 1 || (line_ > 1 && !is_strict_)) {
      text += ends_line ? "\n" : utf8.substr(0, character.bytes);
      line_ += ends_line ? 1 : 0;
      column_ = ends_line ? 1 : column_ + 1;
      after_return_ = ends_line;
    }
    utf8.remove_prefix(character.bytes);
  }
}

void TextDecoder::put_run(std::string_view run, std::string& text) {
  if (run.empty()) return;
  if (std::exchange(after_return_, false) && run.front() == '\n') run.remove_prefix(1);
  text += run;
  column_ += run.size();
  for (size_t at = run.find('\n'); at != run.npos; at = run.find('\n', at + 1)) {
    ++line_;
    column_ = run.size() - at;
  }
}

std::unexpected<Error> TextDecoder::wrong(char byte) const {
  return fail(
      Fault::invalid,
      fmt::format("line {}, column {}: the byte 0x{:02x} is not text in {}: {}", line_, column_,
                  static_cast<unsigned char>(byte), readable(encoding_), options_.advice));
}

Result<std::string> decode_text(std::string_view bytes, TextOptions options) {
  TextDecoder decoder(std::move(options));
  std::string text;
  COTERIE_CHECK(decoder.feed(bytes, text));
  COTERIE_CHECK(decoder.finish(text));
  return text;
}

}  // namespace coterie
