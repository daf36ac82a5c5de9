// The query language, and indexes through rollbacks, expiry and snapshots.
#include "coterie/server/state/commands/search/search_commands.h"

#include "coterie/server/state/commands/search/search_test_util.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/long_read.h"
#include "coterie/server/state/search/vectors.h"

namespace coterie::state {

namespace {

TEST_F(Search, EachFormOfQuery) {
  for (const auto& [query, keys] : std::map<std::string, std::string>{{"*", "abc"},
                                                                      {"run", "ab"},
                                                                      {"dog barks", "b"},
                                                                      {"dog AND barks", "b"},
                                                                      {"barks | über", "bc"},
                                                                      {"-dog", "c"},
                                                                      {"dog ~cats", "ab"},
                                                                      {"\"dog runs\"", "b"},
                                                                      {"\"runs dog barks\"", "b"},
                                                                      {"\"barks dog\"", ""},
                                                                      {"runn*", "a"},
                                                                      {"*ats", "c"},
                                                                      {"d*", "ab"},
                                                                      {"-@t:{r*}", "bc"},
                                                                      {"%barkz%", "b"},
                                                                      {"the", ""},
                                                                      {"@w:(cat | bark)", "bc"},
                                                                      {"@t:{blue | green}", "ab"},
                                                                      {"@t:{*re*}", "ab"},
                                                                      {"@t:{x\\|y}", "c"},
                                                                      {"@n:[1 (2]", "a"},
                                                                      {"@n:[-inf +inf]", "ab"},
                                                                      {"@n>1", "b"},
                                                                      {"ismissing(@n)", "c"},
                                                                      {"@g:[10 50 7 km]", "a"},
                                                                      {"@g:[10 50 8 km]", "ab"}})
    EXPECT_EQ(found(query), keys) << query;
}

TEST_F(Search, ParametersStayValues) {
  EXPECT_EQ(found("@t:{$p}", "x|y"), "c");
  for (const char* value : {"red|green", "*", "red} | @t:{green", "-birds", "dog|cats"})
    EXPECT_EQ(found("@t:{$p} | $p", value), "") << value;
}

TEST_F(Search, AParameterMayHaveSeveralWords) {
  EXPECT_EQ(found("@w:($p)", "the barking Dog"), "b");
  EXPECT_EQ(found("$p", "-cats"), "c");
  run("hset d w e\\-mail");
  EXPECT_EQ(found("$p", "e-mail"), "d");
}

TEST_F(Search, NoSyntaxIsTakenForSomethingElse) {
  for (const char* query : {"@t:{*}", "@t:{**}", "@t:{$p*}", "$p*", "@w:*", "@w:(*)", "@t:{w'r?d'}",
                            "-@t:{w\"r?d\"}", "@t:{%rad%}", "@t:{\"\"}", "@w:\"\""})
    EXPECT_THAT(found(query), ::testing::StartsWith("Syntax error")) << query;
  run("hset d t home\\bin w route-66");
  run("hset e t homebin w route");
  for (const char* query : {"route-66", "@w:route-66", "@t:{\"home\\bin\"}", "@t:{home\\\\bin}"})
    EXPECT_EQ(found(query), "d") << query;
  EXPECT_EQ(found("route -66"), "");
  EXPECT_EQ(found("route -(66)"), "e");
}

TEST_F(Search, InTheFirstDialectFieldsAndSignsReachFurther) {
  run("ft.alter i SCHEMA ADD x TEXT");
  run("hset a x cats");
  for (const auto& [query, keys] :
       std::map<std::string, std::string>{{"@w:barks|cats", "*[:2 $b $c ]"},
                                          {"@w:barks|@x:cats", "*[:1 $b ]"},
                                          {"(@w:barks)|(@x:cats)", "*[:2 $a $b ]"},
                                          {"-barks|über", "*[:1 $a ]"},
                                          {"-@t:{red} @n:[1 2]", "*[:2 $b $c ]"},
                                          {"(-@t:{red}) @n:[1 2]", "*[:1 $b ]"},
                                          {"run* barks|cats", "*[:2 $a $b ]"},
                                          {"@w:the cats", "*[:1 $c ]"},
                                          {"@w:dog cat*", "*[:0 ]"},
                                          {"@w:do* %cats%", "*[:0 ]"},
                                          {"@w:(dog) cat*", "*[:1 $a ]"},
                                          {"@w:dog @x:cat*", "*[:1 $a ]"},
                                          {"-barks -über", "*[:1 $a ]"}})
    EXPECT_EQ(run("ft.search i", {query, "NOCONTENT", "SORTBY", "n"}), keys) << query;
}

TEST_F(Search, ASortableFieldIsGroupedInLowerCaseUnlessItIsLoaded) {
  run("ft.create j PREFIX 1 s SCHEMA c TAG SORTABLE c AS raw TAG SORTABLE UNF");
  run("hset s1 c Oslo");
  run("hset s2 c OSLO");
  EXPECT_EQ(run("ft.aggregate j * GROUPBY 1 @c"), "*[:1 *[$c $oslo ] ]");
  EXPECT_EQ(run("ft.aggregate j * LOAD 1 @c GROUPBY 1 @c"), "*[:2 *[$c $OSLO ] *[$c $Oslo ] ]");
  EXPECT_EQ(run("ft.aggregate j * GROUPBY 1 @raw"), "*[:2 *[$raw $OSLO ] *[$raw $Oslo ] ]");
}

TEST_F(Search, ExpressionsHaveTheRulesOfRedis) {
  for (const auto& [expression, value] : std::map<std::string, std::string>{{"@n/0", "nan"},
                                                                            {"@n/0 >= 1", "1"},
                                                                            {"0 == ''", "1"},
                                                                            {"@n + ''", "2"},
                                                                            {"!@n == 1", "1"},
                                                                            {"@n != null", "1"},
                                                                            {"@n == null", "0"}}) {
    EXPECT_EQ(ask("ft.aggregate i barks APPLY", {expression, "AS", "x"})
                  .elements.at(1)
                  .elements.back()
                  .text,
              value)
        << expression;
  }
  EXPECT_EQ(run("ft.aggregate i cats GROUPBY 0 REDUCE MIN 1 @n AS x REDUCE AVG 1 @n AS y"),
            "*[:1 *[$x $inf $y $nan ] ]");
  EXPECT_EQ(run("ft.aggregate i cats GROUPBY 0 REDUCE SUM 1 @n AS x"), "*[:1 *[$x $nan ] ]");
}

TEST_F(Search, VectorFiltersHaveTheRulesOfRedis) {
  std::string name = "a";
  for (const std::string value : {"7", "null", "\"text\"", "\"7\"", "[1,null]", "{}", "[]"}) {
    run("vadd s VALUES 1 1", {name, "SETATTR", "{\"x-1\":2,\"x\":" + value + "}"});
    ++name[0];
  }
  for (const auto& [filter, names] : std::map<std::string, std::string>{{".x != null", "acdeg"},
                                                                        {".x == null", "b"},
                                                                        {".x != 7", "bceg"},
                                                                        {".x < 1", "bceg"},
                                                                        {".x", "acdeg"},
                                                                        {"!.x", "b"},
                                                                        {".x > 'a'", "ad"},
                                                                        {"null in .x", "e"},
                                                                        {".x in ['7.0']", "a"},
                                                                        {"'ex' in .x", "c"},
                                                                        {".x-1 == 2", "abcdefg"}}) {
    std::string passed;
    for (const ReplyValue& one : ask("vsim s ELE a FILTER", {filter}).elements) passed += one.text;
    EXPECT_EQ(passed, names) << filter;
  }
}

TEST_F(Search, VectorSetsKeepTheirOrderAndCountAttributes) {
  Random random(7);
  const auto some_name = [&] {
    std::string name = random.chance(0.5) ? "a long common prefix:" : "";
    for (uint64_t left = random.below(6); left > 0; --left) name += "\0az\xff"[random.below(4)];
    return name;
  };
  std::map<std::string, bool> has_attributes;
  const auto compare = [&](const std::string& key) {
    const std::string from = some_name(), to = some_name();
    std::vector<std::string> expected, names;
    for (auto at = has_attributes.upper_bound(from);
         at != has_attributes.end() && at->first <= to && expected.size() < 20; ++at)
      expected.push_back(at->first);
    for (const ReplyValue& one : ask("vrange " + key, {"(" + from, "[" + to, "20"}).elements)
      names.push_back(one.text);
    EXPECT_EQ(names, expected);
    const auto count = std::ranges::count_if(has_attributes, [](auto one) { return one.second; });
    EXPECT_EQ(ask("vinfo " + key).elements.at(13).shown(), ":" + std::to_string(count));
  };
  for (int step = 0; step < 800; ++step) {
    const std::string name = some_name();
    if (step % 4 == 3) {
      run("vrem s", {name});
      has_attributes.erase(name);
      compare("s");
    } else {
      has_attributes[name] = random.chance(0.5);
      run("vadd s VALUES 1 1", {name, "SETATTR", has_attributes[name] ? "{}" : ""});
    }
  }
  run("restore restored 0", {ask("dump s").text});
  run("copy s copied");
  for (const auto& [name, has] : has_attributes) run("vrem s", {name});
  for (int i = 0; i < 20; ++i) compare(i % 2 == 0 ? "restored" : "copied");
  EXPECT_EQ(ask("vrange copied - +").elements.size(), has_attributes.size());
  EXPECT_TRUE(ask("vrange s - +").elements.empty());
}

TEST_F(Search, ErrorsSayWhatIsWrongAndWhere) {
  using ::testing::HasSubstr;
  EXPECT_THAT(found("dog (cat"), HasSubstr("offset 8 near the end: expected ')'"));
  EXPECT_THAT(found("@z:{a}"), HasSubstr("no field 'z'"));
  EXPECT_THAT(found(std::string(100'000, '(')), HasSubstr("nested more than 128"));
  EXPECT_THAT(found(std::string(2u << 20, 'a')), HasSubstr("too large"));
  EXPECT_THAT(run("ft.search i * SLOP 1"), HasSubstr("'SLOP' is not supported"));
  EXPECT_THAT(run("ft.search i * LIMIT 0 1000001"), HasSubstr("to 1000000"));
  run("hset b n many");
  EXPECT_EQ(found("*"), "ac");
  EXPECT_THAT(
      run("ft.info i"),
      HasSubstr(":1 +last indexing error $the field 'n' is no number +last indexing error key $b"));
}

TEST_F(Search, AFieldThatCannotBeSearchedIsRefusedInEveryDialect) {
  using ::testing::HasSubstr;
  for (const char* query : {"@z:{red}", "-@z:[1 2]", "@w|z:dog"})
    EXPECT_THAT(run("ft.search i", {query}), HasSubstr("no field 'z'")) << query;
  EXPECT_THAT(run("ft.search i @t:red"), HasSubstr("is a TAG field"));
  run("ft.create j SCHEMA t TAG NOINDEX w TEXT NOINDEX n NUMERIC NOINDEX");
  for (const char* line : {"ft.search j @t:{red}", "ft.search j -@w:dog DIALECT 2",
                           "ft.search j @n>0", "ft.search j * FILTER n 0 9", "ft.tagvals j t"})
    EXPECT_THAT(run(line), HasSubstr("has NOINDEX")) << line;
  EXPECT_EQ(run("ft.search j * SORTBY n DESC NOCONTENT"), "*[:3 $b $a $c ]");
  EXPECT_EQ(run("ft.aggregate j * FILTER @t=='green'"), "*[:1 *[$t $green ] ]");
}

TEST_F(Search, APathThatCannotBeReturnedIsAnError) {
  using ::testing::HasSubstr;
  run("ft.create j ON JSON SCHEMA $.n AS n NUMERIC");
  for (const char* key : {"y", "x"})
    run("json.set", {key, "$", R"({"n":1,"s":")" + std::string(1'000'000, 's') + "\"}"});
  const std::string costly = "$[?search(@,'t{100}')]";
  for (const std::string& line : {"ft.search j * RETURN 1 " + costly,
                                  "ft.aggregate j * LOAD 3 " + costly + " AS s GROUPBY 1 @s"})
    EXPECT_THAT(run(line), HasSubstr("of the key 'x': the path needs more than")) << line;
  EXPECT_THAT(run("ft.search j * RETURN 1 $.s["), HasSubstr("is no path"));
}

TEST_F(Search, ItFollowsEveryKindOfChange) {
  for (const auto& [change, keys] :
       std::vector<std::pair<std::string, std::string>>{{"hincrby a n 5", "ba"},
                                                        {"rename a d", "bd"},
                                                        {"copy b e", "bed"},
                                                        {"set b text", "ed"},
                                                        {"move e 1", "d"},
                                                        {"swapdb 0 1", "e"},
                                                        {"swapdb 0 1", "d"},
                                                        {"hdel d n", ""}}) {
    run(change);
    EXPECT_EQ(found("@n:[0 9]"), keys) << change;
    log_.reload();
  }
}

TEST_F(Search, AnExpiredFieldDoesNotHideItsKey) {
  run("pexpire a 10");
  run("hpexpire b 10 FIELDS 1 n");
  log_.now_ms += 20;
  EXPECT_EQ(found("@n:[0 9]"), "");
  EXPECT_EQ(found("dog"), "b");
}

TEST_F(Search, ExpiredKeysAreNotFoundWhileTheyWaitToBeRemoved) {
  run("eval",
      {"for i = 1, 9000 do redis.call('hset', i, 'n', 1) redis.call('pexpire', i, 10) end", "0"});
  log_.now_ms += 20;
  EXPECT_EQ(found("@n:[0 9]"), "ab");
  EXPECT_GT(log_.state.data().keyspace.records(0), 3u);
}

TEST_F(Search, TheNearestAreExactWhileVectorsChange) {
  run("ft.alter i SCHEMA ADD v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2");
  const auto blob = [](double number) {
    return search::encode_vector({number}, search::NumberType::float32);
  };
  std::map<std::string, double> all;
  for (int i = 0; i < 1'000; ++i) {
    const std::string key = "v" + std::to_string(random_.below(200));
    const auto to = static_cast<double>(random_.below(999));
    run("hset", {key, "v", blob(all[key] = static_cast<double>(random_.below(999)))});
    if (i % 5 == 4) run("del", {key}), all.erase(key);
    const auto nearest = std::ranges::min_element(
        all, {}, [&](const auto& one) { return std::abs(one.second - to); });
    ASSERT_EQ(found("*=>[KNN 1 @v $p]", blob(to)), nearest->first) << i;
  }
}

TEST_F(Search, AGroupThatPutsOffItsAnswerGivesThatOfTheMomentOfTheQuestion) {
  Activity activity;
  log_.state.report_to(&activity);
  const std::string_view query[] = {"i", "dog", "WITHSCORES"};
  const Reply expected = log_.state.read(*find_command("ft.search"), 0, query);
  search::Gathering gathering(log_.state.data(), *find_command("ft.search"), 0, query);
  const std::string moment = std::to_string(log_.state.applied().value);
  const auto ask_group = [&](uint16_t number, size_t count) {
    const Payload question = gathering.question(7);
    const std::string_view args[] = {question.view(), moment};
    return std::vector{log_.state.read(*command_by_number(number), 0, {args, count})};
  };
  EXPECT_EQ(ask_group(search::search_part_number, 1)[0].view(), ":" + moment + "\r\n");
  run("del a");
  EXPECT_FALSE(gathering.take(ask_group(search::search_copy_number, 2)));  // only the statistics
  ASSERT_TRUE(gathering.take(ask_group(search::search_copy_number, 2)));
  std::optional<Reply> reply;
  while (!reply) reply = gathering.join(1);
  EXPECT_EQ(reply->view(), expected.view());
  log_.state.report_to(nullptr);
}

TEST_F(Search, OldKeysAreFoundWhileTheyAreStillBeingIndexed) {
  fill(400);
  const uint64_t before = log_.state.data().keyspace.memory_bytes();
  run("ft.create j SCHEMA m NUMERIC");
  ASSERT_TRUE(log_.state.data().keyspace.has_backlog());
  while (log_.state.data().keyspace.has_backlog()) {
    ASSERT_EQ(run("ft.search j @m>=100 LIMIT 0 0 DIALECT 2"), "*[:300 ]");
    log_.reload();
    for (int i = 0; i < 50; ++i) log_.stamp(log_.now_ms);
  }
  run("ft.dropindex j");
  EXPECT_EQ(log_.state.data().keyspace.memory_bytes(), before);
}

TEST_F(Search, OnlyAWideQueryIsALongRead) {
  run("ft.alter i SCHEMA ADD m NUMERIC");
  fill(1'000);
  const CommandDefinition& search =
      *command_table().find(std::vector<std::string_view>{"ft.search"});
  std::string_view args[] = {"i", "@m:[5 9]", "LIMIT", "0", "2000"};
  EXPECT_FALSE(is_long_read(log_.state, search, 0, args));
  args[1] = "*";
  ASSERT_TRUE(is_long_read(log_.state, search, 0, args));
  const Reply at_once = log_.state.read(search, 0, args, 0);
  LongRead read(log_.state, search, 0, args, 0);
  std::optional<Reply> reply = read.advance(100);
  ASSERT_FALSE(reply);
  run("flushall");
  while (!reply) reply = read.advance(100);
  EXPECT_TRUE(*reply == at_once);
}

TEST_F(Search, Aggregation) {
  EXPECT_EQ(run("ft.aggregate i * APPLY @n*2+1 AS x FILTER @x>0 GROUPBY 0 REDUCE AVG 1 @x AS mean "
                "REDUCE TOLIST 1 @t AS tags"),
            "*[:1 *[$mean $4 $tags *[$green $red,Blue ] ] ]");
  EXPECT_EQ(run("ft.aggregate i dog LOAD 1 @__key SORTBY 2 @n DESC MAX 1"),
            "*[:2 *[$__key $b $n $2 ] ]");
}

TEST_F(Search, AnAliasMovesAtOnce) {
  run("ft.create j PREFIX 1 a SCHEMA t TAG");
  EXPECT_EQ(run("ft.aliasadd j i"), "-Alias already exists");
  run("ft.aliasadd now i");
  run("ft.aliasupdate now j");
  log_.reload();
  EXPECT_EQ(run("ft.search now * NOCONTENT"), "*[:1 $a ]");
  run("ft.dropindex j DD");
  EXPECT_EQ(found("*"), "bc");
  EXPECT_EQ(run("ft.search now *"), "-ERR no such index 'now'");
}

TEST_F(Search, ABloomFilterKeepsItsErrorRateWhileItGrows) {
  LogDriver::Words added, others;
  for (int i = 0; i < 10'000; ++i)
    added.push_back(std::to_string(i)), others.push_back("-" + std::to_string(i));
  run("bf.madd first", added);
  run("restore filter 0", {ask("dump first").text});
  log_.reload();
  const auto hits = [&](const LogDriver::Words& items) {
    return std::ranges::count(ask("bf.mexists filter", items).elements, "t", &ReplyValue::text);
  };
  EXPECT_EQ(hits(added), 10'000);
  EXPECT_LT(hits(others), 120);
}

}  // namespace

}  // namespace coterie::state
