// What the tables of ONCE and FENCE know after they have been merged.
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "coterie/base/entry.h"
#include "coterie/base/random.h"
#include "coterie/server/state/data/name_limits.h"
#include "coterie/server/state/sharding/name_sender.h"

namespace coterie::shard {
namespace {

class MergedNames : public ::testing::Test {
 protected:
  using Fate = state::OnceTable::Fate;

  MergedNames() {
    for (state::StateData* group : {&one, &other}) {
      group->feature_level = feature_level_known;
      group->now_ms = 1'700'000'000'000;
    }
  }
  static void keep(state::StateData& group, const std::string& client, uint64_t number,
                   std::string_view reply = ":1\r\n") {
    group.once.follow_time(group.now_ms);
    ASSERT_EQ(ask(group, client, number).fate, Fate::fresh);
    group.once.keep(client, number, Payload::copy_of(reply), group.now_ms, once_retention(group));
  }
  static state::OnceTable::Answer ask(state::StateData& group, const std::string& client,
                                      uint64_t number) {
    return group.once.ask(client, number, group.now_ms);
  }
  // With this limit the table has room for some 4,000 clients.
  static void crowd(state::StateData& group, const std::string& prefix) {
    group.settings.maxmemory = 16 << 20;
    for (int i = 0; i < 4'200; ++i) keep(group, prefix + std::to_string(i), 1);
  }
  // Each of these pushes the oldest record out of the bucket of `resource`.
  static void crowd_out(state::StateData& group, const std::string& resource, uint64_t token) {
    state::FingerprintRecord record = state::FenceTable::record_of(resource, token);
    for (int i = 0; i < 50; ++i) {
      ++record.fingerprint, ++record.number;
      group.fences.merge({&record, 1}, 0);
    }
  }

  state::StateData one, other;
};

TEST_F(MergedNames, RoundsOfSmallPiecesCarryEveryReplyAndToken) {
  Random random(1);
  state::NameSender sender;
  std::map<std::string, uint64_t> last;
  for (int round = 0; round < 5; ++round) {
    for (int i = 0; i < 300; ++i) {
      const std::string name = "name" + std::to_string(random.below(1 + random.below(40)));
      const uint64_t number = ++last[name];
      keep(one, name, number, reply_integer(static_cast<int64_t>(number)).view());
      one.fences.raise(name, number, UINT64_MAX);
    }
    for (sender.begin_iteration(one); !sender.iteration_ended();)
      ASSERT_TRUE(merge_names(other, sender.next(1 + random.below(200))));
  }
  sender.begin_iteration(one);
  EXPECT_TRUE(sender.next(1'000).empty()) << "nothing has changed";
  for (const auto& [name, highest] : last) {
    EXPECT_EQ(other.fences.threshold(name).token, highest);
    for (uint64_t number = 1; number <= highest + 1; ++number) {
      EXPECT_EQ(ask(other, name, number).fate, ask(one, name, number).fate);
      EXPECT_EQ(ask(other, name, number).reply.view(), ask(one, name, number).reply.view());
    }
  }
}

TEST_F(MergedNames, ANumberOfARetiredClientStaysUsed) {
  keep(other, "client", 1);
  keep(one, "client", 2);
  crowd(one, "later");
  merge_all_names(other, one);
  EXPECT_EQ(ask(other, "client", 1).fate, Fate::known);
  EXPECT_EQ(ask(other, "client", 2).fate, Fate::expired);
  EXPECT_EQ(ask(other, "client", 3).fate, Fate::fresh);
}

TEST_F(MergedNames, OlderClientsDoNotPushNewerOnesOutWhateverTheClocksSay) {
  one.now_ms += 86'400'000;
  crowd(one, "old");
  one.now_ms += 60'000;
  crowd(other, "new");
  merge_all_names(other, one);
  EXPECT_EQ(ask(other, "new1000", 1).fate, Fate::known);
  EXPECT_EQ(ask(other, "old1000", 1).fate, Fate::expired);
}

TEST_F(MergedNames, ASealGivesWayToTheRealReply) {
  keep(one, "client", 1, ":7\r\n");
  keep(other, "client", 1, state::reply_of_fcall_seal);
  merge_all_names(one, other);
  merge_all_names(other, one);
  EXPECT_EQ(ask(other, "client", 1).reply.view(), ":7\r\n");
}

TEST_F(MergedNames, AResourceThatComesBackRefusesTheTokenThatItHadWhenItLeft) {
  one.fences.raise("order:1", 5, UINT64_MAX);
  one.fences.raise("stock:1", 5, UINT64_MAX);
  merge_all_names(other, one);
  other.fences.raise("order:1", 9, UINT64_MAX);
  crowd_out(other, "order:1", 9);
  ASSERT_FALSE(other.fences.threshold("order:1").seen);
  merge_all_names(one, other);
  EXPECT_GE(one.fences.threshold("order:1").token, 9u);
  EXPECT_EQ(one.fences.threshold("stock:1").token, 5u);
}

TEST_F(MergedNames, AResourceThatIsKeptByNameTakesAHigherToken) {
  one.fences.raise_by_name("printer", 5);
  merge_all_names(other, one);
  EXPECT_EQ(other.fences.threshold("printer").token, 5u);
  other.fences.raise("printer", 9, UINT64_MAX);
  merge_all_names(one, other);
  EXPECT_EQ(one.fences.threshold("printer").token, 9u);
}

}  // namespace
}  // namespace coterie::shard
