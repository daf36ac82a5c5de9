// The path language, its errors and its budget.
#include "coterie/server/state/json/path/path.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/state/json/text.h"

namespace coterie::state::json {
namespace {

using ::testing::HasSubstr;

// The selected values as the text of an array, or the error.
std::string selected_by(std::string_view path_text, std::string_view document) {
  const Node root = parse(document).value();
  const Result<Path> path = Path::parse(path_text);
  if (!path) return path.error().message;
  Budget budget;
  const auto matches = path->find(root, budget);
  if (!matches) return matches.error().message;
  Node values = Node::array();
  for (const Match& match : *matches) {
    EXPECT_TRUE(identical(*match.node, root.at(match.location))) << path_text;
    values.push_back(*match.node);
  }
  return print(values);
}

void expect_selections(std::string_view document,
                       std::initializer_list<std::pair<std::string_view, std::string_view>> cases) {
  for (const auto& [path, values] : cases) EXPECT_EQ(selected_by(path, document), values) << path;
}

std::string repeated_text(std::string_view part, size_t times) {
  std::string text;
  for (size_t i = 0; i < times; ++i) text += part;
  return text;
}

TEST(JsonPath, SelectsNamesWildcardsAndDescendantsInOrder) {
  expect_selections(R"({"z":{"a":1,"b":[{"a":2}]},"a":{"a":3},"it's \n😀":4})",
                    {{"$.z.b[0].a", "[2]"},
                     {"$ .z [ 'a' , \"a\" ]", "[1,1]"},
                     {"$.*.a", "[1,3]"},
                     {"$..a", R"([{"a":3},1,2,3])"},
                     {"$.z..*", R"([1,[{"a":2}],{"a":2},2])"},
                     {R"($['it\'s \n\ud83d\uDE00'])", "[4]"},
                     {"$.z[0]", "[]"},
                     {"$.z.a.a", "[]"}});
}

TEST(JsonPath, SelectsIndexesAndSlices) {
  expect_selections("[0,1,2,3,4]", {{"$[-1,0,5,-6]", "[4,0]"},
                                    {"$[1:3]", "[1,2]"},
                                    {"$[-2:]", "[3,4]"},
                                    {"$[::-2]", "[4,2,0]"},
                                    {"$[9:-9:-3]", "[4,1]"},
                                    {"$[3:1]", "[]"},
                                    {"$[::0]", "[]"},
                                    {"$[-9007199254740991::9007199254740991]", "[0]"},
                                    {"$['0']", "[]"}});
}

TEST(JsonPath, FiltersCompareAsTheRfcSays) {
  expect_selections(R"([{"n":1,"v":1},{"n":2,"v":1.0},{"n":3,"v":"1"},{"n":4,"v":null},{"n":5},
                        {"n":6,"v":{"a":[1],"b":2},"w":{"b":2.0,"a":[1]}},{"n":7,"v":"é"}])",
                    {{"$[?@.v==1].n", "[1,2]"},
                     {"$[?(@.v != 1)].n", "[3,4,5,6,7]"},
                     {"$[?@.v<=null].n", "[4]"},
                     {"$[?@.v>'z'].n", "[7]"},
                     {"$[?!@.v].n", "[5]"},
                     {"$[?@.v==@.w].n", "[5,6]"},
                     {"$[?@.n==1 || @.n>1 && @.n<3].n", "[1,2]"},
                     {"$[?!(@.n==1 || @.n>=3)].n", "[2]"},
                     {"$[?@.n==$[-1].n].n", "[7]"},
                     {"$[?@[?@.b==2]].n", "[6]"},
                     {"$[?length(@.v)==1].n", "[3,7]"},
                     {"$[?length(@)==3].n", "[6]"},
                     {"$[?count(@..b)==2].n", "[6]"},
                     {"$[?value(@.*)==5 || value(@..b)==2].n", "[5]"}});
}

TEST(JsonPath, ComparesLargeIntegersExactly) {
  expect_selections("[9007199254740992,9007199254740993,18446744073709551615]",
                    {{"$[?@==9007199254740993]", "[9007199254740993]"},
                     {"$[?@==9007199254740992.0]", "[9007199254740992]"},
                     {"$[?@>18446744073709551614]", "[18446744073709551615]"}});
}

TEST(JsonPath, AcceptsWhatUsersOfRedisWrite) {
  expect_selections(R"({"a-b":1,"7":2,"$ref":3,"a":{"b":[4,"Ann"]},"ns:größe":5})",
                    {{"$.a-b", "[1]"},
                     {"$.7", "[2]"},
                     {"$ref", "[3]"},
                     {"$.a.b.[0]", "[4]"},
                     {".a.b[0]", "[4]"},
                     {R"(a["b"][0])", "[4]"},
                     {"['a']..[0]", "[4]"},
                     {"ns:größe", "[5]"},
                     {R"($.a.b[?(@ =~ "(?i)^an")])", R"(["Ann"])"}});
}

TEST(JsonPath, TellsItsShape) {
  const auto of = [](std::string_view text) { return Path::parse(text).value(); };
  for (const char* text : {".", "a", ".a", "[0]", "..a", "$a"}) EXPECT_TRUE(of(text).is_legacy());
  for (const char* text : {"$", "$.a", "$[0]", "$ .a"}) EXPECT_FALSE(of(text).is_legacy());
  EXPECT_TRUE(of(".").is_root() && of("$").is_root() && of("$[0,1]").parent().is_root());
  EXPECT_TRUE(of("$.a[-1]['b']").is_singular());
  for (const char* text : {"$..a", "$.*", "$['a','b']", "$[0:1]", "$[?@.a]"}) {
    EXPECT_FALSE(of(text).is_singular()) << text;
    EXPECT_EQ(of(text).last_name(), std::nullopt) << text;
  }
  EXPECT_EQ(of("$[*].b").last_name(), "b");
}

TEST(JsonPath, AnErrorNamesThePlaceAndTheCause) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"", "the path is empty"},
      {"$.\xff", "not UTF-8"},
      {"$.", "at its end: expected a name"},
      {"$.é name", "character 4: expected . or ["},
      {"$[a]", "character 3: expected a name in quotes"},
      {"$[01]", "character 3: expected a whole number"},
      {"$[-]", "character 3: expected a whole number"},
      {"$[9007199254740992]", "below 2^53"},
      {"$['a", "closing quote"},
      {R"($['\ud800'])", "surrogate"},
      {R"($['\u12'])", "character 6: expected four"},
      {"$[?@.a=1]", "character 7: expected == or =~"},
      {"$[?@.a==Ann]", "character 9: expected @, $, a string in quotes"},
      {"$[?@.a==1.]", "character 9: expected a number"},
      {"$[?length(@.*)==1]", "character 11: a value is needed"},
      {"$[?!@.a==1]", "needs parentheses"},
      {"$[?length(@)]", "after a value"},
      {"$[?match(@,'a')==true]", "give no value"},
      {"$[?count(1)==1]", "expected a query"},
      {"$[?size(@)==1]", "the functions are"}};
  for (const auto& [path, message] : cases) EXPECT_THAT(selected_by(path, "0"), HasSubstr(message));
}

TEST(JsonPath, LengthAndNestingAreBounded) {
  const auto nested = [](std::string_view open, std::string_view close, size_t times) {
    return selected_by("$[?" + repeated_text(open, times) + "@" + repeated_text(close, times) + "]",
                       "[1]");
  };
  EXPECT_EQ(nested("(", ")", 32), "[1]");
  EXPECT_THAT(nested("(", ")", 33), HasSubstr("more than 32 deep"));
  EXPECT_THAT(nested("length(", ")", 8'000), HasSubstr("more than 32 deep"));
  EXPECT_EQ(nested("$[?", "]", 7), "[1]");
  EXPECT_THAT(nested("$[?", "]", 8), HasSubstr("more than 8 deep"));
  EXPECT_EQ(nested("@&&", "", 20'000), "[1]");
  EXPECT_EQ(selected_by(std::string(PathLimits::bytes_max, 'a'), "{}"), "[]");
  EXPECT_THAT(selected_by(std::string(PathLimits::bytes_max + 1, 'a'), "{}"), HasSubstr("longer"));
}

TEST(JsonPath, TheBudgetEndsEveryKindOfExponentialWork) {
  const Node deep = parse(repeated_text("[", depth_max) + repeated_text("]", depth_max)).value();
  for (const std::string& text :
       {"$" + repeated_text("[0,0]", 100), "$" + repeated_text("..*", 60) + ".a",
        "$[?count(@" + repeated_text("[*,*]", 100) + ")>0]",
        "$" + repeated_text("..[?$", 8) + ".a" + repeated_text("]", 8)}) {
    Budget budget{.steps_max = 20'000};
    const auto matches = Path::parse(text)->find(deep, budget);
    ASSERT_FALSE(matches) << text;
    EXPECT_THAT(matches.error().message, HasSubstr("more than 20000 steps"));
  }
}

// Whether a write is refused depends on these numbers, so they may change only with a feature level.
TEST(JsonPath, PricesAreFixed) {
  const Node root = parse(R"({"a":[{"b":"text"},{"b":[1,2]},{"b":"Text"}],"c":[1,2]})").value();
  std::vector<uint64_t> prices;
  for (const char* text : {"$.a[1].b", "$..*", "$.a[::2]", "$.a[?@.b==$.c]", "$.a[?length(@.b)>2]",
                           R"($.a[?match(@.b,'\\p{Lu}.{3}')])", "$.a[?@.b=~'(?i)t|x']"}) {
    Budget enough;
    ASSERT_TRUE(Path::parse(text)->find(root, enough));
    prices.push_back(enough.used);
    Budget exact{.steps_max = enough.used}, one_short{.steps_max = enough.used - 1};
    EXPECT_TRUE(Path::parse(text)->find(root, exact)) << text;
    EXPECT_FALSE(Path::parse(text)->find(root, one_short)) << text;
  }
  EXPECT_EQ(prices, std::vector<uint64_t>({28, 185, 35, 68, 59, 76865, 1206}));
}

TEST(JsonPath, SharedMemoryDoesNotChangeThePrice) {
  const Node apart = parse("[[1,2,3],[1,2,3]]").value();
  Node shared = Node::array();
  shared.push_back(apart.at(0));
  shared.push_back(apart.at(0));
  Budget budgets[2];
  const Path path = Path::parse("$[?@==$[0]]").value();
  EXPECT_EQ(path.find(apart, budgets[0])->size(), 2u);
  EXPECT_EQ(path.find(shared, budgets[1])->size(), 2u);
  EXPECT_EQ(budgets[0].used, budgets[1].used);
}

TEST(JsonPath, AFixedPathDoesNotPayForItsSiblings) {
  Node wide = Node::object();
  for (int i = 0; i < 5'000; ++i) wide.set(Bytes(fmt::format("m{}", i)), Node::integer(i));
  Budget budget{.steps_max = 50};
  const auto matches = Path::parse("$.m4321")->find(wide, budget);
  ASSERT_TRUE(matches);
  EXPECT_EQ(matches->at(0).location, Location({4321}));
}

TEST(JsonPath, PatternsComeFromThePathOrTheDocument) {
  expect_selections(
      R"([{"t":"ab","p":"a."},{"t":"cab","p":"a."},{"t":"1","p":"("},{"t":1,"p":"1"}])",
      {{"$[?match(@.t,@.p)].t", R"(["ab"])"},
       {"$[?search(@.t,@.p)].t", R"(["ab","cab"])"},
       {"$[?@.t=~@.p].t", R"(["ab","cab"])"},
       {R"($[?search(@.t,'\\d')].t)", "[]"},
       {R"($[?@.t=~'\\d'].t)", R"(["1"])"},
       {"$[?@.t=~'(']", "the pattern has a ( without its )"},
       {"$[?!match(@.t,'a{1001}')]", "the pattern repeats a part more than 1000 times"}});
}

TEST(JsonPath, MorePatternsThanAreKeptAllMatch) {
  std::string document = "[0";
  for (int i = 0; i < 40; ++i) document += fmt::format(R"(,{{"t":"{0}","p":"{0}"}})", i % 13);
  EXPECT_EQ(selected_by("$[?!match(@.t,@.p) || match(@.t,'x')]", document + "]"), "[0]");
}

TEST(JsonPathAsInRedis, AnyOfSeveralNodesSatisfiesAComparison) {
  expect_selections(R"([{"n":1,"c++":["a","b"]},{"n":2,"c++":["b","c"]},{"n":3,"c++":[]}])",
                    {{"$[?@.c++[*]=='b'].n", "[1,2]"},
                     {"$[?@.c++[*]!='a'].n", "[2,3]"},
                     {"$[?'b'<@.c++.*].n", "[2]"},
                     {"$[?@..*=~'^c'].n", "[2]"},
                     {"$[?@.c++[*]==$[0].c++[*]].n", "[1,2]"},
                     {"$[?@.c++[*]==@.none].n", "[3]"}});
}

TEST(JsonPathAsInRedis, EachComparedPairCostsAStep) {
  const Node zeros = parse("[[0" + repeated_text(",0", 999) + "]]").value();
  Budget budget{.steps_max = 500'000};
  EXPECT_TRUE(Path::parse("$[?@.*<0]")->find(zeros, budget));
  EXPECT_FALSE(Path::parse("$[?@.*<@.*]")->find(zeros, budget));
}

}  // namespace
}  // namespace coterie::state::json
