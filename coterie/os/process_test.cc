#include "coterie/os/process.h"

#include <csignal>
#include <filesystem>
#include <iterator>

#include <gtest/gtest.h>
#include <pthread.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/test_golden.h"

namespace coterie::os {
namespace {

TEST(Process, IsItselfAndNoOther) {
  const ProcessId self = identify(getpid());
  EXPECT_GT(self.started, 0u);
  EXPECT_TRUE(is_alive(self));
  EXPECT_FALSE(is_alive({self.pid, self.started + 1}))
      << "a number that was given to another process";
  EXPECT_FALSE(is_alive({}));
  EXPECT_FALSE(send_signal({self.pid, self.started + 1}, SIGKILL));
}

TEST(Process, ThatEndsBeforeSpawnReturnsKeepsItsNumber) {
  static bool parent_is_late = false;
  const auto after_fork = [] {
    siginfo_t ended{};
    if (parent_is_late) waitid(P_ALL, 0, &ended, WEXITED | WNOWAIT);
  };
  ASSERT_EQ(pthread_atfork(nullptr, after_fork, nullptr), 0);
  parent_is_late = true;
  const auto shell =
      spawn({.program = "/bin/sh", .arguments = {"sh", "-c", "exit 7"}, .output = "/dev/null"});
  parent_is_late = false;
  ASSERT_GT(shell.value().pid, 0);
  EXPECT_FALSE(is_alive(*shell));
  int wait_status = 0;
  ASSERT_EQ(waitpid(static_cast<pid_t>(shell->pid), &wait_status, 0), shell->pid);
  EXPECT_EQ(describe_end(wait_status), "ended with code 7");
}

TEST(Process, IsStartedSignalledAndAwaited) {
  const std::string output = testing::TempDir() + "process_output";
  const auto shell =
      spawn({.program = "/bin/sh",
             .arguments = {"sh", "-c", "echo started by $NAME; read nothing; kill -STOP $$"},
             .output = output,
             .environment = {"NAME=a test"}});
  ASSERT_TRUE(shell) << shell.error().message;
  // Its standard input is empty, so it stops itself; then it is killed.
  int wait_status = 0;
  ASSERT_EQ(waitpid(static_cast<pid_t>(shell->pid), &wait_status, WUNTRACED), shell->pid);
  EXPECT_EQ(file_text(output), "started by a test\n");
  EXPECT_TRUE(is_alive(*shell));
  EXPECT_FALSE(wait_for_end(*shell, milliseconds(1)));
  EXPECT_TRUE(send_signal(*shell, SIGKILL));
  EXPECT_TRUE(wait_for_end(*shell, seconds(10)));
  waitpid(static_cast<pid_t>(shell->pid), &wait_status, 0);
  EXPECT_EQ(describe_end(wait_status), "killed by signal 9 (Killed)");
  EXPECT_FALSE(is_alive(*shell));
  std::filesystem::remove(output);
}

TEST(Process, Signals) {
  EXPECT_EQ(parse_signal("KILL").value(), SIGKILL);
  EXPECT_EQ(parse_signal("sigterm").value(), SIGTERM);
  EXPECT_EQ(parse_signal("19").value(), 19);
  for (const char* wrong : {"", "0", "99", "KILLS", "-9"})
    EXPECT_FALSE(parse_signal(wrong)) << wrong;
}

}  // namespace
}  // namespace coterie::os
