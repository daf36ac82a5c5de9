// Long scripts in simulated clusters: a kill has the same effect on every replica, and at replay.
#include <deque>

#include <gmock/gmock.h>

#include "coterie/base/random.h"
#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/state/data/transaction.h"

namespace coterie::shard {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;
using Words = std::vector<std::string>;

// Counts its run in both keys. It never ends if `rounds` is 1e18.
Words counting(const std::string& rounds, const std::string& second = "{a}second") {
  return {
      "eval",
      "redis.call('incr', KEYS[1]) for i = 1, ARGV[1] do end return redis.call('incr', KEYS[2])",
      "2",
      "{a}first",
      second,
      rounds};
}

class ScriptCluster : public NodeCluster {
 public:
  explicit ScriptCluster(bool sharded, uint64_t seed = 1, Duration request_timeout = seconds(3))
      : NodeCluster(for_shards(3, seed, [&](node::NodeOptions& own) {
          own.replica.request_timeout = request_timeout;
        })) {
    configure("script-steps-at-once", "10000");
    configure("script-steps-max", "400000000");
    EXPECT_TRUE(!sharded || settles_after({.count = 2}));
  }

  void configure(const std::string& name, const std::string& value) {
    EXPECT_EQ(ask({numbered(state::number::configure), name, value}), "+OK\r\n");
  }
  // Both use one connection for each node, and do not wait: the requests of one moment share a turn.
  const Answer& send(const CommandWords& command, uint64_t id = 1) {
    Answer& answer = answers_.emplace_back(Answer{this, id});
    post(id, [=, this, &answer](node::Node&) {
      const bool reads = command.definition().kind == state::CommandClass::read;
      return answer.ticket = reads ? at(id)->read(2, command) : at(id)->write(2, command);
    });
    return answer;
  }
  const Answer& send_transaction(const std::vector<CommandWords>& commands) {
    PayloadBuilder all;
    for (const CommandWords& one : commands)
      state::encode_command(all, one.definition().number, 0, one.args());
    return send({numbered(state::number::exec), state::encode_guards({}), all.view()});
  }
  std::string reply_to(const Answer& answer) {
    run_until([&] { return answer.has_come(); });
    return answer();
  }

  // Returns the node that has stopped a script, or 0.
  uint64_t kill(bool functions = false) {
    uint64_t killer = 0;
    for (uint64_t id = 1; id <= 3; ++id) {
      if (simulation.running(NodeId(id)) && at(id)->scripts.kill(functions)) killer = id;
    }
    return killer;
  }
  void kill_when_long() {
    EXPECT_TRUE(run_until([&] { return kill() != 0; }));
  }
  std::string count(const std::string& key) { return ask({"incrby", key, "0"}); }

  void expect_calm() {
    const auto digests = [&](uint64_t id) {
      std::vector<uint64_t> all;
      for (const auto& [number, group] : node(id).held_groups())
        all.push_back(node::live_state(*group) != nullptr ? node::live_state(*group)->digest()
                                                          : id);
      return all;
    };
    simulation.run_for(seconds(2));
    EXPECT_TRUE(run_until([&] { return digests(1) == digests(2) && digests(2) == digests(3); }));
    for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(at(id)->scripts.obstacle(), nullptr) << id;
  }

 private:
  std::deque<Answer> answers_;
};

TEST(ScriptKill, AKilledScriptHasNoEffectAlsoAtReplay) {
  for (const auto& [sharded, second] : {std::pair(false, "{b}"), {true, "{a}"}, {true, "{b}"}}) {
    ScriptCluster cluster(sharded);
    const auto& script = cluster.send(counting("1e18", second));
    const auto& behind = cluster.send({"incr", "{a}first"});
    cluster.kill_when_long();
    ASSERT_THAT(cluster.reply_to(script), StartsWith("-ERR Script killed by user")) << second;
    EXPECT_EQ(cluster.reply_to(behind), ":1\r\n");
    cluster.crash_all();
    cluster.start_all();
    cluster.expect_calm();
    EXPECT_EQ(cluster.count("{a}first"), ":1\r\n");
  }
}

TEST(ScriptKill, ALongScriptRunsOnceAndInItsPlace) {
  for (const auto& [sharded, second] : {std::pair(false, "{b}"), {true, "{a}"}, {true, "{b}"}}) {
    ScriptCluster cluster(sharded);
    Words wrapped = counting("3e6", second);
    wrapped.insert(wrapped.begin(), {"once", "client", "1", "fence", "{a}lock", "7"});
    const auto &before = cluster.send({"incr", second}), &script = cluster.send(wrapped);
    const auto& again = cluster.send(wrapped);
    const auto& all = cluster.send_transaction({{"incr", second}, counting("3e6", second)});
    const auto& behind = cluster.send({"incr", second});
    EXPECT_EQ(cluster.reply_to(before), ":1\r\n");
    EXPECT_EQ(cluster.reply_to(script), ":2\r\n");
    EXPECT_EQ(cluster.reply_to(again), ":2\r\n");
    ASSERT_EQ(cluster.reply_to(all), "*2\r\n:3\r\n:4\r\n");
    EXPECT_EQ(cluster.reply_to(behind), ":5\r\n");
    EXPECT_EQ(cluster.count("{a}first"), ":2\r\n");
    cluster.expect_calm();
  }
}

// Apply passes over the write, since it stands behind the script in the node's session.
TEST(ScriptKill, AWriteBehindALongScriptIsSentAgainAtOnce) {
  for (const bool sharded : {false, true}) {
    ScriptCluster cluster(sharded);
    cluster.ask(counting("1"));  // a new script would first wait for the control group
    const Instant began = cluster.simulation.now();
    const auto& script = cluster.send(counting("3e6"));
    EXPECT_EQ(cluster.ask({"incr", "{a}first"}), ":3\r\n");
    EXPECT_EQ(cluster.reply_to(script), ":2\r\n");
    EXPECT_LT(cluster.simulation.now() - began, node::SessionOptions().resend_interval / 2);
  }
}

// The leader holds writes back during the dry run, which here outlasts the request timeout.
TEST(ScriptKill, TransactionsAcrossGroupsWaitForALongScript) {
  constexpr Duration request_timeout = milliseconds(250);
  ScriptCluster cluster(true, 1, request_timeout);
  const auto& script = cluster.send(counting("1e18"));
  ASSERT_TRUE(cluster.run_until([&] { return cluster.at(1)->scripts.obstacle() != nullptr; }));
  std::vector<const NodeCluster::Answer*> waiting;
  for (const uint64_t id : {2, 3}) {
    const std::string name = std::to_string(id);
    waiting.push_back(&cluster.send(
        {"eval", "return redis.call('incr', KEYS[1])", "2", "{a}" + name, "{b}" + name}, id));
  }
  cluster.simulation.run_for(request_timeout + milliseconds(50));
  cluster.kill_when_long();
  EXPECT_THAT(cluster.reply_to(script), StartsWith("-ERR Script killed"));
  for (const auto* request : waiting) EXPECT_EQ(cluster.reply_to(*request), ":1\r\n");
}

TEST(ScriptKill, TheRestOfATransactionGoesOn) {
  for (const bool sharded : {false, true}) {
    ScriptCluster cluster(sharded);
    const auto& all = cluster.send_transaction({counting("1"), counting("1e18"), counting("1")});
    cluster.kill_when_long();
    EXPECT_THAT(cluster.reply_to(all), StartsWith("*3\r\n:1\r\n-ERR Script killed"));
    EXPECT_THAT(cluster.reply_to(all), EndsWith("\r\n:2\r\n"));
    EXPECT_EQ(cluster.count("{a}first"), ":2\r\n");
  }
}

TEST(ScriptKill, AReadingScriptHoldsUpNobodyAndSeesOneMoment) {
  for (const bool sharded : {false, true}) {
    ScriptCluster cluster(sharded);
    const std::string waits = "repeat for i = 1, 1e6 do end until redis.call('get', KEYS[1])";
    const std::string digest = cluster.ask({"script", "load", waits}).substr(5, 40);
    cluster.ask({"evalsha", digest, "1", "first"});  // brings its source to the group
    const auto& script = cluster.send({"evalsha_ro", digest, "1", "{first}key"});
    const auto is_reading = [&](uint64_t id) { return cluster.at(id)->scripts.is_any_reading(); };
    ASSERT_TRUE(cluster.run_until([&] { return is_reading(1) || is_reading(2) || is_reading(3); }));
    EXPECT_EQ(cluster.at(1)->scripts.obstacle(), nullptr);
    EXPECT_EQ(cluster.ask({"eval", "return redis.call('incr', KEYS[1])", "1", "{first}key"}),
              ":1\r\n");
    EXPECT_NE(cluster.kill(), 0u);
    EXPECT_THAT(cluster.reply_to(script), StartsWith("-ERR Script killed"));
  }
}

TEST(ScriptKill, ANodeKnowsWhichCallOfATransactionIsLong) {
  for (const auto& [sharded, second] : {std::pair(false, "{b}"), {true, "{a}"}, {true, "{b}"}}) {
    ScriptCluster cluster(sharded);
    const std::string library =
        "#!lua name=loops\n"
        "redis.register_function('spin', function(_, args) for i = 1, args[1] do end end)";
    cluster.ask({"function", "load", library});
    const Words quick{"fcall", "spin", "1", "{a}", "1"};
    const Words endless{"fcall", "spin", "2", "{a}", second, "1e18"};
    const auto& all = cluster.send_transaction({quick, endless, quick});
    const state::LongScripts& scripts = cluster.at(1)->scripts;
    ASSERT_TRUE(cluster.run_until([&] { return scripts.running_function() != nullptr; }));
    EXPECT_EQ(scripts.running_function()->function_call, endless);
    EXPECT_NE(cluster.kill(true), 0u);
    EXPECT_EQ(scripts.running_function(), nullptr);
    EXPECT_THAT(cluster.reply_to(all), HasSubstr("Script killed"));
  }
}

TEST(ScriptKill, AnEndlessScriptGetsLessEachTime) {
  ScriptCluster cluster(false);
  cluster.configure("script-steps-max", "4000000");
  for (const std::string steps : {"4000000", "2000000", "1000000"})
    EXPECT_THAT(cluster.ask(counting("1e18")), HasSubstr("budget of " + steps + " steps"));
  cluster.simulation.run_for(seconds(11));
  EXPECT_EQ(cluster.ask(counting("3e6")), ":1\r\n");
  EXPECT_EQ(cluster.count("{a}first"), ":1\r\n");
}

// The kill, the end of the script and the loss of a node race with each other.
TEST(ScriptKill, TheDataAgreeWithTheRepliesWhateverComesFirst) {
  int all_finished = 0, all_killed = 0;
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    ScriptCluster cluster(seed == 4, seed);
    Random random(seed);
    const auto wait_a_little = [&] {
      cluster.simulation.run_for(microseconds(static_cast<int64_t>(random.below(6'000))));
    };
    int finished = 0;
    for (int round = 0; round < 6; ++round) {
      const NodeId victim(2 + random.below(2));
      cluster.hand_over(1, victim.value);
      cluster.simulation.run_for(milliseconds(300));
      const auto& script = cluster.send(counting("6e6"));
      wait_a_little();
      cluster.kill();
      wait_a_little();
      cluster.simulation.crash(victim);
      const std::string reply = cluster.reply_to(script);
      if (reply.starts_with("-ERR Script killed")) {
        ++all_killed;
      } else {
        ASSERT_EQ(reply, ":" + std::to_string(++finished) + "\r\n") << "seed " << seed;
      }
      cluster.simulation.start(victim);
      cluster.expect_calm();
      ASSERT_EQ(cluster.count("{a}first"), ":" + std::to_string(finished) + "\r\n");
    }
    all_finished += finished;
  }
  EXPECT_GT(all_finished, 0);
  EXPECT_GT(all_killed, 0);
}

}  // namespace
}  // namespace coterie::shard
