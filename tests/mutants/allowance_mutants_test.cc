// Each allowance of a check (docs/internals/testing/allowances.md) has a planted bug, which that check must find in
// runs where the allowance is in force.
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/mutants/hunt.h"

namespace coterie::trial {
namespace {

using workload::Kind;

// These plans have the usual limits, and no faults but those that they name.
PlanOptions small_run(uint64_t seed, uint32_t clients, const std::set<FaultKind>& faults) {
  return {.seed = seed,
          .clients = clients,
          .duration = seconds(2),
          .pause_mean = milliseconds(10),
          .hostile = false,
          .only = faults,
          .faults = !faults.empty(),
          .fault_density = 6};
}

Plan drawn(const PlanOptions& options) {
  Plan plan = draw_plan(options);
  plan.early = plan.freeze = plan.faulty_minority = false;
  plan.frozen_ms = 0;
  for (auto& [number, client] : plan.clients) client.hurry_permille = 0;
  return plan;
}

Plan run_of(Kind kind, uint64_t seed, const std::set<FaultKind>& faults = {},
            uint32_t clients = 4) {
  Plan plan = drawn(small_run(seed, clients, faults));
  for (auto& [number, client] : plan.clients) client = {.kind = kind};
  return plan;
}

Plan sharded_run(ShardClientKind kind, uint64_t seed, const std::set<FaultKind>& faults = {}) {
  PlanOptions options = small_run(seed, 6, faults);
  options.shards = 3;
  options.shard_first = true;
  options.duration = seconds(1);
  options.workload = kind;
  Plan plan = drawn(options);
  plan.shard_changes.clear();
  return plan;
}

// `sign`: a pattern for the message of the check in question, since another one may find the bug first.
template <class Draw>
void expect_found(const std::string& bug, const std::string& sign, Draw draw) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    const Plan plan = draw(seed);
    const std::optional<Found> found = try_plan(bug, plan);
    if (!found) continue;
    fmt::print("{}, seed {}: {}\n", bug, seed, found->reason);
    const std::optional<Found> anyway = try_plan("", plan);
    ASSERT_FALSE(anyway) << "the run also fails without the bug: " << anyway->reason;
    if (testing::Value(found->reason, testing::ContainsRegex(sign))) return;
  }
  FAIL() << "no run has shown " << bug << " as: " << sign;
}

TEST(Allowances, OfListingsDuringAnImport) {
  expect_found("mixed-listing-misses-keys-with-deadlines", "(keys|scan|dbsize).* does not explain",
               [](uint64_t seed) {
                 Plan plan = run_of(Kind::commands, seed, {}, 8);
                 plan.imports = true;
                 return plan;
               });
}

TEST(Allowances, OfFreeRepliesInTransactionsThatRead) {
  expect_found("mixed-transaction-reads-stale", "EXEC is answered", [](uint64_t seed) {
    Plan plan = run_of(Kind::commands, seed, {FaultKind::clog, FaultKind::deaf}, 8);
    plan.knobs.link_delay_us = 4'000;
    return plan;
  });
}

TEST(Allowances, OfLocalWatches) {
  expect_found("mixed-watch-fails-on-newest-key", "nobody has written", [](uint64_t seed) {
    Plan plan = run_of(Kind::transfer, seed, {}, 2);
    plan.knobs.distant_us = 1;
    return plan;
  });
}

TEST(Allowances, OfWatchesInDoubt) {
  expect_found("mixed-watch-doubts-newest-key", "EXEC doubts",
               [](uint64_t seed) { return run_of(Kind::transfer, seed, {}, 2); });
}

TEST(Allowances, OfInvalidationsAfterASnapshot) {
  expect_found("snapshot-invalidates-nothing", "still caches", [](uint64_t seed) {
    Plan plan = run_of(Kind::commands, seed, {FaultKind::lag}, 6);
    for (const uint32_t number : {0u, 1u, 2u}) plan.clients[number].kind = Kind::cache;
    plan.knobs.segment_kib = 8;
    plan.knobs.snapshot_log_kib = plan.knobs.keep_log_kib = 2;
    return plan;
  });
}

TEST(Allowances, OfInvalidationsDuringAnImport) {
  expect_found("flush-invalidates-nothing", "still caches", [](uint64_t seed) {
    Plan plan = run_of(Kind::commands, seed, {}, 6);
    for (const uint32_t number : {0u, 1u, 2u}) plan.clients[number].kind = Kind::cache;
    plan.imports = true;
    return plan;
  });
}

TEST(Allowances, OfLateEventsWithTiering) {
  expect_found("mixed-expiry-not-announced", "expiry changes", [](uint64_t seed) {
    Plan plan = run_of(Kind::commands, seed, {}, 6);
    plan.tiering = true;
    return plan;
  });
}

TEST(Allowances, OfRefusedDeadlines) {
  expect_found("mixed-duration-refused-while-ahead", "log time is ahead.*model expects",
               [](uint64_t seed) {
                 Plan plan = run_of(Kind::expiry, seed);
                 for (uint64_t node = 1; node <= plan.nodes; ++node)
                   plan.faults.push_back(
                       {milliseconds(300), FaultKind::step, NodeId(node), {}, 0, {}, -30'000});
                 return plan;
               });
}

TEST(Allowances, OfScoresThatAreNoNumbers) {
  expect_found("mixed-intersection-ignores-weights", "zinter.*model|key sorted-set.*model",
               [](uint64_t seed) { return run_of(Kind::commands, seed, {}, 8); });
}

TEST(Allowances, OfTheDigitsOfTime) {
  expect_found("mixed-time-in-milliseconds", "time is answered",
               [](uint64_t seed) { return run_of(Kind::mixed, seed); });
}

TEST(Allowances, OfIndexesOnTheirWay) {
  expect_found("search-sum-of-last-group", "ft.* does not explain", [](uint64_t seed) {
    Plan plan = sharded_run(ShardClientKind::lists, seed);
    for (auto& [number, client] : plan.clients) client = {.kind = Kind::search};
    plan.knobs.link_delay_us = 1'000;
    return plan;
  });
}

TEST(Allowances, OfRequestsInBatches) {
  expect_found("distance-batch-shares-one-reply", "does not explain",
               [](uint64_t seed) { return sharded_run(ShardClientKind::hotspot, seed); });
}

TEST(Allowances, OfTheErrorsOfOperators) {
  expect_found("mixed-save-answers-as-bgsave", "SAVE was answered", [](uint64_t seed) {
    Plan plan = run_of(Kind::strings, seed, {}, 1);
    plan.chores = true;
    return plan;
  });
}

TEST(Allowances, OfImportsThatLackAGroup) {
  expect_found("import-step-applied-again", "an import of", [](uint64_t seed) {
    Plan plan = sharded_run(ShardClientKind::lists, seed, {FaultKind::stop});
    plan.imports = true;
    return plan;
  });
}

TEST(Allowances, OfDamagedValues) {
  expect_found("mixed-reads-wait-for-quiet", "without any fault", [](uint64_t seed) {
    Plan plan = run_of(Kind::once, seed, {}, 8);
    plan.clients[0].kind = Kind::strings;
    plan.calm = plan.tiering = plan.value_damage = true;
    plan.duration = seconds(1);
    plan.pause_us = 1'000;
    plan.knobs.link_delay_us = 3'000;
    plan.knobs.request_timeout_ms = 300;
    return plan;
  });
}

TEST(Allowances, OfLocksWithDamagedValues) {
  expect_found("delifeq-any-owner", "takes the lock", [](uint64_t seed) {
    Plan plan = run_of(Kind::lock, seed, {FaultKind::pause});
    plan.tiering = plan.value_damage = true;
    plan.value_bytes = 800;
    return plan;
  });
}

TEST(Allowances, OfTieringThatLasts) {
  expect_found("tiering-if-any-node-has-it", "wrong opinion", [](uint64_t seed) {
    Plan plan = run_of(Kind::strings, seed, {}, 1);
    plan.tiering = true;
    return plan;
  });
}

TEST(Allowances, OfSubscribersAtLaggingNodes) {
  expect_found("messages-in-reverse", "waits at step", [](uint64_t seed) {
    Plan plan = run_of(Kind::strings, seed, {}, 1);
    plan.calm = true;
    plan.knobs.visits = 100;
    plan.knobs.snapshot_log_kib = 4;
    plan.knobs.keep_log_kib = 1;
    return plan;
  });
}

TEST(Allowances, OfUnforeseenBlocks) {
  expect_found("tiering-blocks-not-prefetched", "was not fetched for it", [](uint64_t seed) {
    Plan plan = run_of(Kind::strings, seed, {}, 1);
    plan.knobs.lone_entries = 400;
    return plan;
  });
}

TEST(Allowances, OfCopiesOfHealedDisks) {
  expect_found("snapshot-not-synced", "lost power now", [](uint64_t seed) {
    Plan plan = run_of(Kind::strings, seed, {FaultKind::rot});
    plan.copy_starts = true;
    plan.knobs.segment_kib = 8;
    plan.knobs.snapshot_log_kib = plan.knobs.keep_log_kib = 2;
    return plan;
  });
}

}  // namespace
}  // namespace coterie::trial
