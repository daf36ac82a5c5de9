#include "coterie/data/pipe/program.h"

#include <gmock/gmock.h>

namespace coterie::pipe {
namespace {

// The output, or else the error's message.
std::string outcome_of_program(const ProgramOptions& options, const std::string& input) {
  std::string output;
  const Result<void> ran = run_program(options, input, [&](std::string_view line) {
    output.append(line) += '\n';
    return Result<void>();
  });
  return ran ? output : ran.error().message;
}

TEST(PipeProgram, ExchangesMoreThanThePipesHold) {
  std::string input;
  for (int i = 0; i < 50'000; ++i) input += std::to_string(i) + "\n";
  EXPECT_TRUE(outcome_of_program({{"cat"}}, input) == input);
  EXPECT_TRUE(outcome_of_program({{"sort", "-n"}}, input) == input);
  EXPECT_EQ(outcome_of_program({shell_command("seq 50000; cat >/dev/null")}, input).size(),
            input.size() + 4);
}

TEST(PipeProgram, TakesALastLineWithoutAnEnd) {
  EXPECT_EQ(outcome_of_program({{"tr", "-d", "\n"}}, "a\nb\n"), "ab\n");
}

TEST(PipeProgram, FailsWhereverOutputMayBeMissing) {
  for (const auto& [line, message] :
       {std::pair("cat; exit 3", "code 3"), std::pair("cat; kill -9 $$", "signal 9"),
        std::pair("false | cat; s=$?; cat; exit $s", "code 1"),
        std::pair("true", "before it had read all"),
        std::pair("cat; echo 'jq: error (at 1)' >&2", "skipped a record")})
    EXPECT_THAT(outcome_of_program({shell_command(line)}, "a\n"), ::testing::HasSubstr(message))
        << line;
  EXPECT_THAT(outcome_of_program({{"/no such program"}}, "a\n"),
              ::testing::StartsWith("cannot run"));
}

TEST(PipeProgram, IsKilledWhenItHangsOrThePipeStops) {
  for (const char* line : {"sleep 1000", "cat; exec >&-; sleep 1000", "sleep 1000 & cat"})
    EXPECT_THAT(outcome_of_program({shell_command(line), milliseconds(50)}, "a\n"),
                ::testing::HasSubstr("--timeout"));
  std::stop_source stop;
  stop.request_stop();
  EXPECT_EQ(outcome_of_program({{"sleep", "1000"}, seconds(1'000), stop.get_token()}, "a\n"),
            "the pipe was stopped");
}

}  // namespace
}  // namespace coterie::pipe
