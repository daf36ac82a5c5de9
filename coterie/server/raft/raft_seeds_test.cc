// A thousand seeds of the randomized fault test, checked after every event and at the end.
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/tools/raft_cluster/raft_chaos.h"

namespace coterie::raft {
namespace {

uint64_t number_from_environment(const char* name, uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

// A broken assertion ends the process: the seed must be known then too.
volatile std::sig_atomic_t running_seed = 0;
void name_seed(int) { std::fprintf(stderr, "seed %ld\n", static_cast<long>(running_seed)); }

// COTERIE_SEEDS and COTERIE_FIRST_SEED choose others.
TEST(RaftSeeds, KeepEveryPromiseAndRecover) {
  const uint64_t first = number_from_environment("COTERIE_FIRST_SEED", 1);
  const bool is_sanitized = std::getenv("COTERIE_SANITIZER") != nullptr;  // many times slower
  const uint64_t count = number_from_environment("COTERIE_SEEDS", is_sanitized ? 100 : 1000);
  std::signal(SIGABRT, name_seed);
  uint64_t events = 0;
  uint64_t committed = 0;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    running_seed = static_cast<std::sig_atomic_t>(seed);
    const Result<ChaosReport> report = run_chaos({.seed = seed});
    ASSERT_TRUE(report.has_value()) << "seed " << seed << ": " << report.error().message;
    events += report->events;
    committed += report->committed;
  }
  fmt::print("{} seeds, {} events, {} entries committed\n", count, events, committed);
  EXPECT_GT(committed, count * 10) << "the seeds do nothing";
  uint64_t member_changes = 0;
  for (uint64_t seed = first; seed < first + count / 3; ++seed) {
    running_seed = static_cast<std::sig_atomic_t>(seed);
    const Result<ChaosReport> report = run_chaos({.seed = seed, .changes_members = true});
    ASSERT_TRUE(report.has_value())
        << "seed " << seed << " with changes of members: " << report.error().message;
    member_changes += report->member_changes;
  }
  EXPECT_GE(member_changes, count / 3) << "the members hardly change";
  if (count < 1000) return;
  for (const CoverageMark& site : coverage_marks()) {
    const bool ours = std::string_view(site.file).find("server/raft/") != std::string_view::npos;
    if (!ours) continue;
    EXPECT_GT(site.count->load(), 0U) << "no seed reached: " << site.name;
  }
}

TEST(RaftSeeds, MeanTheSameRunAgain) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    const Result<ChaosReport> once = run_chaos({.seed = seed});
    const Result<ChaosReport> again = run_chaos({.seed = seed});
    ASSERT_TRUE(once && again);
    EXPECT_EQ(once->digest, again->digest) << "seed " << seed;
  }
}

}  // namespace
}  // namespace coterie::raft
