// TIME rises for each key and for each node, whichever groups tell it (state/data/told_time.h).
#include <set>

#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/shard/router/testing/memory_cluster.h"
#include "coterie/server/state/time_reset.h"

namespace coterie::shard {
namespace {

// It notes the time in its keys, and answers -1 if one of them has had that time or a later one.
std::vector<std::string> stamping(const std::vector<std::string>& keys) {
  std::vector<std::string> words{"eval", R"(
      local time = redis.call('time')
      local us = time[1] * 1e6 + time[2]
      for _, key in ipairs(KEYS) do
        if tonumber(redis.call('getset', key, ('%.0f'):format(us)) or 0) >= us then return -1 end
      end
      return us)",
                                 std::to_string(keys.size())};
  words.insert(words.end(), keys.begin(), keys.end());
  return words;
}

// "b" is in group 2, "c" in 3, "d" in 4 and "a" in 5. Their clocks stand, and that of "b" is ahead.
class RisingTime : public ::testing::Test {
 protected:
  RisingTime() { cluster_.log(GroupId(2)).now_ms += 5'000; }
  int64_t time_of(node::Ticket ticket) { return std::stoll(cluster_.await(ticket).substr(1)); }
  int64_t stamp(const std::vector<std::string>& keys, uint64_t at_node = 1) {
    return time_of(cluster_.submit(stamping(keys), 1, at_node));
  }

  static constexpr int64_t ahead_us = (MemoryCluster::start_ms + 5'000) * 1'000;
  MemoryCluster cluster_{1, 4};
};

TEST_F(RisingTime, ANodeCarriesItFromGroupToGroup) {
  EXPECT_EQ(stamp({"b"}), ahead_us);
  EXPECT_EQ(stamp({"a"}), ahead_us + 1);
  EXPECT_EQ(stamp({"c", "d"}), ahead_us + 2);
  EXPECT_EQ(stamp({"b"}), ahead_us + 3);
}

TEST_F(RisingTime, TransactionsAndSlotsCarryItForOtherNodes) {
  EXPECT_EQ(stamp({"b", "a"}), ahead_us);
  EXPECT_EQ(stamp({"a"}, 2), ahead_us + 1);
  cluster_.run({"del", "a"});
  cluster_.hand_over({{state::key_slot("a"), state::key_slot("a")}}, GroupId(3));
  EXPECT_EQ(stamp({"a"}), ahead_us + 2);
}

TEST_F(RisingTime, APipelineGetsItInOrderWithFewCommits) {
  stamp({"a"});
  const uint64_t before = cluster_.entries();
  std::vector<node::Ticket> tickets(1'200);
  for (size_t i = 0; i < tickets.size(); ++i)
    tickets[i] = cluster_.submit(stamping({i % 2 == 0 ? "b" : "a"}));
  int64_t last = 0;
  for (const node::Ticket ticket : tickets) {
    ASSERT_GT(time_of(ticket), last);
    last = time_of(ticket);
  }
  EXPECT_LT(cluster_.entries() - before, 100u);
  cluster_.expect_clean();
}

TEST_F(RisingTime, ANodeDoesNotBringItBackAfterAReset) {
  EXPECT_EQ(stamp({"b"}), ahead_us);
  cluster_.run({"#" + std::to_string(state::ask_time_reset_number)});
  cluster_.run({"del", "b"});
  state::LogDriver& log = cluster_.log(GroupId(2));
  log.now_ms = MemoryCluster::start_ms;
  log.apply(
      state::block_of({}, {state::encoded({"#" + std::to_string(state::reset_time_number), "1"})}));
  EXPECT_EQ(stamp({"b"}), MemoryCluster::start_ms * 1'000);
}

// Whole nodes, each with clients that ask all the time.
class TimeClients {
 public:
  explicit TimeClients(uint64_t seed) : cluster(for_shards(3, seed)), random_(seed) {}

  void start_at(uint64_t node) {
    latest_[node] = 0;
    cluster.simulation.poke(NodeId(node), [this, node] {
      for (uint64_t client = 2; client < 5; ++client) ask(node, client);
    });
  }
  bool get_answers() {
    return cluster.run_until([this, enough = answers_ + 100] { return answers_ >= enough; });
  }

  NodeCluster cluster;
  std::set<std::string> broken;

 private:
  void ask(uint64_t node, uint64_t client) {
    std::vector<std::string> keys{std::string(1, "abcd"[random_.below(4)])};
    if (random_.chance(0.2)) keys.emplace_back("e");
    cluster.at(node)->write(client, stamping(keys),
                            [this, node, client, before = latest_[node]](const std::string& reply) {
                              if (reply.starts_with(':')) {
                                const int64_t us = std::stoll(reply.substr(1));
                                if (us <= before)
                                  broken.insert(us < 0 ? "for a key" : "for a node");
                                latest_[node] = std::max(latest_[node], us);
                                ++answers_;
                              }
                              ask(node, client);
                            });
  }

  Random random_;
  std::map<uint64_t, int64_t> latest_;
  uint64_t answers_ = 0;
};

TEST(RisingTimeOfNodes, HoldsThroughCrashesAndClocksThatAreSetBack) {
  for (const unsigned groups : {0u, 3u}) {
    TimeClients clients(1 + groups);
    sim::Simulation& simulation = clients.cluster.simulation;
    if (groups > 0) {
      ASSERT_TRUE(clients.cluster.settles_after({.count = groups}));
    }
    for (uint64_t node = 1; node <= 3; ++node) clients.start_at(node);
    for (uint64_t node = 1; node <= 3; ++node) {
      ASSERT_TRUE(clients.get_answers());
      simulation.step_wall_clock(NodeId(node), seconds(-5));
      simulation.crash(NodeId(node), {.kind = sim::CrashKind::process});
      ASSERT_TRUE(clients.get_answers());
      simulation.start(NodeId(node));
      ASSERT_TRUE(
          clients.cluster.run_until([&] { return simulation.process(NodeId(node)) != nullptr; }));
      clients.start_at(node);
    }
    EXPECT_EQ(clients.broken, std::set<std::string>()) << groups;
  }
}

}  // namespace
}  // namespace coterie::shard
