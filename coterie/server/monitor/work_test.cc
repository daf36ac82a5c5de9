// The scan of the recipes, on keys that the test writes, and how the scans of the nodes are joined.
// tests/recipes/test_stuck_work.py has the keys that the real functions write.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/monitor/cluster_work.h"
#include "coterie/server/monitor/packed_record.h"
#include "coterie/server/monitor/work_scan.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::monitor {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Times are relative to `now`.
constexpr const char* census_test_functions = R"(
local now, call, pack = tonumber(ARGV[1]), redis.call, cmsgpack.pack
local function job(queue, number, priority, put_at)
  local key = 'coterie:queue:{' .. queue .. '}'
  call('HSET', key .. ':jobs', number, pack('waiting', '', 1, now + put_at, priority, false, false, false, false, 0))
  call('ZADD', key .. ':waiting', -priority, string.format('%019d', number) .. number)
end
local function lock(name, held, leases)
  local key = 'coterie:lock:{' .. name .. '}'
  call('HSET', key, 'state', pack(#leases, held, held))
  for i, ends in ipairs(leases) do
    call('HSET', key, 'request:' .. i, pack(1000, false, i <= held and 2 ^ 40 + i or 0, 0, now - 9000 + i, 'value'))
    call('ZADD', key .. ':order', i, i)
    call('ZADD', key .. ':leases', now + ends, i)
  end
end
local function instance(name, address, state, since, expires)
  call('HSET', 'coterie:service:{' .. name .. '}', address, pack{meta = {'a', 'b'}, state = state, since = now + since, expires = now + expires})
end
)";

class Census : public ::testing::Test {
 protected:
  Census() {
    log.now_ms = now.wall.ms = 1'800'000'000'000;
    session = log.open(1);
    for (const char* recipe : {"queue", "schedule", "lock", "registry", "breaker"}) {
      log.run(session, {"function", "load",
                        fmt::format("#!lua name=coterie_{0}_v1\nredis.register_function('{0}', "
                                    "function() end)",
                                    recipe)});
    }
  }
  void write(const std::string& script) {
    const std::string reply = log.run(
        session, {"eval", census_test_functions + script, "0", std::to_string(now.wall.ms)});
    ASSERT_FALSE(reply.starts_with('-')) << reply;
  }
  void pass(Duration time) { now = {now.monotonic + time, WallTime{now.wall.ms + time.ms()}}; }
  WorkScan::Replicas replicas() { return {{1, {node::snapshot_of(log.state), is_current}}}; }
  GroupWork report() { return census.report(replicas(), now.monotonic).at(0); }
  GroupWork walk() {
    for (steps = 1; census.step(replicas(), now), census.is_walking();) ++steps;
    return report();
  }

  state::LogDriver log;
  SessionId session;
  Now now;
  bool is_current = true;
  WorkScan census;
  int steps = 0;
};

TEST_F(Census, TakesBoundedStepsAndNamesOnlyTheFirst) {
  for (int i = 0; i < 5; ++i)
    write(fmt::format("for i = 1, 1000 do lock('{}-' .. i, 1, {{5}}) end", i));
  write("lock('wanted', 1, {5, 5}) lock(string.rep('n', 201), 1, {5, 5, 5})");
  const GroupWork work = walk();
  EXPECT_GT(steps, 15'000 / 4'000 * 3) << "reading a lock costs more than passing over its keys";
  EXPECT_EQ(work.sums.locks, 5'002u);
  EXPECT_EQ(work.sums.waiters, 3u);
  ASSERT_EQ(work.items.size(), work_named_max);
  EXPECT_EQ(work.items[0].name, "wanted");
}

TEST_F(Census, LeavesOutRequestsWhoseLeasesHaveEnded) {
  write("lock('dead', 1, {0, -5}) lock('alive', 2, {-1, 700, -1, 800, 900, 1, 1, 1, 1, 1})");
  const GroupWork work = walk();
  ASSERT_EQ(work.items.size(), 1u);
  const WorkItem& lock = work.items[0];
  EXPECT_EQ(lock.figures.holders, 1u);
  EXPECT_EQ(lock.figures.waiters, 7u);
  EXPECT_EQ(lock.figures.longest_wait_ms, 8'996u);
  ASSERT_EQ(lock.parties.size(), 6u);
  EXPECT_EQ(lock.parties[0].token, (uint64_t{1} << 40) + 2);
  EXPECT_EQ(lock.parties[0].lease_left_ms, 700u);
  EXPECT_EQ(lock.parties[1].name, "4");
}

TEST_F(Census, AQueueIsUnattendedIfAJobIsOldAndNoWorkerShows) {
  write("job('q', 1, 0, -60000) job('q', 2, 0, -10) job('q', 3, 9, -20)");
  EXPECT_EQ(walk().sums.oldest_job_ms, 60'000u);
  EXPECT_EQ(report().sums.stuck(), 0u);
  pass(milliseconds(1));
  EXPECT_EQ(walk().sums.unattended_queues, 1u);
  write("call('ZADD', 'coterie:queue:{q}:running', now + 1000, 'x')");
  EXPECT_EQ(walk().sums.unattended_queues, 0u);
  write("call('DEL', 'coterie:queue:{q}:waiting')");
  pass(seconds(62));
  EXPECT_EQ(walk().sums.unattended_queues, 1u) << "its worker has died with the job";
  write("call('ZADD', 'coterie:queue:{q}:done', now - 59000, 'y')");
  EXPECT_EQ(walk().sums.unattended_queues, 0u);
}

TEST_F(Census, AQueueWhoseOldestJobGoesHasAWorker) {
  write("job('q', 1, 0, -900000) job('q', 2, 0, -800000)");
  EXPECT_EQ(walk().sums.unattended_queues, 1u);
  write("call('ZPOPMIN', 'coterie:queue:{q}:waiting')");
  for (const uint64_t expected : {0u, 0u, 1u}) {
    pass(seconds(25));
    EXPECT_EQ(walk().sums.unattended_queues, expected);
  }
}

TEST_F(Census, AScheduleIsOverdueAfterItsGraceTime) {
  write(R"(call('ZADD', 'coterie:queue:{q}:schedules', 0, 'a}')
    call('HSET', 'coterie:queue:{q}:schedule:a}', 'expression', '@daily', 'next', now / 1000, 'grace', 5000)
    call('HSET', 'coterie:queue:{q}:schedule:ended', 'expression', '@daily', 'next', 0, 'grace', 5000))");
  pass(seconds(5));
  EXPECT_EQ(walk().sums.overdue_schedules, 0u);
  pass(milliseconds(1));
  EXPECT_EQ(walk().sums.overdue_schedules, 1u);
  EXPECT_EQ(report().sums.schedules, 2u);
  EXPECT_EQ(report().items.at(1).schedule, "a}");
}

TEST_F(Census, AServiceIsDownUnlessAnInstanceIsUpOrHasJustBegunToStart) {
  write("instance('s', 'a:1', 'up', -5, 1000) instance('s', 'b:1', 'starting', -58000, 9000)");
  for (const uint64_t expected : {0u, 0u, 1u}) {
    EXPECT_EQ(walk().sums.down_services, expected);
    pass(seconds(1));
  }
  EXPECT_EQ(report().items.at(0).parties.at(0).state, "expired");
}

TEST_F(Census, ReportsNeitherAReplicaThatIsBehindNorAnOldWalk) {
  write("job('q', 1, 0, -900000)");
  is_current = false;
  census.step(replicas(), now);
  EXPECT_THAT(census.report(replicas(), now.monotonic), IsEmpty());
  is_current = true;
  EXPECT_FALSE(report().is_counted);
  EXPECT_FALSE(census.metrics(replicas(), now.wall).groups.at(1).is_current);
  EXPECT_TRUE(walk().is_counted);
  pass(WorkScan::outdated_after + seconds(1));
  EXPECT_FALSE(report().is_counted);
  EXPECT_EQ(census.metrics(replicas(), now.wall).groups.at(1).sums.unattended_queues, 1u);
}

// Loading the value would end the process, because there is no disk.
TEST_F(Census, GivesUpOnAValueThatNeverArrives) {
  write("lock('here', 1, {5})");
  const auto values = std::make_shared<state::StoredValues>();
  const state::ValueSummary hash{.count = 1,
                                 .nominal = 300,
                                 .heap = 300,
                                 .type = static_cast<uint8_t>(state::ValueType::hash)};
  log.state.store_values_in(values).put(0, state::KeyPlace("coterie:service:{cold}"),
                                        state::Value(values->adopt(hash, 1)), Revision(1),
                                        state::no_deadline);
  const GroupWork work = walk();
  EXPECT_NEAR(steps, WorkScan::cold_steps_max, 2);
  EXPECT_EQ(work.sums.unread, 1u);
  EXPECT_EQ(work.sums.locks, 1u);
}

TEST(PackedRecords, WhatIsCutOffOrAnnouncesTooMuchIsNotOk) {
  const std::string_view bytes =
      "\x81\xa1k\x92\xc3\xd0\x80\xcb\x7f\xf8\x01\x01\x01\x01\x01\x01\xcd\x01\x02";
  for (size_t size = 0; size <= bytes.size(); ++size) {
    PackedRecord record(bytes.substr(0, size));
    record.skip();
    EXPECT_EQ(record.number(), 0) << "it is not a number";
    EXPECT_EQ(record.number(), size == bytes.size() ? 258 : 0);
    EXPECT_EQ(record.ok(), size == bytes.size());
  }
  PackedRecord endless("\xdd\xff\xff\xff\xff\xdf\xff\xff\xff\xff");
  endless.skip();
  EXPECT_FALSE(endless.ok());
}

class JoinedWork : public ::testing::Test {
 protected:
  static GroupWork with_locks(uint64_t group, bool is_leader, const std::vector<std::string>& names,
                              int64_t age_ms = 0) {
    GroupWork work{group, is_leader, true, age_ms, {.locks = names.size()}};
    state::SlotSet slots;
    for (const std::string& name : names) {
      work.items.push_back({.kind = WorkKind::lock, .name = name, .figures = {.locks = 1}});
      slots.set(state::key_slot(work.items.back().key()));
    }
    work.slots = state::ranges_of(slots);
    return work;
  }
  // Asks nodes that have these reports, and two whose answers are no reports.
  WorkView ask(const std::vector<std::vector<GroupWork>>& nodes, bool with_names = true) {
    now = now + seconds(1);
    words = cluster.question(groups, with_names, now).value();
    EXPECT_FALSE(cluster.question(groups, with_names, now + seconds(9))) << "it is still open";
    std::vector<Payload> answers{reply_error("ERR unknown"), Payload::copy_of("$1\r\nx\r\n")};
    for (const auto& reports : nodes) answers.push_back(ClusterWork::answer(words, reports));
    cluster.take_answers(answers);
    return cluster.view(groups, own, now);
  }

  const std::vector<uint64_t> groups{2, 3};
  std::vector<GroupWork> own;
  std::vector<std::string> words;
  ClusterWork cluster;
  Instant now;
};

TEST_F(JoinedWork, TakesEachGroupOnceAndPrefersItsLeader) {
  own = {with_locks(2, false, {"old"})};
  const std::vector<std::vector<GroupWork>> nodes{
      {with_locks(2, false, {"old"}), with_locks(3, false, {"c"})},
      {with_locks(2, true, {"a", "b"}), with_locks(3, false, {"c"}), with_locks(9, true, {"z"})}};
  EXPECT_EQ(ask(nodes).totals.locks, 3u);
  EXPECT_EQ(ask(nodes).named[static_cast<size_t>(WorkKind::lock)].size(), 3u);
  EXPECT_THAT(words, ElementsAre("census", "names", "3"));
  own.clear();
  EXPECT_THAT(ask(nodes, false).named[static_cast<size_t>(WorkKind::lock)], IsEmpty());
}

TEST_F(JoinedWork, NamesTheGroupsThatAreMissing) {
  EXPECT_THAT(cluster.view(groups, own, now).counting, ElementsAre(2, 3));
  const WorkView view = ask({{GroupWork{.group = 2, .is_leader = true}}});
  EXPECT_THAT(view.counting, ElementsAre(2));
  EXPECT_THAT(view.unreachable, ElementsAre(3));
  EXPECT_EQ(ask({{with_locks(3, true, {"c"})}}).totals.locks, 1u);
  EXPECT_THAT(cluster.view(groups, own, now + seconds(7)).counting, ElementsAre(2, 3));
}

TEST_F(JoinedWork, CountsWhatHasMovedOnlyWhereItWasSeenLast) {
  const WorkView view = ask(
      {{with_locks(2, true, {"moved", "a", "b"}, 900)}, {with_locks(3, true, {"moved", "c"}, 5)}});
  EXPECT_EQ(view.totals.locks, 4u);
  EXPECT_EQ(view.named[static_cast<size_t>(WorkKind::lock)].size(), 4u);
  EXPECT_THAT(view.counting, ElementsAre(2));
}

}  // namespace
}  // namespace coterie::monitor
