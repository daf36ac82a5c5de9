// Shell commands under limits and on virtual time. Runtimes with threads are in tests/exercise.
#include <cerrno>
#include <cstdio>

#include <gmock/gmock.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "coterie/course/exercise_runner/host/call_filter.h"
#include "coterie/course/exercise_runner/host/virtual_time.h"

namespace coterie::exercise {
namespace {

using testing::HasSubstr;

Result<std::string> first_line(const std::string& command, const Limits& limits = {}) {
  return ProcessGroup::start({command, "", limits}).value()->await_line();
}

TEST(ProcessGroup, PassesALineThatIsLongerThanItsPipes) {
  const auto group = ProcessGroup::start({"cat"}).value();
  const std::string line(Limits().line_bytes, 'x');
  group->send(line);
  EXPECT_TRUE(group->await_line().value() == line);
  group->send(line + "x");
  EXPECT_THAT(group->await_line().error().message, HasSubstr("a line of more than"));
}

TEST(ProcessGroup, LimitsProcessesAndFiles) {
  EXPECT_THAT(first_line("cat | cat | cat | cat", {.threads = 3}).error().message,
              HasSubstr("3 processes"));
  EXPECT_EQ(first_line("f=$(mktemp); head -c 9000 /dev/zero > $f; n=$(wc -c < $f); rm $f; echo $n",
                       {.file_bytes = 4096})
                .value(),
            "4096");
}

TEST(ProcessGroup, AQuotedWordStaysOneWord) {
  for (const std::string word : {"", "a b", "it's", "$(exit) `x` \\ \" * ~"})
    EXPECT_EQ(first_line("printf '%s\\n' " + shell_word(word)).value(), word);
}

#if defined(__x86_64__)
// The lines of a command whose wall clock starts at 1000 s.
std::vector<std::string> on_virtual_time(const std::string& command, uint64_t seed = 1) {
  const auto program = VirtualTime::start({command + "; cat"}, {{0}, {1'000'000}}, seed).value();
  for (Instant now; now != Instant::never();) now = program->run(now).value();
  std::vector<std::string> lines;
  while (const auto line = program->processes().take_line()) lines.push_back(*line);
  return lines;
}

TEST(VirtualTime, ProcessesSleepSideBySide) {
  EXPECT_THAT(
      on_virtual_time("(sleep 7200; date +%s) & sleep 3600; date +%s | cat; wait; echo end"),
      testing::ElementsAre("4600", "8200", "end"));
}

TEST(VirtualTime, ASignalEndsASleep) {
  for (const std::string signal : {"TERM", "KILL"}) {
    EXPECT_THAT(on_virtual_time("sleep 3600 & sleep 5; kill -" + signal + " $!; wait; date +%s"),
                testing::ElementsAre("1005"));
  }
}

TEST(VirtualTime, RandomBytesComeFromTheSeed) {
  for (const std::string command : {"head -c 8 /dev/urandom | od", "mktemp -u", "echo $$"}) {
    EXPECT_EQ(on_virtual_time(command, 1), on_virtual_time(command, 1));
    EXPECT_NE(on_virtual_time(command, 1), on_virtual_time(command, 2));
  }
}

TEST(VirtualTimeDeathTest, SaysSoWhereTracingIsForbidden) {
  const auto start_without = [](uint32_t call) {
    CallFilter rules;
    rules.skip(call, EPERM);
    rules.install();
    if (const auto program = VirtualTime::start({"cat"}, {}, 1);
        !program && program.error().fault == Fault::io)
      std::fputs(program.error().message.c_str(), stderr);
    _exit(0);
  };
  for (const uint32_t call : {SYS_ptrace, SYS_prctl, SYS_process_vm_readv})
    EXPECT_EXIT(start_without(call), testing::ExitedWithCode(0), "cannot be traced.*ptrace");
}
#endif

}  // namespace
}  // namespace coterie::exercise
