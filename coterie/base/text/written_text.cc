// See written_text.h.
#include "coterie/base/text/written_text.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "coterie/base/text/utf8.h"

namespace coterie {

namespace {

constexpr std::string_view no_break_space = "\xc2\xa0";
constexpr uint32_t mark = 0xfeff;  // for the order of bytes
constexpr size_t signature_bytes_max = 4;

// Windows-1252 from 0x80 to 0x9f, from where on it is Latin-1; 0: no character.
constexpr std::array<uint16_t, 32> windows_1252_high = {
    0x20ac, 0,      0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021, 0x02c6, 0x2030, 0x0160,
    0x2039, 0x0152, 0,      0x017d, 0,      0,      0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
    0x2013, 0x2014, 0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0,      0x017e, 0x0178};

// What begins with these bytes is no text; what the user can do about it.
struct Signature {
  std::string_view bytes, told;
};
constexpr Signature signatures[] = {
    {"PK\x03\x04", "this is a packed file, as .xlsx and .zip are: save it as plain text (CSV)"},
    {"\x1f\x8b", "this is compressed: unpack it with gunzip first"},
    {"\x28\xb5\x2f\xfd", "this is compressed: unpack it with unzstd first"},
    {std::string_view("\xff\xfe\0\0", 4), "this is UTF-32: save it as UTF-8"},
    {std::string_view("\0\0\xfe\xff", 4), "this is UTF-32: save it as UTF-8"},
};

bool is_plain(char c) { return static_cast<signed char>(c) > 0 && c != '\r'; }

}  // namespace

Result<void> TextDecoder::feed(std::string_view bytes, std::string& text) {
  if (!detected_) {
    rest_ += bytes;
    return rest_.size() < signature_bytes_max ? Result<void>() : detect(text);
  }
  if (rest_.empty()) {
    COTERIE_CHECK(take(bytes, text));
    rest_ = bytes;
    return {};
  }
  rest_ += bytes;
  const std::string all = std::move(rest_);
  std::string_view left = all;
  COTERIE_CHECK(take(left, text));
  rest_ = left;
  return {};
}

Result<void> TextDecoder::finish(std::string& text) {
  ended_ = true;
  if (!detected_) COTERIE_CHECK(detect(text));
  if (rest_.empty()) return {};
  const std::string all = std::move(rest_);
  std::string_view left = all;
  COTERIE_CHECK(take(left, text));
  if (!left.empty()) return wrong("the text ends within a character");
  return {};
}

Result<void> TextDecoder::detect(std::string& text) {
  detected_ = true;
  const std::string all = std::move(rest_);
  std::string_view bytes = all;
  for (const Signature& signature : signatures) {
    if (bytes.starts_with(signature.bytes))
      return fail(Fault::invalid, std::string(signature.told));
  }
  // Without a mark UTF-16 is known by the zero beside its first character, which is one of ASCII.
  const bool two = bytes.size() >= 2;
  if (bytes.starts_with("\xff\xfe") || (two && bytes[0] != 0 && bytes[1] == 0)) {
    encoding_ = Encoding::utf16_little_endian;
  } else if (bytes.starts_with("\xfe\xff") || (two && bytes[0] == 0 && bytes[1] != 0)) {
    encoding_ = Encoding::utf16_big_endian;
  }
  COTERIE_CHECK(take(bytes, text));
  rest_ = bytes;
  return {};
}

Result<void> TextDecoder::take(std::string_view& bytes, std::string& text) {
  if (encoding_ == Encoding::utf8) COTERIE_CHECK(take_utf8(bytes, text));
  // It may have been found out just now.
  if (encoding_ == Encoding::windows_1252) return take_windows_1252(bytes, text);
  return encoding_ == Encoding::utf8 ? Result<void>() : take_utf16(bytes, text);
}

Result<void> TextDecoder::take_utf8(std::string_view& bytes, std::string& text) {
  while (!bytes.empty()) {
    const auto plain =
        static_cast<size_t>(std::find_if_not(bytes.begin(), bytes.end(), is_plain) - bytes.begin());
    put_run(bytes.substr(0, plain), text);
    bytes.remove_prefix(plain);
    if (bytes.empty()) break;
    const Character character = first_character(bytes);
    if (character.bytes == 0) {
      if (character.is_cut && !ended_) return {};
      const int byte = static_cast<unsigned char>(bytes[0]);
      if (guesses_ == Guesses::refused)
        return wrong(fmt::format("the byte 0x{:02x} is no UTF-8: save the file as UTF-8", byte));
      if (utf8_line_ != 0) {
        return wrong(
            fmt::format("the byte 0x{:02x} is no UTF-8, though line {} is: save the whole "
                        "file as UTF-8",
                        byte, utf8_line_));
      }
      encoding_ = Encoding::windows_1252;
      return {};
    }
    if (character.code >= 0x80 && utf8_line_ == 0) utf8_line_ = line_;
    COTERIE_CHECK(put(character.code, text));
    bytes.remove_prefix(character.bytes);
  }
  return {};
}

Result<void> TextDecoder::take_utf16(std::string_view& bytes, std::string& text) {
  const size_t high = encoding_ == Encoding::utf16_big_endian ? 0 : 1;
  const auto unit = [&](size_t at) {
    return static_cast<uint32_t>(static_cast<unsigned char>(bytes[at + high]) << 8 |
                                 static_cast<unsigned char>(bytes[at + 1 - high]));
  };
  while (bytes.size() >= 2) {
    uint32_t code = unit(0);
    size_t size = 2;
    if (code >= 0xd800 && code <= 0xdfff) {
      if (bytes.size() < 4) return ended_ ? wrong("half of a character") : Result<void>();
      const uint32_t second = unit(2);
      if (code >= 0xdc00 || second < 0xdc00 || second > 0xdfff)
        return wrong("half of a character: save the file as UTF-8");
      code = 0x10000 + ((code - 0xd800) << 10 | (second - 0xdc00));
      size = 4;
    }
    COTERIE_CHECK(put(code, text));
    bytes.remove_prefix(size);
  }
  return {};
}

Result<void> TextDecoder::take_windows_1252(std::string_view& bytes, std::string& text) {
  while (!bytes.empty()) {
    const auto byte = static_cast<unsigned char>(bytes[0]);
    if (byte >= 0x80) {
      const Character character = first_character(bytes);
      if (character.bytes > 1) {
        return wrong(
            "a character of UTF-8, though the text before it is in another encoding: save the "
            "whole file as UTF-8");
      }
      if (character.is_cut && !ended_) return {};
    }
    const uint32_t code = byte < 0x80 || byte >= 0xa0 ? byte : windows_1252_high[byte - 0x80];
    if (code == 0 && byte != 0) {
      return wrong(fmt::format(
          "the byte 0x{:02x} is neither UTF-8 nor Windows-1252: save the file as UTF-8", byte));
    }
    COTERIE_CHECK(put(code, text));
    bytes.remove_prefix(1);
  }
  return {};
}

void TextDecoder::put_run(std::string_view run, std::string& text) {
  if (run.empty()) return;
  if (after_return_ && run.front() == '\n') run.remove_prefix(1);
  after_return_ = false;
  text += run;
  const size_t last = run.rfind('\n');
  if (last == std::string_view::npos) {
    column_ += run.size();
  } else {
    line_ += static_cast<uint64_t>(std::count(run.begin(), run.end(), '\n'));
    column_ = run.size() - last;
  }
}

Result<void> TextDecoder::put(uint32_t character, std::string& text) {
  if (character == 0) return wrong("a zero byte: this is no text");
  // Files that were put one behind the other bring their marks along.
  if (character == mark && column_ == 1) return {};
  const bool ends_return = after_return_ && character == '\n';
  after_return_ = character == '\r';
  if (ends_return) return {};
  if (after_return_) character = '\n';
  append_utf8(text, character);
  ++column_;
  if (character != '\n') return {};
  ++line_;
  column_ = 1;
  return {};
}

std::unexpected<Error> TextDecoder::wrong(std::string_view why) const {
  return fail(Fault::invalid, fmt::format("line {}, column {}: {}", line_, column_, why));
}

Result<WrittenText> read_written_text(std::string_view bytes) {
  TextDecoder decoder;
  WrittenText written;
  COTERIE_CHECK(decoder.feed(bytes, written.text));
  COTERIE_CHECK(decoder.finish(written.text));
  if (decoder.encoding() == TextDecoder::Encoding::windows_1252)
    written.remark = "it is no UTF-8 and was read as Windows-1252";
  return written;
}

std::string_view without_blanks(std::string_view text) {
  while (true) {
    const size_t before = text.size();
    if (text.starts_with(' ') || text.starts_with('\t')) text.remove_prefix(1);
    if (text.ends_with(' ') || text.ends_with('\t')) text.remove_suffix(1);
    if (text.starts_with(no_break_space)) text.remove_prefix(no_break_space.size());
    if (text.ends_with(no_break_space)) text.remove_suffix(no_break_space.size());
    if (text.size() == before) return text;
  }
}

std::string in_lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return lower;
}

}  // namespace coterie
