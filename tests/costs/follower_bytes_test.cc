// Runs every write command of the table on small and on large values, here and in a real Redis. A following Redis
// may be sent at most ten times the bytes that the real one sends to its replica, and must then have our data.
//
// COTERIE_ONLY='stream: xadd' runs only the requests whose family and text contain that, and prints their bytes.
#include <chrono>
#include <cstdlib>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "coterie/server/resp/value.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/follow/translation.h"
#include "coterie/server/state/testing/redis_server.h"
#include "coterie/server/state/testing/visible_data.h"
#include "tests/costs/narrow_requests.h"

namespace coterie::costs {
namespace {

using state::Oracle;
using state::synopsis::split;

const char* const only = std::getenv("COTERIE_ONLY");

// Short requests that change much, by family.
const std::multimap<std::string_view, std::string_view> wide_requests{
    {"many keys", "swapdb 0 1"},
    {"string", "setbit @new 8000000 1"},
    {"string", "setrange @key 9000000 x"},
    {"string", "bitop XOR @new @key @small"},
    {"list", "ltrim @key 5 40"},
    {"list", "rpop @key 50"},
    {"list",
     "lrem @key -1 "
     "40vvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvv"
     "vvvvvvvvv"},
    {"list", "sort @key ALPHA STORE @new"},
    {"list", "copy @key @key DB 3"},
    {"set", "spop @key 40"},
    {"sorted set", "zremrangebyscore @key -20 20"},
    {"sorted set", "zremrangebyrank @key 0 -10"},
    {"sorted set", "zpopmax @key 40"},
    {"sorted set", "bzmpop 1 1 @key MIN COUNT 40"},
    {"sorted set", "zrangestore @new @key 0 -1"},
    {"sorted set", "zunionstore @key 2 @key @small WEIGHTS 0.9 1"},
    {"places", "geosearchstore @new @key FROMMEMBER 1 BYRADIUS 5000 km"},
    {"stream", "xtrim @key MAXLEN 10"},
    {"stream", "xgroup delconsumer @key g other"},
    {"stream", "xadd @key IDMP producer message * 1 1"},
    {"stream", "xnack @key g FAIL IDS 1 100001"},
    {"document", "json.arrinsert @key $.a 0 1"},
    {"document", "json.arrtrim @key $.a 10 40"},
    {"document", "json.del @key $.b"},
    {"vector set", "vsetattr @key 1 {}"}};

// Each is in docs/operate/followers.md, and must match a request that takes more.
struct Exception {
  std::string_view family, beginning;
};
constexpr Exception exceptions[] = {{"places", "geosearchstore"}, {"sketch", "pf"}};

// Of small values, which are packed.
Pipeline short_elements(const Words& head, int elements, int words_each) {
  Words words = head;
  for (int i = 0; i < elements * words_each; ++i) words.push_back(std::to_string(i / words_each));
  return {words};
}
Pipeline small_hash(const std::string& key, int n) { return short_elements({"hset", key}, n, 2); }
Pipeline small_set(const std::string& key, int n) { return short_elements({"sadd", key}, n, 1); }
Pipeline small_list(const std::string& key, int n) { return short_elements({"rpush", key}, n, 1); }
Pipeline small_zset(const std::string& key, int n) { return short_elements({"zadd", key}, n, 2); }

const std::vector<Family> packed_families{{"small hash", "hash", small_hash},
                                          {"small set", "set", small_set},
                                          {"small list", "list", small_list},
                                          {"small sorted set", "sorted-set", small_zset}};

struct MarksOnly final : state::Observer {
  void begin(state::ObservedCall&) override {}
  void end(state::ObservedCall&, std::string_view) override {}
  void suspend(state::ObservedCall&) override {}
  void resume(state::ObservedCall&) override {}
  void refused(const state::CommandDefinition&, std::string_view) override {}
  void logged(std::string_view) override {}
  void failed_late(const state::CommandDefinition&) override {}
};

resp::Value parsed(std::string_view bytes) {
  resp::ReplyParser parser;
  parser.feed(bytes);
  return parser.next().value().value();
}

Pipeline commands_in(std::string_view bytes) {
  resp::ReplyParser parser;
  parser.feed(bytes);
  Pipeline commands;
  while (const auto command = parser.next().value()) {
    commands.emplace_back();
    for (const resp::Value& word : command->elements) commands.back().push_back(word.text);
  }
  return commands;
}

std::string finish(state::follow::Translation& translation) {
  std::string bytes;
  while (!translation.iteration_ended()) bytes += translation.next(128 << 10).view();
  return bytes;
}

uint64_t bytes_of(const Words& words) {
  uint64_t bytes = fmt::formatted_size("*{}\r\n", words.size());
  for (const std::string& word : words) bytes += state::bulk(word).size();
  return bytes;
}

class FollowerBytes : public ::testing::TestWithParam<Oracle> {
 protected:
  void SetUp() override {
    if (!state::RedisServer::installed(GetParam()))
      GTEST_SKIP() << state::RedisServer::why_skipped(GetParam());
    server_ = state::RedisServer::start(GetParam());
    ASSERT_NE(server_, nullptr);
    redis_ = server_->connect();
    redis_->ask(split("config set repl-ping-replica-period 100000 repl-diskless-sync-delay 0"));
    // From its first replica on, Redis counts the bytes for replicas.
    const auto replica = server_->connect();
    replica->send(split("psync ? -1"));
    while (!redis_->ask(split("info replication")).contains("repl_backlog_active:1")) continue;
  }

  void sweep(const Family& family, int elements) {
    if (!fill(family, elements)) return;
    std::vector<Words> requests;
    for (const state::CommandDefinition* command : state::synopsis::swept_commands()) {
      if (command->has(state::flag_write) && works_on(*command, family))
        std::ranges::move(narrow_forms_of(*command), std::back_inserter(requests));
    }
    for (const auto& [name, text] : wide_requests) {
      if (name == family.name) requests.push_back(split(std::string(text)));
    }
    for (Words& request : requests) {
      const std::string text = fmt::format("{}: {}", family.name, fmt::join(request, " "));
      for (std::string& word : request) word.erase(0, word.starts_with('@') ? 1 : 0);
      SCOPED_TRACE(fmt::format("{} elements, {}", elements, text));
      if (only == nullptr || text.contains(only)) judge(family, request, text);
    }
  }

  std::set<const Exception*> met_;
  uint64_t compared_ = 0;  // requests that both have executed, and that change something

 private:
  state::rdb::Target target() const {
    return *state::rdb::Target::parse(GetParam() == Oracle::debian    ? "redis-7.0+json"
                                      : GetParam() == Oracle::redis_8 ? "redis-8.8+json"
                                                                      : "valkey-9.1+json");
  }

  // False: the server cannot hold these data.
  bool fill(const Family& family, int elements) {
    filled_ = {};
    filled_.acknowledge_all = true;
    filled_.now_ms =
        std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
    session_ = filled_.open(1);
    for (const std::string key : {"key", "small"}) {
      for (const Words& request : family.fill(key, key == "key" ? elements : 4))
        EXPECT_NE(filled_.run(session_, request)[0], '-') << request[0];
    }
    state::follow::Translation copy(std::make_shared<state::FollowedData>(), target());
    finish(copy);
    copy.begin_iteration(state::freeze_for_followers(filled_.state.data()));
    const Pipeline commands = commands_in(finish(copy));
    if (!copy.losses().lines().empty()) return false;
    // The servers have no JSON module, which would pass each request on as it is.
    redis_has_type_ = family.groups != "json";
    if (!redis_has_type_) return true;
    redis_->ask({"flushall"});
    for (const std::string& reply : redis_->ask_all(commands)) EXPECT_NE(reply[0], '-') << reply;
    refill_ = {{"select", "0"}, {"flushall"}};
    for (const resp::Value& key : parsed(redis_->ask({"keys", "*"})).elements) {
      const int64_t deadline_ms =
          filled_.state.data().keyspace.find(0, state::KeyPlace(key.text), 0)->deadline_ms();
      refill_.push_back({"restore", key.text,
                         std::to_string(deadline_ms == state::no_deadline ? 0 : deadline_ms),
                         parsed(redis_->ask({"dump", key.text})).text, "ABSTTL"});
    }
    return true;
  }

  void judge(const Family& family, const Words& request, const std::string& text) {
    state::LogDriver primary = filled_;
    const std::optional<std::string> sent = translate(primary, request);
    if (!sent || sent->empty()) return;
    const uint64_t theirs = bytes_of_redis(request);
    if (only != nullptr) fmt::print("{} for {} bytes: {}\n", sent->size(), theirs, text);
    expect_same_data(primary, *sent);
    if (theirs == 0 || sent->size() <= 10 * theirs) return;
    const auto known = std::ranges::find_if(exceptions, [&](const Exception& one) {
      return one.family == family.name && request[0].starts_with(one.beginning);
    });
    met_.insert(known);
    EXPECT_NE(known, std::end(exceptions)) << sent->size() << " bytes instead of " << theirs;
  }

  // None: the request fails, or makes what the target cannot hold.
  std::optional<std::string> translate(state::LogDriver& primary, const Words& request) {
    state::SyncMarks marks;
    MarksOnly observer;
    observer.sync_marks = &marks;
    primary.state.observe_by(&observer);
    marks.collect_for("h");
    marks.freeze("h", 1, primary.state.data());
    state::follow::Translation translation(marks.frozen_for("h", 1), target());
    finish(translation);
    const std::string reply = primary.run(session_, request);
    primary.state.observe_by(nullptr);
    marks.freeze("h", 2, primary.state.data());
    translation.begin_iteration(marks.frozen_for("h", 2), marks.take_bulk_commands("h"));
    std::string sent = finish(translation);
    if (reply.starts_with('-') || !translation.losses().lines().empty()) return std::nullopt;
    return sent;
  }

  // 0: it refuses the request.
  uint64_t bytes_of_redis(const Words& request) {
    if (!redis_has_type_ || request[0].starts_with("json.")) return bytes_of(request);
    const auto offset = [&] {
      const std::string info = redis_->ask(split("info replication"));
      return std::stoull(info.substr(info.find("master_repl_offset:") + 19));
    };
    redis_->ask_all(refill_);
    const uint64_t before = offset();
    const std::string reply = redis_->ask_all({{"multi"}, request, {"exec"}})[2];  // cannot block
    if (reply.starts_with('-') || reply.starts_with("*1\r\n-")) return 0;
    const uint64_t bytes = offset() - before;
    compared_ += bytes > 0 ? 1 : 0;
    return bytes > 0 ? bytes : bytes_of(request);
  }

  // The follower is the real Redis if that has the type, and otherwise a state of ours.
  void expect_same_data(const state::LogDriver& primary, std::string_view sent) {
    state::LogDriver follower = filled_;
    if (redis_has_type_) redis_->ask_all(refill_);
    const bool is_real = redis_has_type_ && !sent.contains("JSON.") && !sent.contains("ReJSON");
    uint8_t db = 0;
    for (const Words& words : commands_in(sent)) {
      if (words[0] == "SELECT") db = static_cast<uint8_t>(std::stoi(words[1]));
      if (!is_real && words[0] == "SELECT") continue;
      const std::string reply = is_real ? redis_->ask(words) : follower.run(session_, words, db);
      EXPECT_NE(reply[0], '-') << words[0] << ": " << reply;
    }
    if (is_real) read_redis(follower);
    EXPECT_TRUE(visible_data(follower.state.data(), filled_.now_ms) ==
                visible_data(primary.state.data(), filled_.now_ms));
  }

  void read_redis(state::LogDriver& into) {
    into.run(session_, {"flushall"});
    for (const uint8_t db : {uint8_t{0}, uint8_t{1}, uint8_t{3}}) {
      redis_->ask({"select", std::to_string(db)});
      for (const resp::Value& key : parsed(redis_->ask({"keys", "*"})).elements) {
        const auto replies = redis_->ask_all({{"pexpiretime", key.text}, {"dump", key.text}});
        into.run(
            session_,
            {"restore", key.text, std::to_string(std::max<int64_t>(parsed(replies[0]).integer, 0)),
             parsed(replies[1]).text, "ABSTTL"},
            db);
      }
    }
  }

  std::unique_ptr<state::RedisServer> server_;
  std::unique_ptr<state::RedisConnection> redis_;
  state::LogDriver filled_;
  SessionId session_;
  bool redis_has_type_ = false;
  Pipeline refill_;
};

TEST_P(FollowerBytes, AreAtMostTenTimesThoseOfRedis) {
  for (const Family& family : packed_families) sweep(family, 100);
  for (const Family& family : families()) {
    if (family.name == "many hashes") continue;
    sweep(family, 100);
    if (!family.has_many_keys) sweep(family, 2'000);
  }
  if (only != nullptr) return;
  EXPECT_GT(compared_, 800u);
  for (const Exception& one : exceptions)
    EXPECT_TRUE(met_.contains(&one)) << "this exception is not needed: " << one.beginning;
}

INSTANTIATE_TEST_SUITE_P(Servers, FollowerBytes,
                         ::testing::Values(Oracle::debian, Oracle::redis_8, Oracle::valkey),
                         [](const auto& server) {
                           return server.param == Oracle::debian    ? "Redis7"
                                  : server.param == Oracle::redis_8 ? "Redis8"
                                                                    : "Valkey";
                         });

}  // namespace
}  // namespace coterie::costs
