// What WATCH notices, compared with a real redis-server: two clients take turns over few keys, each
// with transactions of its own, and every reply must be the same.
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/connection/testing/test_client.h"
#include "coterie/server/state/testing/redis_server.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::server {
namespace {

using Words = std::vector<std::string>;

std::string shown(const Words& words) {
  std::string out;
  for (const std::string& word : words) out += (out.empty() ? "" : " ") + word;
  return out;
}

class WatchAndRedis : public testing::Test {
 protected:
  static constexpr size_t clients = 3;

  void SetUp() override {
    if (!state::RedisServer::installed()) GTEST_SKIP() << "redis-server is not installed";
    redis_ = state::RedisServer::start();
    ASSERT_NE(redis_, nullptr);
    clock_ = redis_->connect();
    begin();
  }

  // Empty databases and new connections.
  void begin() {
    clock_->ask({"FLUSHALL"});
    ours_.clear();  // before the hub that they are known to
    theirs_.clear();
    node_ = std::make_unique<StateNode>();
    for (size_t i = 0; i < clients; ++i) {
      ours_.push_back(std::make_unique<TestClient>(node_->hub));
      theirs_.push_back(redis_->connect());
    }
    told_.clear();
  }
  void TearDown() override { ours_.clear(); }

  // The same reply from both, which is returned.
  std::string ask(size_t client, const Words& words) {
    told_.push_back(std::to_string(client) + ": " + shown(words));
    const std::string theirs = theirs_[client]->ask(words);
    ours_[client]->ask(words);
    node_->gateway.run_until_idle(node_->hub);
    const std::string ours = ours_[client]->take();
    EXPECT_EQ(ours, theirs) << story();
    return ours;
  }
  int64_t redis_ms() {
    const state::ReplyValue time = state::ReplyValue::parse(clock_->ask({"TIME"}));
    return std::atoll(time.elements.at(0).text.c_str()) * 1'000 +
           std::atoll(time.elements.at(1).text.c_str()) / 1'000;
  }
  // On both sides. Redis has a clock of its own, which is waited for.
  void pass(int64_t ms) {
    told_.push_back("      " + std::to_string(ms) + " ms later");
    node_->gateway.pass(ms);
    for (const int64_t until = redis_ms() + ms; redis_ms() <= until;) continue;
  }
  std::string story() const {
    std::string out;
    const size_t from = told_.size() > 40 ? told_.size() - 40 : 0;
    for (size_t i = from; i < told_.size(); ++i) out += told_[i] + "\n";
    return out;
  }

  std::unique_ptr<state::RedisServer> redis_;
  std::unique_ptr<state::RedisConnection> clock_;
  std::unique_ptr<StateNode> node_;
  std::vector<std::unique_ptr<TestClient>> ours_;
  std::vector<std::unique_ptr<state::RedisConnection>> theirs_;
  std::vector<std::string> told_;
};

constexpr std::string_view aborted = "*-1\r\n";

// Client 0 watches `k`, the others do something, and client 0 executes.
struct Case {
  std::vector<Words> before, between;
  bool aborts;
};

TEST_F(WatchAndRedis, IsAboutChangesNotAboutTheValueAtTheEnd) {
  const std::vector<Case> cases = {
      {{}, {{"SET", "k", "5"}, {"DEL", "k"}}, true},
      {{}, {{"SET", "k", "5", "PX", "1"}, {"pass"}}, true},
      {{}, {{"SET", "k", "5"}, {"RENAME", "k", "l"}}, true},
      {{}, {{"SET", "l", "5"}, {"RENAME", "l", "k"}, {"DEL", "k"}}, true},
      {{}, {{"SET", "k", "5"}, {"FLUSHDB"}}, true},
      {{}, {{"RPUSH", "k", "a"}, {"LPOP", "k"}}, true},
      {{}, {{"SET", "l", "5"}, {"DEL", "l"}, {"DEL", "k"}}, false},
      {{}, {{"FLUSHALL"}}, false},
      {{}, {{"SELECT", "1"}, {"SET", "k", "5"}, {"DEL", "k"}}, false},
      {{},
       {{"EXPIRE", "k", "100"}, {"PERSIST", "k"}, {"GETDEL", "k"}, {"LPUSHX", "k", "a"}},
       false},
      {{{"SET", "k", "1"}}, {{"SET", "k", "1"}}, true},
      {{{"SET", "k", "1"}}, {{"SETNX", "k", "2"}, {"PERSIST", "k"}, {"GET", "k"}}, false},
      {{{"SET", "k", "1"}}, {{"EXPIRE", "k", "100"}}, true},
      {{{"SET", "k", "1"}}, {{"FLUSHALL"}}, true},
      {{{"SET", "k", "1"}}, {{"DEL", "k"}, {"SET", "k", "1"}}, true},
      {{{"SET", "k", "1", "PX", "1"}, {"pass"}}, {{"DEL", "k"}}, false},
      {{{"SET", "k", "1", "PX", "1"}, {"pass"}}, {{"GET", "k"}, {"FLUSHALL"}}, false},
      {{{"SET", "k", "1", "PX", "1"}, {"pass"}}, {{"SET", "k", "1"}, {"DEL", "k"}}, true},
      {{{"SADD", "k", "a"}}, {{"SADD", "k", "a"}, {"SREM", "k", "b"}}, false},
  };
  for (const Case& each : cases) {
    begin();
    const auto run = [&](const std::vector<Words>& commands) {
      for (const Words& words : commands) words[0] == "pass" ? pass(2) : void(ask(1, words));
    };
    run(each.before);
    ask(0, {"WATCH", "k"});
    run(each.between);
    ask(0, {"MULTI"});
    ask(0, {"INCR", "n"});
    EXPECT_EQ(ask(0, {"EXEC"}) == aborted, each.aborts) << story();
  }
}

TEST_F(WatchAndRedis, AKeyThatExpiresWhileWatchedHasChanged) {
  for (const bool looked_at : {false, true}) {
    for (int64_t left_ms = 0; left_ms <= 0;) {  // again on a machine so slow that it expired before
      begin();
      const int64_t deadline_ms = redis_ms() + 60;
      ask(1, {"SET", "k", "1", "PX", "60"});
      ask(0, {"WATCH", "k"});
      left_ms = deadline_ms - redis_ms();
    }
    pass(60);
    if (looked_at) ask(1, {"GET", "k"});
    ask(0, {"MULTI"});
    EXPECT_EQ(ask(0, {"EXEC"}), aborted) << story();
  }
}

TEST_F(WatchAndRedis, APushThatServesAWaiterAtOnceChangesTheKey) {
  theirs_[2]->send({"BLPOP", "k", "0"});
  ours_[2]->ask({"BLPOP", "k", "0"});
  node_->gateway.run_until_idle(node_->hub);
  while (clock_->ask({"CLIENT", "LIST"}).find("cmd=blpop") == std::string::npos) continue;
  ask(0, {"WATCH", "k"});
  ask(1, {"RPUSH", "k", "a"});
  EXPECT_EQ(ours_[2]->take(), theirs_[2]->receive());
  ask(0, {"MULTI"});
  EXPECT_EQ(ask(0, {"EXEC"}), aborted);
}

Words random_command(Random& random) {
  const auto key = [&] { return std::string(1, "klmn"[random.below(random.chance(0.5) ? 1 : 4)]); };
  const auto value = [&] { return std::to_string(random.below(2)); };
  static const std::vector<Words> commands = {
      {"SET", "K", "V"},
      {"SET", "K", "V"},
      {"SET", "K", "V", "NX"},
      {"SET", "K", "V", "XX"},
      {"SET", "K", "V", "GET"},
      {"SET", "K", "V", "KEEPTTL"},
      {"SET", "K", "V", "PXAT", "1"},
      {"SETNX", "K", "V"},
      {"SETEX", "K", "100", "V"},
      {"GETSET", "K", "V"},
      {"GETDEL", "K"},
      {"MSET", "K", "V", "K", "V"},
      {"INCR", "K"},
      {"INCRBY", "K", "0"},
      {"DECRBY", "K", "1"},
      {"APPEND", "K", ""},
      {"APPEND", "K", "V"},
      {"DEL", "K"},
      {"DEL", "K", "K"},
      {"DEL", "k", "l", "m", "n"},
      {"UNLINK", "K"},
      {"EXPIRE", "K", "100"},
      {"EXPIRE", "K", "100", "NX"},
      {"EXPIRE", "K", "100", "LT"},
      {"EXPIRE", "K", "0"},
      {"EXPIRE", "K", "-1"},
      {"PEXPIREAT", "K", "1"},
      {"PERSIST", "K"},
      {"RENAME", "K", "K"},
      {"RENAMENX", "K", "K"},
      {"LPUSH", "K", "V"},
      {"RPUSH", "K", "V", "V"},
      {"LPUSHX", "K", "V"},
      {"LPOP", "K"},
      {"RPOP", "K", "0"},
      {"LPOP", "K", "2"},
      {"LSET", "K", "0", "V"},
      {"LREM", "K", "0", "V"},
      {"LTRIM", "K", "0", "-1"},
      {"LTRIM", "K", "1", "0"},
      {"HSET", "K", "V", "V"},
      {"HSETNX", "K", "V", "V"},
      {"HDEL", "K", "V"},
      {"HINCRBY", "K", "V", "0"},
      {"SADD", "K", "V"},
      {"SREM", "K", "V"},
      {"GET", "K"},
      {"EXISTS", "K"},
      {"TYPE", "K"},
      {"FLUSHDB"},
      {"FLUSHALL"},
      {"SELECT", "V"},
  };
  Words words = commands[random.below(commands.size())];
  for (size_t i = 1; i < words.size(); ++i) {
    if (words[i] == "K") words[i] = key();
    if (words[i] == "V") words[i] = value();
  }
  return words;
}

TEST_F(WatchAndRedis, RandomSequencesOfTwoClients) {
  constexpr int rounds = 400, steps = 60;
  int aborts = 0, executions = 0;
  for (int round = 0; round < rounds && !HasFailure(); ++round) {
    begin();
    Random random(static_cast<uint64_t>(round));
    int open[2] = {};  // commands in the transaction, 0: there is none
    for (int step = 0; step < steps && !HasFailure(); ++step) {
      const size_t client = random.below(2);
      if (open[client] == 0 && random.chance(0.03)) {
        ask(client, {"SET", "k", "1", "PX", "1"});
        pass(2);
        continue;
      }
      if (open[client] == 0 && random.chance(0.3)) {
        ask(client, random.chance(0.8)   ? Words{"WATCH", "k"}
                    : random.chance(0.7) ? Words{"WATCH", "l", "k", "m"}
                                         : Words{"UNWATCH"});
      } else if (open[client] == 0 && random.chance(0.3)) {
        ask(client, {"MULTI"});
        open[client] = 1;
      } else if (open[client] > 0 && random.chance(0.5)) {
        const bool failed = ask(client, {random.chance(0.95) ? "EXEC" : "DISCARD"}) == aborted;
        ++(failed ? aborts : executions);
        open[client] = 0;
      } else {
        ask(client, random_command(random));
        open[client] += open[client] > 0;
      }
    }
  }
  EXPECT_GT(aborts, rounds / 2);
  EXPECT_GT(executions, rounds / 2);
}

}  // namespace
}  // namespace coterie::server
