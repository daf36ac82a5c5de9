// A check that cannot fail is worth nothing: here each fails on a small made-up project, and passes
// on its neighbour.
#include "tests/tidy/rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/tidy/course_map.h"
#include "tests/tidy/layers.h"
#include "tests/tidy/picture.h"

namespace coterie::tidy {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

using Tree = std::vector<SourceFile>;

std::vector<std::string> texts(const std::vector<Finding>& findings) {
  std::vector<std::string> result;
  for (const Finding& finding : findings) result.push_back(finding.text());
  return result;
}

// How many findings a check has in a project of one file.
size_t found_by(std::vector<Finding> (*check)(const Tree&), std::string path,
                std::string_view text) {
  return check({make_file(std::move(path), text)}).size();
}

Layers small_project() {
  return parse_layers(
             "# who may enter which\nbase <-\nworld <- base  # the contract\nworld/sim <- base "
             "world\n"
             "node <- base world\ncli <- *\n*_test <- world/sim\n")
      .value();
}

TEST(Blanking, CommentsAndLiteralsAreNotCode) {
  const SourceFile file = make_file("coterie/a.cc",
                                    "int a = 1'000;  // rand()\n"
                                    "const char* b = \"rand() \\\" rand()\";\n"
                                    "/* rand()\n rand() */ int c = rand();\n"
                                    "auto d = R\"(rand(\n)\"; char e = '\"'; int f = rand();\n"
                                    "#include \"coterie/base/ids.h\"\n");
  EXPECT_THAT(file.code[0], Not(HasSubstr("rand")));
  EXPECT_EQ(file.code[0].substr(0, 14), "int a = 1'000;");
  EXPECT_THAT(file.code[1], Not(HasSubstr("rand")));
  EXPECT_THAT(file.code[2], Not(HasSubstr("rand")));
  EXPECT_EQ(file.code[3].substr(11), "int c = rand();");
  EXPECT_THAT(file.code[4], Not(HasSubstr("rand")));
  EXPECT_THAT(file.code[5], HasSubstr("int f = rand();"));
  EXPECT_EQ(quoted_include(file.code[6]), "coterie/base/ids.h");
}

TEST(Words, AreWhole) {
  EXPECT_EQ(find_word("operand rand", "rand"), 8u);
  EXPECT_EQ(find_word("strand", "rand"), std::string_view::npos);
  EXPECT_EQ(find_word("rand_r", "rand"), std::string_view::npos);
}

TEST(Vocabulary, OldWordsAreFoundInCodeCommentsAndPages) {
  const Tree tree{make_file("coterie/a.h", "class Conviction;  // of the world\n"),
                  make_file("docs/a.md", "A newcomer waits. Convictional is a word.\n"),
                  make_file("tests/released/a.cc", "conviction\n")};
  const std::vector<Finding> findings = check_vocabulary(tree);
  ASSERT_EQ(findings.size(), 2u);
  EXPECT_THAT(findings[0].text(), HasSubstr("coterie/a.h:1: 'conviction' is called 'violation'"));
  EXPECT_THAT(findings[1].text(), HasSubstr("docs/a.md:1"));
}

TEST(FeatureLevels, AreNotComparedWithNumbers) {
  for (const char* code :
       {"x.feature_level() >= 5", "state->feature_level < 10", "feature_level_ == 4",
        "5 <= x.state().feature_level", "x.feature_level() >\n    4", "level_of_next_write() > 1",
        "level < first_level_of(Feature::exact_search)",
        "constexpr uint16_t feature_level_of_json = 8;"}) {
    EXPECT_EQ(found_by(check_feature_levels, "coterie/a.cc", code), 1u) << code;
    EXPECT_EQ(found_by(check_feature_levels, "coterie/a_test.cc", code), 0u) << code;
  }
  for (const char* code :
       {"x.has(Feature::exact_search)", ".feature_level = 5,", "// feature_level >= 5",
        "hello.feature_level < state.feature_level()", "feature_level != 0", "log_level > 3",
        ".feature_level = first_level_of(Feature::exact_search),"})
    EXPECT_EQ(found_by(check_feature_levels, "coterie/a.cc", code), 0u) << code;
}

TEST(FeatureLevels, OldOnesStayInTheModulesThatReplay) {
  const char* code = "if (state.predates(Old::feeds)) return;";
  EXPECT_EQ(found_by(check_feature_levels, "coterie/server/connection/a.cc", code), 1u);
  EXPECT_EQ(found_by(check_feature_levels, "coterie/server/state/a.cc", code), 0u);
}

TEST(Hooks, StayInConsensusDurabilityAndCommits) {
  const char* code = "if (COTERIE_MUTANT(name)) return;";
  EXPECT_EQ(found_by(check_hooks, "coterie/server/state/a.cc", code), 1u);
  EXPECT_EQ(found_by(check_hooks, "coterie/server/raft/a.cc", code), 0u);
}

TEST(CommandNames, AreNotComparedWithLiterals) {
  for (const char* code :
       {"command->name == \"flushall\"", "x.command().name.starts_with(\"acl|\")",
        "definition.number != 805", "request.command() == 12", "call.command.group != \"pubsub\"",
        "command->group.empty()", "command == \"xlen\"", "command.starts_with(\"xread\")",
        "std::ranges::count(kinds, command.group)"}) {
    EXPECT_EQ(found_by(check_command_names, "coterie/server/a.cc", code), 1u) << code;
    EXPECT_EQ(found_by(check_command_names, "coterie/server/a_test.cc", code), 0u) << code;
  }
  for (const char* code :
       {"command.number == number::exec", "command.number != 0", "part.group == home",
        "argument.name == \"key\"", "// command.name == \"get\""})
    EXPECT_EQ(found_by(check_command_names, "coterie/server/a.cc", code), 0u) << code;
}

TEST(Layers, TheInnermostModuleCounts) {
  const Layers project = small_project();
  EXPECT_EQ(project.module_of("coterie/world/world.h"), "world");
  EXPECT_EQ(project.module_of("coterie/world/sim/disk.cc"), "world/sim");
  EXPECT_EQ(project.module_of("cli/main.cc"), "cli");
  EXPECT_EQ(project.module_of("coterie/worldly/x.h"), "");
}

TEST(Layers, AForbiddenIncludeIsNamedWithItsDependency) {
  const Tree tree{
      make_file("coterie/base/a.h",
                "// A.\n#include \"coterie/base/b.h\"\n#include \"coterie/world/world.h\"\n")};
  EXPECT_THAT(
      texts(check_includes(small_project(), tree)),
      ElementsAre("coterie/base/a.h:3: includes coterie/world/world.h: no dependency base <- "
                  "world in coterie/LAYERS"));
}

TEST(Layers, NothingIsInherited) {
  const Tree tree{make_file("coterie/node/a.cc", "#include \"coterie/world/sim/sim.h\"\n"),
                  make_file("cli/a.cc", "#include \"coterie/world/sim/sim.h\"\n")};
  EXPECT_THAT(texts(check_includes(small_project(), tree)),
              ElementsAre(HasSubstr("no dependency node <- world/sim")));
}

TEST(Layers, TestsBesideTheCodeMayEnterMore) {
  const Tree tree{
      make_file("coterie/node/a_test.cc",
                "#include \"coterie/world/sim/sim.h\"\n#include \"coterie/node/h.h\"\n"),
      make_file("coterie/node/h.h", "#include \"coterie/world/sim/sim.h\"\n")};
  EXPECT_THAT(check_includes(small_project(), tree), IsEmpty());
}

TEST(Layers, EverySourceLiesInAModule) {
  const Tree tree{make_file("coterie/attic/a.cc", "")};
  EXPECT_THAT(texts(check_includes(small_project(), tree)),
              ElementsAre(HasSubstr("lies in no module")));
}

TEST(Layers, RefusesWhatMakesNoSense) {
  EXPECT_THAT(parse_layers("a <- b\nb <- a\n").error().message, HasSubstr("circle"));
  EXPECT_THAT(parse_layers("a <- b\n").error().message, HasSubstr("not listed"));
  EXPECT_THAT(parse_layers("a <-\na <-\n").error().message, HasSubstr("twice"));
  EXPECT_THAT(parse_layers("tools/a <-\nserver/b <- tools/a\n").error().message,
              HasSubstr("later part"));
  EXPECT_THAT(parse_layers("a b\n").error().message, HasSubstr("expected"));
}

TEST(Layers, AFolderStandsForItsModulesExceptTestSupport) {
  const Layers project = parse_layers("a/x <-\na/testing <-\na <-\nab <-\nb <- a/*\n").value();
  EXPECT_THAT(project.uses.at("b"), ElementsAre("a", "a/x"));
}

TEST(Unity, TwoSourcesOfAFolderMayNotShareTheNameOfALocalFunction) {
  const auto with = [](const std::string& path, const std::string& parameter) {
    return make_file(path, "namespace {\nint size_of(" + parameter + " a) {}\n}  // namespace\n");
  };
  const SourceFile first = with("coterie/server/log/a.cc", "int");
  EXPECT_THAT(texts(check_local_functions({first, with("coterie/server/log/b.cc", "long")})),
              ElementsAre(HasSubstr("b.cc:2: coterie/server/log/a.cc has a function 'size_of'")));
  EXPECT_EQ(check_local_functions({first, with("coterie/server/log/c/b.cc", "long")}).size(), 1u);
  EXPECT_THAT(check_local_functions({first, with("coterie/server/net/b.cc", "long")}), IsEmpty());
}

TEST(Layers, LevelsAndTheDependenciesWorthDrawing) {
  const Layers project = small_project();
  EXPECT_EQ(project.levels().at("base"), 0);
  EXPECT_EQ(project.levels().at("world/sim"), 2);
  EXPECT_THAT(project.dependencies_to_draw().at("node"), ElementsAre("world"));
}

TEST(Picture, FollowsTheLayers) {
  const std::string svg = draw_svg(small_project());
  EXPECT_THAT(svg, HasSubstr(">world/sim</text>"));
  EXPECT_NE(svg, draw_svg(parse_layers("base <-\nworld <- base\n").value()));
}

std::string function_of(size_t lines) {
  std::string text = "int f(int a) {\n";
  for (size_t i = 2; i < lines; ++i) text += "  if (a) { a = 1; }\n";
  return text + "}\n";
}

TEST(Lengths, AFunctionOverTheLimitIsFoundWhereverItStands) {
  const std::string longest = function_of(function_lines_max),
                    longer = function_of(function_lines_max + 1);
  EXPECT_EQ(found_by(check_lengths, "a.cc", longest + longest), 0u);
  EXPECT_THAT(texts(check_lengths({make_file("a.cc", "\n" + longer)})),
              ElementsAre(HasSubstr("a.cc:2: a function of 71")));
  const std::string nested = "namespace {\nint x = 1;\n" + longer + longest + longer + "}\n";
  EXPECT_EQ(found_by(check_lengths, "a.cc", nested), 2u);
  for (const std::string head : {"class A : public B {\n", "template <class T>\nstruct A {\n"})
    EXPECT_EQ(found_by(check_lengths, "a.h", head + "  int y;\n" + longer + "};\n"), 1u) << head;
}

TEST(Lengths, TablesAndClassesMayBeLong) {
  std::string rows;
  for (int i = 0; i < 200; ++i) rows += "  {1, 2},\n";
  EXPECT_EQ(found_by(check_lengths, "a.cc",
                     "const Row rows[] = {\n" + rows + "};\nint f() { return 1; }\n"),
            0u);
  std::string members;
  for (int i = 0; i < 200; ++i) members += "  int f() const;\n";
  EXPECT_EQ(found_by(check_lengths, "a.h", "class A {\n" + members + "};\n"), 0u);
}

TEST(Lengths, AFileHasALimit) {
  std::string lines;
  for (size_t i = 0; i < file_lines_max; ++i) lines += "int a;\n";
  EXPECT_EQ(found_by(check_lengths, "a.cc", lines), 0u);
  EXPECT_THAT(texts(check_lengths({make_file("a.cc", lines + "int b;\n")})),
              ElementsAre(HasSubstr("601 lines")));
}

TEST(Names, AreForbiddenByModuleWithTheirReplacement) {
  const std::string text = "int a = std::random_device{}();\n";
  EXPECT_THAT(
      texts(check_names({make_file("coterie/server/raft/a.cc", text)})),
      ElementsAre(HasSubstr("a.cc:1: std::random_device is forbidden here: use coterie::Random")));
  EXPECT_EQ(found_by(check_names, "coterie/server/net/a.cc", text), 0u);
}

TEST(Names, EachOfThemIsFound) {
  const std::vector<std::string> forbidden_in_machines{"std::mt19937 r;",
                                                       "std::uniform_int_distribution<int> d;",
                                                       "rand();",
                                                       "auto t = std::chrono::system_clock::now();",
                                                       "steady_clock::now();",
                                                       "std::time(nullptr);",
                                                       "time(nullptr);",
                                                       "std::thread t;",
                                                       "std::mutex m;",
                                                       "getenv(\"A\");",
                                                       "fopen(a, b);",
                                                       "std::unordered_map<int, int> m;",
                                                       "std::unordered_set<int> s;",
                                                       "std::log(2.0);",
                                                       "std::exp(2.0);",
                                                       "std::pow(2.0, 2.0);",
                                                       "#include <boost/asio.hpp>",
                                                       "#include <boost/beast/core.hpp>",
                                                       "#include <openssl/evp.h>",
                                                       "co_await x;",
                                                       "co_yield x;",
                                                       "#include <coroutine>",
                                                       "#include <filesystem>",
                                                       "std::ifstream in;"};
  for (const std::string& line : forbidden_in_machines) {
    EXPECT_EQ(found_by(check_names, "coterie/server/state/a.cc", line + "\n"), 1u) << line;
    EXPECT_EQ(found_by(check_names, "coterie/server/state/a.cc", "// " + line + "\n"), 0u) << line;
  }
}

TEST(Names, MembersAndLongerNamesAreNotThem) {
  EXPECT_EQ(found_by(check_names, "coterie/server/state/a.cc",
                     "log.time(1); strand(x); wall->time(2); state.log_time(1);\n"),
            0u);
}

TEST(Names, TheInnerModuleDecides) {
  const std::string asio = "boost::asio::io_context loop;\n";
  EXPECT_EQ(found_by(check_names, "coterie/server/serve/listener.cc", asio), 0u);
  EXPECT_EQ(found_by(check_names, "coterie/server/resp/a.cc", asio), 1u);
  EXPECT_EQ(
      found_by(check_names, "coterie/server/serve/listener.cc", "boost::beast::http::request r;\n"),
      1u);
  EXPECT_EQ(found_by(check_names, "coterie/server/http/a.cc", "boost::beast::http::request r;\n"),
            0u);
}

TEST(Headers, OpenWithTheirIdeaAndAGuard) {
  EXPECT_EQ(found_by(check_headers, "a.h", "// An idea.\n#pragma once\n"), 0u);
  EXPECT_EQ(found_by(check_headers, "a.h", "#pragma once\n"), 1u);
  EXPECT_EQ(found_by(check_headers, "a.h", "// An idea.\n"), 1u);
}

TEST(Hygiene, UnfinishedWorkAndMachinesPathsAreFoundInAnyText) {
  EXPECT_EQ(found_by(check_hygiene, "docs/a.md", std::string("later TO") + "DO\n"), 1u);
  EXPECT_EQ(found_by(check_hygiene, "a.cc", std::string("// FIX") + "ME: soon\n"), 1u);
  EXPECT_EQ(found_by(check_hygiene, "dev", std::string("cd /ho") + "me/me/project\n"), 1u);
  EXPECT_EQ(found_by(check_hygiene, "a.cc", "mkdtemp(\"coterie-XXXXXX\");  // the method\n"), 0u);
}

TEST(Hygiene, TheHeaderThatNewerCompilersRefuseIsFound) {
  EXPECT_EQ(found_by(check_hygiene, "a.cc", "#include <fmt/chrono.h>\n"), 1u);
  EXPECT_EQ(found_by(check_hygiene, "a.cc", "#include <fmt/format.h>\n"), 0u);
}

TEST(Hygiene, TestsNeitherSleepNorChoosePorts) {
  const std::string sleeping = std::string("std::this_thread::sleep_") + "for(1s);\n";
  EXPECT_EQ(found_by(check_hygiene, "coterie/node/a_test.cc", sleeping), 1u);
  EXPECT_EQ(found_by(check_hygiene, "cli/supervisor.cc", sleeping), 0u);
  const std::string python_sleep = std::string("    time.") + "sleep(1)\n";
  EXPECT_EQ(found_by(check_hygiene, "tests/e2e/a.py", python_sleep), 1u);
  EXPECT_EQ(found_by(check_hygiene, "tests/e2e/wait.py", python_sleep), 0u);
  EXPECT_EQ(found_by(check_hygiene, "tests/e2e/a.py", "redis.Redis(port=6379)\n"), 1u);
  EXPECT_EQ(found_by(check_hygiene, "tests/e2e/a.py", "redis.Redis(port=0)\n"), 0u);
}

TEST(Built, ASourceThatNoTargetCompilesIsFound) {
  const std::string commands = "\"file\": \"/somewhere/coterie/base/a_test.cc\"\n";
  EXPECT_THAT(texts(check_built(
                  {make_file("coterie/base/a_test.cc", ""), make_file("coterie/base/b_test.cc", ""),
                   make_file("coterie/base/c_fuzz.cc", "")},
                  commands)),
              ElementsAre(HasSubstr("coterie/base/b_test.cc: no target builds it")));
}

TEST(Promises, WithoutATestOrWithOneThatIsNotThereAreFound) {
  const std::string page =
      "| The rule | Noticed by |\n"
      "| kept | `Suite.Kept`, `Suite.OnTwoLines`, `told.txt`, `test_a.py` `test_it` |\n"
      "| hoped `for` | nothing |\n"
      "| kept once | `Suite.Renamed` |\n";
  EXPECT_THAT(texts(check_promises(
                  {make_file(std::string(promises_page), page),
                   make_file("coterie/base/a_test.cc",
                             "TEST(Suite, Kept) {}\nTEST_F(Suite,\n       OnTwoLines) {}\n"),
                   make_file("tests/golden/raft/told.txt", ""),
                   make_file("tests/e2e/test_a.py", "    def test_it(self):\n")})),
              ElementsAre(HasSubstr(":3: a promise without a test"),
                          HasSubstr(":4: there is no test Suite.Renamed")));
}

TEST(Links, ThatLeadNowhereAreFound) {
  const Tree tree{
      make_file("docs/a.md",
                "# Up & down\n[x](b/c.md#two-words) ![x](d.svg) [x](#up--down)\n"
                "[x](https://example.org) [x](b/) [x](../cli)\n"
                "```\n[x](not-a-link)\n```\n"
                "[x](c.md) [x](b/c.md#three) [x](#up)\n"),
      make_file("docs/b/c.md", "## Two words\n[x](../a.md)\n"),
      make_file("cli/a.cc", "// docs/a.md, docs/b/c.md.\nsay(\"see docs/gone.md\");\n")};
  const std::set<std::string> files{"docs/a.md", "docs/b/c.md", "docs/d.svg", "docs/b", "cli"};
  EXPECT_THAT(
      texts(check_links(tree, [&](const std::string& path) { return files.contains(path); })),
      ElementsAre(HasSubstr(":7: there is no docs/c.md"),
                  HasSubstr(":7: docs/b/c.md has no heading #three"),
                  HasSubstr(":7: docs/a.md has no heading #up"),
                  HasSubstr("cli/a.cc:2: there is no docs/gone.md")));
}

// A course of three rows, with a lab for the first.
Tree small_course(const std::string& first, const std::string& second, const std::string& third) {
  return {make_file(std::string(course_data),
                    "row\ttext\tsubject\n# Clocks\n" + first + "\n" + second + "\n" + third + "\n"),
          make_file("docs/reference/commands.md", "- Write: `DEL`, `SET key value`\n"),
          make_file("cli/dispatch.cc", "    {\"sim\", sim, \"simulates\"},\n"),
          make_file("coterie/course/labs/09-clocks/clocks.cc",
                    "  lab.rows = {\"R1\",\n              \"R9\"};\n")};
}

TEST(CourseMap, LeadsToWhatIsThere) {
  const Tree course =
      small_course("R1\tS0 1\tskew\tlesson\tlab:clocks coterie/course/labs/09-clocks",
                   "R2\tS1\torder\tusable\tcommand:SET cli:sim\tserver: proof",
                   "R3\tS1\tleap\tmissing\t\tdatabase: all");
  EXPECT_THAT(texts(check_course_map(course, 3)),
              ElementsAre(HasSubstr(
                  "coterie/course/labs/09-clocks names R9, where there is no lab:clocks")));
}

TEST(CourseMap, AGapIsTheServersOrADatabases) {
  const Tree course =
      small_course("R1\tSmith\tskew\tmodel only\tlab:clocks\ta picture",
                   "R2\tSmith\torder\tmissing", "R3\tSmith\tleap\tmissing\t\tserver: all");
  EXPECT_THAT(
      texts(check_course_map(course, 3)),
      ElementsAre(HasSubstr("R1 has a gap"), HasSubstr("R2 has a gap"), HasSubstr("names R9")));
}

TEST(CourseMap, AStatusMustFitItsRow) {
  const std::pair<const char*, const char*> wrong[] = {
      {"done\tcommand:SET", "R2 has no status"},
      {"lesson", "R2 is covered nowhere"},
      {"usable\tcoterie/course/labs/09-clocks", "R2 is called usable"},
      {"lesson\tcommand:SET\tserver: proof", "R2 lacks a feature"},
      {"model only\tcli:sim", "R2 has a gap"}};
  for (const auto& [columns, told] : wrong) {
    const Tree course =
        small_course("R1\tS0\tskew\tlesson\tlab:clocks", std::string("R2\tS1\torder\t") + columns,
                     "R3\tS1\tleap\tmissing\t\tclient: all");
    EXPECT_THAT(texts(check_course_map(course, 3)),
                ElementsAre(HasSubstr(told), HasSubstr("names R9")));
  }
}

TEST(CourseMap, ItsPageCountsEachStatus) {
  const std::string page = draw_course_map(small_course(
      "R1\tS0\tskew\tmodel only\tlab:clocks\tserver: all",
      "R2\tS1\torder\tusable\tcommand:SET\tserver: proof", "R3\tS1\tleap\tusable\tcli:sim"));
  for (const char* line :
       {"| usable | 2 | 1 |", "| lesson | 0 | 0 |", "| model only | 1 | 1 |",
        "| R1 | skew | model only | [clocks](09-clocks/README.md) | server: all |"})
    EXPECT_THAT(page, HasSubstr(line));
}

TEST(CourseMap, WhatLeadsNowhereIsFound) {
  const Tree course =
      small_course("R1\tS0\tskew\tusable\tlab:locks cli:simulate command:SE docs/ref",
                   "R3\tS1\torder\tlesson\tlab:clocks", "R3\t\tleap\tmissing\t\ta second");
  EXPECT_THAT(
      texts(check_course_map(course, 4)),
      ElementsAre(HasSubstr(":3: there is no lab:locks"), HasSubstr(":3: there is no cli:simulate"),
                  HasSubstr(":3: there is no command:SE"), HasSubstr(":3: there is no docs/ref"),
                  HasSubstr(":4: R3 where R2 belongs"),
                  HasSubstr(":4: coterie/course/labs/09-clocks does not name R3"),
                  HasSubstr(":5: a row without its text"), HasSubstr(":5: R3 has a gap"),
                  HasSubstr("3 rows of 4"),
                  HasSubstr("coterie/course/labs/09-clocks names R1, where"),
                  HasSubstr("coterie/course/labs/09-clocks names R9, where")));
}

TEST(TestCode, IsWhatOnlyTestsReach) {
  const Tree tree{make_file("coterie/a/fake.h",
                            "#include \"coterie/a/deep_fake.h\"\n#include \"coterie/a/real.h\"\n"),
                  make_file("coterie/a/deep_fake.h", ""),
                  make_file("coterie/a/real.h", ""),
                  make_file("coterie/a/unused.h", ""),
                  make_file("coterie/a/a_test.cc", "#include \"coterie/a/fake.h\"\n"),
                  make_file("coterie/a/a.cc", "#include \"coterie/a/real.h\"\n")};
  EXPECT_THAT(test_code(tree),
              testing::UnorderedElementsAre("coterie/a/fake.h", "coterie/a/deep_fake.h",
                                            "coterie/a/a_test.cc"));
}

}  // namespace
}  // namespace coterie::tidy
