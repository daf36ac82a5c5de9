// Commit between Raft groups: the ledger's rules, the protocol's, and seeded faults under the
// checkers of atomicity and of external consistency.
#include <gtest/gtest.h>

#include "coterie/course/algorithms/commit/cluster/group_cluster.h"

namespace coterie::commit {

namespace {

constexpr GroupId first(1), second(2), third(3);
constexpr TransactionId one(1), two(2), three(3);
using enum Record::Kind;

Transaction deposit(TransactionId id, int64_t amount = 100) {
  return {id, first, {{second, "ann", amount}, {third, "ben", amount}}};
}

TEST(Ledger, RefusesLockedAccountsOverdraftsAndOverflow) {
  Ledger ledger(second);
  ledger.apply({prepare, deposit(one)});
  ledger.apply({prepare, deposit(two)});
  EXPECT_EQ(ledger.finished(two), Decision{});
  ledger.apply({finish, {one}, {true, 10}});
  ledger.apply({prepare, deposit(two)});  // its vote stands, though the lock is free now
  ledger.apply({prepare, deposit(three, -101)});
  ledger.apply({prepare, deposit(TransactionId(4), INT64_MAX)});
  EXPECT_TRUE(ledger.prepared().empty());
  EXPECT_EQ(ledger.balances_at(9), Balances{});
  EXPECT_EQ(ledger.balances_at(10), (Balances{{"ann", 100}}));
}

TEST(Ledger, APreparedTransactionHoldsTheSafeTimeBack) {
  Ledger ledger(second);
  ledger.apply({advance, {}, {true, 10}});
  ledger.apply({prepare, deposit(one)});
  ledger.apply({advance, {}, {true, 20}});
  EXPECT_EQ(ledger.safe_time(), 10);
  ledger.apply({finish, {one}, {true, 15}});
  EXPECT_EQ(ledger.safe_time(), 20);
}

TEST(Ledger, TheFirstDecisionCounts) {
  Ledger ledger(first);
  ledger.apply({decide, {one}, {true, 5}});
  ledger.apply({decide, {one}, {}});
  EXPECT_EQ(ledger.decided(one), (Decision{true, 5}));
}

TEST(ReplicatedCommit, TakesSixDelaysOrTheCommitWait) {
  for (const auto& [uncertainty_ms, takes_ms] : {std::pair{0, 6}, {2, 6}, {7, 15}, {100, 201}}) {
    GroupCluster cluster(
        {.replica = {.timeout = milliseconds(301), .uncertainty_ms = uncertainty_ms}});
    const Instant began = cluster.world().now();
    cluster.submit(deposit(one));
    EXPECT_TRUE(cluster.await(one).value().decision.commit);
    EXPECT_EQ((cluster.world().now() - began).ns, milliseconds(takes_ms).ns);
  }
}

TEST(ReplicatedCommit, ANewLeaderFinishesWhatItFindsAndKeepsTheCommitWait) {
  for (const bool logged : {false, true}) {
    GroupCluster cluster({.replica = {.uncertainty_ms = 2'000}});
    cluster.submit(deposit(one));
    cluster.world().run_for(milliseconds(logged ? 5 : 3));
    cluster.world().crash(cluster.leader(first));
    EXPECT_EQ(cluster.await(one).value().decision.commit, logged);
    EXPECT_EQ(cluster.world().now().ms_floor() > 4'000, logged);
    cluster.submit(deposit(one));  // the client asks again
    cluster.world().run_for(seconds(5));
    cluster.read(NodeId(5), two);
    EXPECT_EQ(cluster.await(two).value().balances["ann"], logged ? 100 : 0);
  }
}

TEST(ReplicatedCommit, RefusesWhatItCannotTake) {
  GroupCluster cluster({.replica = {.open_max = 1}});
  cluster.submit({TransactionId(4), first, {}});
  cluster.submit({TransactionId(5), first, {{GroupId(9), "nobody", 1}}});
  cluster.world().input(NodeId(2), Submit{deposit(TransactionId(6))});
  cluster.submit(deposit(one)), cluster.submit(deposit(TransactionId(7)));
  cluster.read(NodeId(1), two), cluster.read(NodeId(1), TransactionId(8));
  cluster.read(NodeId(2), three);  // finds the leaders full, and asks again
  for (uint64_t id = 1; id <= 8; ++id)
    EXPECT_EQ(cluster.observed(TransactionId(id)).refused, id > 3);
  EXPECT_TRUE(cluster.await(three));
  EXPECT_GT(cluster.world().now().ms_floor(), 300);
}

void inject_fault(sim::MessageSimulator<Replica>& world, Random& random) {
  const NodeId node(1 + random.below(9));
  const Duration lasts = milliseconds(random.between(1, 2'000));
  if (random.chance(0.4)) {
    world.partition({node, NodeId(1 + random.below(9))});
    world.after(lasts, [&world] { world.heal(); });
  } else if (world.running(node)) {
    world.crash(node);
    world.after(lasts, [&world, node] { world.restart(node); });
  }
}

// Clocks are up to 50 ms off. Expects atomicity; returns what there is to check of the timestamps.
std::vector<checker::StampedTransaction> run_bank(uint64_t seed, int64_t uncertainty_ms) {
  GroupClusterOptions options{.replica = {.uncertainty_ms = uncertainty_ms}};
  options.network = {seed,
                     {sim::Delay::exponential(microseconds(100), milliseconds(2)), 0.03, 0.05}};
  options.network.clock.wall_offset_max = milliseconds(50);
  GroupCluster cluster(options);
  Random random(seed);
  const auto change = [&](int64_t amount) {
    const uint64_t account = random.below(24);
    return Change{GroupId(1 + account % 3), std::to_string(account), amount};
  };
  std::vector<Transaction> all;
  for (uint64_t i = 1; i <= 100; ++i) {
    all.push_back(
        {TransactionId(i), GroupId(1 + i % 3), {change(10), change(i % 4 == 0 ? -10 : 5)}});
    cluster.submit(all.back());
    if (random.chance(0.3)) cluster.submit(all[random.below(all.size())]);
    cluster.world().run_for(milliseconds(random.between(0, 20)));
    if (random.chance(0.1)) inject_fault(cluster.world(), random);
    if (random.chance(0.3)) cluster.read(NodeId(1 + random.below(9)), TransactionId(1'000 + i));
    cluster.world().run_for(milliseconds(random.between(0, 150)));
  }
  cluster.world().run_for(seconds(10));
  for (const Transaction& transaction : all)
    EXPECT_EQ(check_atomicity(cluster.observed(transaction.id).votes).why, "") << "seed " << seed;
  for (uint64_t node = 1; node <= 9; ++node)
    EXPECT_TRUE(cluster.world().machine(NodeId(node)).ledger().prepared().empty()) << seed;
  cluster.read(NodeId(1), TransactionId(1'000));
  EXPECT_TRUE(cluster.await(TransactionId(1'000))) << "seed " << seed;
  return cluster.stamped_history();
}

TEST(ReplicatedCommit, IsAtomicAndExternallyConsistentUnderAllFaults) {
  size_t done = 0;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    const auto history = run_bank(seed, 50);
    ASSERT_EQ(check_external_consistency(history).why, "") << "seed " << seed;
    done += history.size();
  }
  EXPECT_GT(done, 5'000u);
}

TEST(ReplicatedCommit, ClocksBeyondTheirBoundCostExternalConsistencyButNotAtomicity) {
  int violations = 0;
  for (uint64_t seed = 1; seed <= 20; ++seed)
    violations += check_external_consistency(run_bank(seed, 0)).why.empty() ? 0 : 1;
  EXPECT_GE(violations, 5);
}

}  // namespace

}  // namespace coterie::commit
