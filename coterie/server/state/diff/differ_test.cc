// The output of each encoder is proportional to the change, and rebuilds the value.
#include "coterie/server/state/diff/differ.h"

#include "coterie/server/state/changes/feed_test_util.h"
#include "coterie/server/state/edits/slot_receiver.h"
#include "coterie/server/state/edits/slot_sender.h"
#include "coterie/server/state/follow/translation.h"
#include "coterie/server/state/testing/redis_server.h"
#include "coterie/server/state/testing/visible_data.h"

namespace coterie::state {
namespace {

// A primary with a feed, the target of a slot move, and a second state that stands for a standby, or with the
// parameter for a following Redis.
class Encoders : public ::testing::TestWithParam<bool>, public FeedDriver {
 protected:
  struct Output {
    uint64_t edits = 0, commands = 0, feed = 0;  // in bytes
  };

  Encoders() {
    create({"prefix", "k", "whole", "0"});
    if (!GetParam()) return;
    translation_.emplace(std::make_shared<FollowedData>(), *rdb::Target::parse("redis-7.0+json"));
    while (!translation_->iteration_ended()) translation_->next(1'000);
  }

  // A real Redis executes the commands too, and must then give the same replies to these.
  void compare_with_real_redis(std::vector<Words> reads) {
    if (!GetParam() || !RedisServer::installed()) return;
    server_ = RedisServer::start();
    ASSERT_NE(server_, nullptr);
    real_ = server_->connect();
    reads_ = std::move(reads);
  }

  void fill(Words words, int count, const std::function<Words(std::string)>& words_of) {
    for (int i = 0; i < count; ++i) {
      for (std::string& word : words_of(std::to_string(i))) words.push_back(std::move(word));
    }
    ask(words);
  }
  void fill_list(const std::string& key) {
    fill({"rpush", key}, 5'000, [](const std::string& i) { return Words{"element " + i}; });
  }

  // Sends all that has changed, these commands included, in small pieces.
  Output send(const std::vector<Words>& commands = {}) {
    for (const Words& words : commands) EXPECT_NE(run(session, words)[0], '-') << words[0];
    Output output;
    for (const FeedEntry& entry : entries()) output.feed += entry.shown().size();
    Keyspace keys = state.data().keyspace;
    keys.erase(0, KeyPlace("f"), 0);
    for (sender_.begin_iteration(keys, true); !sender_.iteration_ended();) {
      const Payload piece = sender_.next(50u << random_.below(8));
      output.edits += piece.size();
      EXPECT_TRUE(receiver_.take(piece.view(), now_ms));
    }
    EXPECT_EQ(receiver_.digest(), sender_.digest());
    EXPECT_EQ(receiver_.keyspace().digest(), keys.digest());

    translation_->begin_iteration(std::make_shared<FollowedData>(keys, Libraries(), now_ms));
    std::string bytes;
    while (!translation_->iteration_ended())
      bytes += translation_->next(50u << random_.below(8)).view();
    output.commands = bytes.size();
    execute_in_redis(bytes);
    StateData expected = state.data();
    expected.keyspace = keys;
    EXPECT_TRUE(visible_data(redis_.state.data(), now_ms) == visible_data(expected, now_ms));
    for (const Words& read : reads_) EXPECT_TRUE(real_->ask(read) == run(session, read)) << read[0];
    return output;
  }
  void expect_at_most(const Output& most, const std::vector<Words>& commands) {
    SCOPED_TRACE(::testing::PrintToString(commands));
    const Output output = send(commands);
    EXPECT_LE(output.edits, most.edits);
    EXPECT_LE(output.commands, most.commands);
    EXPECT_LE(output.feed, most.feed);
  }

  Random random_{1};

 private:
  void execute_in_redis(const std::string& bytes) {
    const auto number_at = [&](size_t& at) {
      const size_t end = bytes.find('\r', at);
      return std::stoul(bytes.substr(std::exchange(at, end + 2) + 1, 20));
    };
    for (size_t at = 0; at < bytes.size();) {
      Words words(number_at(at));
      for (std::string& word : words) {
        const size_t size = number_at(at);
        word = bytes.substr(at, size);
        at += size + 2;
      }
      if (words[0] == "SELECT") continue;
      const std::string reply = redis_.run(redis_.session, words);
      EXPECT_NE(reply[0], '-') << words[0] << ": " << reply;
      if (real_ != nullptr) {
        EXPECT_NE(real_->ask(words)[0], '-') << words[0];
      }
    }
  }

  SlotSender sender_{std::bitset<slots>().set()};
  SlotReceiver receiver_{std::bitset<slots>().set()};
  std::optional<follow::Translation> translation_{std::make_shared<FollowedData>()};
  FeedDriver redis_;
  std::unique_ptr<RedisServer> server_;
  std::unique_ptr<RedisConnection> real_;
  std::vector<Words> reads_;
};

INSTANTIATE_TEST_SUITE_P(StandbyAndRedis, Encoders, ::testing::Bool());

TEST_P(Encoders, SendAChangeInTheMiddleOfALargeList) {
  compare_with_real_redis({{"lrange", "k", "0", "-1"}});
  fill_list("k");
  EXPECT_GT(send().commands, 20'000u);
  const Output little{100, 250, 100};
  expect_at_most(little, {{"linsert", "k", "after", "element 2500", "new"}});
  expect_at_most(little, {{"lrem", "k", "1", "element 1700"}});
  expect_at_most(little, {{"lset", "k", "3000", "other"}});
  expect_at_most({200, 600, 400}, {{"lrem", "k", "1", "element 900"},
                                   {"linsert", "k", "before", "element 905", "near"},
                                   {"lpop", "k", "300"},
                                   {"rpush", "k", "last"}});
  // A replica that has loaded a snapshot shares nothing with the copy that it has sent.
  state = reloaded();
  expect_at_most(little, {{"lrem", "k", "1", "element 2000"}});
}

TEST_P(Encoders, RebuildListsOfRepeatedElementsAndOfPlaceholders) {
  compare_with_real_redis({{"lrange", "k", "0", "-1"}});
  const auto element = [&] {
    return random_.chance(0.002) ? std::string(follow::placeholder)
                                 : std::to_string(random_.below(4));
  };
  fill({"rpush", "k"}, 700, [&](const std::string&) { return Words{element()}; });
  for (int i = 0; i < 100 && !HasFailure(); ++i) {
    for (uint64_t left = random_.below(5); left > 0; --left) {
      const std::string rank = std::to_string(random_.below(600));
      const std::vector<Words> changes[] = {
          {{"lset", "k", rank, "here"}, {"lrem", "k", "1", "here"}},
          {{"lset", "k", rank, "here"}, {"linsert", "k", "after", "here", element()}},
          {{"lset", "k", "-20", "here"}, {"lrem", "k", "-1", "here"}},
          {{"rpop", "k", "3"}, {"rpush", "k", element(), element(), element(), element()}},
          {{"lpop", "k", "2"}, {"lpush", "k", element(), element(), element()}},
          {{"lrem", "k", "2", element()}}};
      exec(changes[random_.below(std::size(changes))]);
    }
    send();
  }
}

TEST_P(Encoders, SendADeletedStreamEntry) {
  compare_with_real_redis({{"xrange", "k", "-", "+"}, {"xpending", "k", "g"}});
  for (int i = 1; i <= 1'000; ++i)
    ask({"xadd", "k", std::to_string(i), "n", std::to_string(random_.next()) + "!"});
  ask({"xgroup", "create", "k", "g", "500"});
  ask({"xreadgroup", "group", "g", "c", "count", "1", "streams", "k", ">"});
  EXPECT_GT(send().commands, 15'000u);
  constexpr uint64_t block = 4'096;  // which a slot move sends whole
  const Words read{"xreadgroup", "group", "g", "c", "count", "2", "streams", "k", ">"};
  expect_at_most({block, 250, 100}, {{"xdel", "k", "700"}});
  // An entry that is still pending.
  expect_at_most({block, 800, 200}, {read, {"xdel", "k", "502"}});
  // Redis has never had this one.
  expect_at_most({block, 1'000, 500}, {{"xgroup", "setid", "k", "g", "$"},
                                       {"xadd", "k", "1001", "n", "v"},
                                       {"xadd", "k", "1002", "n", "v"},
                                       read,
                                       {"xdel", "k", "1001"}});
  expect_at_most({block, 800, 300},
                 {{"xgroup", "setid", "k", "g", "0"}, read, {"xtrim", "k", "minid", "5"}});
}

TEST_P(Encoders, SendARenameOfALargeValue) {
  fill_list("k1");
  for (const char filler : {'a', 'b', 'c'})
    ask({"set", {'k', filler}, std::string(50'000, filler)});
  ask({"pexpire", "k1", "900000"});
  send();
  // The entries of a feed have no rename. They hold the new key's value, or ask for a reload.
  constexpr uint64_t any = UINT64_MAX;
  expect_at_most({100, 100, any}, {{"rename", "k1", "k2"}});
  expect_at_most({200, 150, any}, {{"rename", "ka", "kd"}, {"rename", "kb", "kc"}});
  expect_at_most({250, 250, any}, {{"rpush", "k2", "last"},
                                   {"rename", "k2", "k3"},
                                   {"persist", "k3"},
                                   {"rpush", "k2", "first"}});
  // Two values that only look alike, and a source that an earlier rename replaces.
  send({{"del", "kd"}, {"set", "ke", std::string(51'000, 'e')}});
  send({{"rename", "kc", "kf"}, {"rename", "k3", "kc"}, {"rename", "ke", "k3"}});
}

TEST_P(Encoders, SendOnePathOfALargeDocument) {
  ask({"json.set", "k", "$", R"({"a":[],"o":{"x/~":1,"q":{"\"":1,"\\":[1]}},"n":0})"});
  fill({"json.arrappend", "k", "$.a"}, 3'000,
       [](const std::string& i) { return Words{R"({"id":)" + i + "}"}; });
  EXPECT_GT(send().edits, 20'000u);
  const Output little{130, 130, 100};
  expect_at_most(little, {{"json.set", "k", "$.a[1500].id", "1.0"}});
  expect_at_most(little, {{"json.set", "k", "$.a[9].new", "[null]"}});
  expect_at_most(little, {{"json.arrappend", "k", "$.a", "7"}});
  expect_at_most(little, {{"json.del", "k", "$.a[2000]"}});
  expect_at_most(little, {{"json.del", "k", "$.a[9].id"}});
  expect_at_most(little, {{"json.numincrby", "k", "$.o['x/~']", "1"}});
  // Redis gets the object whose names need escapes, once.
  expect_at_most({200, 130, 150}, {{"json.set", "k", "$.o.q", R"({"\"":2,"\\":[1,2],"z":3})"}});
  expect_at_most(little, {{"json.del", "k", "$.n"}});
  // A root without members would delete the key.
  send({{"json.set", "k", "$", R"({"only":")" + std::string(600, 'v') + R"("})"}});
  send({{"json.set", "k", "$", R"({"b":")" + std::string(600, 'v') + R"(","c":[1,2,3,4,5,6]})"}});
}

}  // namespace
}  // namespace coterie::state
