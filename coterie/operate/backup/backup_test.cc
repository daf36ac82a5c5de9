#include <gtest/gtest.h>

#include "coterie/operate/backup/find.h"
#include "coterie/operate/backup/schedules_for_test.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/state/snapshot/snapshot.h"

namespace coterie::backup::testing {
namespace {

TEST(Backups, RestoreEveryMomentUnderFaults) { EXPECT_TRUE(backups_under_faults_restore()); }
TEST(Backups, ReadTheLogFromTheDisk) { EXPECT_TRUE(the_log_is_read_from_the_disk()); }
TEST(Backups, ReadAnEncryptedLogFromTheDisk) {
  EXPECT_TRUE(
      the_log_is_read_from_the_disk([](auto& options) { options.log.keys = keyring_of('n'); }));
}
TEST(Backups, HoldTheLogForOneCompaction) {
  EXPECT_TRUE(a_reader_holds_the_log_for_one_compaction());
}
TEST(Backups, NeverMixHistories) { EXPECT_TRUE(histories_are_not_mixed()); }
TEST(Backups, NameEachMissingPart) { EXPECT_TRUE(each_missing_part_is_named()); }
TEST(Backups, AreComparedWithTheNodesDigests) {
  EXPECT_TRUE(other_data_than_the_nodes_are_noticed());
}
TEST(Backups, KeepTheLastGoodChain) { EXPECT_TRUE(the_last_good_chain_stays()); }
TEST(Backups, StayWithTheirCluster) { EXPECT_TRUE(a_backup_stays_with_its_cluster()); }
TEST(Backups, ShipTheLogDuringRemovals) { EXPECT_TRUE(the_log_is_shipped_during_removals()); }
TEST(Backups, BecomeANewCluster) { EXPECT_TRUE(a_restored_state_is_that_of_a_new_cluster()); }

TEST(Backups, RestForHalfOfTheTimeUnlessTheyAreFast) {
  SimulatedSource source(1);
  for (int i = 0; i < 100; ++i)
    ASSERT_TRUE(source.cluster.set(1, std::to_string(i), std::string(4'000, 'x')));
  const auto time_of = [&source](bool fast) {
    MemoryStore store;
    const Instant began = source.now();
    EXPECT_TRUE(source.back_up(store, {.fast = fast}));
    const Duration time = source.now() - began;
    EXPECT_TRUE(source.restores(store));
    return static_cast<double>(time.ns);
  };
  EXPECT_NEAR(time_of(false) / time_of(true), 1.9, 0.2);
}

class BackupsOfOneNode : public ::testing::Test {
 protected:
  SimulatedSource source{1};
  MemoryStore store;
};

TEST_F(BackupsOfOneNode, CostOnlyWhatHasChanged) {
  for (int i = 0; i < 50; ++i) {
    std::string value;
    while (value.size() < 4'000) value += std::to_string(source.chance.next());
    ASSERT_TRUE(source.cluster.set(1, std::to_string(i), value));
  }
  const uint64_t full_bytes = source.back_up(store)->stored_bytes;
  EXPECT_LT(full_bytes, 50 * 4'000 * 2 / 3) << "digits are compressed";
  ASSERT_TRUE(source.cluster.set(1, "one", "more"));
  const BackupReport second = *source.back_up(store);
  EXPECT_EQ(second.snapshots, 0u);
  EXPECT_LT(second.stored_bytes, 1'000u);
  EXPECT_EQ(source.cluster.control(1).status().backups.last->ms / 100, second.head.until_ms / 100);
}

TEST_F(BackupsOfOneNode, ReportAGapWhenTheLogIsCompacted) {
  const int64_t first_ms = source.back_up(store)->head.until_ms;
  write_until_compaction(source);
  const BackupReport second = *source.back_up(store);
  EXPECT_TRUE(says(second.reason, "does not reach back")) << second.reason;
  ASSERT_TRUE(second.gap_ms);
  EXPECT_EQ(second.gap_ms->first, first_ms);
  EXPECT_TRUE(source.restores(store));
  EXPECT_TRUE(says(source.restores(store, {.time_ms = first_ms + 1}).message(), "in a gap"));
  EXPECT_TRUE(says(source.restores(store, {.time_ms = 1}).message(), "before the beginning"));
  EXPECT_TRUE(says(source.restores(store, {.time_ms = first_ms * 2}).message(), "beyond the end"));
}

TEST(Backups, CanBeRunAgainAfterAnInterruptionAtAnyPoint) {
  SimulatedSource source(1);
  MemoryStore before;
  const std::string oldest = source.back_up(before)->head.chain;
  const Index first = source.back_up(before, {.full = true})->head.position.index;
  source.cluster.fill(1, 2);
  source.wait(seconds(2));
  const BackupOptions options{.full = true, .retain = milliseconds(1)};
  MemoryStore store;
  for (uint64_t changes = 0; store.changes_left == 0 || changes == 0; ++changes) {
    store = before;
    store.changes_left = changes;
    const bool done = source.back_up(store, options).has_value();
    EXPECT_TRUE(source.restores(store)) << changes;
    EXPECT_TRUE(done || source.restores(store, {.index = first})) << changes;
    MemoryStore again = store;
    again.changes_left = UINT64_MAX;
    ASSERT_TRUE(source.back_up(again)) << changes;
    EXPECT_TRUE(verify(again, read_chains(again)->back(), {})->problems.empty()) << changes;
  }
  EXPECT_NE(read_chains(store)->front().name, oldest);
}

TEST(Backups, GoOnContinuouslyWithoutTheirNodeAndWithoutAGap) {
  SimulatedSource source(3);
  MemoryStore store;
  sim::Simulation& simulation = source.cluster.simulation;
  source.stop_at = source.now() + seconds(6);
  keep_writing(source, source.stop_at - milliseconds(300));
  simulation.after(seconds(1), [&] { simulation.crash(NodeId(source.given)); });
  simulation.after(seconds(3), [&] { store.changes_left = 1; });
  simulation.after(seconds(4), [&] { store.changes_left = UINT64_MAX; });
  Shipper shipper(source, store, {.chain_age_max = seconds(2), .interval = milliseconds(500)});
  ASSERT_TRUE(shipper.run());
  EXPECT_GE(shipper.report().head.position.index + 1, source.newest());  // but for its own record
  EXPECT_FALSE(shipper.report().gap_ms);
  const std::vector<Chain> chains = *read_chains(store);
  ASSERT_GE(chains.size(), 2u);
  for (size_t i = 1; i < chains.size(); ++i)
    EXPECT_GE(chains[i - 1].head.position.index, chains[i].manifest->position.index);
  EXPECT_TRUE(source.restores(store));
}

TEST_F(BackupsOfOneNode, LeaveAChainThatIsMarkedAsDamaged) {
  const Chain chain = chain_of_three_segments(source, store);
  source.stop_at = source.now() + seconds(70);
  source.cluster.simulation.after(seconds(2), [&] {
    store.objects[chain.segments[1].name].back() ^= 1;
    store.objects[chain.name + "/damaged"] = "";
  });
  Shipper shipper(source, store, {.interval = seconds(5)});
  ASSERT_TRUE(shipper.run());
  EXPECT_EQ(shipper.report().snapshots, 1u);
  EXPECT_TRUE(source.restores(store));
}

TEST(Backups, KeepAnOldChainWhileTheLogOfTheNewOneIsDamaged) {
  SimulatedSource source(1);
  MemoryStore whole;
  ASSERT_TRUE(source.back_up(whole));
  ASSERT_TRUE(source.back_up(whole, {.full = true}));
  const Chain newer = chain_of_three_segments(source, whole);
  const auto removed_from = [&](MemoryStore store) {
    return removed_chains(store, newer.end_ms() + 5'000).size();
  };
  EXPECT_EQ(removed_from(whole), 1u);
  for (const Segment& segment : newer.segments) {
    MemoryStore store = whole;
    store.objects[segment.name].back() ^= 1;
    EXPECT_EQ(removed_from(store), 0u) << segment.name;
  }
  whole.objects[newer.name + "/damaged"] = "";
  EXPECT_EQ(removed_from(whole), 0u);
}

// The chain that `source` begins now is restored, continued and kept, though `store` has later times.
void expect_new_chain_to_count_as_newest(SimulatedSource& source, MemoryStore& store) {
  const std::string newer =
      source.back_up(store, {.may_share_place = true, .full = true})->head.chain;
  const auto restored = [&] {
    return last_chain_of_each_cluster(*read_chains(store)).front()->name;
  };
  EXPECT_EQ(restored(), newer);
  source.cluster.fill(source.given, 1, "later");
  EXPECT_EQ(source.back_up(store)->head.chain, newer);
  removed_chains(store, read_chains(store)->back().end_ms() * 2);
  EXPECT_EQ(restored(), newer);
}

// Only the follower's clock was ahead, so the log's times are right.
TEST(Backups, KeepTheirOrderWhenAClockGoesBack) {
  SimulatedSource source(3);
  MemoryStore store;
  source.given = source.given % 3 + 1;
  source.cluster.simulation.step_wall_clock(NodeId(source.given), seconds(3'600));
  ASSERT_TRUE(source.back_up(store));
  source.cluster.simulation.step_wall_clock(NodeId(source.given), seconds(-3'600));
  expect_new_chain_to_count_as_newest(source, store);
  EXPECT_EQ(read_chains(store)->size(), 1u);
}

// As when the image of a machine is put back.
TEST_F(BackupsOfOneNode, KeepTheirOrderWhenTheHistoryGoesBackWithTheClock) {
  const auto directory = node::testing::back_up(source.cluster, 1);
  source.cluster.simulation.step_wall_clock(NodeId(1), seconds(3'600));
  source.cluster.fill(1, 30);
  ASSERT_TRUE(source.back_up(store));
  source.cluster.simulation.step_wall_clock(NodeId(1), seconds(-3'600));
  node::testing::restore(source.cluster, 1, directory);
  source.wait(seconds(1));
  expect_new_chain_to_count_as_newest(source, store);
}

TEST(Backups, KeepTheirOrderWhenANewClusterHasAnEarlierClock) {
  MemoryStore store;
  ClusterId old_cluster;
  {
    SimulatedSource old(1, 2);
    old.cluster.simulation.step_wall_clock(NodeId(1), seconds(3'600));
    old_cluster = old.back_up(store)->head.cluster;
  }
  SimulatedSource source(1);
  expect_new_chain_to_count_as_newest(source, store);
  EXPECT_NE(read_chains(store)->back().manifest->cluster, old_cluster);
}

TEST_F(BackupsOfOneNode, NeedTheirKey) {
  const auto keys = keyring_of('a'), others = keyring_of('b');
  chain_of_three_segments(source, store, {.keys = keys});
  EXPECT_TRUE(source.restores(store, {}, keys.get()));
  EXPECT_TRUE(says(problems_in(store), "no key was given"));
  EXPECT_TRUE(says(problems_in(store, others.get()), "wrong key"));
}

TEST_F(BackupsOfOneNode, ChangeTheirKeyOnlyOnPurpose) {
  const std::string chain = source.back_up(store, {.keys = keyring_of('a')})->head.chain;
  store.objects[next_chain_name(*read_chains(store), 0, 0) + "/snapshot"] = "interrupted";
  const auto before = store.objects;
  SimulatedSource other(1, 2);
  for (SimulatedSource* cluster : {&source, &other}) {
    EXPECT_TRUE(says(cluster->back_up(store, {.full = true}).error().message, "no key was given"));
    const auto wrong = cluster->back_up(store, {.keys = keyring_of('b'), .retain = seconds(1)});
    EXPECT_TRUE(says(wrong.error().message, "wrong key"));
  }
  EXPECT_EQ(store.objects, before);
  EXPECT_NE(source.back_up(store, {.keys = keyring_of('b', "a")})->head.chain, chain);
  EXPECT_FALSE(source.back_up(store, {.may_change_key = true})->encrypted);
}

TEST_F(BackupsOfOneNode, TakeANewKeyWithoutAGapAndNoWrongOne) {
  SharedKeys in_file = keyring_of('a');
  const auto put_in_file = [&](Duration later, const SharedKeys& keys, bool reload) {
    source.cluster.simulation.after(later, [&, keys, reload] {
      in_file = keys;
      source.reload = reload;
    });
  };
  put_in_file(seconds(1), keyring_of('x'), true);
  put_in_file(seconds(3), keyring_of('b', "a"), true);
  put_in_file(seconds(5), keyring_of('c', "b"), false);  // until a new chain is due
  source.stop_at = source.now() + seconds(10);
  keep_writing(source, source.stop_at);
  Shipper shipper(source, store,
                  {.keys = in_file,
                   .read_keys = [&] { return Result<SharedKeys>(in_file); },
                   .chain_age_max = seconds(4),
                   .interval = milliseconds(200)});
  ASSERT_TRUE(shipper.run());
  EXPECT_FALSE(shipper.report().gap_ms);
  const std::vector<Chain> chains = *read_chains(store);
  ASSERT_EQ(chains.size(), 3u);
  for (size_t i = 0; i < chains.size(); ++i)
    EXPECT_EQ(chains[i].manifest->master_key, keyring_of("abc"[i])->current());
  EXPECT_EQ(problems_in(store, keyring_of('c', "ab").get()), "");
}

// Runs a continuous backup for two minutes. `change` happens after a second, and its node restarts.
Result<void> run_after(const std::function<void(SimulatedSource&, MemoryStore&)>& change) {
  SimulatedSource source(1);
  MemoryStore store;
  source.stop_at = source.now() + seconds(120);
  source.cluster.simulation.after(seconds(1), [&] {
    change(source, store);
    source.cluster.restart(1);
  });
  Result<void> ended = Shipper(source, store, {}).run();
  EXPECT_EQ(ended.has_value(), source.stopping());
  return ended;
}

TEST(Backups, EndWhenTryingAgainCannotHelp) {
  const auto password = run_after([](auto& source, auto&) { source.password = "new"; });
  EXPECT_TRUE(says(password.error().message, "WRONGPASS"));
  const auto storage = run_after([](auto&, auto& store) {
    store.changes_left = 0;
    store.fault = Fault::refused;
  });
  EXPECT_EQ(storage.error().fault, Fault::refused);
  const auto replaced = run_after([](auto& source, auto&) { source.strangers = {1}; });
  EXPECT_EQ(replaced.error().fault, Fault::invalid);
}

TEST(Backups, GoOnAfterFailuresThatPass) {
  EXPECT_TRUE(run_after([](SimulatedSource& source, MemoryStore&) {
    source.password = "new";
    source.cluster.simulation.after(seconds(10), [&source] { source.password_in_file = "new"; });
  }));
  EXPECT_TRUE(run_after([](SimulatedSource& source, MemoryStore&) {
    source.password = "not known yet";
    source.refusal = "LOADING this node has not got the users yet";
    source.cluster.simulation.after(seconds(90), [&source] { source.password.clear(); });
  }));
  EXPECT_TRUE(run_after([](SimulatedSource& source, MemoryStore& store) {
    store.changes_left = 0;
    source.cluster.simulation.after(seconds(90), [&store] { store.changes_left = UINT64_MAX; });
  }));
}

TEST_F(BackupsOfOneNode, ListOnlyTheChainThatTheyContinue) {
  const PartHeader old = source.back_up(store)->head;
  ASSERT_TRUE(source.back_up(store, {.full = true}));
  for (uint64_t i = 1; i <= 100; ++i) store.objects[segment_name(old.chain, Index(i), Index(i))];
  store.on_request = [](std::string_view kind) { EXPECT_EQ(kind, "write"); };
  EXPECT_EQ(source.back_up(store, {.full = true, .retain = seconds(3'600)})->snapshots, 1u);
}

TEST_F(BackupsOfOneNode, KeepTheChainThatReachesFurthest) {
  ASSERT_TRUE(source.back_up(store));
  MemoryStore of_second_backup = store;
  ASSERT_TRUE(source.back_up(of_second_backup, {.full = true}));
  source.cluster.fill(1, 3);
  const int64_t end_ms = source.back_up(store)->head.until_ms;
  store.objects.merge(of_second_backup.objects);
  EXPECT_TRUE(removed_chains(store, end_ms + 5'000).empty());
  EXPECT_TRUE(source.restores(store));
}

TEST_F(BackupsOfOneNode, ShowWhereACommandStands) {
  ASSERT_TRUE(source.back_up(store));
  ASSERT_NE(source.cluster.ask(1, {"del", "a", "b"}), NodeCluster::no_answer);
  ASSERT_NE(source.cluster.ask(1, {"once", "client", "1", "FlushAll"}), NodeCluster::no_answer);
  const Index flushed = source.newest();
  ASSERT_TRUE(source.back_up(store));
  const auto found = [&](const std::vector<std::string>& words) {
    return find_command(store, *read_chains(store), words, {});
  };
  EXPECT_EQ(found({"FLUSHALL"})->newest.at(0).position.index, flushed);
  EXPECT_EQ(found({"del", "b"})->newest.at(0).command, "DEL a b");
  EXPECT_EQ(found({"del", "c"})->count, 0u);
  EXPECT_FALSE(found({"flushal"}));
}

TEST(BackupReaders, AreBoundedAndLoseTheirPlaceWhenIdle) {
  SimulatedSource source(1);
  std::deque<NodeReader> readers;
  for (size_t i = 0; i < node::backup_readers_max; ++i)
    ASSERT_TRUE(readers.emplace_back(reader_of(source)).snapshot());
  NodeReader late = reader_of(source);
  EXPECT_TRUE(says(late.snapshot().error().message, "TRYAGAIN"));
  readers.pop_back();
  EXPECT_TRUE(late.snapshot());
  source.wait(node::backup_idle_limit + seconds(1));
  EXPECT_TRUE(says(late.next().error().message, "has not asked for a piece"));
}

TEST(BackupReaders, LetGoOfTheKeysThatTheyHaveSent) {
  SimulatedSource source(1);
  source.cluster.fill(1, 50);
  const state::State& live = source.cluster.replica(1)->state();
  state::SnapshotSource kept(live), released(live);
  while (const auto piece = kept.next(1'000)) {
    EXPECT_EQ(released.next(1'000), piece);
    released.release_sent_keys();
  }
  EXPECT_EQ(live.keys(), 51u);
  // A string is overwritten in place only if no copy refers to it.
  state::Keyspace keyspace;
  const state::KeyPlace place("key");
  const state::Record *before = nullptr, *after = nullptr;
  keyspace.put(0, place, std::string_view("one"), Revision(1), state::no_deadline, &before);
  state::Keyspace frozen = keyspace;
  frozen.release_slot(0, place.plain_slot);
  keyspace.put(0, place, std::string_view("two"), Revision(2), state::no_deadline, &after);
  EXPECT_EQ(before, after);
}

TEST_F(BackupsOfOneNode, BeginAgainWhenTheNodeWasShortOfMemory) {
  source.cluster.fill(1, 50);
  ASSERT_TRUE(source.back_up(store));
  node::Replica& replica = *node::inspect(source.cluster.control(1));
  int retries = 0;
  BackupOptions options{.full = true};
  options.note = [&](const std::string& line) {
    if (says(line, "short of memory") && ++retries == 2)
      replica.set_pressure(node::MemoryPressure::high);
  };
  replica.set_pressure(node::MemoryPressure::critical);
  const Result<BackupReport> report = source.back_up(store, options);
  ASSERT_TRUE(report);
  EXPECT_EQ(report->snapshots, 1u);
  EXPECT_EQ(retries, 2);
  replica.set_pressure(node::MemoryPressure::critical);
  EXPECT_FALSE(source.back_up(store, options)) << "it does not try forever";
  EXPECT_TRUE(source.restores(store));
}

}  // namespace
}  // namespace coterie::backup::testing
