// Histories as JSON lines: what is written is read again; what is wrong is refused with its line.
#include "coterie/tools/checker/json_lines.h"

#include <sstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace coterie::checker {
namespace {

using testing::HasSubstr;

// The example of docs/formats/history.md.
constexpr std::string_view example =
    R"({"client":3,"op":"set","key":"x","value":"7","start_ns":12500000,"end_ns":13100000,"outcome":"ok","result":"OK"})";

TEST(JsonLines, TheDocumentedLineIsRead) {
  const auto operation = operation_of_line(example);
  ASSERT_TRUE(operation) << operation.error().message;
  EXPECT_EQ(operation->client, 3u);
  EXPECT_EQ(operation->calls, (std::vector<Call>{{"set", "x", {"7"}}}));
  EXPECT_EQ(operation->result, Value::of(std::string("OK")));
  EXPECT_EQ(operation->called_ns, 12'500'000);
  EXPECT_EQ(operation->returned_ns, 13'100'000);
  EXPECT_EQ(line_of(*operation), example);
}

TEST(JsonLines, EveryKindOfOperationSurvivesWritingAndReading) {
  History history(4);
  history[0] = {1, {{"get", "k", {}}}, {}, -5, 7, Outcome::ok, {}};
  history[1] = {2, {{"cas", "k\n\"", {"a", "b"}}}, Value(), 1, 1, Outcome::unknown, {}};
  const Value members = Value::of(std::vector<Value>{Value::of(std::string("\xff\x00x", 3))});
  const Value results = Value::of(std::vector<Value>{Value(), members});
  history[2] = {3,         {{"get", "a", {}}, {"smembers", "b", {}}}, results, 2, 3, Outcome::ok,
                UINT64_MAX};
  history[3] = {4, {{"incr", "", {}}}, Value(), 4, 9, Outcome::failed, 7};
  std::stringstream file;
  write_history(history, file);
  const auto again = read_history(file);
  ASSERT_TRUE(again) << again.error().message;
  EXPECT_EQ(*again, history);
}

TEST(JsonLines, NumbersAreTheirDigitsAndTheEndOfAnUnknownOneIsIgnored) {
  const auto number = operation_of_line(
      R"({"client":1,"op":"incr","key":"n","value":2,"start_ns":1,"end_ns":2,"outcome":"ok","result":12})");
  ASSERT_TRUE(number);
  EXPECT_EQ(number->result, Value::of(int64_t{12}));
  EXPECT_EQ(number->calls[0].args[0], "2");
  const auto unknown = operation_of_line(
      R"({"client":1,"op":"incr","key":"n","start_ns":5,"end_ns":2,"outcome":"unknown"})");
  ASSERT_TRUE(unknown) << unknown.error().message;
  EXPECT_EQ(unknown->outcome, Outcome::unknown);
}

TEST(JsonLines, ABadLineIsRefusedWithItsNumberAndTheReason) {
  const std::pair<std::string, std::string> bad[] = {
      {"{", "invalid JSON"},
      {"[]", "not a JSON object"},
      {R"({"op":"get"})", "\"client\" is missing"},
      {R"({"client":null})", "\"client\" is null, expected a whole number"},
      {R"({"client":-1})", "\"client\" is -1, expected a number from 0"},
      {R"({"client":1,"key":"x"})", "\"op\" is missing"},
      {R"({"client":1,"op":"get"})", "\"key\" is missing"},
      {R"({"client":1,"op":"get","key":{}})", "\"key\" is {}, expected a string"},
      {R"({"client":1,"op":"get","key":"x","outcome":"done"})",
       R"("outcome" is "done", expected "ok", "fail" or "unknown")"},
      {R"({"client":1,"op":"get","key":"x","outcome":"ok"})", "\"start_ns\" is missing"},
      {R"({"client":1,"op":"get","key":"x","outcome":"ok","start_ns":1.5})",
       "\"start_ns\" is 1.5, not a whole number"},
      {R"({"client":1,"op":"get","key":"x","outcome":"ok","start_ns":1})", "\"end_ns\" is missing"},
      {R"({"client":1,"op":"get","key":"x","outcome":"ok","start_ns":2,"end_ns":1})",
       R"("end_ns" is 1, which is before "start_ns", 2)"},
      {R"({"client":1,"op":"get","key":"x","outcome":"ok","start_ns":1,"end_ns":1})",
       "\"result\" is missing"},
      {R"({"client":1,"op":"get","key":"x","outcome":"ok","start_ns":1,"end_ns":1,"result":1.5})",
       "\"result\" is 1.5, expected a string"},
      {R"({"client":1,"op":"get","key":"x","outcome":"ok","start_ns":1,"end_ns":1,"result":[[[[[]]]]]})",
       "lists in lists"},
      {R"({"client":1,"op":"set","key":"x","value":"1","args":[],"outcome":"ok"})", "exclude"},
      {R"({"client":1,"op":"set","key":"x","args":3})", "\"args\" is 3, expected a list"},
      {R"({"client":1,"op":"set","key":"x","args":[null]})",
       "an element of \"args\" is null, expected a string"},
      {R"({"client":1,"op":"set","key":"x","end_n":3})", "there is no field \"end_n\""},
      {R"({"client":1,"op":"txn","calls":[]})", "\"calls\" is [], expected a list"},
      {R"({"client":1,"op":"txn","calls":[1]})", "is 1, expected an object"},
      {R"({"client":1,"op":"txn","calls":[{"op":"txn","key":"x"}]})", "in another"},
      {R"({"client":1,"op":"txn","calls":[{"op":"get","key":"x"}],"start_ns":1,"end_ns":1,"outcome":"ok","result":[]})",
       "for each of its"},
      {R"({"client":1,"op":"get","key":{"hex":"0"}})",
       R"("key" is {"hex":"0"}, expected a string)"},
      {R"({"client":1,"op":"get","key":"x","outcome":"unknown","start_ns":1,"order":-1})",
       "\"order\" is -1, expected"},
  };
  for (const auto& [line, reason] : bad) {
    std::istringstream file(std::string(example) + "\n\n" + line + "\n");
    const auto history = read_history(file);
    ASSERT_FALSE(history) << line;
    EXPECT_EQ(history.error().fault, Fault::invalid);
    EXPECT_THAT(history.error().message, HasSubstr("line 3: ")) << line;
    EXPECT_THAT(history.error().message, HasSubstr(reason)) << line;
  }
}

constexpr std::string_view second =
    R"({"client":4,"op":"get","key":"x","start_ns":14000000,"end_ns":15000000,"outcome":"ok","result":"7"})";

// The history that a file holds; a refusal fails the test.
History read(const std::string& bytes) {
  std::istringstream in(bytes);
  const auto history = read_history(in);
  EXPECT_TRUE(history) << bytes << "\n" << history.error().message;
  return history ? *history : History();
}

TEST(JsonLines, HoweverItWasSavedItIsTheSame) {
  const std::string one(example), two(second);
  const History clean = read(one + "\n" + two + "\n");
  ASSERT_EQ(clean.size(), 2u);
  std::string utf16 = "\xff\xfe";
  for (const char c : one + "\r\n" + two) utf16 += {c, '\0'};
  std::string over_lines = two;
  for (size_t at = 0; (at = over_lines.find(',', at)) != std::string::npos; at += 4)
    over_lines.replace(at, 1, ",\n  ");
  over_lines = "{\n" + over_lines.substr(1);
  const std::pair<const char*, std::string> saved[] = {
      {"mark, CR LF, empty rows", "\xef\xbb\xbf" + one + "\r\n\r\n \t\r\n" + two},
      {"UTF-16", utf16},
      {"a list", "[" + one + "," + two + "]"},
      {"a list, an object a line", "\n[\n" + one + ",\n" + two + "\n]\n"},
      {"a list, an object over lines", "[" + one + ",\n" + over_lines + "\n]"},
  };
  for (const auto& [how, bytes] : saved) EXPECT_EQ(read(bytes), clean) << how;
  EXPECT_EQ(read(over_lines + "\n" + one), (History{clean[1], clean[0]}));
}

// pandas writes whole numbers as 3.0 and absent fields as null, JavaScript large numbers as texts.
TEST(JsonLines, NumbersAndFieldsAsOtherProgramsWriteThem) {
  const History clean = read(std::string(second));
  for (
      const char* line :
      {R"({"client":4.0,"op":"get","key":"x","value":null,"start_ns":1.4e7,"end_ns":15000000.0,"outcome":"ok","result":7.0,"order":null,"calls":null,"args":null})",
       R"({"client":"4","op":"GET","key":"x","start_ns":"14000000","end_ns":"15000000","outcome":"OK","result":"7"})"})
    EXPECT_EQ(read(line), clean) << line;
  const auto rounded = operation_of_line(
      R"({"client":4,"op":"get","key":"x","start_ns":1.7348712345670001e18,"end_ns":2,"outcome":"ok","result":1})");
  ASSERT_FALSE(rounded);
  EXPECT_THAT(rounded.error().message, HasSubstr("has lost its last digits"));
}

TEST(JsonLines, AListThatIsWrongIsRefusedWithItsLine) {
  const std::string one(example);
  const std::pair<std::string, std::string> bad[] = {
      {"[" + one, "line 1: the list is not closed"},
      {"[\n" + one + ",\n{\"client\":", "line 3: an object is not closed"},
      {"[\n" + one + "\n" + one + "]", "line 3: found '{', expected ',' or ']'"},
      {"[\n" + one + ",\n7]", "line 3: found '7', expected '{'"},
      {"[\n" + one + "]\n" + one, "line 3: found '{', expected the end of the file"},
      {"[\n" + one + ",\n\n{\"client\":1}]", "line 4: \"op\" is missing"},
      {"{\n\"client\":1\n}", "line 1: \"op\" is missing"},
      {one + "\n\"J\xf6rg\"", "line 2, column 3: the byte 0xf6 is not text in UTF-8"},
      {R"({"client":1,"client":2,"op":"get"})", "line 1: \"client\" is given twice"},
      {R"({"clent":1,"client":2,"op":"get"})", "did you mean 'client'?"},
  };
  for (const auto& [text, reason] : bad) {
    std::istringstream file(text);
    const auto history = read_history(file);
    ASSERT_FALSE(history) << text;
    EXPECT_THAT(history.error().message, HasSubstr(reason)) << text;
  }
}

TEST(JsonLines, PlacesAreLinesOfTheFile) {
  std::istringstream file("\n" + std::string(example) + "\n\n\n" + std::string(second) + "\n" +
                          std::string(second));
  LineNumbers places;
  ASSERT_TRUE(read_history(file, {}, {}, &places));
  EXPECT_EQ(places.of(0), "line 2");
  EXPECT_EQ(places.of(1), "line 5");
  EXPECT_EQ(places.of(2), "line 6");
  EXPECT_EQ(LineNumbers().of(2), "operation 2");
}

TEST(JsonLines, TheLimitsAreSaid) {
  ReadLimits limits{.line_bytes_max = 200};
  std::istringstream lengthy(std::string(example) + "\n" + std::string(300'000, ' ') + "\n");
  EXPECT_THAT(read_history(lengthy, limits).error().message, HasSubstr("line 2: longer than 200"));
  limits.operations_max = 1;
  std::istringstream many(std::string(example) + "\n" + std::string(example));
  EXPECT_THAT(read_history(many, limits).error().message, HasSubstr("line 2: more than 1 oper"));
  limits.calls_max = 1;
  const auto calls = operation_of_line(
      R"({"client":1,"op":"txn","calls":[{"op":"get","key":"x"},{"op":"get","key":"x"}]})", limits);
  EXPECT_THAT(calls.error().message, HasSubstr("1 \"calls\" at most"));
}

// Reading up to the limit takes minutes: a file is counted before, whatever its form.
TEST(JsonLines, AFileWithTooManyIsRefusedBeforeItIsRead) {
  const ReadLimits limits{.operations_max = 2};
  const std::string one(example),
      no_operation = "{\"client\":\"nobody\"" + std::string(200, ' ') + "}";
  for (const std::string& text : {no_operation + "\n\n" + one + "\n" + one + "\n",
                                  "[" + no_operation + ",\n\n" + one + ",\n" + one + "]"}) {
    std::istringstream file(text);
    EXPECT_THAT(read_history(file, limits).error().message,
                HasSubstr("line 4: more than 2 operations: check a part of them at a time"));
  }
  std::istringstream enough(one + std::string(500, '\n') + one);
  const auto history = read_history(enough, limits);
  ASSERT_TRUE(history) << history.error().message;
  EXPECT_EQ(history->size(), 2u);
}

// What comes through a pipe cannot be counted before.
TEST(JsonLines, AStreamWithTooManyIsRefusedAtTheLimit) {
  class Pipe final : public std::stringbuf {
   public:
    using std::stringbuf::stringbuf;

   protected:
    pos_type seekoff(off_type, std::ios::seekdir, std::ios::openmode) override { return -1; }
    pos_type seekpos(pos_type, std::ios::openmode) override { return -1; }
  };
  const ReadLimits limits{.operations_max = 2};
  const std::string one(example);
  Pipe pipe(one + "\n" + one + "\n" + one + "\nno operation");
  std::istream in(&pipe);
  EXPECT_THAT(read_history(in, limits).error().message,
              HasSubstr("line 3: more than 2 operations"));
}

TEST(JsonLines, LinesAcrossChunksAndWithoutAnEndAreRead) {
  std::string file;
  for (int i = 0; i < 3'000; ++i) file += std::string(example) + "\r\n";
  file += example;
  std::istringstream in(file);
  uint64_t told = 0;
  const auto history = read_history(in, {}, [&](uint64_t bytes) { told = bytes; });
  ASSERT_TRUE(history) << history.error().message;
  EXPECT_EQ(history->size(), 3'001u);
  EXPECT_EQ(told, file.size());
}

}  // namespace
}  // namespace coterie::checker
