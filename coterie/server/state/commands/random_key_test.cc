// RANDOMKEY: each key as often as another.
#include <algorithm>
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

class RandomKeys : public testing::Test {
 protected:
  std::string read() {
    return log.state.read(*find_command("randomkey"), 0, {}, random.next()).text();
  }
  // In 2,000 picks, from the state and from the log.
  void expect_even(size_t keys) {
    for (const bool from_log : {false, true}) {
      std::map<std::string, int> picked;
      constexpr int picks = 2'000;
      for (int i = 0; i < picks; ++i) ++picked[from_log ? log.run({"randomkey"}) : read()];
      ASSERT_EQ(picked.size(), keys);
      const double mean = picks / static_cast<double>(keys);
      for (const auto& [key, times] : picked) {
        EXPECT_GT(times, mean * 0.5) << key;
        EXPECT_LT(times, mean * 1.6) << key;
      }
    }
  }

  Random random{1};
  SessionDriver log;
};

TEST_F(RandomKeys, IsEachOfAFew) {
  log.acknowledge_all = true;
  EXPECT_EQ(read(), "_\r\n");
  for (size_t keys = 1; keys <= 20; ++keys) {
    log.run({"set", "{same}" + std::to_string(keys), "v"});
    if (keys <= 3 || keys == 20) expect_even(keys);
  }
}

TEST_F(RandomKeys, PassesOverTheExpiredWithoutFavour) {
  log.acknowledge_all = true;
  for (int i = 0; i < 3; ++i) log.run({"set", "lasting" + std::to_string(i), "v"});
  for (int i = 0; i < 2'000; ++i) log.run({"set", "mortal" + std::to_string(i), "v", "PX", "5"});
  log.stamp(log.now_ms + 5);
  ASSERT_GT(log.state.data().keyspace.records(0), 1'000u) << "they are still to be removed";
  std::map<std::string, int> picked;
  for (int i = 0; i < 300; ++i) ++picked[read()];
  EXPECT_EQ(picked.size(), 3u);
}

TEST_F(RandomKeys, PicksWithinATransactionTheSameOnEveryReplica) {
  for (int i = 0; i < 10; ++i) log.run({"set", std::to_string(i), "v"});
  const std::vector<LogDriver::Words> picks(40, {"randomkey"});
  SessionDriver replica = log;
  const std::string reply = log.exec(picks);
  EXPECT_EQ(reply, replica.exec(picks));
  std::map<char, int> picked;
  for (size_t at = reply.find("$1\r\n"); at != std::string::npos; at = reply.find("$1\r\n", at + 1))
    ++picked[reply[at + 4]];
  EXPECT_GT(picked.size(), 5u) << reply;
}

}  // namespace
}  // namespace coterie::state
