// The backup of a sharded cluster is one moment of all its groups.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/codec.h"
#include "coterie/operate/backup/memory_store_for_test.h"
#include "coterie/operate/backup/merged_groups.h"
#include "coterie/operate/backup/replay.h"
#include "coterie/operate/backup/sharded_source_for_test.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::backup::testing {
namespace {

using ::testing::HasSubstr;

constexpr uint64_t bank_accounts = 12, coins_each = 10;

std::string account_name(uint64_t number) { return fmt::format("account:{}", number); }

Result<Replayed> back_up_and_load(ShardedSource& source, MemoryStore& store) {
  COTERIE_CHECK(Shipper(source, store, {.fast = true}).round());
  const std::vector<Chain> chains = *read_chains(store);
  return replay(store, *chains_for(chains, {}), {}, {});
}

uint64_t number_in(const state::State& state, std::string_view command, std::string_view key) {
  const std::string reply = state.read(*state::find_command(command), 0, {&key, 1}).text();
  return std::stoull(reply.substr(1));
}

// Clients that move coins between lists without a pause, and one that counts with ONCE.
class Bank {
 public:
  explicit Bank(ShardedSource& source) : source_(source) {
    for (uint64_t i = 0; i < bank_accounts; ++i) {
      std::vector<std::string> words{"rpush", account_name(i)};
      words.resize(2 + coins_each, "coin");
      EXPECT_EQ(source.run(words), fmt::format(":{}\r\n", coins_each));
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
    source_.at(node).write(7, {"lmove", from, to, "left", "right"},
                           [this, node](const auto& reply) {
                             transfers += reply.starts_with("$4") ? 1 : 0;
                             transfer(node);
                           });
  }
  void count() {
    source_.at(2).write(8, {"once", "teller", std::to_string(counted + 1), "rpush", "count", "x"},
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
    uint64_t coins = 0;
    for (uint64_t i = 0; i < bank_accounts; ++i) {
      coins += number_in(restored->state, "llen", account_name(i));
      EXPECT_LE(data.keyspace.revision(0, state::KeyPlace(account_name(i)), 0), data.revision);
    }
    ASSERT_EQ(coins, bank_accounts * coins_each) << "round " << round;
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
  for (uint64_t node = 1; node <= 4; ++node) EXPECT_EQ(source.at(node).node->frozen_copies(), 0u);
}

// Not every seed has a backup between the two halves of a ONCE.
TEST(ShardedBackup, IsOneMomentWhileCoinsAndSlotsMove) {
  for (uint64_t seed = 1; seed <= 6; ++seed) back_up_while_coins_and_slots_move(seed);
}

class ShardedBackupFails : public ::testing::Test {
 protected:
  // Group 2 + i has its only copy on node 1 + i.
  void SetUp() override {
    for (int i = 0; i < 60; ++i) source.run({"set", std::to_string(i), std::string(300, 'v')});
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
  EXPECT_EQ(source.run({"set", "b", "in group 2"}), "+OK\r\n");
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

TEST_F(ShardedBackupFails, AndTheCopiesOfADeadReaderAreDropped) {
  ASSERT_THAT(source.await([](auto& node) {
    return node.read_backup(99, {node::BackupRequest::Kind::snapshot});
  }),
              HasSubstr(std::string(node::groups_magic)));
  source.wait(seconds(40));
  EXPECT_EQ(source.at(3).node->frozen_copies(), 1u) << "while its reader may still ask";
  source.simulation.crash(NodeId(1));
  source.wait(seconds(31));
  EXPECT_EQ(source.at(3).node->frozen_copies(), 0u);
}

TEST_F(ShardedBackupFails, ToLoadIfAPieceIsMissingOrChanged) {
  auto reader = NodeReader::connect(source, {});
  std::vector<std::string> pieces;
  for (auto piece = reader->snapshot(); !piece->data.empty(); piece = reader->next())
    pieces.push_back(piece->data);
  const auto loads = [](const std::vector<std::string>& all) {
    MergedGroups groups(true);
    return std::ranges::all_of(all,
                               [&](const auto& one) { return groups.feed(one).has_value(); }) &&
           groups.finish({}).has_value();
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

// The control group's log would show the keys leaving, and nothing of what happens to them then.
TEST(ShardedBackup, AContinuousBackupEndsWithASnapshotWhenTheClusterIsSharded) {
  ShardedSource source(3, 3);
  MemoryStore store;
  source.stop_at = source.now() + seconds(120);
  source.after_wait = [&] {
    source.after_wait = nullptr;
    source.change({.count = 2});
    EXPECT_TRUE(source.settles());
    source.run({"set", "later", "value"});
  };
  const Result<void> ended = Shipper(source, store, {.fast = true}).run();
  ASSERT_FALSE(ended);
  EXPECT_THAT(ended.error().message, HasSubstr("no continuous backup"));
  const std::vector<Chain> chains = *read_chains(store);
  ASSERT_EQ(chains.size(), 2u);
  EXPECT_EQ(replay(store, {&chains[0]}, {}, {})->state.keys(), 1u);
  EXPECT_EQ(replay(store, *chains_for(chains, {}), {}, {})->state.keys(), 2u);
  EXPECT_EQ(Shipper(source, store, {}).run().error().fault, Fault::refused);
  EXPECT_EQ(read_chains(store)->size(), 2u);
}

TEST(ShardedBackupUnderPressure, BeginsAgain) {
  ShardedSource source(1, 1);
  source.change({.count = 2});
  ASSERT_TRUE(source.settles());
  node::Replica& replica = *source.at(1).node->control().replica();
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
