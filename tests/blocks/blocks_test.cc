// Where a block lives changes no reply, digest or estimate.
#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <malloc.h>

#include "coterie/server/state/containers/mover.h"
#include "coterie/server/state/edits/slot_receiver.h"
#include "coterie/server/state/edits/slot_sender.h"
#include "coterie/server/state/lost_values.h"
#include "coterie/server/state/needed_values.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/values/collection_trees.h"
#include "tests/blocks/collection_requests.h"
#include "tests/blocks/state_in_blocks.h"

namespace coterie::state::blocks {
namespace {

struct MovingHeap final : Heap {
  void* better_place(const void*, size_t bytes) override { return std::malloc(bytes); }
  void vacate(void* piece) override { std::free(piece); }
};

struct Mix {
  const char* name;
  uint64_t block_bytes;
  int64_t names;
  bool has_feed = false;
  uint16_t feature_level = feature_level_known;
};

void PrintTo(const Mix& mix, std::ostream* out) { *out << mix.name; }

class RandomCollections : public ::testing::TestWithParam<Mix> {
 protected:
  // A view of a block that has left the cache then shows other bytes.
  RandomCollections() { mallopt(M_PERTURB, 0x5a); }
  ~RandomCollections() override { mallopt(M_PERTURB, 0); }

  void run_on_both(const LogDriver::Words& words) {
    for (TieredLog* one : {&plain_, &cold_}) one->log.now_ms += 3;
    if (random_.chance(0.5)) {
      WantedValues wanted;
      const std::string request = encoded(words);
      std::vector<std::string_view> args;
      do {
        want_values(cold_.log.state.data(), CommandView::trusted(request), wanted, args);
        wanted.fetch();
      } while (wanted.take_second_look());
    }
    ASSERT_TRUE(cold_.run(words) == plain_.run(words))
        << fmt::format("{:.60}", fmt::join(words, " ")).substr(0, 300);
  }

  void change_form() {
    using enum ValueSweep::Goal;
    const uint64_t choice = random_.below(200);
    cold_.values->limits.changing_bytes_max = choice % 2 == 0 ? 2'000 : UINT64_MAX;
    cold_.values->limits.directory_bytes_max = choice == 0 ? 0 : UINT64_MAX;
    if (choice < 40) cold_.sweep(store, choice % 2 == 0 ? 1'000 : 100'000);
    if (choice == 40) cold_.sweep(load);
    if (choice == 41) cold_.reload(0);
    if (choice == 42 || choice == 43) cold_.reload(1);
    if (choice == 44) frozen_ = cold_.log.state;
    if (choice != 45) return;
    frozen_ = {};
    reclaim_all();
    MovingHeap heap;
    Mover::Bookmark bookmark;
    Keyspace& keys = cold_.log.state.store_values_in(cold_.values);
    for (bool is_done = false; !is_done;) {
      Mover mover(heap, 50, bookmark);
      is_done = keys.defragment(mover);
    }
  }

  void move_slots() {
    for (sender_.begin_iteration(cold_.log.state.data().keyspace); !sender_.iteration_ended();) {
      ASSERT_TRUE(receiver_.take(sender_.next(20'000).view(), 0, cold_.values.get()));
      cold_.values->trim();
    }
    ASSERT_EQ(receiver_.digest(), sender_.digest());
  }

  TieredLog plain_{GetParam().block_bytes, GetParam().feature_level};
  TieredLog cold_{GetParam().block_bytes, GetParam().feature_level};
  State frozen_;
  SlotSender sender_{std::bitset<slots>().set()};
  SlotReceiver receiver_{std::bitset<slots>().set()};
  Random random_{7};
};

TEST_P(RandomCollections, GiveTheSameRepliesAndDigestsInBlocks) {
  CollectionRequests requests(GetParam().block_bytes, GetParam().names);
  if (GetParam().has_feed)
    run_on_both({"feed", "create", "changes", "PREFIX", "{c}", "WHOLE", "10"});
  std::set<LeafKind> kinds;
  for (int i = 1; i <= 3'000; ++i) {
    ASSERT_NO_FATAL_FAILURE(run_on_both(requests.next())) << i;
    change_form();
    if (i % 20 != 0) continue;
    ASSERT_EQ(cold_.log.state.digest(), plain_.log.state.digest()) << i;
    ASSERT_EQ(cold_.footprint(), plain_.footprint()) << i;
    ASSERT_EQ(cold_.footprint().storable, plain_.footprint().storable) << i;
    if (i % 300 == 0) {
      ASSERT_NO_FATAL_FAILURE(move_slots()) << i;
    }
    cold_.values->visit([&](const StoredValue& one) {
      if (one.is_block) kinds.insert(LeafType::of(one).kind);
    });
  }
  EXPECT_GE(kinds.size(), leaf_kinds - (GetParam().feature_level < feature_level_known ? 1u : 0u));
  cold_.sweep(ValueSweep::Goal::store, INT64_MAX);
  EXPECT_EQ(cold_.footprint().unstored, 0u);
  cold_.sweep(ValueSweep::Goal::load);
  EXPECT_EQ(cold_.footprint().unstored, plain_.footprint().unstored);
  EXPECT_EQ(cold_.footprint().directory, 0u);
  cold_.reload(0);  // it computes all digests anew
  EXPECT_EQ(cold_.log.state.digest(), plain_.log.state.digest());
}

class LostBlocks : public RandomCollections {};

// As a leader without peers does it. The plain state gets the same entries, and so stands for a backup.
TEST_P(LostBlocks, HarmNothingAtAnyPlaceInARequest) {
  CollectionRequests requests(GetParam().block_bytes + 1, GetParam().names);
  if (GetParam().has_feed)
    run_on_both({"feed", "create", "changes", "PREFIX", "{c}", "WHOLE", "10"});
  int stopped = 0;
  for (int i = 1; i <= 1'200; ++i) {
    LogDriver::Words words = requests.next();
    if (words.size() < 200 && i % 3 == 0)
      words.insert(words.begin(), {"eval", "return redis.pcall(unpack(ARGV))", "0"});
    const uint64_t number = cold_.log.last(cold_.session) + 1;
    const std::string request =
        block_of({.session = cold_.session, .first_number = number, .acknowledged = number - 1},
                 {encoded(words)});
    if (i % 4 == 0) cold_.sweep();
    cold_.forget_counts();
    cold_.storage.failing_read = 1 + random_.below(4);
    const Entry entry = entry_of(cold_.log.state.applied().value + 1, cold_.log.now_ms, request,
                                 EntryKind::commands, feature_level_known);
    const bool may_read = may_use_cold_values(cold_.log.state.data(), entry) || GetParam().has_feed;
    LogDriver::Words stops{"#1902"};
    for (const uint64_t step : cold_.log.state.steps_meeting_lost_values(entry))
      stops.push_back(std::to_string(step));
    ASSERT_TRUE(may_read || cold_.storage.blocking_reads == 0) << i << " " << words[0];
    cold_.storage.failing_read = 0;
    for (TieredLog* one : {&plain_, &cold_})
      one->log.apply(block_of({}, {encoded(stops)}) + request);
    cold_.storage.lost.reset();
    const std::string reply = cold_.log.reply_of(cold_.session, number);
    ASSERT_EQ(reply.starts_with("-CLUSTERDOWN"), stops.size() > 1) << i << " " << words[0];
    ASSERT_TRUE(reply == plain_.log.reply_of(plain_.session, number)) << i << " " << words[0];
    stopped += stops.size() > 1 ? 1 : 0;
  }
  EXPECT_EQ(cold_.log.state.digest(), plain_.log.state.digest());
  EXPECT_GT(stopped, 30);
}

// A group without peers, in which the value of "lost" is damaged.
class LostValueInAGroup : public ::testing::Test {
 protected:
  explicit LostValueInAGroup(const std::vector<LogDriver::Words>& commands = {
                                 {"set", "lost", std::string(4'000, 'v')},
                                 {"ft.create", "docs", "prefix", "1", "doc:", "schema", "f",
                                  "tag"}}) {
    for (TieredLog* one : {&plain_, &cold_}) {
      for (const LogDriver::Words& words : commands) one->run(words);
      StateData data = one->log.state.data();
      auto shard = std::make_shared<ShardState>();
      shard->group = group;
      shard->owned.set();
      data.shard = shard;
      one->log.state = State(std::move(data));
    }
    cold_.sweep(ValueSweep::Goal::store_all);
    cold_.storage.lost = cold_.value_of("lost").stored().name;
  }

  // As its leader does it. The plain state stands for a backup. Returns the request's number.
  uint64_t submit(uint16_t command, LogDriver::Words args) {
    args.insert(args.begin(), "#" + std::to_string(command));
    const uint64_t number = cold_.log.last(cold_.session) + 1;
    const std::string request =
        block_of({.session = cold_.session, .first_number = number}, {encoded(args)});
    LogDriver::Words stops{"#1902"};
    for (const uint64_t step : cold_.log.state.steps_meeting_lost_values(
             entry_of(cold_.log.state.applied().value + 1, cold_.log.now_ms, request)))
      stops.push_back(std::to_string(step));
    for (TieredLog* one : {&plain_, &cold_})
      one->log.apply(block_of({}, {encoded(stops)}) + request);
    EXPECT_EQ(cold_.log.state.digest(), plain_.log.state.digest());
    return number;
  }
  uint64_t operate(const Operation& operation) {
    return submit(number::shard_operation, {encode(operation).text()});
  }
  uint64_t route(const LogDriver::Words& words) {
    return submit(number::routed, {encode(RoutedHeader()).text(), encoded(words)});
  }
  void lock(std::vector<std::string> keys) { operate(Lock{.id = id, .keys = std::move(keys)}); }
  void finish(const std::vector<LogDriver::Words>& commands) {
    Part part{group};
    for (const auto& words : commands) {
      part.steps.emplace_back(CommandStep{Payload::copy_of(encoded(words)), cold_.log.now_ms,
                                          cold_.log.state.revision()});
    }
    finish_part(part);
  }
  void finish_part(const Part& part) {
    EXPECT_EQ(reply(operate(Finish{id, part})), "+OK\r\n");
    EXPECT_TRUE(cold_.log.state.data().shard->locks.all().empty());
  }
  std::string reply(uint64_t number) const { return cold_.log.reply_of(cold_.session, number); }
  // "lost", "whole" or "absent".
  std::string fate_of(uint8_t db, std::string_view key) const {
    const Record* record = cold_.log.state.data().keyspace.find(db, KeyPlace(key), 0);
    return record == nullptr ? "absent" : is_unknown(record->value) ? "lost" : "whole";
  }
  bool is_refused(uint64_t number) const { return reply(number).starts_with("-CLUSTERDOWN"); }

  static constexpr GroupId group{2};
  static constexpr TransactionId id{NodeId(1), 1, 1}, next_id{NodeId(1), 1, 2};
  TieredLog plain_, cold_;
};

TEST_F(LostValueInAGroup, ACommittedStepLosesOnlyTheKeysThatDependOnIt) {
  route({"set", "derived", "old"});
  lock({"lost", "derived", "other"});
  finish(
      {{"bitop", "NOT", "derived", "lost"}, {"append", "derived", "x"}, {"set", "other", "new"}});
  EXPECT_EQ(reply(route({"get", "other"})), bulk("new"));
  EXPECT_TRUE(is_refused(route({"get", "derived"})));
  EXPECT_EQ(reply(route({"del", "lost", "derived"})), ":2\r\n");
}

TEST_F(LostValueInAGroup, SearchesAreRefusedUntilTheLostKeysAreDeleted) {
  lock({"lost", "doc:1"});
  finish({{"bitop", "NOT", "doc:1", "lost"}});
  const auto search = [&] {
    const std::string_view words[] = {"ft.search", "docs", "*"};
    return cold_.log.state.read(*command_table().find(words), 0, std::span(words).subspan(1))
        .text();
  };
  EXPECT_TRUE(search().starts_with("-CLUSTERDOWN a search could miss a lost key"));
  route({"del", "doc:1"});
  EXPECT_TRUE(search().contains("total_results\r\n:0"));
}

TEST_F(LostValueInAGroup, ThoseWhoWaitForATransactionDoNotKeepItFromEnding) {
  const uint64_t blocked = route({"blmove", "list", "lost", "LEFT", "LEFT", "0"});
  lock({"lost", "list"});
  const uint64_t command = route({"append", "lost", "x"});
  const uint64_t harmless = route({"llen", "list"});
  const uint64_t locking =
      operate(Lock{.id = next_id, .waits = true, .keys = {"lost"}, .fetch_bytes = 10'000});
  finish({{"rpush", "list", "a"}});
  EXPECT_FALSE(reply(blocked).empty());
  EXPECT_TRUE(is_refused(command));
  EXPECT_EQ(reply(harmless), ":1\r\n");
  EXPECT_TRUE(is_refused(locking));
}

TEST_F(LostValueInAGroup, ACommittedCopyOrMoveLosesItsTarget) {
  route({"mset", "kept", "1", "replaced", "1"});
  lock({"lost", "derived", "copy", "kept", "replaced"});
  finish({{"bitop", "NOT", "derived", "lost"},
          {"copy", "derived", "copy", "DB", "1"},
          {"copy", "derived", "kept"},
          {"copy", "derived", "replaced", "REPLACE"},
          {"move", "derived", "2"}});
  EXPECT_EQ(fate_of(1, "copy"), "lost");
  EXPECT_EQ(fate_of(0, "copy"), "absent");
  EXPECT_EQ(fate_of(0, "kept"), "whole");
  EXPECT_EQ(fate_of(0, "replaced"), "lost");
  EXPECT_EQ(fate_of(2, "derived"), "lost");
}

// These steps read a value only because an index covers its key.
class LostDocumentInAGroup : public LostValueInAGroup {
 protected:
  LostDocumentInAGroup()
      : LostValueInAGroup({{"ft.create", "all", "SCHEMA", "text", "TEXT"},
                           {"hset", "lost", "text", std::string(4'000, 'v')},
                           {"hset", "good", "text", std::string(4'000, 'w'), "size", "1"},
                           {"hset", "unfit", "size", "large"}}) {}
};

TEST_F(LostDocumentInAGroup, ACommittedCopyEnds) {
  lock({"lost", "copy"});
  finish({{"copy", "lost", "copy"}});
  EXPECT_EQ(fate_of(0, "copy"), "lost");
}

TEST_F(LostDocumentInAGroup, ACommittedDeletionOfDocumentsSparesOnlyTheLostOne) {
  operate(Lock{.id = id, .all = true});
  finish({{"#1521", "sizes", "SCHEMA", "size", "NUMERIC"}});
  EXPECT_EQ(fate_of(0, "lost"), "lost");
  EXPECT_EQ(fate_of(0, "good"), "absent");
  EXPECT_EQ(fate_of(0, "unfit"), "whole");
}

TEST_F(LostDocumentInAGroup, ACommittedChangeOfPrefixRulesLosesNothing) {
  operate(Lock{.id = id, .all = true});
  const auto rules = std::make_shared<const PrefixRules>(PrefixRules{1, 1, {"lo"}});
  finish_part(
      {group,
       {RehashStep{encode_prefix_rules(rules), "lo", {{0, slots - 1}}, 0, PartialRule::places}}});
  EXPECT_EQ(version_of(cold_.log.state.data().keyspace.prefix_rules()), 1u);
  EXPECT_EQ(fate_of(0, "lost"), "whole");
  EXPECT_EQ(reply(route({"del", "lost"})), ":1\r\n");
}

constexpr Mix mixes[] = {
    {"Tiny", 100, 1'000},
    {"Usual", storable::block_bytes, 2'000},
    {"UnderAFeed", 600, 600, true},
    {"InAnOlderLog", 400, 400, false, first_level_of(Old::cold_collections) - 1}};

INSTANTIATE_TEST_SUITE_P(All, RandomCollections, ::testing::ValuesIn(mixes),
                         ::testing::PrintToStringParamName());
INSTANTIATE_TEST_SUITE_P(All, LostBlocks, ::testing::Values(mixes[0], mixes[2]),
                         ::testing::PrintToStringParamName());

std::vector<ValueName> names_of_blocks(const Value& value) {
  const CollectionTrees trees = CollectionTrees::of(value);
  std::vector<ValueName> names;
  for (auto at = trees.next_stored_leaf(0); at.leaf != nullptr;
       at = trees.next_stored_leaf(at.end()))
    names.push_back(tree::stored_leaf(at.leaf).block->name);
  return names;
}

// Only then can a peer repair a block, and a returning follower keep its own.
TEST(Blocks, HaveTheSameNamesWheneverTheyAreStored) {
  TieredLog often(1'000), once(1'000);
  Random random(1);
  for (int i = 0; i < 4'000; ++i) {
    const std::string name = fmt::format("{:030}", random.below(3'000));
    for (const LogDriver::Words& words :
         std::vector<LogDriver::Words>{{"lpush", "l", name},
                                       {i % 4 == 0 ? "srem" : "sadd", "s", name},
                                       {"zadd", "z", std::to_string(random.below(50)), name}}) {
      often.run(words);
      once.run(words);
    }
    if (i % 7 == 0) often.sweep();
  }
  often.sweep();
  once.sweep();
  for (const char* key : {"l", "s", "z"}) {
    const auto own = names_of_blocks(often.value_of(key)),
               other = names_of_blocks(once.value_of(key));
    const auto is_shared = [&](const ValueName& name) {
      return std::ranges::count(other, name) > 0;
    };
    EXPECT_GT(own.size(), 80u) << key;
    EXPECT_GE(std::ranges::count_if(own, is_shared), std::ssize(own) * 95 / 100) << key;
  }
}

TEST(Blocks, ADamagedSnapshotOfTreesIsRefused) {
  TieredLog cold(200);
  for (int i = 0; i < 40; ++i)
    cold.run({"zadd", "z", std::to_string(i % 5), fmt::format("{:070}", i)});
  cold.sweep();
  cold.run({"zrem", "z", fmt::format("{:070}", 20)});
  SnapshotSource source(cold.log.state, 1);
  std::string bytes;
  while (const auto piece = source.next(1 << 20)) bytes += piece->view();
  for (size_t at = 0; at < bytes.size(); ++at) {
    std::string damaged = bytes;
    damaged[at] ^= static_cast<char>(1 << at % 8);
    SnapshotLoader loader(SnapshotLoader::Keep::all, std::make_shared<StoredValues>(), 1);
    EXPECT_FALSE(loader.feed(damaged) && loader.finish()) << at;
  }
}

}  // namespace
}  // namespace coterie::state::blocks
