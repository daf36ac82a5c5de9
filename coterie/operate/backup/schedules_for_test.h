// For tests: runs of the backup code against simulated clusters. Each holds as the code stands
// (backup_test.cc), and fails with the planted bugs that name it (tests/mutants).
#pragma once

#include "coterie/base/codec.h"
#include "coterie/operate/backup/backup_test_util.h"
#include "coterie/operate/backup/new_cluster.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::backup::testing {

inline void keep_writing(SimulatedSource& source, Instant until) {
  if (source.now() >= until) return;
  const uint64_t id = 1 + source.chance.below(source.nodes());
  source.cluster.simulation.poke(NodeId(id), [&source, id] {
    const std::string key = "key" + std::to_string(source.chance.below(40));
    const std::string value(source.chance.below(3'000), 'v');
    const std::vector<std::vector<std::string_view>> commands = {{"set", key, value},
                                                                 {"set", key, value, "px", "700"},
                                                                 {"rpush", "list", key},
                                                                 {"del", key}};
    source.cluster.at(id)->write(commands[source.chance.below(commands.size())]);
  });
  source.cluster.simulation.after(milliseconds(15),
                                  [&source, until] { keep_writing(source, until); });
}

// One node at a time crashes, or is cut off.
inline void keep_failing(SimulatedSource& source, Instant until) {
  sim::Simulation& simulation = source.cluster.simulation;
  simulation.heal();
  source.cluster.start_all();
  if (source.now() >= until) return;
  const NodeId victim(1 + source.chance.below(source.nodes()));
  source.chance.chance(0.5) ? simulation.crash(victim) : simulation.partition({victim});
  simulation.after(milliseconds(source.chance.between(300, 1'500)),
                   [&source, until] { keep_failing(source, until); });
}

// Two backups write into one place while nodes and the storage fail. Each round that succeeds holds
// all that was committed before it, and every moment that the chains have is the cluster's.
inline AssertionResult backups_under_faults_restore(uint64_t seed) {
  SimulatedSource source(3, seed);
  MemoryStore store;
  const Instant until = source.now() + seconds(7);
  keep_writing(source, until);
  keep_failing(source, until);
  const BackupOptions options{.chain_age_max = seconds(3), .segment_bytes = 16u << 10};
  Shipper shippers[] = {{source, store, options}, {source, store, options}};
  for (bool over = false; !over; source.wait(milliseconds(150))) {
    over = source.now() >= until + seconds(3);
    Shipper& shipper = shippers[source.chance.below(2)];
    store.changes_left = !over && source.chance.chance(0.2) ? source.chance.below(6) : UINT64_MAX;
    const Index before = source.newest();
    Result<void> done = shipper.round();
    if (!done && over) done = shipper.round();  // on a new connection
    if (!done && over) return AssertionFailure() << done.error().message;
    if (done && shipper.report().head.position.index < before)
      return AssertionFailure() << "a backup lacks entry " << before.value;
  }
  const std::vector<Chain> chains = *read_chains(store);
  for (const Chain& chain : chains) {
    if (!chain.manifest) continue;
    const Verdict verdict = *verify(store, chain, {});
    if (!verdict.problems.empty()) return AssertionFailure() << verdict.problems.front();
    const int64_t last_ms = chain.head.position.stamp_ms;
    if (last_ms <= chain.begin_ms()) continue;
    const Moment within{.time_ms = source.chance.between(chain.begin_ms(), last_ms - 1)};
    if (auto restored = source.restores(store, within); !restored) return restored;
  }
  return source.restores(store);
}

inline AssertionResult backups_under_faults_restore() {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    if (auto held = backups_under_faults_restore(seed); !held) return held << ", seed " << seed;
  }
  return AssertionSuccess();
}

// A deposed leader's files hold entries that were never committed, in front of those that were.
inline AssertionResult the_log_is_read_from_the_disk(const SimulatedSource::Adjust& adjust) {
  SimulatedSource source(3, 1, adjust);
  NodeCluster& cluster = source.cluster;
  MemoryStore store;
  const uint64_t old = source.given, other = old % 3 + 1;
  const Index first = source.back_up(store)->head.position.index;
  cluster.simulation.partition({NodeId(old)});
  for (int i = 0; i < 3; ++i) {
    cluster.post(old, {"incr", "lost"});
    source.wait(milliseconds(20));
  }
  source.wait(seconds(3));
  cluster.fill(other, 5);
  cluster.simulation.heal();
  cluster.becomes_whole();
  const uint64_t leader = cluster.leader();
  cluster.hand_over(leader, old);
  cluster.run_until([&] { return cluster.leader() == old; });
  cluster.fill(old, 40);
  EXPECT_TRUE(cluster.set(old, "large", std::string(20'000, 'l')));  // more than a piece
  cluster.fill(old, 5);
  EXPECT_GT(cluster.replica(old)->raft().first_index(), first + 40);
  std::string notes;
  const auto report =
      source.back_up(store, {.note = [&](const std::string& text) { notes += text; }});
  if (!report || !notes.empty()) return AssertionFailure() << "the chain did not go on: " << notes;
  return source.restores(store);
}

inline AssertionResult the_log_is_read_from_the_disk() { return the_log_is_read_from_the_disk({}); }

inline void write_until_compaction(SimulatedSource& source) {
  const auto snapshot = [&] { return source.cluster.replica(1)->raft().snapshot().index; };
  for (const Index before = snapshot(); snapshot() == before;)
    EXPECT_TRUE(source.cluster.set(1, "filler", std::string(20'000, 'f')));
  source.wait(milliseconds(100));
}

inline AssertionResult a_reader_holds_the_log_for_one_compaction() {
  SimulatedSource source(1);
  NodeReader reader = reader_of(source);
  const Index next = reader.snapshot()->about.position.index.next();
  write_until_compaction(source);
  if (!reader.log(next)) return AssertionFailure() << "the log after the snapshot is gone";
  write_until_compaction(source);
  if (reader.log(next)) return AssertionFailure() << "a slow reader holds the log for ever";
  return AssertionSuccess();
}

// A node whose directory was put back has the same cluster, and other entries at the same indexes.
inline AssertionResult histories_are_not_mixed() {
  SimulatedSource source(1);
  MemoryStore store;
  EXPECT_TRUE(source.back_up(store));
  MemoryStore of_other_history = store;
  const auto directory = node::testing::back_up(source.cluster, 1);
  source.cluster.fill(1, 3);
  EXPECT_TRUE(source.back_up(store));
  node::testing::restore(source.cluster, 1, directory);
  source.wait(seconds(1));
  source.cluster.fill(1, 12, "other");
  MemoryStore mixed = store;
  if (source.back_up(store)->snapshots != 1) return AssertionFailure() << "the chain was continued";
  EXPECT_EQ(source.back_up(of_other_history)->snapshots, 0u);
  mixed.objects.merge(of_other_history.objects);
  if (!says(problems_in(mixed), "another history"))
    return AssertionFailure() << "a segment of another history is taken";
  return source.restores(store);
}

// A snapshot and three segments, each with a digest.
inline Chain chain_of_three_segments(SimulatedSource& source, MemoryStore& store,
                                     const BackupOptions& options = {}) {
  for (int i = 0; i < 4; ++i) {
    source.wait(seconds(1));
    source.cluster.fill(1, 3);
    EXPECT_TRUE(source.back_up(store, options));
  }
  return read_chains(store)->back();
}

inline AssertionResult each_missing_part_is_named() {
  SimulatedSource source(1);
  MemoryStore whole;
  const Chain chain = chain_of_three_segments(source, whole);
  EXPECT_EQ(chain.objects.size(), 6u);
  for (const std::string& name : chain.objects) {
    MemoryStore store = whole;
    store.objects.erase(name);
    const auto segment = std::ranges::find(chain.segments, name, &Segment::name);
    const std::string expected =
        segment == chain.segments.end()
            ? name + " is missing"
            : fmt::format("entries {} to {} is missing", segment->first, segment->last);
    if (!says(problems_in(store), expected) || source.restores(store))
      return AssertionFailure() << name << " is not missed";
    if (segment == chain.segments.end()) continue;
    if (auto before = source.restores(store, {.index = segment->first.previous()}); !before)
      return before;
  }
  return AssertionSuccess();
}

// As if this version applied an entry otherwise than the node did: all checksums are right.
inline AssertionResult other_data_than_the_nodes_are_noticed() {
  SimulatedSource source(1);
  MemoryStore store;
  const std::string name = chain_of_three_segments(source, store).segments.back().name;
  const auto in = *store.open(name);
  const auto out = *store.create(name);
  PartReader reader(*in);
  PartWriter writer(*out, *reader.open(nullptr), nullptr);
  while (const auto frame = *reader.next()) {
    std::string bytes(frame->bytes);
    if (frame->kind == FrameKind::digests) bytes.back() ^= 1;
    EXPECT_TRUE(writer.add(frame->kind, bytes));
  }
  EXPECT_TRUE(writer.finish());
  if (says(problems_in(store), "differ from those that the node had")) return AssertionSuccess();
  return AssertionFailure() << "the digests are not compared";
}

inline AssertionResult the_last_good_chain_stays() {
  SimulatedSource source(1);
  MemoryStore store;
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(source.back_up(store, {.full = true}));
  const std::vector<Chain> chains = *read_chains(store);
  store.objects[part_name(chains[2].name, PartKind::snapshot)].back() ^= 1;
  store.objects["notes.txt"] = "not ours";
  EXPECT_TRUE(removed_chains(store, chains[0].end_ms() + 1'000).empty());
  const auto removed = removed_chains(store, chains[2].end_ms() + 5'000);
  if (removed != std::vector{chains[0].name})
    return AssertionFailure() << "the wrong chains are removed";
  EXPECT_EQ(store.objects.size(), chains[1].objects.size() + chains[2].objects.size() + 1);
  return AssertionSuccess();
}

inline AssertionResult a_restored_state_is_that_of_a_new_cluster() {
  SimulatedSource source(1);
  MemoryStore store;
  source.cluster.post(1, {"blpop", "queue", "0"});
  source.wait(milliseconds(100));
  const Chain chain = chain_of_three_segments(source, store);
  const state::State restored = replay(store, {&chain}, {}, {})->state;
  EXPECT_EQ(restored.data().waiters.size(), 1u);
  source.cluster.fill(1, 3);
  const state::State once = *for_new_cluster(restored, {chain.end_ms() + 1'000});
  const state::State twice = *for_new_cluster(restored, {chain.end_ms() + 2'000});
  if (once.revision() <= source.cluster.replica(1)->state().revision() ||
      twice.revision() <= once.revision())
    return AssertionFailure() << "tokens are issued again";
  if (!once.data().waiters.empty() || !once.data().sessions.all().empty())
    return AssertionFailure() << "a client of the old cluster would be given the next element";
  EXPECT_EQ(once.keys(), restored.keys());
  EXPECT_EQ(once.settings().backups.taken_ms, 0);
  return AssertionSuccess();
}

// The first address goes to another cluster, and then no node of the backup's own can be reached.
inline AssertionResult a_backup_stays_with_its_cluster() {
  SimulatedSource source(3);
  MemoryStore store;
  sim::Simulation& simulation = source.cluster.simulation;
  const NodeId first(source.given), second(source.given % 3 + 1), third(second.value % 3 + 1);
  source.stop_at = source.now() + seconds(14);
  keep_writing(source, source.stop_at - milliseconds(300));
  simulation.after(seconds(1), [&] {
    source.strangers = {first.value};
    for (const NodeId id : {first, second, third}) simulation.crash(id);
  });
  simulation.after(seconds(6), [&] {
    for (const NodeId id : {second, third}) simulation.start(id);
  });
  Shipper shipper(source, store, {.patience = seconds(1)});
  const Result<void> ended = shipper.run();
  if (source.reads_of_strangers > 0) return AssertionFailure() << "another cluster was read";
  if (!ended) return AssertionFailure() << ended.error().message;
  EXPECT_GE(shipper.report().head.position.index + 1, source.newest());  // but for its own record
  return source.restores(store);
}

// Listing a page or removing an object takes 100 ms, and an old chain has 300 objects.
inline AssertionResult the_log_is_shipped_during_removals() {
  SimulatedSource source(1, 1, [](auto& options) { options.replica.snapshot_log_bytes = 1 << 30; });
  MemoryStore store;
  const Index last = source.back_up(store)->head.position.index;
  const std::string old = read_chains(store)->back().name;
  for (uint64_t i = 1; i <= 300; ++i) store.objects[segment_name(old, Index(i), last)] = "";
  EXPECT_TRUE(source.back_up(store, {.full = true}));
  source.wait(seconds(3));
  Instant written_at = source.now();
  Duration longest_pause;
  store.on_request = [&](std::string_view kind) {
    if (kind != "write") return source.wait(milliseconds(100));
    longest_pause = std::max(longest_pause, source.now() - std::exchange(written_at, source.now()));
  };
  source.stop_at = source.now() + seconds(40);
  for (int i = 0; i < 100; ++i) {
    source.cluster.simulation.after(milliseconds(400) * i, [&source] {
      source.cluster.post(1, {"incr", "counter"});
    });
  }
  EXPECT_TRUE(Shipper(source, store, {.retain = seconds(2)}).run());
  store.on_request = [](std::string_view) {};
  EXPECT_NE(read_chains(store)->front().name, old);
  if (longest_pause < seconds(2)) return source.restores(store);
  return AssertionFailure() << "nothing was stored for " << longest_pause.ms() << " ms";
}

struct Schedule {
  std::string_view mutant;
  AssertionResult (*run)();
};

inline constexpr Schedule schedules[] = {
    {"backup-continues-other-history", histories_are_not_mixed},
    {"backup-digests-ignored", other_data_than_the_nodes_are_noticed},
    {"backup-holds-no-log", a_reader_holds_the_log_for_one_compaction},
    {"backup-keeps-blocked-clients", a_restored_state_is_that_of_a_new_cluster},
    {"backup-lost-end-unnoticed", each_missing_part_is_named},
    {"backup-pauses-for-removals", the_log_is_shipped_during_removals},
    {"backup-predecessor-unchecked", histories_are_not_mixed},
    {"backup-reads-another-cluster", a_backup_stays_with_its_cluster},
    {"backup-restores-past-the-time", backups_under_faults_restore},
    {"backup-retention-trusts-newest", the_last_good_chain_stays},
    {"backup-ships-replaced-entries", the_log_is_read_from_the_disk},
    {"backup-tokens-go-back", a_restored_state_is_that_of_a_new_cluster},
    {"backup-without-read-index", backups_under_faults_restore},
};

}  // namespace coterie::backup::testing
