// Statistics, the slow log, spikes and MONITOR, as clients see them, under a clock that advances by
// a fixed step at each reading.
#include "coterie/server/connection/services/recorder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/connection/testing/test_answers.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/long_read.h"

namespace coterie::server {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using Command = std::vector<std::string>;

struct SteppingProcess final : HostProcess {
  Instant monotonic() const override { return time = time + step; }
  int64_t wall_microseconds() const override { return 7'000'042; }
  Duration step = microseconds(3);
  mutable Instant time;
};

class Recorded : public ::testing::Test {
 protected:
  Settings settings() {
    Settings with_clock;
    with_clock.process = &process;
    return with_clock;
  }
  resp::Value run(const Command& words) { return value_of(node.call(client, words)); }
  void run_all(const std::vector<Command>& commands) {
    for (const Command& words : commands) run(words);
  }
  void set(const std::string& name, const std::string& value) {
    ASSERT_EQ(run({"CONFIG", "SET", name, value}).text, "OK");
  }
  std::string info() { return run({"INFO", "all"}).text; }
  Command newest_slow() {
    const resp::Value log = run({"SLOWLOG", "GET", "1"});
    Command words;
    for (const resp::Value& word : log.elements.at(0).elements.at(3).elements)
      words.push_back(word.text);
    return words;
  }
  static std::string line(const std::string& words, const std::string& from = "0 127.0.0.1:50000") {
    return "+7.000042 [" + from + "] " + words + "\r\n";
  }

  SteppingProcess process;
  StateNode node{settings()};
  TestClient client{node.hub}, monitor{node.hub, "127.0.0.1:50001"};
};

TEST(LatencyHistogram, PercentilesAreAtMostASixteenthTooHigh) {
  Random random(1);
  LatencyHistogram histogram;
  std::vector<int64_t> all;
  for (unsigned i = 0; i < 1'000; ++i) {
    all.push_back(static_cast<int64_t>(random.next() >> (24 + i % 40)));
    histogram.add(nanoseconds(all.back()));
  }
  std::sort(all.begin(), all.end());
  for (size_t percent = 1; percent <= 100; ++percent) {
    const int64_t exact = all[percent * 10 - 1],
                  found = histogram.percentile(static_cast<double>(percent)).ns;
    EXPECT_TRUE(found >= exact && found <= exact + exact / 16) << found << " for " << exact;
  }
  EXPECT_EQ(histogram.count_below(nanoseconds(4'096)),
            static_cast<uint64_t>(std::lower_bound(all.begin(), all.end(), 4'096) - all.begin()));
  histogram.add(nanoseconds(INT64_MAX));
  EXPECT_EQ(histogram.percentile(100).ms() / 60'000, 18);
}

TEST(CommandStatistics, InventedErrorCodesAreBounded) {
  CommandStatistics statistics;
  for (const char* odd : {"", "nocode", "a:b text", "a\r\nb text"}) statistics.count_error(odd);
  statistics.count_error(std::string(33, 'X') + " text");
  EXPECT_EQ(statistics.errors().at("ERR"), 5u);
  for (int i = 0; i < 200; ++i) statistics.count_error("E" + std::to_string(i) + " text");
  EXPECT_EQ(statistics.errors().size(), CommandStatistics::error_codes_max);
  EXPECT_EQ(statistics.errors().at("ERR"), 5u + 200 - 127);
  for (int i = 0; i < 3; ++i) statistics.count_error("OOM text");
  statistics.count_error("E200 text");
  EXPECT_EQ(statistics.errors().at("OOM"), 3u) << "invented codes do not keep real ones out";
}

TEST(LatencySpikes, KeepTheHighestOfEachSecondAndDropTheOldest) {
  LatencySpikes spikes;
  for (int64_t i = 0; i < 400; ++i) spikes.add({i * 500}, milliseconds(1'000 - i));
  EXPECT_EQ(spikes.samples.size(), LatencySpikes::samples_max);
  EXPECT_EQ(spikes.samples.back().ms, 602);
  EXPECT_EQ(spikes.highest_ms, 1'000);
}

TEST_F(Recorded, CallsFailuresAndRefusalsAreCountedApart) {
  run_all({{"SET", "k", "v"},
           {"SET", "k"},
           {"LLEN", "k"},
           {"LRANGE", "l", "0", "1"},
           {"CLIENT", "ID"},
           {"nosuch"}});
  const std::string text = info();
  for (const char* wanted :
       {"cmdstat_set:calls=1,usec=3,usec_per_call=3.00,rejected_calls=1,failed_calls=0",
        "cmdstat_llen:calls=1,usec=3,usec_per_call=3.00,rejected_calls=0,failed_calls=1",
        "cmdstat_lrange:calls=1,", "cmdstat_client|id:calls=1,", "errorstat_ERR:count=2",
        "errorstat_WRONGTYPE:count=1", "total_error_replies:3",
        "latency_percentiles_usec_set:p50=3.071,p99=3.071,p99.9=3.071"})
    EXPECT_THAT(text, HasSubstr(wanted));
  EXPECT_THAT(run({"INFO"}).text, Not(HasSubstr("cmdstat_")));
  run({"CONFIG", "RESETSTAT"});
  EXPECT_THAT(info(), Not(::testing::ContainsRegex("cmdstat_set|errorstat_")));
}

TEST_F(Recorded, AResponseTimeIncludesTheWaitForTheNodeAndForEarlierReplies) {
  using Series = std::pair<std::string_view, RequestKind>;
  const auto& histograms = node.hub.measurements().response_times.histograms();
  const auto whole_seconds = [&](Series series) {
    return static_cast<int>(histograms.at(series).sum_ns / 1e9);
  };
  client.ask({"SET", "k", "v"});
  client.ask({"GET", "k"});
  client.ask({"PING"});
  process.time = process.time + seconds(2);
  node.settled(client);
  run_all({{"MULTI"}, {"INCR", "n"}, {"EXEC"}, {"nosuch"}, {"ECHO", "x"}});
  EXPECT_EQ(whole_seconds({"set", RequestKind::write}), 2);
  EXPECT_EQ(whole_seconds({"get", RequestKind::read}), 2);
  EXPECT_EQ(whole_seconds({"ping", RequestKind::other}), 2);
  EXPECT_TRUE(histograms.contains({"exec", RequestKind::write}));
  EXPECT_TRUE(histograms.contains({"echo", RequestKind::other}));
  EXPECT_EQ(histograms.size(), 6u) << "with MULTI, and without what was queued or refused";
}

TEST_F(Recorded, CommandsWithinOthersAndTheirErrorsCountOnce) {
  run_all({{"MULTI"},
           {"SET", "k", "v"},
           {"LLEN", "k"},
           {"AUTH", "x"},
           {"LLEN", "k"},
           {"EXEC"},
           {"ONCE", "me", "1", "FENCE", "r", "1", "LPOP", "k"}});
  const std::string text = info();
  for (const char* wanted :
       {"cmdstat_exec:calls=1,", "cmdstat_llen:calls=2,", "cmdstat_once:calls=1,",
        "cmdstat_lpop:calls=1,", "errorstat_ERR:count=1", "errorstat_WRONGTYPE:count=3"})
    EXPECT_THAT(text, HasSubstr(wanted));
}

TEST_F(Recorded, CommandsOfScriptsAreCountedAndMonitored) {
  monitor.call({"MONITOR"});
  run({"eval", "redis.call('select', 2) redis.call('set', 'k', 'v') redis.call('llen', 'k')", "0"});
  EXPECT_THAT(monitor.take(),
              EndsWith(line(R"("set" "k" "v")", "2 lua") + line(R"("llen" "k")", "2 lua")));
  run({"eval_ro", "redis.pcall('del', 'k')", "0"});
  const std::string text = info();
  for (const char* wanted :
       {"cmdstat_set:calls=1,", "errorstat_WRONGTYPE:count=1", "errorstat_ERR:count=1",
        "cmdstat_del:calls=0,usec=0,usec_per_call=0.00,rejected_calls=1"})
    EXPECT_THAT(text, HasSubstr(wanted));
}

TEST_F(Recorded, WaitingForTheLogIsNotExecution) {
  run({"SET", "k", "v"});
  client.ask({"INCR", "n"});
  process.time = process.time + seconds(5);
  node.settled(client);
  EXPECT_THAT(info(), HasSubstr("cmdstat_incr:calls=1,usec=3,"));
}

TEST_F(Recorded, TheSlicesOfALongReadAddUp) {
  run({"RPUSH", "l", "a", "b", "c"});
  const std::string_view args[] = {"l", "0", "-1"};
  node.hub.recorder().set_origin({{}, 99, true});
  state::LongRead read(node.gateway.state, *state::find_command("lrange"), 0, args);
  int pieces = 2;
  for (; !read.advance(1); ++pieces) process.time = process.time + seconds(1);
  EXPECT_GE(pieces, 4);
  EXPECT_THAT(info(), HasSubstr("cmdstat_lrange:calls=1,usec=" + std::to_string(3 * pieces) + ","));
}

TEST_F(Recorded, WritesOfOtherNodesAreMonitoredButNotCounted) {
  node.gateway.as_another_node = true;
  run({"SET", "k", "v"});
  // The connection that stands in for the other node reads it for its input and for its reply.
  EXPECT_EQ(process.time, Instant{} + process.step * 2) << "the clock was read for the execution";
  monitor.call({"MONITOR"});
  run({"SET", "k", "v"});
  EXPECT_EQ(monitor.take(), line(R"("set" "k" "v")", "0 node:1"));
  EXPECT_THAT(info(), Not(HasSubstr("cmdstat_set")));
}

TEST_F(Recorded, TheSlowLogNamesCommandAndClient) {
  run_all({{"CLIENT", "SETNAME", "me"}, {"SET", "quick", "v"}});
  process.step = milliseconds(10);
  run_all({{"SET", "k", "v"}, {"get", "k"}});
  process.step = {};
  const std::string who = "$15\r\n127.0.0.1:50000\r\n$2\r\nme\r\n";
  EXPECT_EQ(client.call({"SLOWLOG", "GET"}),
            "*2\r\n*6\r\n:1\r\n:0\r\n:10000\r\n" + request({"get", "k"}) + who +
                "*6\r\n:0\r\n:0\r\n:10000\r\n" + request({"SET", "k", "v"}) + who);
  run({"SLOWLOG", "RESET"});
  EXPECT_EQ(run({"SLOWLOG", "LEN"}).integer, 0);
}

TEST_F(Recorded, TheSlowLogIsBoundedAndKeepsNoPassword) {
  set("slowlog-log-slower-than", "0");
  Command large(100, std::string(130, 'x'));
  large[0] = "SADD";
  run(large);
  const Command kept = newest_slow();
  ASSERT_EQ(kept.size(), SlowCommand::words_max);
  EXPECT_EQ(kept[1], std::string(128, 'x') + "... (2 more bytes)");
  EXPECT_EQ(kept.back(), "... (69 more arguments)");
  set("slowlog-max-len", "6");
  run_all({{"AUTH", "secret"},
           {"HELLO", "2", "SETNAME", "auth", "Auth", "u", "secret"},
           {"CONFIG", "SET", "hz", "1", "RequirePass", "secret"},
           {"ACL", "SETUSER", "u", ">secret"},
           {"MIGRATE", "h", "1", "k", "0", "1", "AUTH2", "u", "secret"}});
  EXPECT_THAT(client.call({"SLOWLOG", "GET", "-1"}),
              ::testing::AllOf(::testing::StartsWith("*6\r\n"), Not(HasSubstr("secret"))));
  EXPECT_THAT(run({"CONFIG", "SET", "slowlog-max-len", "100001"}).text, HasSubstr("100000"));
}

TEST_F(Recorded, SpikesAndHistograms) {
  set("latency-monitor-threshold", "5");
  run({"SET", "k", "v"});
  process.step = milliseconds(6);
  run({"SET", "k", "v"});
  process.step = {};
  EXPECT_EQ(client.call({"LATENCY", "LATEST"}), "*1\r\n*4\r\n$7\r\ncommand\r\n:0\r\n:6\r\n:6\r\n");
  EXPECT_EQ(client.call({"LATENCY", "HISTORY", "command"}), "*1\r\n*2\r\n:0\r\n:6\r\n");
  EXPECT_THAT(run({"LATENCY", "GRAPH", "command"}).text, HasSubstr("6 ms ####"));
  EXPECT_THAT(run({"LATENCY", "DOCTOR"}).text, HasSubstr("command - high 6 ms"));
  EXPECT_EQ(run({"LATENCY", "RESET", "command", "other"}).integer, 1);
  EXPECT_THAT(client.call({"LATENCY", "HISTOGRAM", "SET", "nosuch"}),
              EndsWith("histogram_usec\r\n*4\r\n:4\r\n:1\r\n:8388\r\n:2\r\n"));
  EXPECT_EQ(run({"LATENCY", "HISTOGRAM", "config"}).elements.at(0).text, "config|set");
}

TEST_F(Recorded, MonitorShowsEachCommandOnOneLine) {
  EXPECT_EQ(monitor.call({"MONITOR"}), "+OK\r\n");
  run_all({{"MULTI"},
           {"SET", "a\r\n\"\\", "\xff"},
           {"EXEC"},
           {"auth", "secret"},
           {"CLIENT", "LIST"},
           {"get", "k"}});
  EXPECT_EQ(monitor.take(), line(R"("MULTI")") + line(R"("SET" "a\r\n\"\\" "\xff")") +
                                line(R"("EXEC")") + line("\"auth\" \"(redacted)\"") +
                                line(R"("get" "k")"));
  run({"RPUSH", "l", std::string(2 * Recorder::monitored_bytes_max, 'x'), "y"});
  EXPECT_TRUE(monitor.take().ends_with(" more bytes)\" \"... (1 more arguments)\"\r\n"));
  EXPECT_THAT(monitor.call({"GET", "k"}), HasSubstr("can't interact"));
  EXPECT_EQ(monitor.call({"RESET"}), "+RESET\r\n");
  run({"PING"});
  EXPECT_EQ(monitor.take(), "");
}

TEST_F(Recorded, AMonitorThatDoesNotReadIsClosed) {
  monitor.call({"MONITOR"});
  monitor.unsent = node.hub.limits().output_bytes_subscribed_max;
  run({"PING"});
  EXPECT_TRUE(monitor.closed());
  monitor.leave();
  EXPECT_EQ(run({"SET", "k", "v"}).text, "OK");
}

}  // namespace
}  // namespace coterie::server
