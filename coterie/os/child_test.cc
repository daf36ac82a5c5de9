#include "coterie/os/child.h"

#include <csignal>
#include <thread>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "coterie/os/descriptor.h"

namespace coterie::os {
namespace {

ChildOutcome outcome_of(ChildPlan plan, ChildWatch watch = {.patience = seconds(30)}) {
  Pipe pipe;
  EXPECT_EQ(pipe.open(), 0);
  plan.output = pipe.write_end.fd();  // it stays open, as if a daemon had it
  const pid_t child = start_child(plan);
  EXPECT_GT(child, 0);
  if (child <= 0) return {};
  watch.output = pipe.read_end.fd();
  watch.output_bytes_max = 100'000;
  ChildOutcome outcome = watch_child(child, watch);
  if (outcome.kind != ChildOutcome::unknown) ::kill(child, SIGKILL);
  reap(child);
  return outcome;
}

// The parameter is the death signal, which decides between posix_spawn() and fork().
class ChildStart : public testing::TestWithParam<int> {
 protected:
  ChildPlan plan_{.command = {}, .death_signal = GetParam()};

  ChildOutcome shell(const std::string& line) {
    plan_.command = {"sh", "-c", line};
    return outcome_of(plan_);
  }
};

TEST_P(ChildStart, PassesNameEnvironmentAndStreams) {
  plan_.name = "named";
  plan_.environment = std::vector<std::string>{"A=b"};
  const ChildOutcome outcome = shell("read line || echo $0 $A; echo dropped >&2; exit 7");
  EXPECT_EQ(outcome.kind, ChildOutcome::exited);
  EXPECT_EQ(outcome.code, 7);
  EXPECT_EQ(outcome.output, "named b\n");
}

TEST_P(ChildStart, RunsAScriptThatNamesNoInterpreter) {
  const std::string script = testing::TempDir() + "/script";
  ASSERT_TRUE(shell("echo 'echo ran' >" + script + " && chmod +x " + script).succeeded());
  plan_.command = {script};
  EXPECT_EQ(outcome_of(plan_).output, "ran\n");
}

TEST_P(ChildStart, ReportsAMissingProgram) {
  plan_.command = {"/no/such/program"};
  plan_.closes_other_descriptors = true;
  EXPECT_EQ(start_child(plan_), -ENOENT);
  plan_.failure_code = 70;
  EXPECT_EQ(outcome_of(plan_).code, 70);
}

TEST_P(ChildStart, ChoosesTheProcessGroup) {
  plan_.command = {"true"};
  const auto start_in = [&](pid_t group) {
    plan_.group = group;
    return start_child(plan_);
  };
  const pid_t leader = start_in(ChildPlan::new_group), member = start_in(leader);
  const pid_t apart = start_in(ChildPlan::new_session), ours = start_in(ChildPlan::same_group);
  EXPECT_EQ(::getpgid(leader), leader);
  EXPECT_EQ(::getpgid(member), leader);
  EXPECT_EQ(::getsid(apart), apart);
  EXPECT_EQ(::getpgid(ours), ::getpgrp());
  for (const pid_t child : {leader, member, apart, ours}) EXPECT_EQ(reap(child), 0);
}

TEST_P(ChildStart, InheritsOnlyTheChosenSignals) {
  const auto handler = std::signal(SIGUSR1, SIG_IGN);
  sigset_t blocked, before;
  ::sigemptyset(&blocked);
  ::sigaddset(&blocked, SIGUSR1);
  ::pthread_sigmask(SIG_BLOCK, &blocked, &before);
  const auto has = [&](const std::string& set) {
    plan_.command = {"sed", "-n", "s/" + set + "://p", "/proc/self/status"};
    return (std::stoull(outcome_of(plan_).output, nullptr, 16) >> (SIGUSR1 - 1) & 1) != 0;
  };
  using enum ChildPlan::Signals;
  for (const auto signals : {reset, unblocked, inherited}) {
    plan_.signals = signals;
    EXPECT_EQ(has("SigIgn"), signals != reset);
    EXPECT_EQ(has("SigBlk"), signals == inherited);
  }
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  std::signal(SIGUSR1, handler);
}

TEST_P(ChildStart, ClosesOtherDescriptorsOnRequest) {
  const Descriptor file(::open("/dev/null", O_RDONLY));
  const std::string line = "test -e /proc/self/fd/" + std::to_string(file.fd());
  EXPECT_TRUE(shell(line).succeeded());
  plan_.closes_other_descriptors = true;
  EXPECT_FALSE(shell(line).succeeded());
}

INSTANTIATE_TEST_SUITE_P(BothWays, ChildStart, testing::Values(0, SIGKILL));

TEST(Child, GetsItsDeathSignalWhenTheThreadEnds) {
  pid_t child = 0;
  std::thread([&] {
    child = start_child({.command = {"sleep", "60"}, .death_signal = SIGTERM});
  }).join();
  const ChildOutcome outcome = watch_child(child, {.patience = seconds(30)});
  EXPECT_EQ(outcome.kind, ChildOutcome::killed);
  EXPECT_EQ(outcome.code, SIGTERM);
  EXPECT_TRUE(reap(child));
}

TEST(Child, IsWatchedWithinLimits) {
  EXPECT_EQ(outcome_of({{"head", "-c", "100000", "/dev/zero"}}).output.size(), 100'000u);
  EXPECT_EQ(outcome_of({{"head", "-c", "100001", "/dev/zero"}}).kind,
            ChildOutcome::too_much_output);
  const ChildPlan slow{.command = {"sleep", "60"}};
  EXPECT_EQ(outcome_of(slow, {.patience = milliseconds(10)}).kind, ChildOutcome::unfinished);
  std::stop_source stop;
  stop.request_stop();
  EXPECT_EQ(outcome_of(slow, {.patience = seconds(100), .stop = stop.get_token()}).kind,
            ChildOutcome::unfinished);
}

TEST(Child, HasNoKnownStatusWhileSigchldIsIgnored) {
  const auto handler = std::signal(SIGCHLD, SIG_IGN);
  const ChildOutcome outcome = outcome_of({.command = {"echo", "hello"}});
  std::signal(SIGCHLD, handler);
  EXPECT_EQ(outcome.kind, ChildOutcome::unknown);
  EXPECT_EQ(outcome.output, "hello\n");
}

}  // namespace
}  // namespace coterie::os
