// Differential test of streams: the same commands on a State and on a real redis-server, and the
// same replies and streams. Coterie follows Redis 8.8; where the server is a 7.0, the few things
// that have changed since are evened out here.
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/long_read.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/redis_server.h"
#include "coterie/server/state/testing/redis_stream_maker.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::state {
namespace {

using Words = std::vector<std::string>;

bool near(const ReplyValue& a, const ReplyValue& b) {
  constexpr int64_t slow_machine_ms = 600'000;
  const int64_t x = std::stoll(a.text), y = std::stoll(b.text);
  return (x < 0) == (y < 0) && std::abs(x - y) < slow_machine_ms;
}

// Behind its name, or the last but one of the row of a pending entry.
bool is_time(const std::vector<ReplyValue>& row, size_t i) {
  if (i == 0 || row[i].type != ':') return false;
  const std::string& name = row[i - 1].text;
  return name == "idle" || name == "inactive" || name.ends_with("-time") ||
         (i + 2 == row.size() && row.back().type == ':');
}

bool alike(const ReplyValue& a, const ReplyValue& b) {
  if (a.type != b.type || a.text != b.text || a.elements.size() != b.elements.size()) return false;
  for (size_t i = 0; i < a.elements.size(); ++i) {
    const bool times = is_time(a.elements, i) && is_time(b.elements, i);
    if (!(times ? near : alike)(a.elements[i], b.elements[i])) return false;
  }
  return true;
}

void drop_field(ReplyValue& value, std::string_view name) {
  auto& all = value.elements;
  const auto field = std::ranges::find(all, name, &ReplyValue::text);
  if (field != all.end()) all.erase(field, field + 2);
  for (ReplyValue& element : all) drop_field(element, name);
}

// Redis can report a negative lag for a group that has read on after too high an ENTRIESREAD.
void excuse_negative_lags(const ReplyValue& ours, ReplyValue& theirs) {
  auto& all = theirs.elements;
  for (size_t i = 0; i < std::min(ours.elements.size(), all.size()); ++i) {
    const bool is_lag = i > 0 && all[i - 1].text == "lag";
    EXPECT_FALSE(is_lag && ours.elements[i].text.starts_with('-'));
    if (is_lag && all[i].text.starts_with('-')) all[i] = ours.elements[i];
    excuse_negative_lags(ours.elements[i], all[i]);
  }
}

class RedisStreams : public testing::TestWithParam<int> {
 protected:
  virtual Oracle oracle() const { return Oracle::debian; }

  void SetUp() override {
    if (!RedisServer::installed(oracle())) GTEST_SKIP() << RedisServer::why_skipped(oracle());
    server_ = RedisServer::start(oracle());
    ASSERT_NE(server_, nullptr);
    redis_ = server_->connect();
    ASSERT_NE(redis_, nullptr);
    is_7_0_ =
        redis_->ask({"HELLO", std::to_string(GetParam())}).find("\n7.0.") != std::string::npos;
    driver_.now_ms =
        std::stoll(ReplyValue::parse(redis_->ask({"TIME"})).elements.at(0).text) * 1000;
    driver_.acknowledge_all = true;
    session_ = driver_.open(1);
  }

  void configure(const std::string& name, uint64_t value) {
    EXPECT_EQ(redis_->ask({"CONFIG", "SET", name, std::to_string(value)}), "+OK\r\n");
    EXPECT_EQ(driver_.run(session_, {"#8", name, std::to_string(value)}), "+OK\r\n");
  }

  // Through the log; what reads is also read from the state, in the smallest slices.
  ReplyValue ask_ours(const Words& words) {
    const std::string reply = driver_.run(session_, words);
    const std::vector<std::string_view> all(words.begin(), words.end());
    const CommandDefinition& command = *command_table().find(all);
    if ((command.flags & flag_readonly) != 0) {
      LongRead read(driver_.state, command, 0, std::span(all).subspan(command.name_words), 0);
      std::optional<Reply> sliced;
      while (!sliced) sliced = read.advance(1);
      EXPECT_EQ(sliced->view(), reply);
    }
    return ReplyValue::parse(reply).as_protocol(GetParam());
  }

  // Redis 7.0 makes a consumer only when it gets an entry.
  void make_consumers(const Words& words) {
    if (words[0].ends_with("CLAIM"))
      redis_->ask({"XGROUP", "CREATECONSUMER", words[1], words[2], words[3]});
    if (words[0] != "XREADGROUP") return;
    const auto keys = std::ranges::find(words, "STREAMS") + 1;
    for (const std::string& key : std::span(keys, keys + (words.end() - keys) / 2))
      redis_->ask({"XGROUP", "CREATECONSUMER", key, words[2], words[3]});
  }

  // Redis keeps a block that MINID has emptied if its last entry was deleted before.
  void drop_empty_block(const std::string& key) {
    const auto first = ReplyValue::parse(redis_->ask({"XRANGE", key, "-", "+", "COUNT", "1"}));
    const std::string id = first.elements.empty() ? "1000000" : first.elements[0].elements[0].text;
    EXPECT_EQ(redis_->ask({"XTRIM", key, "MINID", "~", id}), ":0\r\n");
  }

  void compare(const Words& words) {
    if (HasFailure()) return;
    ReplyValue ours = ask_ours(words);
    if (is_7_0_ && ours.text.ends_with("than current max_deleted_entry_id")) return;
    ReplyValue theirs = ReplyValue::parse(redis_->ask(words));
    if (ours.type != '-' && std::ranges::count(words, "MINID") > 0 && words[1].starts_with('x'))
      drop_empty_block(words[1]);
    if (is_7_0_) {
      if (ours.text.starts_with("ERR Unbalanced") && theirs.text.starts_with("ERR Unbalanced"))
        return;
      if (ours.type != '-') make_consumers(words);
      // It lacks the first two, and miscounts the others when unread entries are trimmed.
      for (const char* field : {"inactive", "active-time", "entries-read", "lag"}) {
        drop_field(ours, field);
        drop_field(theirs, field);
      }
    }
    // We show all but the first only for streams that use them.
    for (const char* field : {"radix-tree-nodes", "idmp-duration", "idmp-maxsize", "pids-tracked",
                              "iids-tracked", "iids-added", "iids-duplicates", "nacked-count"}) {
      drop_field(ours, field);
      drop_field(theirs, field);
    }
    excuse_negative_lags(ours, theirs);
    EXPECT_TRUE(alike(ours, theirs))
        << testing::PrintToString(words) << "\nours:   " << ours.shown()
        << "\ntheirs: " << theirs.shown();
    errors_ += ours.type == '-' ? 1 : 0;
  }

  std::unique_ptr<RedisServer> server_;
  std::unique_ptr<RedisConnection> redis_;
  bool is_7_0_ = false;
  LogDriver driver_;
  SessionId session_;
  int errors_ = 0;
};

TEST_P(RedisStreams, RandomCommands) {
  constexpr int runs = 20, commands_per_run = 400;
  Random random(static_cast<uint64_t>(GetParam()));
  for (int run = 0; run < runs; ++run) {
    configure("stream-node-max-entries", random.below(12));
    configure("stream-node-max-bytes", random.below(5) * 100);
    compare({"FLUSHALL"});
    compare({"SET", "text", "no stream"});
    RedisStreamMaker maker(random);
    for (int i = 0; i < commands_per_run; ++i) compare(maker.next());
    for (const char* key : {"x1", "x2"}) compare({"XINFO", "STREAM", key, "FULL", "COUNT", "0"});
  }
  EXPECT_LT(errors_, runs * commands_per_run / 2);
}

TEST_P(RedisStreams, IdsAtTheEdgeOf64Bits) {
  const Words parts = {"0",
                       "1",
                       "9223372036854775807",
                       "9223372036854775808",
                       "18446744073709551614",
                       "18446744073709551615",
                       "18446744073709551616"};
  Words ids;
  for (const std::string& ms : parts) {
    ids.push_back(ms);
    for (const std::string& sequence : parts) ids.push_back(ms + "-" + sequence);
  }
  configure("stream-node-max-entries", 7);
  compare({"XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"});
  for (const std::string& id : ids) {
    compare({"XADD", "s", id, "f", "v"});
    if (id.find('-') > 1 && id.size() > 1) compare({"XADD", "s", "*", "f", "beyond the clock"});
    compare({"XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">"});
  }
  for (const std::string& id : ids) {
    compare({"XRANGE", "s", "(" + id, "+", "COUNT", "2"});
    compare({"XREVRANGE", "s", "(" + id, "-", "COUNT", "2"});
    compare({"XREAD", "COUNT", "2", "STREAMS", "s", id});
    compare({"XREADGROUP", "GROUP", "g", "c", "COUNT", "2", "STREAMS", "s", id});
    compare({"XPENDING", "s", "g", id, id, "3"});
    compare({"XAUTOCLAIM", "s", "g", "c", "0", id, "COUNT", "1"});
  }
  for (const std::string& id : ids) compare({"XTRIM", "s", "MINID", id});
  compare({"XINFO", "STREAM", "s", "FULL"});
}

class Redis8Streams : public RedisStreams {
  Oracle oracle() const override { return Oracle::redis_8; }
};

TEST_P(Redis8Streams, RandomCommands) {
  constexpr int runs = 20, commands_per_run = 400;
  Random random(static_cast<uint64_t>(GetParam()));
  for (int run = 0; run < runs; ++run) {
    configure("stream-node-max-entries", random.below(12));
    compare({"FLUSHALL"});
    compare({"SET", "text", "no stream"});
    RedisStreamMaker maker(random);
    for (int i = 0; i < commands_per_run; ++i) {
      const Words words = maker.next_of_redis_8("5000000");
      // Redis claims entries of the same time in the order of their delivery, and we by their ids.
      const auto has = [&](const char* word) { return std::ranges::count(words, word) > 0; };
      if (words[0] != "XCLAIM" || (!has("IDLE") && !has("TIME"))) compare(words);
    }
    for (const char* key : {"x1", "x2"}) compare({"XINFO", "STREAM", key, "FULL", "COUNT", "0"});
  }
  EXPECT_LT(errors_, runs * commands_per_run / 2);
}

INSTANTIATE_TEST_SUITE_P(Protocols, RedisStreams, testing::Values(2, 3));
INSTANTIATE_TEST_SUITE_P(Protocols, Redis8Streams, testing::Values(2, 3));

}  // namespace
}  // namespace coterie::state
