// The program as it is typed: what it prints, where, and how it ends.
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/common/exit_codes.h"
#include "cli/fake_server.h"
#include "cli/subcommands.h"
#include "cli/typed_for_test.h"

namespace coterie::cli {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

const std::vector<std::string> all_subcommands{"up",   "down",  "status", "logs", "kill",
                                               "demo", "bench", "serve",  "certs"};

TEST(Program, HelpNamesEverySubcommand) {
  const Typed help = type({"--help"});
  EXPECT_EQ(help.code, 0);
  for (const std::string& name : all_subcommands)
    EXPECT_THAT(help.out, HasSubstr("\n  " + name + " "));
  EXPECT_EQ(type({"help"}).out, help.out);
  EXPECT_EQ(type({}).code, exit_usage);
  EXPECT_EQ(type({}).error, help.out);
}

TEST(Program, EverySubcommandHasHelp) {
  for (const std::string& name : all_subcommands) {
    const Typed help = type({name, "--help"});
    EXPECT_EQ(help.code, 0) << name;
    EXPECT_THAT(help.out, HasSubstr("coterie " + name));
    EXPECT_THAT(help.out, HasSubstr("--help"));
    EXPECT_EQ(help.error, "");
  }
}

TEST(Program, HelpShowsDefaults) {
  EXPECT_THAT(type({"serve", "--help"}).out, HasSubstr("127.0.0.1:7379"));
  EXPECT_THAT(type({"up", "--help"}).out, HasSubstr("7379"));
}

TEST(Program, VersionNamesItsFormats) {
  const Typed version = type({"--version"});
  EXPECT_EQ(version.code, 0);
  EXPECT_THAT(version.out, StartsWith("coterie "));
  EXPECT_THAT(version.out, HasSubstr("formats: log 1,"));
}

TEST(Program, WhatItDoesNotKnowIsAOneLineError) {
  const Typed unknown = type({"frobnicate"});
  EXPECT_EQ(unknown.code, exit_usage);
  EXPECT_EQ(unknown.error, "coterie: there is no subcommand 'frobnicate' (see coterie --help)\n");
  for (const std::string& name : all_subcommands) {
    const Typed flag =
        name == "kill" ? type({name, "1", "--frobnicate"}) : type({name, "--frobnicate"});
    EXPECT_EQ(flag.code, exit_usage) << name;
    EXPECT_TRUE(flag.one_line_error()) << flag.error;
    EXPECT_THAT(flag.error, StartsWith("coterie " + name + ": "));
    EXPECT_THAT(flag.error, HasSubstr("--frobnicate"));
    EXPECT_EQ(flag.out, "");
  }
}

TEST(Serve, FlagsReachTheServer) {
  EXPECT_EQ(type({"serve", "--listen", "127.0.0.1:1", "--fsync=never", "--data", "d",
                  "--request-timeout", "3s"})
                .code,
            0);
  const auto served = take_served();
  ASSERT_TRUE(served);
  EXPECT_EQ(served->listen.first().text(), "127.0.0.1:1");
  EXPECT_EQ(served->fsync, store::FsyncMode::never);
  EXPECT_EQ(served->data, "d");
  EXPECT_EQ(served->request_timeout, seconds(3));
}

TEST(Serve, FlagsOverrideTheFile) {
  const std::string path = testing::TempDir() + "dispatch_test.toml";
  std::ofstream(path) << "listen = '127.0.0.1:1'\nfsync = 'never'\n";
  EXPECT_EQ(type({"serve", "--config", path, "--fsync", "always"}).code, 0);
  const auto served = take_served();
  ASSERT_TRUE(served);
  EXPECT_EQ(served->listen.first().text(), "127.0.0.1:1");
  EXPECT_EQ(served->fsync, store::FsyncMode::always);

  const Typed checked = type({"serve", "--config", path, "--check-config"});
  EXPECT_EQ(checked.code, 0);
  EXPECT_THAT(checked.out, HasSubstr("the configuration is good"));
  EXPECT_FALSE(take_served()) << "--check-config starts nothing";

  std::ofstream(path) << "fsync = 'now and then'\n";
  const Typed bad = type({"serve", "--config", path, "--check-config"});
  EXPECT_EQ(bad.code, exit_config);
  EXPECT_TRUE(bad.one_line_error()) << bad.error;
  std::filesystem::remove(path);
  EXPECT_EQ(type({"serve", "--config", path}).code, exit_no_input);
}

// What is left of a file that could not be saved would turn a member into a node of its own.
TEST(Serve, AnEmptyFileIsTold) {
  const std::string path = testing::TempDir() + "empty.toml";
  std::ofstream{path};
  const Typed typed = type({"serve", "--config", path, "--check-config"});
  EXPECT_EQ(typed.code, exit_config);
  EXPECT_THAT(typed.error, HasSubstr("empty.toml sets nothing, expected settings such as"));
  EXPECT_THAT(type({"serve", "--config", path, "--data", "unused", "--node", "0"}).error,
              testing::EndsWith("or leave out --config\n"));
  std::ofstream{path} << "node = 1\n[cluster]\n#1 = '127.0.0.1:7579'\n";
  const Typed cut_short = type({"serve", "--config", path, "--check-config"});
  EXPECT_EQ(cut_short.code, exit_config);
  EXPECT_THAT(cut_short.error, HasSubstr("empty.toml:2:2: [cluster] names no node, expected"));
  std::filesystem::remove(path);
}

TEST(Serve, MistakesStartNothing) {
  for (const std::vector<std::string>& words :
       std::vector<std::vector<std::string>>{{"serve", "--node", "9", "--cluster", "1=127.0.0.1:1"},
                                             {"serve", "--listen", "nowhere"},
                                             {"serve", "--http", "0.0.0.0:1"},
                                             {"serve", "stray"},
                                             {"serve", "--listen"}}) {
    const Typed outcome = type(words);
    EXPECT_EQ(outcome.code, exit_usage) << words[1];
    EXPECT_TRUE(outcome.one_line_error()) << outcome.error;
    EXPECT_FALSE(take_served());
  }
}

TEST(Up, RefusesNumbersThatCannotBe) {
  EXPECT_EQ(type({"up", "--nodes", "0"}).code, exit_usage);
  EXPECT_EQ(type({"up", "--nodes", "10"}).code, exit_usage);
  EXPECT_EQ(type({"up", "--nodes", "three"}).code, exit_usage);
  EXPECT_EQ(type({"up", "--port", "65500"}).code, exit_usage);
}

TEST(Others, SayWhenThereIsNoCluster) {
  const std::string nowhere = testing::TempDir() + "no_cluster_here";
  for (const std::vector<std::string>& words :
       std::vector<std::vector<std::string>>{{"down", "--data", nowhere},
                                             {"logs", "--data", nowhere},
                                             {"kill", "1", "--data", nowhere}}) {
    const Typed outcome = type(words);
    EXPECT_EQ(outcome.code, exit_no_input) << words[0];
    EXPECT_TRUE(outcome.one_line_error()) << outcome.error;
    EXPECT_THAT(outcome.error, HasSubstr("`coterie up` starts one"));
  }
  EXPECT_FALSE(std::filesystem::exists(nowhere)) << "asking makes no folder";
  EXPECT_EQ(type({"kill", "1", "--signal", "NONSENSE", "--data", nowhere}).code, exit_usage);
  EXPECT_EQ(type({"kill", "--data", nowhere}).code, exit_usage);
  EXPECT_EQ(type({"status", "--url", "http://a"}).code, exit_usage);
}

}  // namespace
}  // namespace coterie::cli
