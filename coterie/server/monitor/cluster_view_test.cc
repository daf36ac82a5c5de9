// Reports between nodes whose clocks differ, and the view of the cluster that is made from them.
#include "coterie/server/monitor/cluster_view.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/reply.h"
#include "coterie/base/text/escaping.h"

namespace coterie::monitor {
namespace {

using ::testing::ElementsAre;

server::LatencyHistogram requests_taking(Duration each, int count) {
  server::LatencyHistogram histogram;
  for (int i = 0; i < count; ++i) histogram.add(each);
  return histogram;
}

struct Reporter {
  Reporter(uint64_t id, Duration clock) : run(Instant{} + clock) {
    reading.now.monotonic = run;
    reading.status.node = NodeId(id);
    for (uint64_t member = 1; member <= 3; ++member) {
      reading.status.members.emplace_back().node = NodeId(member);
      reading.status.members.back().connected = true;
    }
    sample();
  }
  void sample() {
    history.add(reading, {}, writes);
    events.compare(reading);
  }
  NodeReport report(const ReportRequest& request) const {
    NodeReport made{reading.status.node, run, reading.now.monotonic, state_of(reading, history)};
    add_past(made, request, history, events);
    return made;
  }

  Instant run;
  Reading reading;
  History history;
  Events events;
  server::LatencyHistogram writes;  // in each second
};

// Node 1 has the view. The clock of node 2 is days ahead, and that of node 3 is behind.
class Gathering : public ::testing::Test {
 protected:
  void pass(int count) {
    for (int i = 0; i < count; ++i) {
      for (Reporter* node : {&one, &two, &three}) {
        node->reading.now.monotonic = node->reading.now.monotonic + seconds(1);
        node->sample();
      }
      view.take_own(one.report(view.request(false)));
    }
  }
  void ask(std::initializer_list<const Reporter*> nodes, std::vector<Payload> answers = {},
           Duration delay = {}) {
    const ReportRequest request = decode_request(encode_request(view.request(true))).value();
    for (const Reporter* node : nodes) answers.push_back(encode_report(node->report(request)));
    view.take_answers(answers, now() - delay, own);
  }
  Instant now() const { return one.reading.now.monotonic; }
  const ClusterSecond& second(int64_t ago) {
    return view.history().seconds_known().at(second_of(now()) - ago);
  }
  bool has_state(size_t id) { return view.report_of(own.members[id - 1], now()) != nullptr; }

  Reporter one{1, seconds(1'000)}, two{2, seconds(900'000)}, three{3, seconds(7)};
  node::NodeStatus& own = one.reading.status;
  ClusterView view;
};

TEST_F(Gathering, PercentilesAreThoseOfAllRequests) {
  two.writes = requests_taking(milliseconds(1), 995);
  three.writes = requests_taking(milliseconds(500), 5);
  pass(1);
  three.writes = requests_taking(milliseconds(500), 505);
  pass(1);
  ask({&two, &three});
  EXPECT_EQ(second(1).writes.per_second, 1'000);
  EXPECT_EQ(second(1).writes.p99->ms(), 1) << "the mean of the two percentiles is 250 ms";
  EXPECT_EQ(second(0).writes.per_second, 1'500);
  EXPECT_EQ(second(0).writes.median->ms(), 1);
  EXPECT_EQ(second(0).writes.p99, three.writes.percentile(99));
  EXPECT_FALSE(second(0).reads.p99);
}

TEST_F(Gathering, EachSampleCountsOnceHoweverLateItsAnswerIs) {
  two.writes = requests_taking(milliseconds(1), 10);
  for (int i = 0; i < 20; ++i) {
    pass(1);
    ask({&two, &two}, {encode_report(two.report({}))}, milliseconds(i % 2 * 900));
  }
  for (int ago = 0; ago < 20; ++ago) EXPECT_EQ(second(ago).writes.per_second, 10) << ago;
  EXPECT_TRUE(two.report(view.request(false)).samples.empty());
  EXPECT_TRUE(two.report(view.request(false)).events.empty());
}

TEST_F(Gathering, ALongPastArrivesInPiecesAndIsBounded) {
  two.writes = requests_taking(milliseconds(1), 10);
  pass(400);
  ask({&two});
  EXPECT_EQ(view.last_complete_second(own, now()), second_of(now()) - 240);
  int questions = 1;
  for (; view.lacks_samples(); ++questions) ask({&two});
  EXPECT_EQ(questions, 5);
  EXPECT_EQ(view.last_complete_second(own, now()), second_of(now()));
  EXPECT_EQ(second(290).writes.per_second, 10);
  EXPECT_LE(view.history().seconds_known().size(), History::samples_max + 1);
}

TEST_F(Gathering, ThePastOfANodeOutlivesItButItsStateDoesNot) {
  two.writes = requests_taking(milliseconds(1), 10);
  pass(2);
  ask({&two, &three});
  pass(1);
  ask({});
  EXPECT_TRUE(has_state(2) && has_state(3)) << "one answer may be late";
  own.members[1].connected = false;
  EXPECT_FALSE(has_state(2));
  pass(2);
  ask({});
  EXPECT_FALSE(has_state(3));
  EXPECT_EQ(view.last_complete_second(own, now()), second_of(now()));
  EXPECT_EQ(second(3).writes.per_second, 10);
  EXPECT_EQ(second(2).of_nodes.size(), 1u);

  two = Reporter(2, seconds(3));  // its machine has restarted
  two.writes = requests_taking(milliseconds(1), 20);
  pass(1);
  ask({&two, &three});
  EXPECT_EQ(second(0).writes.per_second, 20);
  EXPECT_EQ(second(2).of_nodes.size(), 2u) << "node 3 has filled its gap";
  own.members[2].silent = true;
  EXPECT_FALSE(has_state(3));
  EXPECT_TRUE(has_state(2));
  pass(9);
  EXPECT_FALSE(has_state(2)) << "this node has asked nobody";
}

TEST_F(Gathering, WhatSeveralNodesNoticeIsOneEvent) {
  pass(10);
  two.reading.status.members[2].silent = true;
  pass(1);
  own.members[2].silent = true;
  pass(1);
  two.reading.status.disk_full = true;
  pass(3);
  ask({&two});
  const auto& events = view.history().events();
  ASSERT_EQ(events.size(), 4u);
  EXPECT_EQ(events[0].text, "Node 2 has a full disk");
  EXPECT_EQ(events[1].text, "Node 3 cannot be reached");
  EXPECT_THAT(events[1].seen_by, ElementsAre(NodeId(1), NodeId(2)));
  EXPECT_EQ(now() - events[1].at, seconds(4));
}

TEST_F(Gathering, RefusalsAndStrangersGiveNoState) {
  const Reporter stranger(9, seconds(5));
  const Payload refusal = reply_error("ERR unknown");
  pass(1);
  ask({&stranger}, {refusal});
  EXPECT_EQ(view.request(false).cursors.size(), 1u);
  ask({&two}, {refusal});
  EXPECT_TRUE(has_state(2));
  EXPECT_FALSE(has_state(3));
}

TEST_F(Gathering, AnUnsoundReportIsRefused) {
  two.writes = requests_taking(milliseconds(1), 10);
  pass(1);
  const Payload whole = encode_report(two.report({}));
  ASSERT_TRUE(decode_report(whole));
  for (size_t size = 0; size < whole.size(); ++size)
    EXPECT_FALSE(decode_report(whole.slice(0, size)));
  void (*const damages[])(NodeReport&) = {
      [](NodeReport& report) { report.now = Instant::never(); },
      [](NodeReport& report) { report.samples[0].at = report.now + seconds(1); },
      [](NodeReport& report) { report.samples[0].period = {}; },
      [](NodeReport& report) { report.samples[0].lag = {INT64_MAX}; },
      [](NodeReport& report) { report.samples[0].writes.counts.clear(); },
      [](NodeReport& report) { report.samples[0].writes.buckets[0] = 60'000; },
      [](NodeReport& report) {
        report.samples[0].reads = {{5, 5}, {1, 1}};
      },
      [](NodeReport& report) { report.events[0].severity = static_cast<Severity>(3); },
      [](NodeReport& report) { report.events[0].at = {INT64_MIN}; },
      [](NodeReport& report) { report.tasks.resize(tasks_max + 1); }};
  for (const auto& damage : damages) {
    NodeReport report = two.report({});
    damage(report);
    EXPECT_FALSE(decode_report(encode_report(report))) << &damage - damages;
  }
}

// The example of docs/formats/readings.md.
TEST(ReportFormat, AQuestionKeepsItsBytes) {
  const std::vector<std::string> words = encode_request({{{NodeId(2), {3}, {4}, 5}}, true});
  EXPECT_EQ(words[0], "readings");
  EXPECT_EQ(in_hex(words[1]),
            "29000000"
            "01000000"
            "20000000"
            "0200000000000000030000000000000004000000000000000500000000000000"
            "01");
}

TEST(Tasks, ThePartsOfSeveralNodesAddUp) {
  using enum Task::Kind;
  const std::vector<Task> tasks =
      whole_tasks({{.kind = index, .name = "books", .left = 30},
                   {.kind = backup, .node = NodeId(1), .number = 7, .left = 0, .total = 50},
                   {.kind = static_cast<Task::Kind>(99)},
                   {.kind = backup, .node = NodeId(2), .number = 7, .left = 9, .total = 9},
                   {.kind = index, .name = "books", .left = 10},
                   {.kind = backup, .node = NodeId(1), .number = 7, .left = 20, .total = 50}},
                  100);
  std::vector<std::pair<uint64_t, uint64_t>> progress;
  progress.reserve(tasks.size());
  for (const Task& task : tasks) progress.emplace_back(task.left, task.total);
  using ::testing::Pair;
  EXPECT_THAT(progress, ElementsAre(Pair(20, 100), Pair(9, 9), Pair(40, 100)));
}

TEST(Tasks, AMoveRemembersItsSizeUntilItEnds) {
  MoveTasks moves;
  const auto total_with = [&](uint64_t left) {
    node::ShardHealth shards;
    if (left > 0) shards.moves.push_back({GroupId(2), GroupId(3), left});
    const std::vector<Task> tasks = moves.follow(&shards);
    return tasks.empty() ? 0 : tasks[0].total;
  };
  EXPECT_EQ(total_with(100), 100u);
  EXPECT_EQ(total_with(40), 100u);
  EXPECT_EQ(total_with(0), 0u);
  EXPECT_EQ(total_with(10), 10u);
}

}  // namespace
}  // namespace coterie::monitor
