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

namespace coterie::raft {
namespace {

class RaftMutants : public testing::TestWithParam<const char*> {};

constexpr uint64_t seeds_max = 2000;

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
  std::string name = info.param;
  for (char& letter : name) {
    if (letter == '-') letter = '_';
  }
  return name;
}

INSTANTIATE_TEST_SUITE_P(Planted, RaftMutants,
                         testing::Values("course-vote-term", "course-vote-log",
                                         "wiped-replica-votes", "vote-not-persisted",
                                         "reply-before-sync", "commit-old-term",
                                         "read-without-round", "quorum-one-short", "damaged-votes",
                                         "append-during-install", "read-before-own-commit",
                                         "cut-entries-stay-durable", "commit-beyond-match",
                                         "commit-when-appended", "conflict-cut-one-late"),
                         name_of);

}  // namespace
}  // namespace coterie::raft
