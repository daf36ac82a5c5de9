// The replies of the JSON.* commands, and their limits. documents_test.cc has documents in the state.
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "coterie/server/state/testing/command_runner.h"
#include "coterie/server/state/testing/words.h"

namespace coterie::state {
namespace {

// A command on `sample`, with its reply, and the document afterwards if that has changed.
struct JsonCase {
  std::string command, reply, document = {};
};

const std::string json_sample = R"({"a":[1,2.0,"x"],"b":{"a":[],"n":5,"t":true},"s":"é"})";

std::string sample_with(std::string_view old_part, std::string_view new_part) {
  std::string text = json_sample;
  return text.replace(text.find(old_part), old_part.size(), new_part);
}

class JsonCommands : public ::testing::Test {
 protected:
  std::string ask(const std::string& line, int protocol = 2) {
    return ReplyValue::parse(runner.run(split_at(line, ' '))).as_protocol(protocol).shown();
  }
  void check(const std::vector<JsonCase>& cases, int protocol = 2) {
    for (const JsonCase& one : cases) {
      runner = {};
      ASSERT_EQ(ask("JSON.SET k $ " + json_sample), "+OK");
      ASSERT_EQ(ask("SET string 1"), "+OK");
      const Revision before = runner.revision;
      const std::string reply = ask("JSON." + one.command, protocol);
      EXPECT_EQ(one.reply[0] == '-' ? reply.substr(0, one.reply.size()) : reply, one.reply)
          << one.command;
      EXPECT_EQ(ask("JSON.GET k"), "$" + (one.document.empty() ? json_sample : one.document))
          << one.command;
      EXPECT_EQ(runner.revision == before, one.document.empty()) << one.command;
    }
  }

  CommandRunner runner;
};

TEST_F(JsonCommands, Read) {
  check({{"GET k .a", R"($[1,2.0,"x"])"},
         {"GET k $..a", R"($[[1,2.0,"x"],[]])"},
         {"GET k ..a", R"($[1,2.0,"x"])"},
         {"GET k $.none", "$[]"},
         {"GET k .none", "-ERR Path '.none' does not exist"},
         {"GET k s b.n NOESCAPE", R"(${"s":"é","b.n":5})"},
         {"GET k s $.none", R"(${"s":["é"],"$.none":[]})"},
         {"GET k INDENT ~ NEWLINE | $.b.n space _", "$[|~5|]"},
         {"GET k INDENT", "-ERR syntax error"},
         {"GET k $[", "-ERR "},
         {"GET none", "_"},
         {"GET string", "-WRONGTYPE"},
         {"MGET k none string k $.b.n", "*[$[5] _ _ $[5] ]"},
         {"MGET k .none", "*[_ ]"},
         {"TYPE k", "$object"},
         {"TYPE k $.a[*]", "*[$integer $number $string ]"},
         {"TYPE k .none", "_"},
         {"STRLEN k .s", ":2"},
         {"STRLEN k $.*", "*[_ _ :2 ]"},
         {"STRLEN k .a", "-WRONGTYPE wrong type of path value - expected string but found array"},
         {"STRLEN none", "_"},
         {"STRLEN none $", "-ERR could not perform this operation on a key that doesn't exist"},
         {"ARRLEN k $..a", "*[:3 :0 ]"},
         {"ARRLEN k .none", "-ERR Path"},
         {"OBJLEN k", ":3"},
         {"OBJLEN k .none", "_"},
         {"OBJKEYS k", "*[$a $b $s ]"},
         {"OBJKEYS k $.*", "*[_ *[$a $n $t ] _ ]"},
         {"OBJKEYS k .a", "-ERR Path '.a' does not exist or not an object"},
         {"RESP k .b", "*[+{ $a *[+[ ] $n :5 $t +true ]"},
         {"RESP k $.a", "*[*[+[ :1 $2 $x ] ]"},
         {"ARRINDEX k $..a 2.0", "*[:1 :-1 ]"},
         {"ARRINDEX k .a 2", ":-1"},
         {"ARRINDEX k .a 1 1", ":-1"},
         {"ARRINDEX k .a \"x\" 0 -1", ":-1"},
         {"ARRINDEX k .a \"x\" -9223372036854775808 0", ":2"},
         {"ARRINDEX k $.s 1", "*[_ ]"}});
}

TEST_F(JsonCommands, ThreeRepliesDependOnTheProtocol) {
  check({{"TYPE k", "*[$object ]"},
         {"TYPE k $.s", "*[*[$string ] ]"},
         {"TYPE none", "*[_ ]"},
         {"NUMINCRBY k .b.n 1", "*[:6 ]", sample_with("5", "6")},
         {"NUMMULTBY k $.a[1:] 0.25", "*[,0.5 _ ]", sample_with("2.0", "0.5")}},
        3);
}

TEST_F(JsonCommands, SetAndMerge) {
  check({{"SET k . 1", "+OK", "1"},
         {"SET k $..a 0", "+OK", R"({"a":0,"b":{"a":0,"n":5,"t":true},"s":"é"})"},
         {"SET k $..* 0", "+OK", R"({"a":0,"b":0,"s":0})"},
         {"SET k b.new [] NX", "+OK", sample_with("true", R"(true,"new":[])")},
         {"SET k $.s 1 NX", "_"},
         {"SET k $.new 1 XX", "_"},
         {"SET k $.x.y 1", "_"},
         {"SET k $.s.y 1", "_"},
         {"SET k $.a[3] 1", "-ERR array index out of range"},
         {"SET k $..new 1", "-ERR wrong static path"},
         {"SET k $ 1 NX XX", "-ERR syntax error"},
         {"SET k $ {a}", "-ERR key must be a string at line 1 column 2"},
         {"SET none $.a 1", "-ERR new objects must be created at the root"},
         {"SET none $ 1 XX", "_"},
         {"SET string $ 1", "-WRONGTYPE"},
         {"MSET k $ {} k $.x [0] k $.x[0] 7", "+OK", R"({"x":[7]})"},
         {"MSET k $ 1 string $ 1", "-WRONGTYPE"},
         {"MSET k $.s 1 k $.x.y 1", "-ERR Path '$.x.y' does not exist"},
         {"MSET k $ 1 k", "-ERR wrong number"},
         {R"(MERGE k $ {"a":null,"b":{"n":{"x":null,"y":[null]}},"z":1})", "+OK",
          R"({"b":{"a":[],"n":{"y":[null]},"t":true},"s":"é","z":1})"},
         {R"(MERGE k $.b.z {"x":null})", "+OK", sample_with("true", R"(true,"z":{})")},
         {"MERGE k $.b.n null", "+OK", sample_with("5", "null")}});
}

TEST_F(JsonCommands, RemoveAndClear) {
  check({{"DEL k $..a", ":2", R"({"b":{"n":5,"t":true},"s":"é"})"},
         {"DEL k $..*", ":3", "{}"},
         {"FORGET k $.a[0,2,0]", ":2", sample_with(R"(1,2.0,"x")", "2.0")},
         {"DEL k .none", ":0"},
         {"DEL none", ":0"},
         {"DEL string", "-WRONGTYPE"},
         {"CLEAR k", ":1", "{}"},
         {"CLEAR k $.b.*", ":1", sample_with("5", "0")},
         {"CLEAR k $.s", ":0"},
         {"CLEAR none", "-ERR could not"}});
  EXPECT_EQ(ask("JSON.DEL k"), ":1");
  EXPECT_EQ(ask("EXISTS k"), ":0");
}

TEST_F(JsonCommands, ChangeScalars) {
  check({{"TOGGLE k $.b.*", "*[_ _ :0 ]", sample_with("true", "false")},
         {"TOGGLE k b.t", "$false", sample_with("true", "false")},
         {"TOGGLE k .s", "-ERR Path '.s' does not exist or not a bool"},
         {"NUMINCRBY k $.a[*] 1", "$[2,3.0,null]", sample_with("1,2.0", "2,3.0")},
         {"NUMINCRBY k .a[*] 0.5", "$2.5", sample_with("1,2.0", "1.5,2.5")},
         {"NUMINCRBY k $.a[0,0] 1", "$[2,2]", sample_with("1,", "2,")},
         {"NUMINCRBY k $..* 9223372036854775806", "-ERR numeric overflow"},
         {"NUMMULTBY k b.n 18446744073709551615", "-ERR numeric overflow"},
         {"NUMMULTBY k $.a[*] 1e308", "-ERR result is not a number"},
         {"NUMINCRBY k b.n \"1\"", "-ERR bad input number"},
         {"NUMINCRBY k $.none 1", "$[]"},
         {R"(STRAPPEND k $.a[1:] "\n")", "*[_ :2 ]", sample_with("x", "x\\n")},
         {"STRAPPEND k .s 1", "-WRONGTYPE"},
         {"STRAPPEND k \"x\"", "-ERR Path '.' does not exist or not a string"}});
}

TEST_F(JsonCommands, ChangeArrays) {
  const auto with_array = [](std::string_view elements) {
    return sample_with(R"(1,2.0,"x")", elements);
  };
  check({{"ARRAPPEND k $.b.* 1 {}", "*[:2 _ _ ]", sample_with("[]", "[1,{}]")},
         {"ARRAPPEND k .a 1 x", "-ERR expected value"},
         {"ARRAPPEND k .s 1", "-ERR Path '.s' does not exist or not an array"},
         {"ARRINSERT k .a -1 7 8", ":5", with_array(R"(1,2.0,7,8,"x")")},
         {"ARRINSERT k $..a 1 7", "-ERR index out of bounds"},
         {"ARRPOP k $..a", R"(*[$"x" _ ])", with_array("1,2.0")},
         {"ARRPOP k .a -99", "$1", with_array(R"(2.0,"x")")},
         {"ARRPOP k b.a", "_"},
         {"ARRPOP k .a x", "-ERR value is not an integer"},
         {"ARRTRIM k .a 1 99", ":2", with_array(R"(2.0,"x")")},
         {"ARRTRIM k .a 0 -2", ":2", with_array("1,2.0")},
         {"ARRTRIM k $..a 1 1", "*[:1 :0 ]", with_array("2.0")},
         {"ARRTRIM k .a 3 9", ":0", with_array("")},
         {"ARRTRIM k .a 0 -1", ":3"}});
}

TEST_F(JsonCommands, ChangeNodesWithinEachOther) {
  ask("JSON.SET k $ [[[1],2],[3]]");
  EXPECT_EQ(ask("JSON.ARRINSERT k $..* 0 0"), "*[:3 :2 :2 _ _ _ ]");
  EXPECT_EQ(ask("JSON.GET k"), "$[[0,[0,1],2],[0,3]]");
  ask(R"(JSON.SET k $ [{"a":1,"b":[2]}])");
  EXPECT_EQ(ask(R"(JSON.ARRINDEX k . {"b":[2],"a":1})"), ":0");
}

TEST_F(JsonCommands, NoWayLeadsBeyondTheDeepestLevel) {
  ask("JSON.SET k $ {}");
  std::string path = "$";
  for (int level = 2; level < 128; ++level)
    ASSERT_EQ(ask("JSON.SET k " + (path += ".a") + " {}"), "+OK");
  ASSERT_EQ(ask("JSON.SET k " + path + ".a []"), "+OK");
  for (const char* form :
       {"SET k {}.a [[]]", "SET k {}.b [[]]", "MSET k {}.b [[]]", "MERGE k {} {{\"b\":[[]]}}",
        "ARRAPPEND k {}.a []", "ARRINSERT k {}.a 0 {{}}"})
    EXPECT_THAT(ask("JSON." + fmt::format(fmt::runtime(form), path)),
                ::testing::StartsWith("-ERR recursion limit"))
        << form;
  EXPECT_EQ(ask("JSON.ARRAPPEND k " + path + ".a 1"), "*[:1 ]");
}

TEST_F(JsonCommands, AWildcardMultipliesNeitherSizeNorWorkWithoutEnd) {
  const std::string zeros =
      fmt::format("[{}]", fmt::join(std::vector<std::string>(3'000, "[]"), ","));
  const std::string string = '"' + std::string(200'000, 'x') + '"';
  ask("JSON.SET k $ " + zeros);
  for (const std::string command : {"SET", "ARRAPPEND", "MSET"})
    EXPECT_THAT(ask("JSON." + command + " k $[*] " + string),
                ::testing::HasSubstr("at most 512 MiB"));
  EXPECT_THAT(ask("JSON.MERGE k $[*] {\"a\":" + zeros + "}"), ::testing::HasSubstr("steps"));
  EXPECT_EQ(ask("JSON.GET k"), "$" + zeros);
}

TEST_F(JsonCommands, Powers) {
  check({{"NUMPOWBY k b.n 27", "$7450580596923828125", sample_with("5", "7450580596923828125")},
         {"NUMPOWBY k b.n 28", "-ERR numeric overflow"},
         {"NUMPOWBY k b.n 9223372036854775807", "-ERR numeric overflow"},
         {"NUMPOWBY k b.n 0", "$1", sample_with("5", "1")},
         {"NUMPOWBY k b.n -1", "-ERR a negative power"},
         {"NUMPOWBY k b.n -1.0", "$0.2", sample_with("5", "0.2")},
         {"NUMPOWBY k $.a[*] 3", "$[1,8.0,null]", sample_with("2.0", "8.0")},
         {"NUMPOWBY k $.a[*] 2000", "-ERR result is not a number"}});
  ask("JSON.SET k $ -2");
  EXPECT_THAT(ask("JSON.NUMPOWBY k . 0.5"), ::testing::HasSubstr("needs a whole exponent"));
  EXPECT_EQ(ask("JSON.NUMPOWBY k . 63"), "$-9223372036854775808");
}

TEST_F(JsonCommands, Formats) {
  ask(R"(JSON.SET k $ {"format":[{"t":true},"s",1.5,null]})");
  EXPECT_EQ(ask("JSON.GET k $..t FORMAT STRING"), "$[true]");
  EXPECT_EQ(ask("JSON.GET k format"), R"($[{"t":true},"s",1.5,null])");
  EXPECT_EQ(runner.run({"JSON.GET", "k", "FORMAT", "EXPAND", "$.none", ".format", "$.none"}),
            "*3\r\n*0\r\n*1\r\n*4\r\n%1\r\n$1\r\nt\r\n#t\r\n$1\r\ns\r\n,1.5\r\n_\r\n*0\r\n");
  EXPECT_EQ(runner.run({"JSON.GET", "k", "format", "EXPAND1", "$.format[*]"}),
            "*1\r\n*4\r\n$10\r\n{\"t\":true}\r\n$3\r\n\"s\"\r\n,1.5\r\n_\r\n");
  EXPECT_EQ(runner.run({"JSON.ARRPOP", "k", "FORMAT", "EXPAND", "$.format", "0"}),
            "*1\r\n%1\r\n$1\r\nt\r\n#t\r\n");
  EXPECT_EQ(ask("JSON.ARRPOP k FORMAT STRINGS format"), "$null");
  EXPECT_EQ(ask("JSON.ARRPOP k format 0"), R"($"s")");
}

}  // namespace
}  // namespace coterie::state
