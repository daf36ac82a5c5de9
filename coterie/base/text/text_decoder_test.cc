// All encodings and line ends give the same text; what is no text is refused with its place.
#include "coterie/base/text/text_decoder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/base/text/utf8.h"

namespace coterie {
namespace {

using namespace std::string_literals;
using testing::ContainsRegex;
using testing::HasSubstr;
using testing::StartsWith;

const std::string plain = "Jörg\t1 €\nsecond\n\nlast, without an end";

// As programs save it that know UTF-16 alone.
std::string utf16(std::string_view text, bool big) {
  std::string bytes;
  const auto put = [&](uint32_t unit) {
    const char high = static_cast<char>(unit >> 8), low = static_cast<char>(unit & 0xff);
    bytes += big ? high : low;
    bytes += big ? low : high;
  };
  put(0xfeff);
  while (!text.empty()) {
    const Character character = first_character(text);
    text.remove_prefix(character.bytes);
    if (character.code < 0x10000) {
      put(character.code);
    } else {
      put(0xd800 + ((character.code - 0x10000) >> 10));
      put(0xdc00 + ((character.code - 0x10000) & 0x3ff));
    }
  }
  return bytes;
}

std::string with_line_ends(std::string_view text, std::string_view end) {
  std::string bytes;
  for (const char c : text) bytes += c == '\n' ? std::string(end) : std::string(1, c);
  return bytes;
}

std::string complaint(std::string_view bytes) {
  const auto read = decode_text(bytes);
  return read ? "" : read.error().message;
}

TEST(TextDecoder, HoweverItWasSavedItIsTheSame) {
  const std::pair<const char*, std::string> saved[] = {
      {"as it is", plain},
      {"mark", "\xef\xbb\xbf" + plain},
      {"CR LF", with_line_ends(plain, "\r\n")},
      {"CR", with_line_ends(plain, "\r")},
      {"mark and CR LF", "\xef\xbb\xbf" + with_line_ends(plain, "\r\n")},
      {"UTF-16, little end first", utf16(with_line_ends(plain, "\r\n"), false)},
      {"UTF-16, big end first", utf16(plain, true)},
  };
  for (const auto& [how, bytes] : saved) {
    const auto read = decode_text(bytes);
    ASSERT_TRUE(read) << how << ": " << read.error().message;
    EXPECT_EQ(*read, plain) << how;
  }
  EXPECT_EQ(decode_text("\xff\xfe\0\0a\0\0\0"s).value(), "a");
  EXPECT_EQ(decode_text("").value(), "");
  EXPECT_EQ(decode_text("\xef\xbb\xbf").value(), "");
  EXPECT_EQ(decode_text("\r\r\n\n").value(), "\n\n\n");
}

TEST(TextDecoder, ANamedEncodingHoldsUnlessThereIsAMark) {
  EXPECT_EQ(decode_text("1 \x80\r\n\xf8", {"windows-1252"}).value(), "1 €\nø");
  EXPECT_EQ(decode_text("1 \x80\r\n\xf8", {"windows-1250"}).value(), "1 €\nř");
  EXPECT_EQ(decode_text(utf16(plain, false).substr(2), {"utf-16le"}).value(), plain);
  EXPECT_EQ(decode_text("\xef\xbb\xbf" + plain, {"windows-1252"}).value(), plain);
  // iconv holds the last letter back, and the text is longer than one buffer.
  const std::string letters(40'000, 'a');
  EXPECT_TRUE(decode_text(letters, {"windows-1258"}).value() == letters);
}

TEST(TextDecoder, MarksOfFilesThatWereJoinedAreNoText) {
  EXPECT_EQ(decode_text("\xef\xbb\xbfone\n\xef\xbb\xbftwo\n").value(), "one\ntwo\n");
}

TEST(TextDecoder, WhatIsNoTextIsRefusedWithItsPlace) {
  EXPECT_EQ(complaint("ein\nzwei J\xf6rg"),
            "line 2, column 7: the byte 0xf6 is not text in UTF-8: save the file as UTF-8");
  EXPECT_THAT(complaint("Jörg\rJörg \xc3"), StartsWith("line 2, column 6: the byte 0xc3"));
  EXPECT_THAT(complaint("good\nb\0d"s), StartsWith("line 2, column 2: the byte 0x00"));
  EXPECT_THAT(complaint("a\0b\0"s), StartsWith("line 1, column 2: the byte 0x00"));
  for (const std::string& cut : {"a\0\0\xd8z\0"s, "a\0\0\xd8"s, "a\0b"s})
    EXPECT_THAT(complaint("\xff\xfe" + cut), ContainsRegex("column 2: .* not text in UTF-16LE"));
  EXPECT_THAT(complaint("PK\x03\x04 and more"), HasSubstr("save it as CSV"));
  EXPECT_THAT(complaint("\x1f\x8b\x08 and more"), HasSubstr("gunzip"));
}

RC_GTEST_PROP(TextDecoderProperty, PartsDoNotMatter, (const std::string& some)) {
  const std::string head(300, 'x');  // the first bytes are decoded together
  const std::string bytes = *rc::gen::element(some, "\xef\xbb\xbf" + head + plain + some,
                                              head + with_line_ends(plain, "\r\n") + some,
                                              utf16(head + "😀\r\n" + plain, false) + some);
  const auto whole = decode_text(bytes);
  TextDecoder decoder;
  std::string text;
  Result<void> fed;
  for (size_t at = 0; fed && at < bytes.size();) {
    const size_t size = *rc::gen::inRange<size_t>(1, 5);
    fed = decoder.feed(std::string_view(bytes).substr(at, size), text);
    at += size;
  }
  if (fed) fed = decoder.finish(text);
  RC_ASSERT(fed.has_value() == whole.has_value());
  if (!whole) {
    RC_ASSERT(fed.error() == whole.error());
    return;
  }
  RC_ASSERT(text == *whole);
  RC_ASSERT(is_utf8(text));
}

}  // namespace
}  // namespace coterie
