// All encodings and line ends give the same text; what is no text is refused with its place.
#include "coterie/base/text/written_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/base/text/utf8.h"

namespace coterie {
namespace {

using namespace std::string_literals;
using testing::HasSubstr;
using testing::StartsWith;

const std::string plain = "Jörg\t1 €\nsecond\n\nlast, without an end";

// As programs save it that know UTF-16 alone.
std::string utf16(std::string_view text, bool big, bool marked) {
  std::string bytes;
  const auto put = [&](uint32_t unit) {
    const char high = static_cast<char>(unit >> 8), low = static_cast<char>(unit & 0xff);
    bytes += big ? high : low;
    bytes += big ? low : high;
  };
  if (marked) put(0xfeff);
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
  const auto read = read_written_text(bytes);
  return read ? "" : read.error().message;
}

TEST(WrittenText, HoweverItWasSavedItIsTheSame) {
  const std::pair<const char*, std::string> saved[] = {
      {"as it is", plain},
      {"mark", "\xef\xbb\xbf" + plain},
      {"CR LF", with_line_ends(plain, "\r\n")},
      {"CR", with_line_ends(plain, "\r")},
      {"mark and CR LF", "\xef\xbb\xbf" + with_line_ends(plain, "\r\n")},
      {"UTF-16, little end first", utf16(with_line_ends(plain, "\r\n"), false, true)},
      {"UTF-16, big end first", utf16(plain, true, true)},
      {"UTF-16 without a mark", utf16("x" + plain, false, false).substr(2)},
  };
  for (const auto& [how, bytes] : saved) {
    const auto read = read_written_text(bytes);
    ASSERT_TRUE(read) << how << ": " << read.error().message;
    EXPECT_EQ(read->text, plain) << how;
    EXPECT_EQ(read->remark, "") << how;
  }
  EXPECT_EQ(read_written_text("")->text, "");
  EXPECT_EQ(read_written_text("\xef\xbb\xbf")->text, "");
  EXPECT_EQ(read_written_text("\r\r\n\n")->text, "\n\n\n");
}

TEST(WrittenText, Windows1252IsReadAndSaid) {
  const auto read = read_written_text("J\xf6rg\t1 \x80\r\n\x84so\x93");
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->text, "Jörg\t1 €\n„so“");
  EXPECT_THAT(read->remark, HasSubstr("Windows-1252"));
}

TEST(WrittenText, MarksOfFilesThatWereJoinedAreNoText) {
  EXPECT_EQ(read_written_text("\xef\xbb\xbfone\n\xef\xbb\xbftwo\n")->text, "one\ntwo\n");
}

TEST(WrittenText, WhatIsNoTextIsRefusedWithItsPlace) {
  EXPECT_THAT(complaint("good\nb\0d"s), StartsWith("line 2, column 2: a zero byte"));
  EXPECT_THAT(complaint("ein\nzwei Jörg J\xf6rg"),
              StartsWith("line 2, column 12: the byte 0xf6 is no UTF-8, though line 2 is"));
  EXPECT_THAT(complaint("J\xf6rg\nJörg"), StartsWith("line 2, column 2: a character of UTF-8"));
  EXPECT_THAT(complaint("a\x81"), HasSubstr("0x81 is neither UTF-8 nor Windows-1252"));
  EXPECT_THAT(complaint("\xff\xfe"s + "a\0\0\xd8z\0"s), HasSubstr("column 2: half of a character"));
  EXPECT_THAT(complaint("\xff\xfe"s + "a\0\0\xd8"s), HasSubstr("column 2: half of a character"));
  EXPECT_THAT(complaint("\xff\xfe"s + "a\0b"s), HasSubstr("ends within a character"));
  EXPECT_THAT(complaint("PK\x03\x04 and more"), HasSubstr("save it as plain text (CSV)"));
  EXPECT_THAT(complaint("\x1f\x8b\x08 and more"), HasSubstr("gunzip"));
  EXPECT_THAT(complaint("\xff\xfe\0\0a\0\0\0"s), HasSubstr("UTF-32"));
}

TEST(WrittenText, WhereAGuessWouldChangeTheTextItIsRefused) {
  TextDecoder decoder(TextDecoder::Guesses::refused);
  std::string text;
  ASSERT_TRUE(decoder.feed("plain\n", text));
  const auto fed = decoder.feed("J\xf6rg", text);
  ASSERT_FALSE(fed);
  EXPECT_EQ(fed.error().message,
            "line 2, column 2: the byte 0xf6 is no UTF-8: save the file as UTF-8");
}

RC_GTEST_PROP(WrittenTextProperty, PartsDoNotMatter, (const std::string& some)) {
  const std::string bytes =
      *rc::gen::element(some, "\xef\xbb\xbf" + plain + some, with_line_ends(plain, "\r\n") + some,
                        utf16(plain, false, true) + some, "\xf6\r\n" + some);
  const auto whole = read_written_text(bytes);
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
  RC_ASSERT(text == whole->text);
  RC_ASSERT(is_utf8(text));
}

}  // namespace
}  // namespace coterie
