// The planted bugs of Raft: each must be caught by the seeds. Among them the two of the course
// text's request_vote: it never takes over a newer term, and does not look at the candidate's log.
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/mutant.h"
#include "coterie/tools/raft_cluster/raft_chaos.h"
#include "tests/mutants/mutant_test_util.h"

namespace coterie::raft {
namespace {

class RaftMutants : public testing::TestWithParam<const char*> {};

constexpr uint64_t seeds_max = 2000;

bool harms_often(std::string_view mutant) { return mutant == "member-two-changes-at-once"; }

// Runs seeds until one fails, in a child: an assertion of the machine ends it, which counts as
// caught.
bool caught(const char* mutant) {
  std::fflush(nullptr);
  const pid_t child = fork();
  if (child == 0) {
    choose_mutant(mutant);
    for (uint64_t seed = 1; seed <= seeds_max; ++seed) {
      ChaosOptions options;
      options.seed = seed;
      // All but one are caught by what comes of them; that one would need more seeds for it.
      options.promises = std::string_view(mutant) == "cut-entries-stay-durable";
      // Most bugs in changes of members do harm only rarely, so their rules are checked as well.
      options.changes_members = std::string_view(mutant).starts_with("member-");
      options.promises |= options.changes_members && !harms_often(mutant);
      const Result<ChaosReport> report = run_chaos(options);
      if (!report) {
        std::fprintf(stderr, "%s: seed %llu: %s\n", mutant, static_cast<unsigned long long>(seed),
                     report.error().message.c_str());
        std::_Exit(3);
      }
    }
    std::_Exit(0);
  }
  int status = 0;
  waitpid(child, &status, 0);
  return !WIFEXITED(status) || WEXITSTATUS(status) != 0;
}

TEST_P(RaftMutants, AreCaughtBySeeds) { EXPECT_TRUE(caught(GetParam())); }

std::string name_of(const testing::TestParamInfo<const char*>& info) {
  return test_name_of(info.param);
}

INSTANTIATE_TEST_SUITE_P(Planted, RaftMutants,
                         testing::Values("course-vote-term", "course-vote-log",
                                         "wiped-replica-votes", "vote-not-persisted",
                                         "reply-before-sync", "commit-old-term",
                                         "read-without-round", "quorum-one-short", "damaged-votes",
                                         "append-during-install", "read-before-own-commit",
                                         "cut-entries-stay-durable", "commit-beyond-match",
                                         "commit-when-appended", "conflict-cut-one-late",
                                         "asker-served-before-own-commit"),
                         name_of);

INSTANTIATE_TEST_SUITE_P(
    Members, RaftMutants,
    testing::Values("member-change-before-own-commit", "member-change-loses-majority",
                    "member-last-voter-removed", "member-leader-removes-itself",
                    "member-promoted-before-caught-up", "member-read-replica-promoted",
                    "member-removal-sent-before-commit", "member-removed-is-heard",
                    "member-removed-is-taken-in-again", "member-two-changes-at-once",
                    "member-wiped-read-replica-votes"),
    name_of);

// A deposed leader is cut off together with a read replica, which then reads. Returns what breaks.
std::string read_beside_a_deposed_leader() {
  ClusterOptions options;
  options.nodes = 4;
  options.spares = 1;
  options.ticks = false;
  options.hello_interval = Duration();
  RaftCluster cluster(options);
  const NodeId a(1), b(2), c(3), reader(4);
  const auto tick = [&](NodeId node) {
    cluster.tick(node);
    cluster.run_until_idle();
  };
  tick(a);
  cluster.change(a, {MembershipChange::Kind::add_read_replica, reader, cluster.replica(reader)});
  for (int heartbeats = 0; heartbeats < 3; ++heartbeats) tick(a);
  EXPECT_EQ(cluster.machine(reader).leader(), a);
  cluster.partition({{a, reader}, {b, c}});
  tick(b);
  EXPECT_EQ(cluster.leader(), b);
  cluster.read(reader);
  cluster.run_until_idle();
  return cluster.failure() ? cluster.failure()->message : "";
}

TEST(FollowerReads, AreStaleIfTheAskerIsMiscounted) {
  EXPECT_EQ(read_beside_a_deposed_leader(), "");
  for (const char* name : {"asker-counts-without-a-vote", "asker-is-always-enough"}) {
    ASSERT_TRUE(choose_mutant(name));
    EXPECT_TRUE(read_beside_a_deposed_leader().ends_with("was committed before it came")) << name;
  }
  choose_mutant("");
}

// Ongaro's example (raft-dev, 2015): two leaders of four nodes each remove one voter. Returns the
// property of Raft that breaks, if any.
std::string two_leaders_remove_each_other() {
  ClusterOptions options;
  options.nodes = 4;
  options.ticks = options.promises = false;
  options.hello_interval = Duration();
  RaftCluster cluster(options);
  const NodeId a(1), b(2), c(3), d(4);
  const auto tick = [&](NodeId node) {
    cluster.tick(node);
    cluster.run_until_idle();
  };
  tick(a);
  cluster.partition({{b, c, d}});
  cluster.change(a, {MembershipChange::Kind::remove, b});  // nobody else hears of it
  cluster.run_until_idle();
  cluster.tick(b);
  cluster.run_until([&] { return cluster.leader() == b; }, seconds(1));
  cluster.partition({{b, c}, {a, d}});
  cluster.lose(b);  // d has voted for it, and gets no entry of its term
  tick(b);
  cluster.change(b, {MembershipChange::Kind::remove, a});
  cluster.propose(b, "acknowledged by b and c, a majority of b, c and d");
  cluster.run_until_idle();
  // But a and d are a majority of a, c and d.
  while (cluster.leader() != a && cluster.now() < Instant{seconds(10).ns}) tick(a);
  EXPECT_EQ(cluster.leader(), a);
  return cluster.failure() ? cluster.failure()->message : "";
}

TEST(PublishedMistake, LosesACommittedEntry) {
  EXPECT_EQ(two_leaders_remove_each_other(), "");
  ASSERT_TRUE(choose_mutant("member-change-before-own-commit"));
  const std::string broken = two_leaders_remove_each_other();
  choose_mutant("");
  EXPECT_NE(broken.find("leader completeness"), std::string::npos) << broken;
}

}  // namespace
}  // namespace coterie::raft
