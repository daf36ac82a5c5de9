// The backup of a sharded cluster is one moment of all its groups.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/codec.h"
#include "coterie/operate/backup/find.h"
#include "coterie/operate/backup/memory_store_for_test.h"
#include "coterie/operate/backup/merged_groups.h"
#include "coterie/operate/backup/points.h"
#include "coterie/operate/backup/replay.h"
#include "coterie/operate/backup/restored_groups.h"
#include "coterie/operate/backup/sharded_source_for_test.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::backup::testing {
namespace {

using ::testing::HasSubstr;

constexpr uint64_t bank_accounts = 12, coins_each = 10;

std::string account_name(uint64_t number) { return fmt::format("account:{}", number); }

Result<Replayed> back_up_and_load(ShardedSource& source, MemoryStore& store) {
  store.objects.clear();
  COTERIE_CHECK(Shipper(source, store, {.fast = true}).round());
  const std::vector<Chain> chains = *read_chains(store);
  return replay(store, *chains_for(chains, {}), {}, {});
}

uint64_t number_in(const state::State& state, std::string_view command, std::string_view key) {
  const std::string reply = state.read(*state::find_command(command), 0, {&key, 1}).text();
  return std::stoull(reply.substr(1));
}

uint64_t coins_in(const state::State& state) {
  uint64_t coins = 0;
  for (uint64_t i = 0; i < bank_accounts; ++i) coins += number_in(state, "llen", account_name(i));
  return coins;
}

// Clients that move coins between lists without a pause, and one that counts with ONCE.
class Bank {
 public:
  explicit Bank(ShardedSource& source) : source_(source) {
    for (uint64_t i = 0; i < bank_accounts; ++i) {
      std::vector<std::string> words{"rpush", account_name(i)};
      words.resize(2 + coins_each, "coin");
      EXPECT_EQ(source.ask(words), fmt::format(":{}\r\n", coins_each));
    }
  }
  void open() {
    for (uint64_t node = 1; node <= 3; ++node)
      source_.simulation.poke(NodeId(node), [this, node] { transfer(node); });
    source_.simulation.poke(NodeId(2), [this] { count(); });
  }

  uint64_t transfers = 0, counted = 0;

 private:
  void transfer(uint64_t node) {
    const std::string from = account_name(random_.below(bank_accounts));
    const std::string to = account_name(random_.below(bank_accounts));
    source_.at(node)->write(7, {"lmove", from, to, "left", "right"},
                            [this, node](const auto& reply) {
                              transfers += reply.starts_with("$4") ? 1 : 0;
                              transfer(node);
                            });
  }
  void count() {
    source_.at(2)->write(8, {"once", "teller", std::to_string(counted + 1), "rpush", "count", "x"},
                         [this](const std::string& reply) {
                           counted += reply.starts_with(":") ? 1 : 0;
                           count();
                         });
  }

  ShardedSource& source_;
  Random random_{1};
};

void back_up_while_coins_and_slots_move(uint64_t seed) {
  SCOPED_TRACE(seed);
  ShardedSource source(4, seed);
  Bank bank(source);
  source.change({.count = 3});
  bank.open();
  MemoryStore store;
  uint64_t while_moving = 0;
  for (int round = 0; round < 30; ++round) {
    if (round == 15) {
      ASSERT_TRUE(source.settles());
      source.change({.count = 1});
    }
    source.wait(milliseconds(17));
    while_moving += source.health()->moves.empty() ? 0 : 1;
    const uint64_t acknowledged = bank.counted;
    const Result<Replayed> restored = back_up_and_load(source, store);
    ASSERT_TRUE(restored) << restored.error().message;
    const state::StateData& data = restored->state.data();
    for (uint64_t i = 0; i < bank_accounts; ++i)
      EXPECT_LE(data.keyspace.revision(0, state::KeyPlace(account_name(i)), 0), data.revision);
    ASSERT_EQ(coins_in(restored->state), bank_accounts * coins_each) << "round " << round;
    const uint64_t count = number_in(restored->state, "llen", "count");
    EXPECT_GE(count, acknowledged);
    state::OnceTable once = data.once;
    const auto is_fresh = [&](uint64_t number) {
      return once.ask("teller", number, data.now_ms).fate == state::OnceTable::Fate::fresh;
    };
    ASSERT_TRUE(is_fresh(count + 1) && (count == 0 || !is_fresh(count))) << "round " << round;
    EXPECT_EQ(data.shard, nullptr);
    EXPECT_EQ(restored->snapshot.keys, restored->state.keys());
  }
  EXPECT_GT(while_moving, 3u);
  EXPECT_GT(bank.transfers, 60u);
  source.wait(milliseconds(100));
  for (uint64_t node = 1; node <= 4; ++node) EXPECT_EQ(source.node(node).frozen_copies(), 0u);
}

// Not every seed has a backup between the two halves of a ONCE.
TEST(ShardedBackup, IsOneMomentWhileCoinsAndSlotsMove) {
  for (uint64_t seed = 1; seed <= 6; ++seed) back_up_while_coins_and_slots_move(seed);
}

class ShardedBackupFails : public ::testing::Test {
 protected:
  // Group 2 + i has its only copy on node 1 + i.
  void SetUp() override {
    for (int i = 0; i < 60; ++i) source.ask({"set", std::to_string(i), std::string(300, 'v')});
    source.change({.count = 3, .copies = 1});
    ASSERT_TRUE(source.settles());
    ASSERT_EQ(source.health()->groups.back().record.members, std::vector{NodeId(3)});
  }

  ShardedSource source{3, 2};
  MemoryStore store;
};

TEST_F(ShardedBackupFails, WithoutAGroupAndHoldsNobodyUp) {
  source.simulation.crash(NodeId(3));
  const Result<Replayed> restored = back_up_and_load(source, store);
  ASSERT_FALSE(restored);
  EXPECT_THAT(restored.error().message, HasSubstr("group 4 has no leader"));
  EXPECT_EQ(restored.error().fault, Fault::timed_out);
  EXPECT_TRUE(read_chains(store)->empty());
  EXPECT_EQ(source.ask({"set", "b", "in group 2"}), "+OK\r\n");
}

TEST_F(ShardedBackupFails, WhenAHolderRestartsAndWorksTheNextTime) {
  source.after_wait = [this] {
    source.simulation.crash(NodeId(3));
    source.simulation.start(NodeId(3));
  };
  const Result<void> first = Shipper(source, store, {}).round();
  ASSERT_FALSE(first);
  EXPECT_THAT(first.error().message, HasSubstr("node 3 has lost its frozen copy of group 4"));
  const Result<Replayed> restored = back_up_and_load(source, store);
  ASSERT_TRUE(restored) << restored.error().message;
  EXPECT_EQ(restored->state.keys(), 61u);
  const Result<Verdict> verdict = verify(store, read_chains(store)->back(), {});
  EXPECT_THAT(verdict->problems, ::testing::IsEmpty());
  EXPECT_EQ(verdict->keys, 61u);
}

TEST_F(ShardedBackupFails, NotBecauseOfAnElectionAfterItsPoint) {
  ASSERT_TRUE(back_up_and_load(source, store));
  ASSERT_EQ(source.ask({"mset", "a", "1", "b", "1", "c", "1"}), "+OK\r\n");
  source.before_group_log = [this] {
    source.simulation.crash(NodeId(3));
    source.simulation.run_for(milliseconds(50));
    source.simulation.after(milliseconds(200), [this] { source.simulation.start(NodeId(3)); });
  };
  const Result<void> continued = Shipper(source, store, {}).round();
  ASSERT_TRUE(continued) << continued.error().message;
  EXPECT_FALSE(source.before_group_log);
  ASSERT_EQ(read_chains(store)->size(), 1u);
  EXPECT_EQ(verify(store, read_chains(store)->back(), {})->keys, 64u);
}

TEST_F(ShardedBackupFails, AndTheCopiesOfADeadReaderAreDropped) {
  ASSERT_THAT(source.ask(1,
                         [](auto& node) {
                           return node.read_backup(99, {node::BackupRequest::Kind::snapshot});
                         }),
              HasSubstr(std::string(node::groups_magic)));
  source.wait(seconds(40));
  EXPECT_EQ(source.node(3).frozen_copies(), 1u) << "while its reader may still ask";
  source.simulation.crash(NodeId(1));
  source.wait(seconds(31));
  EXPECT_EQ(source.node(3).frozen_copies(), 0u);
}

TEST_F(ShardedBackupFails, ToLoadIfAPieceIsMissingOrChanged) {
  auto reader = NodeReader::connect(source, {});
  std::vector<std::string> pieces;
  for (auto piece = reader->snapshot(); !piece->data.empty(); piece = reader->next())
    pieces.push_back(piece->data);
  const auto loads = [](const std::vector<std::string>& all) {
    MergedGroups merged(Reading{});
    GroupSnapshots groups(merged);
    return std::ranges::all_of(all,
                               [&](const auto& one) { return groups.feed(one).has_value(); }) &&
           groups.finish().has_value() && merged.finish().has_value();
  };
  EXPECT_TRUE(loads(pieces));
  for (size_t i = 0; i < pieces.size(); ++i) {
    std::vector<std::string> others = pieces;
    const auto piece = from_wire<node::GroupPiece>(Payload::copy_of(pieces[i]));
    if (i > 0 && piece->last) {
      others[i] = to_wire(node::GroupPiece{piece->group, piece->data, true, 1}).text();
      EXPECT_FALSE(loads(others)) << "another digest in piece " << i;
    }
    others.erase(others.begin() + static_cast<ptrdiff_t>(i));
    if (i == 0 || piece->last || !piece->data.empty()) {
      EXPECT_FALSE(loads(others)) << i;
    }
  }
  pieces.front() = std::string(node::groups_magic) + to_wire(node::GroupList{{GroupId(1)}}).text();
  while (from_wire<node::GroupPiece>(Payload::copy_of(pieces.back()))->group != GroupId(1))
    pieces.pop_back();
  EXPECT_FALSE(loads(pieces)) << "the control group alone";
}

TEST_F(ShardedBackupFails, ToTakeAPointWithoutAGroupButLocksNoOther) {
  Shipper shipper(source, store, {.fast = true});
  ASSERT_TRUE(shipper.round());
  source.simulation.crash(NodeId(3));
  bool was_locked = false;
  std::function<void()> look = [&] {
    was_locked |= node::live_state(source.node(1).control())->data().shard->locks.holds_any();
    source.simulation.after(milliseconds(5), look);
  };
  source.wait(seconds(2));
  look();
  EXPECT_EQ(source.ask({"set", "b", "in group 2"}), "+OK\r\n");
  EXPECT_FALSE(shipper.round());
  EXPECT_FALSE(shipper.round());
  EXPECT_FALSE(was_locked);
  EXPECT_TRUE(read_chains(store)->back().group_segments.contains(GroupId(2))) << "shipped ahead";
  source.simulation.start(NodeId(3));
  source.wait(seconds(2));
  ASSERT_TRUE(shipper.round());
  EXPECT_EQ(shipper.report().snapshots, 1u);
  EXPECT_EQ(verify(store, read_chains(store)->back(), {})->keys, 62u);
}

// The tag {a} is in the lost group, so a transaction that has locked {b} stays in doubt.
TEST_F(ShardedBackupFails, ButCanLeaveOutALostGroup) {
  ASSERT_TRUE(Shipper(source, store, {.fast = true}).round());
  source.ask({"set", "{b}", "kept"});
  source.simulation.poke(NodeId(3), [&] {
    source.at(3)->write(5, {"rename", "{b}", "{a}"}, [](const auto&) {});
  });
  ASSERT_TRUE(source.run_until([&] {
    return node::live_state(source.node(1).groups().find(GroupId(2)))
        ->data()
        .shard->locks.holds_any();
  }));
  source.simulation.crash(NodeId(3));
  source.wait(seconds(2));
  const Result<void> done =
      Shipper(source, store, {.fast = true, .retain = milliseconds(1), .left_out = {GroupId(4)}})
          .round();
  ASSERT_TRUE(done) << done.error().message;
  const std::vector<Chain> chains = *read_chains(store);
  ASSERT_EQ(chains.size(), 2u) << "it replaces no whole backup";
  const Result<Replayed> restored = replay(store, *chains_for(chains, {}), {}, {});
  ASSERT_TRUE(restored) << restored.error().message;
  EXPECT_EQ(number_in(restored->state, "strlen", "{b}"), 4u);
  EXPECT_LT(restored->keys(), 55u);
}

// One chain, from before the cluster is sharded.
class ShardedChain : public ::testing::Test {
 protected:
  void rounds(int count) {
    for (int i = 0; i < count; ++i) {
      source.wait(milliseconds(23));
      const uint64_t counted = bank.counted;
      // Every third round is that of a second backup into the same place.
      Shipper other(source, store, {.fast = true, .segment_bytes = 4'000});
      Shipper& one = i % 3 == 2 ? other : shipper;
      if (one.round()) acknowledged[one.report().head.position.index] = counted;
    }
  }
  void shard_under_load() {
    bank.open();
    rounds(2);
    source.change({.count = 2});
    for (int i = 0; i < 200 && !(source.health() && source.health()->settled()); ++i) rounds(3);
    EXPECT_EQ(read_chains(store)->size(), 1u);
  }
  Result<Replayed> restore(const Moment& moment, const Reading& reading = {}) {
    const std::vector<Chain> chains = *read_chains(store);
    COTERIE_TRY(chosen, chains_for(chains, moment));
    return replay(store, chosen, moment, reading);
  }
  static Moment at_index(Index index) { return *read_moment(fmt::format("index:{}", index)); }

  ShardedSource source{4, 5};
  Bank bank{source};
  MemoryStore store;
  Shipper shipper{source, store, {.fast = true}};
  std::map<Index, uint64_t> acknowledged;  // how far the bank had counted before each point
};

TEST_F(ShardedChain, EachPointIsOneMomentWhileGroupsAndLeadersChange) {
  shard_under_load();
  source.change({.count = 1});
  rounds(3);
  source.simulation.crash(NodeId(3));
  rounds(3);
  source.simulation.start(NodeId(3));
  ASSERT_TRUE(source.settles());
  source.change({.kind = node::ShardChange::Kind::remove, .group = GroupId(2)});
  rounds(6);
  ASSERT_TRUE(source.settles());
  rounds(2);
  const std::vector<Chain> chains = *read_chains(store);
  ASSERT_EQ(chains.size(), 1u);
  EXPECT_EQ(chains[0].group_segments.size(), 3u);
  EXPECT_THAT(verify(store, chains[0], {})->problems, ::testing::IsEmpty());
  EXPECT_GT(acknowledged.size(), 15u);
  for (const auto& [index, counted] : acknowledged) {
    const Result<Replayed> restored = restore(at_index(index));
    ASSERT_TRUE(restored) << index.value << ": " << restored.error().message;
    ASSERT_EQ(coins_in(restored->state), bank_accounts * coins_each) << index.value;
    EXPECT_GE(number_in(restored->state, "llen", "count"), counted);
  }
}

TEST_F(ShardedChain, APointDelaysAWriteByAFewCommits) {
  source.change({.count = 2});
  ASSERT_TRUE(source.settles());
  rounds(1);
  std::vector<Duration> times;
  std::function<void()> write = [&] {
    source.at(2)->write(9, {"incr", "n"}, [&, began = source.now()](const std::string& /*reply*/) {
      times.push_back(source.now() - began);
      write();
    });
  };
  source.simulation.poke(NodeId(2), write);
  source.wait(milliseconds(100));
  const Duration longest = std::ranges::max(std::exchange(times, {}));
  rounds(8);
  EXPECT_EQ(acknowledged.size(), 9u);
  EXPECT_LT(std::ranges::max(times).ns, 4 * longest.ns);
}

TEST_F(ShardedChain, FindsAMistakeAndNamesDamage) {
  source.change({.count = 2});
  ASSERT_TRUE(source.settles());
  rounds(14);
  EXPECT_LT(read_chains(store)->back().group_segments[GroupId(2)].size(), 7u)
      << "points lock no idle group";
  source.ask({"set", "{a}", "1"});
  rounds(1);
  const Index before = shipper.report().head.position.index;
  source.wait(milliseconds(100));
  source.ask({"del", "{a}", account_name(0), "{b}"});
  rounds(1);
  const Result<Findings> findings = find_command(store, *read_chains(store), {"del", "{a}"}, {});
  ASSERT_EQ(findings->count, 1u);
  const LogPosition mistake = findings->newest[0].position;
  const Moment earlier{.time_ms = mistake.stamp_ms - 1};
  for (const Moment& moment : {at_index(mistake.index.previous()), earlier})
    EXPECT_EQ(restore(moment)->keys(), bank_accounts + 2);
  EXPECT_EQ(restore({})->keys(), bank_accounts);

  const Chain chain = read_chains(store)->back();
  for (const Segment& last : {chain.segments.back(), chain.group_segments.at(GroupId(3)).back()}) {
    const std::string whole = store.objects.at(last.name);
    for (const size_t bytes : {whole.size() - 30, size_t{20}, size_t{0}}) {
      store.objects[last.name] = whole.substr(0, bytes);
      if (bytes == 0) store.objects.erase(last.name);
      const Result<Verdict> verdict = verify(store, read_chains(store)->back(), {});
      EXPECT_EQ(verdict->problems.size(), 1u) << last.name << " " << bytes;
      EXPECT_EQ(verdict->restorable->index, before);
      EXPECT_FALSE(restore({}));
      EXPECT_TRUE(restore(at_index(before)));
    }
    store.objects[last.name] = whole;
  }
}

TEST_F(ShardedChain, EachGroupIsRestoredOnOneNode) {
  shard_under_load();
  std::map<GroupId, ClusterId> written;
  uint64_t coins = 0;
  const auto write = [&](const state::GroupRecord& group, const state::State& state) {
    EXPECT_TRUE(written.emplace(group.id, group.identity).second);
    EXPECT_FALSE(state.data().shard->locks.holds_any());
    coins += coins_in(state);
    return Result<void>();
  };
  const std::set<NodeId> nodes{NodeId(7), NodeId(8)};
  for (const NodeId node : nodes) {
    RestoredGroups groups(nodes, node, WallTime{1'800'000'000'000}, write);
    ASSERT_TRUE(restore({}, {.needs_keys = false, .each_group = &groups}));
    EXPECT_EQ(written.size(), node.value - 6);
    for (const auto& [group, identity] : written)
      EXPECT_EQ(groups.map().find(group)->identity, identity);
  }
  EXPECT_EQ(coins, bank_accounts * coins_each);
}

TEST(ShardedBackupUnderPressure, BeginsAgain) {
  ShardedSource source(1, 1);
  source.change({.count = 2});
  ASSERT_TRUE(source.settles());
  node::Replica& replica = *node::inspect(source.node(1).control());
  replica.set_pressure(node::MemoryPressure::critical);
  std::string notes;
  BackupOptions options{.fast = true};
  options.note = [&](const std::string& line) {
    notes += line;
    replica.set_pressure(node::MemoryPressure::high);
  };
  MemoryStore store;
  EXPECT_TRUE(Shipper(source, store, options).round());
  EXPECT_THAT(notes, HasSubstr("short of memory"));
}

}  // namespace
}  // namespace coterie::backup::testing
