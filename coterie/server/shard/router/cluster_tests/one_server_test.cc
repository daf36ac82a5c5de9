// Random commands get the same replies from four groups as from one, leave the same data and cause the same
// notifications: alone, in pipelines, in MULTI and in scripts that declare no keys.
#include <algorithm>
#include <set>

#include <gtest/gtest.h>

#include "coterie/server/shard/router/testing/memory_cluster.h"
#include "coterie/server/state/testing/redis_command_maker.h"
#include "coterie/server/state/testing/redis_data_maker.h"
#include "coterie/server/state/testing/redis_stream_maker.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::shard {
namespace {

using Words = MemoryCluster::Words;

constexpr std::string_view run_all = R"(
  local replies, at = {}, 1
  while at <= #ARGV do
    local words = tonumber(ARGV[at])
    replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + words))
    at = at + words + 1
  end
  return replies)";

// Not those whose replies depend on chance, on revisions, or on how keys are spread.
bool is_comparable(const Words& words) {
  static const std::set<std::string_view> others = {
      "spop", "srandmember", "hrandfield", "zrandmember", "randomkey",
      "scan", "keys",        "object",     "memory",      "revision"};
  const std::vector<std::string_view> views(words.begin(), words.end());
  const state::CommandDefinition* command = state::command_table().find(views);
  return command != nullptr && command->run != nullptr && arity_fits(*command, words.size()) &&
         !others.contains(command->name.substr(0, command->name.find('|'))) &&
         std::ranges::count(words, "TOKEN") == 0;
}

bool may_block(const Words& words) {
  const std::vector<std::string_view> views(words.begin(), words.end());
  const state::CommandDefinition& command = *state::command_table().find(views);
  return class_of_request(command, std::span(views).subspan(1)) == state::CommandClass::blocking;
}

// An attempt that is undone uses up a microsecond too, so TIME is compared to the millisecond.
std::string without_microseconds(std::string reply) {
  const std::string before =
      "*2\r\n" + state::bulk(std::to_string(MemoryCluster::start_ms / 1'000)) + "$";
  for (size_t at = 0; (at = reply.find(before, at)) != reply.npos;) {
    at += before.size();
    const size_t digits = std::stoul(reply.substr(at));
    if (digits <= 3) reply.erase(at, std::string_view("1\r\n").size() + digits);
  }
  return reply;
}

class Comparison {
 public:
  // One in three is at the level of a cluster that has not been upgraded yet.
  explicit Comparison(uint64_t seed)
      : random_(seed),
        plain_(seed),
        cluster_(seed, 4, 2, nullptr,
                 seed % 3 == 0 ? first_level_of(Feature::baseline) : feature_level_known) {
    one_.now_ms = MemoryCluster::start_ms;
    one_.feature_level = cluster_.log(state::control_group).feature_level;
    cluster_.node(2).has_replicas = seed % 2 == 0;
    one_.acknowledge_all = true;
    session_ = one_.open(1);
    compare({state::encoded({"#8", "notify-keyspace-events", "EA"})});
  }

  void round() {
    std::vector<Words> commands;
    for (uint64_t count = 1 + random_.below(6); commands.size() < count;) draw(commands);
    const uint64_t form = random_.below(3);
    if (form == 0 && std::ranges::none_of(commands, may_block)) {
      std::vector<std::string> pipeline;
      pipeline.reserve(commands.size());
      for (const Words& words : commands) pipeline.push_back(state::encoded(words));
      compare(pipeline, commands);
    } else if (form == 1) {
      compare({encoded_transaction(commands)}, commands);
    } else {
      Words eval{"eval", std::string(run_all), "0"};
      for (const Words& words : commands) {
        eval.push_back(std::to_string(words.size()));
        eval.insert(eval.end(), words.begin(), words.end());
      }
      compare({state::encoded(eval)}, commands);
    }
  }

  void compare_data() {
    for (uint8_t db = 0; db < state::databases; ++db) {
      compare({state::encoded({"dbsize"}, db)});
      const auto& keyspace = one_.state.data().keyspace;
      std::vector<std::string> reads;
      for (uint64_t rank = 0; rank < keyspace.records(db); ++rank) {
        const std::string key(keyspace.at_rank(db, rank)->key());
        reads.push_back(state::encoded({"dump", key}, db));
        reads.push_back(state::encoded({"pexpiretime", key}, db));
      }
      compare(reads);
    }
    cluster_.expect_clean();
  }
  // Many clients at once, who also create so many keys that these meet in every table of the state.
  void crowd() {
    for (uint64_t client = 1; client <= 40; ++client) {
      std::vector<Words> commands;
      while (commands.empty() && client % 4 == 0) draw(commands);
      const std::string tag = client % 2 == 1 ? fmt::format("{{{}}}", client) : "";
      for (int i = 0; i < 20; ++i)
        commands.push_back({"incr", tag + std::to_string(random_.next())});
      cluster_.submit_encoded(encoded_transaction(commands), client, 1 + random_.below(2));
    }
    for (int i = 0; i < 150; ++i) cluster_.step();
    ASSERT_NO_FATAL_FAILURE(cluster_.reload({1, 2, 3, 4, 5}, random_));
    cluster_.expect_clean();
  }
  uint64_t transactions() { return cluster_.node(2).queues->counters().transactions; }

 private:
  void draw(std::vector<Words>& commands) {
    std::vector<Words> drawn;
    const uint64_t kind = random_.below(20);
    const std::string key(1, static_cast<char>('a' + random_.below(6))), pad(5'000, 'x');
    if (kind < 10) plain_.add(drawn);
    if (kind >= 10 && kind < 14) state::RedisDataMaker(random_).add(drawn);
    if (kind >= 14 && kind < 18) drawn.push_back(state::RedisStreamMaker(random_).next());
    if (kind == 18) {  // too large to be fetched with its lock
      const std::vector<Words> large = {{"rpush", key, "x", pad, "y"},
                                        {"sadd", key, pad, "m1"},
                                        {"zadd", key, "1", pad, "2", "m1"},
                                        {"set", key, pad},
                                        {"xadd", key, "*", "f", pad}};
      drawn = {{"del", key}, large[random_.below(large.size())]};
    }
    if (kind == 19 && random_.chance(0.2)) drawn = {{"swapdb", "0", "1"}};
    std::ranges::copy_if(drawn, std::back_inserter(commands), is_comparable);
  }

  void compare(const std::vector<std::string>& requests, const std::vector<Words>& commands = {}) {
    std::string shown;
    for (const Words& words : commands) {
      for (const std::string& word : words) shown += word.substr(0, 30) + " ";
      shown += "\n";
    }
    std::vector<node::Ticket> tickets;
    tickets.reserve(requests.size());
    for (const std::string& request : requests)
      tickets.push_back(cluster_.submit_encoded(request, 1, 2, requests.size() > 1));
    std::vector<std::string> events;
    for (size_t i = 0; i < requests.size(); ++i) {
      const std::string expected = one_.run_encoded(session_, requests[i]);
      for (const state::Published& one : one_.effects.published)
        events.push_back(one.channel.text() + " " + one.message.text());
      ASSERT_EQ(without_microseconds(cluster_.await(tickets[i])).substr(0, 20'000),
                without_microseconds(expected).substr(0, 20'000))
          << shown;
    }
    // Which entry removes a key that is born expired depends on the locks.
    cluster_.pass({});
    one_.stamp(one_.now_ms);
    for (const state::Published& one : one_.effects.published)
      events.push_back(one.channel.text() + " " + one.message.text());
    std::ranges::sort(events);
    std::ranges::sort(cluster_.published);
    ASSERT_EQ(std::exchange(cluster_.published, {}), events) << shown;
  }

  Random random_;
  state::RedisCommandMaker plain_;
  state::LogDriver one_;
  SessionId session_;
  MemoryCluster cluster_;
};

TEST(FourGroups, BehaveAsOne) {
  const char* seeds = std::getenv("COTERIE_SEEDS");
  for (uint64_t seed = 1; seed <= (seeds != nullptr ? std::stoull(seeds) : 6); ++seed) {
    SCOPED_TRACE(seed);
    Comparison comparison(seed);
    for (int i = 0; i < 300 && !HasFatalFailure(); ++i) comparison.round();
    if (HasFatalFailure()) return;
    comparison.compare_data();
    EXPECT_GT(comparison.transactions(), 100u);
  }
}

TEST(FourGroups, SurviveSnapshotsAmidManyClients) {
  Comparison comparison(1);
  for (int i = 0; i < 20 && !HasFailure(); ++i) comparison.crowd();
}

}  // namespace
}  // namespace coterie::shard
