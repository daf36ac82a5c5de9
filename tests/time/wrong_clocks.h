// A simulated cluster whose clocks are a day ahead for a while, and the schedules that both the tests of
// resets and those of their planted bugs run on it.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/time_reset.h"

namespace coterie::shard::testing {

inline constexpr Duration clock_error = seconds(86'400);
inline const std::string ok_reply = "+OK\r\n";

class WrongClocks : public NodeCluster {
 public:
  WrongClocks(uint64_t count, uint64_t seed, uint64_t data_groups = 0)
      : NodeCluster(for_shards(count, seed)) {
    EXPECT_TRUE(data_groups == 0 || settles_after({.count = data_groups}));
  }

  int64_t right_ms() const { return right_time().ms; }
  const state::TimeResets& resets(uint64_t id = 1) {
    return node::live_state(control(id))->settings().time_resets;
  }
  void step_clocks(Duration by) {
    for (const NodeId id : simulation.nodes()) simulation.step_wall_clock(id, by);
    simulation.run_for(seconds(3));
  }
  std::string ask_for_reset() { return ask({numbered(state::ask_time_reset_number)}); }
  int64_t number(const std::vector<std::string>& words) {
    const std::string reply = ask(words);
    EXPECT_TRUE(reply.starts_with(':')) << words[0] << ": " << reply;
    return std::atoll(reply.c_str() + 1);
  }
  // Whether every replica of every group has about the right time.
  bool time_is_right() {
    for (uint64_t id = 1; id <= options.named.size(); ++id) {
      if (!simulation.running(NodeId(id))) continue;
      if (std::abs(node(id).status().log_time.ms - right_ms()) > 15'000) return false;
    }
    return true;
  }
  void cycle_power() {
    crash_all();
    start_all();
    EXPECT_TRUE(becomes_ready(1));
  }

  // The check of leases: a key that was set for `span` of real time must be there until that is over.
  void lease(const std::string& key, Duration span) {
    const int64_t until_ms = right_ms() + span.ms();
    EXPECT_EQ(ask({"set", key, "owner", "px", std::to_string(span.ms())}), ok_reply);
    leases_[key] = until_ms;
  }
  // The same for keys that get their end as a point in time. False: that is refused.
  bool session(const std::vector<std::string>& keys, Duration span) {
    const int64_t until_ms = right_ms() + span.ms();
    std::vector<std::string> words{"msetex", std::to_string(keys.size())};
    for (const std::string& key : keys) words.insert(words.end(), {key, "owner"});
    words.insert(words.end(), {"pxat", std::to_string(until_ms)});
    if (ask(words).starts_with("-ERR log time is ahead")) return false;
    for (const std::string& key : keys) leases_[key] = until_ms;
    return true;
  }
  ::testing::AssertionResult no_lease_ends_early() {
    constexpr int64_t slack_ms = 2'000;  // log time follows the clocks only so closely
    for (const auto& [key, until_ms] : leases_) {
      const int64_t left_ms = until_ms - right_ms();
      if (const int64_t ttl_ms = number({"pttl", key}); ttl_ms < left_ms - slack_ms) {
        return ::testing::AssertionFailure()
               << key << " has " << ttl_ms << " ms left instead of " << left_ms;
      }
    }
    return ::testing::AssertionSuccess();
  }

 private:
  std::map<std::string, int64_t> leases_;  // by the right time
};

// Leases of before, during and after the error. In a sharded cluster, transactions over all groups are
// under way while it is reset.
inline ::testing::AssertionResult leases_survive_a_reset(uint64_t seed, uint64_t data_groups) {
  WrongClocks cluster(3, seed, data_groups);
  const std::vector<std::string> tags{"{a}", "{b}", "{c}", "{d}", "{e}", "{f}"};
  for (const std::string& tag : tags) cluster.lease(tag + "before", clock_error + seconds(600));
  cluster.step_clocks(clock_error);
  for (const std::string& tag : tags) cluster.lease(tag + "during", seconds(300));
  cluster.step_clocks(Duration{} - clock_error);

  bool stops = false;
  std::function<void(uint64_t, size_t)> transact = [&](uint64_t id, size_t i) {
    cluster.at(id)->write(100 + i,
                          {"mset", tags[i] + "x", "1", tags[(i + 1) % tags.size()] + "y", "2"},
                          [&, id, i](const std::string& /*reply*/) {
                            if (!stops) transact(id, i);
                          });
  };
  for (size_t i = 0; i < tags.size() && data_groups > 0; ++i) {
    const uint64_t id = 1 + i % 3;
    cluster.simulation.poke(NodeId(id), [&, id, i] { transact(id, i); });
  }
  cluster.simulation.run_for(milliseconds(50));
  EXPECT_EQ(cluster.ask_for_reset(), ok_reply);
  cluster.simulation.run_for(milliseconds(300));
  stops = true;
  cluster.simulation.run_for(seconds(5));

  if (!cluster.time_is_right()) return ::testing::AssertionFailure() << "log time is still wrong";
  for (const std::string& tag : tags) cluster.lease(tag + "after", seconds(100));
  for (const std::string& tag : tags) {
    if (cluster.number({"ttl", tag + "during"}) > 600)
      return ::testing::AssertionFailure() << "a lease takes more than twice its time";
  }
  return cluster.no_lease_ends_early();
}

// Nobody asks for a reset. Clients keep storing sessions that end within the error, on both
// sides of log time. Each that is acknowledged must last until its end.
inline ::testing::AssertionResult deadlines_hold_after_a_correction(uint64_t seed,
                                                                    uint64_t data_groups) {
  WrongClocks cluster(3, seed, data_groups);
  const std::vector<std::string> tags{"{a}", "{b}", "{c}", "{d}"};
  cluster.step_clocks(clock_error);
  for (const std::string& tag : tags) cluster.lease(tag + "during", seconds(300));
  cluster.step_clocks(Duration{} - clock_error);
  int refused = 0, stored = 0;
  for (int round = 0; round < 12; ++round) {
    for (const Duration span : {seconds(3'600), clock_error + seconds(600)}) {
      const std::string name = std::to_string(round) + "/" + std::to_string(span.ms());
      ++(cluster.session({tags[round % 4] + name}, span) ? stored : refused);
      ++(cluster.session({"{a}two" + name, "{b}two" + name}, span) ? stored : refused);
    }
    cluster.simulation.run_for(milliseconds(700));
  }
  if (!cluster.time_is_right()) return ::testing::AssertionFailure() << "log time is still wrong";
  if (refused == 0 || stored == 0) return ::testing::AssertionFailure() << refused << " refusals";
  if (cluster.number({"ttl", "{a}during"}) > 600)
    return ::testing::AssertionFailure() << "a lease takes more than twice its time";
  return cluster.no_lease_ends_early();
}

// No client asks anything while log time is set back by itself.
inline ::testing::AssertionResult idle_groups_follow_a_correction(uint64_t seed) {
  WrongClocks cluster(3, seed, 3);
  const std::vector<std::string> tags{"{a}", "{b}", "{c}", "{d}", "{e}", "{f}"};
  cluster.step_clocks(clock_error);
  for (const std::string& tag : tags) EXPECT_TRUE(cluster.session({tag}, clock_error * 3));
  cluster.step_clocks(Duration{} - clock_error);
  cluster.simulation.run_for(seconds(10));
  if (!cluster.time_is_right()) return ::testing::AssertionFailure() << "log time is still wrong";
  return cluster.no_lease_ends_early();
}

// The clocks are wrongly behind for a minute, and log time follows them there and back.
inline ::testing::AssertionResult leases_survive_clocks_that_are_behind(uint64_t seed) {
  WrongClocks cluster(3, seed);
  cluster.lease("lease", seconds(3'600));
  cluster.step_clocks(Duration{} - clock_error);
  cluster.simulation.run_for(seconds(60));
  if (cluster.node(1).status().log_time.ms > cluster.right_ms() - clock_error.ms() / 2)
    return ::testing::AssertionFailure() << "log time has not followed the clocks";
  cluster.step_clocks(clock_error);
  return cluster.no_lease_ends_early();
}

// The revision skips to the wrong time at a restart. After the reset, the node loses the end of its log.
inline ::testing::AssertionResult tokens_rise_after_a_reset(uint64_t seed) {
  WrongClocks cluster(1, seed);
  const auto token = [&] { return cluster.number({"set", "lock", "owner", "token"}); };
  cluster.step_clocks(clock_error);
  cluster.cycle_power();
  const int64_t during = token();
  cluster.step_clocks(Duration{} - clock_error);
  EXPECT_EQ(cluster.ask_for_reset(), ok_reply);
  EXPECT_TRUE(cluster.run_until([&] { return cluster.time_is_right(); }));
  const int64_t after = token();
  if (after <= during) return ::testing::AssertionFailure() << "the reset has lowered the tokens";
  // A node cannot tell a restart from a loss, so every restart must skip all that it could have lost.
  cluster.simulation.run_for(seconds(1));
  cluster.cycle_power();
  if (const int64_t skipped = token() - after; skipped < 1'000'000)
    return ::testing::AssertionFailure() << "a restart skips only " << skipped << " revisions";
  return ::testing::AssertionSuccess();
}

}  // namespace coterie::shard::testing
