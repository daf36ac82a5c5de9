// Functions, reducers, scorers, highlighting, hybrid searches, and the rules for text.
#include <map>

#include "coterie/server/state/commands/search/search_test_util.h"
#include "coterie/server/state/search/vectors.h"

namespace coterie::state {

namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

std::string point_at(double x) { return search::encode_vector({x}, search::NumberType::float32); }

TEST_F(Search, EachFunction) {
  for (const auto& [expression, expected] : std::map<std::string, std::string>{
           {"abs(-2) + ceil(0.1) + floor(1.9) + sqrt(16)", "8"},
           {"log2(1024) + log(exp(1))", "11"},
           {"sqrt(@t)", "nan"},
           {"upper('größe μ')", "GRÖẞE Μ"},
           {"LOWER('ÄB')", "äb"},
           {"strlen(@t) + startswith(@t, 'red') + contains('aaaa', 'aa')", "11"},
           {"substr('abcdef', 1, 2)", "bc"},
           {"substr('abcdef', -3, -1)", "de"},
           {"substr('abc', 1e300, 1)", ""},
           {"format('%s is 100%% %s', @n, 'x')", "1 is 100% x"},
           {"to_str(to_number('1.50') * 2)", "3"},
           {"case(@n == 1, 'one', @t + 1)", "one"},
           {"geodistance(@g, 10.1, 50)", "7149.49"},
           {"timefmt(1709210096)", "2024-02-29T12:34:56Z"},
           {"timefmt(1609459200, '%a %e %b %y, %I %p, day %j, week %G-%V')",
            "Fri  1 Jan 21, 12 AM, day 001, week 2020-53"},
           {"parsetime('2024-02-29 14:34:56+02:00', '%F %T%z')", "1709210096"},
           {"parsetime('1 march 1970 1 pm', '%d %B %Y %I %p')", "5144400"},
           {"exists(parsetime('2024-13', '%Y-%m')) + exists(year(1e30))", "0"},
           {"format('%s %s %s %s', minute(1709210096), hour(1709210096), day(1709210096), "
            "month(1709210096))",
            "1709210040 1709208000 1709164800 1706745600"},
           {"format('%s %s %s %s %s', year(1709210096), monthofyear(1709210096), "
            "dayofmonth(1709210096), dayofyear(1709210096), dayofweek(1709210096))",
            "2024 1 29 59 4"}}) {
    const ReplyValue reply = ask("ft.aggregate i @t:{red} APPLY", {expression, "AS", "x"});
    ASSERT_EQ(reply.elements.size(), 2u) << expression << reply.text;
    EXPECT_EQ(reply.elements[1].elements.back().text, expected) << expression;
  }
  EXPECT_THAT(run("ft.aggregate i * APPLY substr(@t) AS x"), HasSubstr("substr() cannot take 1"));
  EXPECT_THAT(run("ft.aggregate i * APPLY strlen(@n) AS x"), HasSubstr("use to_str()"));
  EXPECT_THAT(run("ft.aggregate i * APPLY format('%') AS x"), HasSubstr("knows only %s"));
  run("hset a", {"w", std::string(1u << 20, ' ')});
  std::string doubled = "@w";
  for (int i = 0; i < 20; ++i) doubled = "upper(" + doubled + ")";
  EXPECT_THAT(run("ft.aggregate i * APPLY", {doubled}), HasSubstr("can make at most"));
}

TEST_F(Search, EachReducer) {
  for (int i = 3; i <= 8; ++i)
    run("hset k" + std::to_string(i), {"n", std::to_string(i), "t", "green"});
  const auto reduced = [&](const std::string& reducer) {
    return ask("ft.aggregate i * GROUPBY 0 REDUCE " + reducer).elements.at(1).elements.at(1);
  };
  EXPECT_EQ(reduced("COUNT_DISTINCT 1 @t").text, "3");
  EXPECT_EQ(reduced("COUNT_DISTINCTISH 1 @n").text, "8");
  EXPECT_EQ(reduced("STDDEV 1 @n").text, "2.44948974278");
  EXPECT_EQ(reduced("QUANTILE 2 @n 0.5").text, "4");
  EXPECT_EQ(reduced("QUANTILE 2 @n 1").text, "8");
  EXPECT_EQ(reduced("FIRST_VALUE 1 @t").text, "red,Blue");
  EXPECT_EQ(reduced("FIRST_VALUE 4 @n BY @n DESC").text, "8");
  EXPECT_EQ(reduced("RANDOM_SAMPLE 2 @n 3").elements.size(), 3u);
  EXPECT_EQ(run("ft.aggregate i * SORTBY 2 @n DESC GROUPBY 0 REDUCE FIRST_VALUE 1 @n AS x"),
            "*[:1 *[$x $8 ] ]");
  EXPECT_THAT(run("ft.aggregate i * GROUPBY 0 REDUCE QUANTILE 2 @n 2"), HasSubstr("from 0 to 1"));
}

TEST_F(Search, ASumKeepsSmallNumbersBesideLargeOnes) {
  run("hset a n 1e20"), run("hset c n -1e20");
  EXPECT_EQ(run("ft.aggregate i * GROUPBY 0 REDUCE SUM 1 @n AS x"), "*[:1 *[$x $2 ] ]");
}

TEST_F(Search, FacetsAndTagValues) {
  run("hset c t red");
  EXPECT_EQ(run("ft.aggregate i * APPLY split(@t) AS x GROUPBY 1 @x REDUCE COUNT 0 AS count"),
            "*[:3 *[$x $Blue $count $1 ] *[$x $green $count $1 ] *[$x $red $count $2 ] ]");
  run("hset d n 4");
  EXPECT_EQ(run("ft.tagvals i t"), "*[$blue $green $red ]");
  EXPECT_EQ(run("ft.tagvals i n"), "-Not a tag field");
}

// "dog" is twice in b, which has four words besides its stop words. Two of three keys have that stem.
TEST_F(Search, EachScorer) {
  const auto best = [&](const std::string& scorer) {
    return std::stod(
        ask("ft.search i dog VERBATIM NOCONTENT WITHSCORES SCORER " + scorer).elements.at(2).text);
  };
  const double bm25 = std::log(1 + 2.5 / 1.5) * 2 * 2.2 / (2 + 1.2 * (0.25 + 0.75 * 4 / (8.0 / 3)));
  EXPECT_NEAR(best("BM25STD"), bm25, 1e-12);
  EXPECT_NEAR(best("BM25STD.TANH"), std::tanh(bm25 / 4), 1e-12);
  for (const auto& [scorer, score] : std::map<std::string, double>{
           {"BM25STD.NORM", 1}, {"TFIDF", 2}, {"TFIDF.DOCNORM", 1}, {"DISMAX", 2}, {"DOCSCORE", 1}})
    EXPECT_EQ(best(scorer), score) << scorer;
}

TEST_F(Search, NoScorerStandsInForAnother) {
  const auto scored = [&](const std::string& query, const std::string& scorer) {
    return run("ft.search i", {query, "NOCONTENT", "SCORER", scorer});
  };
  EXPECT_THAT(scored("dog", "BM25"), HasSubstr("use BM25STD"));
  EXPECT_EQ(scored("barking", "TFIDF"), "*[:1 $b ]");
  for (const char* query : {"dog barks", "bark*"}) {
    EXPECT_THAT(scored(query, "TFIDF.DOCNORM"), HasSubstr("TFIDF.DOCNORM.NOSLOP")) << query;
    EXPECT_EQ(scored(query, "TFIDF.DOCNORM.NOSLOP"), "*[:1 $b ]") << query;
  }
  EXPECT_THAT(run("ft.search i 北京 LANGUAGE chinese"), HasSubstr("give it to FT.CREATE"));
}

TEST_F(Search, LongTextsAreSortedWhole) {
  run("ft.create h PREFIX 1 h SCHEMA u TEXT SORTABLE");
  run("ft.create j ON JSON SCHEMA $.u AS u TAG");
  int number = 0;
  for (const std::string end : {"C", "a", "", "b"}) {
    const std::string text = std::string(256, 'x') + end;
    run("hset h" + std::to_string(++number), {"u", text});
    run("json.set j" + std::to_string(number), {"$", R"({"u":[null,")" + text + R"("]})"});
  }
  EXPECT_EQ(run("ft.search h * NOCONTENT SORTBY u"), "*[:4 $h3 $h2 $h4 $h1 ]");
  EXPECT_EQ(run("ft.search j * NOCONTENT SORTBY u DESC LIMIT 0 2"), "*[:4 $j4 $j2 ]");
  EXPECT_THAT(run("ft.search h * NOCONTENT SORTBY u DESC WITHSORTKEYS LIMIT 0 1"),
              HasSubstr("xc "));
}

TEST_F(Search, FiltersAndSortKeys) {
  EXPECT_EQ(run("ft.search i dog NOCONTENT FILTER n (1 +inf"), "*[:1 $b ]");
  EXPECT_EQ(run("ft.search i * NOCONTENT GEOFILTER g 10 50 1 km"), "*[:1 $a ]");
  EXPECT_THAT(run("ft.search i * FILTER n 1]|[2 3"), StartsWith("-Syntax error"));
  EXPECT_EQ(run("ft.search i * NOCONTENT WITHSORTKEYS SORTBY t LIMIT 0 1"), "*[:3 $b $$green ]");
}

TEST_F(Search, FromTheThirdDialectOnAPathGivesAllItsMatches) {
  run(R"(json.set j $ {"p":[3,1]})");
  run("ft.create k ON JSON SCHEMA $.p[*] AS p NUMERIC");
  EXPECT_EQ(run("ft.search k * RETURN 1 p DIALECT 2"), "*[:1 $j *[$p $3 ] ]");
  EXPECT_EQ(run("ft.search k * DIALECT 3"), R"(*[:1 $j *[$$ $[{"p":[3,1]}] ] ])");
  EXPECT_EQ(run("ft.aggregate k * APPLY @p+1 AS x DIALECT 3"), "*[:1 *[$p $[3,1] $x $4 ] ]");
  run("#8 search-default-dialect 3");
  EXPECT_EQ(run("ft.search k * RETURN 1 p"), "*[:1 $j *[$p $[3,1] ] ]");
}

TEST_F(Search, EachWriteToADocumentReachesTheIndex) {
  run("ft.create k ON JSON SCHEMA $.p AS p NUMERIC");
  run(R"(json.mset j $ {"p":0} l $ {"p":0})");
  int expected = 0;
  for (const char* write :
       {"json.set j $.p 1", "json.numincrby j p 1", "json.mset l $.other 0 j $.p 3",
        R"(json.merge j $ {"p":4})", "json.set j $..p 5", "json.set j $['p'] 6"}) {
    run("json.set j $.other 9"), run(write);
    EXPECT_EQ(
        run("ft.search k", {"@p==" + std::to_string(++expected), "NOCONTENT", "DIALECT", "2"}),
        "*[:1 $j ]")
        << write;
  }
}

TEST_F(Search, VectorsOfBytes) {
  run("json.set j $ [-3.4,300]");
  for (const auto& [type, distance] :
       std::map<std::string, std::string>{{"INT8", "16400"}, {"UINT8", "1"}}) {
    run("ft.create " + type +
        " ON JSON SCHEMA $ AS v VECTOR FLAT 6 DIM 2 DISTANCE_METRIC L2 TYPE " + type);
    EXPECT_EQ(run("ft.search " + type, {"*=>[KNN 1 @v $q AS d]", "RETURN", "1", "d", "PARAMS", "2",
                                        "q", "\x01\xff", "DIALECT", "2"}),
              "*[:1 $j *[$d $" + distance + " ] ]");
  }
}

TEST_F(Search, Highlighting) {
  EXPECT_EQ(run("ft.search i", {"run -barks", "RETURN", "1", "w", "HIGHLIGHT"}),
            "*[:1 $a *[$w $The dogs are <b>running</b> ] ]");
  run("hset c", {"w", "one two cats three four five six seven cats and mice eight nine cats"});
  EXPECT_EQ(run("ft.search i cats|mice RETURN 1 w SUMMARIZE FRAGS 2 LEN 5 SEPARATOR ; HIGHLIGHT "
                "TAGS [ ]"),
            "*[:1 $c *[$w $one two [cats] three four;six seven [cats] and [mice]; ] ]");
  EXPECT_THAT(run("ft.search i * HIGHLIGHT FIELDS 1 z"), HasSubstr("'z' is not in schema"));
}

TEST_F(Search, AHybridSearchJoinsTwoRankings) {
  run("ft.alter i SCHEMA ADD v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2");
  run("hset a v", {point_at(1)}), run("hset b v", {point_at(9)}), run("hset c v", {point_at(0)});
  const auto results = [&](const std::string& options) {
    const ReplyValue reply = ask("ft.hybrid i SEARCH dog SCORER DOCSCORE VSIM @v $q " + options,
                                 {"PARAMS", "2", "q", point_at(0)});
    return reply.elements.size() == 8 ? reply.elements[3].shown() : reply.text;
  };
  EXPECT_EQ(
      results("KNN 2 K 2 COMBINE RRF 2 CONSTANT 0"),
      "*[*[$__key $a $__score $1.5 ] *[$__key $c $__score $1 ] *[$__key $b $__score $0.5 ] ]");
  EXPECT_EQ(results("RANGE 2 RADIUS 1 FILTER @n>0 YIELD_SCORE_AS near COMBINE LINEAR 4 ALPHA 1 "
                    "BETA 4 LOAD 2 @n @__score"),
            "*[*[$n $1 $__score $3 $near $0.5 ] *[$n $2 $__score $1 ] ]");
  EXPECT_EQ(results("GROUPBY 0 REDUCE COUNT 0 AS x"), "*[*[$x $3 ] ]");
  EXPECT_THAT(results("COMBINE RRF 2 ALPHA 1"), HasSubstr("'ALPHA' is not supported"));
}

TEST_F(Search, TextAsPeopleWriteIt) {
  run("hset c", {"w", "“Vélo”—İstanbul… 我爱北京天安门。東京タワー"});
  run("ft.create folded FOLDACCENTS LANGUAGE chinese SCHEMA w TEXT");
  const auto count = [&](const std::string& index, const std::string& query) {
    return ask("ft.search " + index, {query, "DIALECT", "2"}).elements.at(0).text;
  };
  for (const char* query : {"vélo", "“VÉLO”", "東京タワー"})
    EXPECT_EQ(count("i", query), "1") << query;
  for (const char* query : {"velo", "北京"}) EXPECT_EQ(count("i", query), "0") << query;
  for (const char* query :
       {"velo", "ve\u0301lo", "vel*", "istanbul", "北京", "天安门 東京", "タワー"})
    EXPECT_EQ(count("folded", query), "1") << query;
  for (const char* query : {"京北", "门東"}) EXPECT_EQ(count("folded", query), "0") << query;
  EXPECT_THAT(run("ft.search folded 北京 HIGHLIGHT"), HasSubstr("我爱<b>北京</b>天安门"));
}

TEST_F(Search, FoldingJoinsComposedAndDecomposedLetters) {
  run("ft.create words FOLDACCENTS SCHEMA f TEXT");
  run("ft.create signs FOLDACCENTS LANGUAGE japanese SCHEMA f TEXT");
  for (const auto& [composed, apart] :
       std::map<std::string, std::string>{{"МУЗЕ\u0419", "музеи\u0306"},
                                          {"\u30c7ータ", "テ\u3099ータ"},
                                          {"\ud55c", "\u1112\u1161\u11ab"},
                                          {"\u1fb3", "α\u0345"},
                                          {"\u0623\u064e", "\u0627\u064e\u0654"}}) {
    run("hset x f", {composed}), run("hset y f", {apart}), run("hset z f テータ");
    for (const std::string index : {"words ", "signs "}) {
      for (const std::string& query : {composed, apart})
        EXPECT_EQ(run("ft.search " + index + query + " NOCONTENT"), "*[:2 $x $y ]") << query;
    }
  }
  log_.reload();
}

TEST(SearchBelowLevel19, AnIndexKeepsItsFolding) {
  SessionDriver log(18);
  log.run({"ft.create", "old", "FOLDACCENTS", "SCHEMA", "w", "TEXT"});
  log.run({"hset", "a", "w", "музей"});
  EXPECT_THAT(log.run({"ft.search", "old", "музей", "SCORER", "BM25"}), StartsWith("?"));
  log.feature_level = 19;
  log.run({"hset", "b", "w", "музей"});
  EXPECT_THAT(log.run({"ft.search", "old", "музей"}), HasSubstr("total_results\r\n:2"));
}

TEST(SearchBelowLevel18, AnIndexKeepsItsRulesForWords) {
  SessionDriver log(17);
  log.run({"hset", "a", "w", "“cats” and dogs"});
  log.run({"ft.create", "old", "SCHEMA", "w", "TEXT"});
  EXPECT_THAT(log.run({"ft.search", "old", "*", "HIGHLIGHT"}), HasSubstr("not supported"));
  log.feature_level = 18;
  log.run({"ft.create", "new", "SCHEMA", "w", "TEXT"});
  EXPECT_THAT(log.run({"ft.search", "old", "cats"}), StartsWith("?"));
  EXPECT_THAT(log.run({"ft.search", "old", "cats"}), HasSubstr("total_results\r\n:0"));
  EXPECT_THAT(log.run({"ft.search", "old", "“cats”"}), HasSubstr("total_results\r\n:1"));
  EXPECT_THAT(log.run({"ft.search", "new", "cats"}), HasSubstr("total_results\r\n:1"));
}

TEST_F(Search, ThereCanBeAThousandIndexes) {
  for (int i = 1; i < 1'000; ++i)
    ASSERT_EQ(run("ft.create", {std::to_string(i), "PREFIX", "1", "none", "SCHEMA", "t", "TAG"}),
              "+OK");
  EXPECT_THAT(run("ft.create more SCHEMA t TAG"), HasSubstr("at most 1000"));
  log_.reload();
}

}  // namespace

}  // namespace coterie::state
