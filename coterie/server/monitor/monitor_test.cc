// History, events and metrics, from readings that a test makes up.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/monitor/events.h"
#include "coterie/server/monitor/history.h"
#include "coterie/server/monitor/metrics.h"

namespace coterie::monitor {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

// Node 1 leads three voters.
class Monitored : public ::testing::Test {
 protected:
  Monitored() {
    status.node = status.leader = NodeId(1);
    status.role = "leader";
    status.ready = true;
    for (uint64_t id = 1; id <= 3; ++id) {
      status.members.emplace_back().node = NodeId(id);
      status.members.back().connected = true;
    }
    pass(1);
  }
  // Ten entries are committed in each second.
  void pass(int seconds_count, const server::LatencyHistogram& writes = {}) {
    for (int i = 0; i < seconds_count; ++i) {
      reading.now.monotonic = reading.now.monotonic + seconds(1);
      status.commit = status.applied = Index(status.commit.value + 10);
      history.add(reading, {}, writes);
      events.compare(reading);
    }
  }
  std::vector<std::string> newest_events(size_t count) {
    std::vector<std::string> texts(count);
    for (size_t i = 0; i < count; ++i) texts[i] = events.all().at(i).text;
    return texts;
  }
  std::string metrics() { return metrics_text({reading, history, {}, {}}); }

  Reading reading;
  node::NodeStatus& status = reading.status;
  History history;
  Events events;
};

TEST_F(Monitored, LagIsTheAgeOfTheOldestMissingEntry) {
  pass(20);
  node::MemberStatus& member = status.members[1];
  member.match = status.commit;
  pass(8);
  EXPECT_EQ(history.lag_of(member, reading)->entries, 80u);
  EXPECT_EQ(history.lag_of(member, reading)->time, seconds(7));
  EXPECT_THAT(metrics(), HasSubstr("coterie_member_lag_seconds{member=\"2\"} 7\n"));
  member.reported = std::exchange(member.match, Index());
  EXPECT_EQ(history.lag_of(member, reading)->entries, 80u) << "as a new leader sees it";
  member.match = status.commit;
  EXPECT_EQ(history.lag_of(member, reading)->time, Duration{});
}

TEST_F(Monitored, AFollowerGoesByWhatTheOthersReport) {
  status.role = "follower";
  status.leader = NodeId(2);
  node::MemberStatus& other = status.members[2];
  EXPECT_FALSE(history.lag_of(other, reading));
  other.reported = status.commit;
  pass(2);
  EXPECT_EQ(history.lag_of(other, reading)->entries, 0u) << "its next report may be on its way";
  pass(3);
  EXPECT_EQ(history.lag_of(other, reading)->entries, 50u);
  other.silent = true;
  EXPECT_FALSE(history.lag_of(other, reading));
  status.members[1].reported = Index(status.applied.value + 500);
  EXPECT_EQ(history.lag_of(status.members[0], reading)->entries, 500u);
  EXPECT_THAT(metrics(), Not(HasSubstr("member_lag")));
}

TEST_F(Monitored, TheLagOfAFollowerCoversAllGroupsThatTheNodeLeads) {
  status.role = "follower";
  reading.led = {{GroupId(2), Index(5), {{NodeId(2), Index(5)}}},
                 {GroupId(3), Index(50), {{NodeId(2), Index(50)}}}};
  pass(10);
  EXPECT_EQ(history.lag_as_follower(status.members[1], reading)->entries, 0u);
  EXPECT_FALSE(history.lag_as_follower(status.members[2], reading));
  reading.led[0].commit = Index(8);
  pass(4);
  reading.led[1].commit = Index(60);
  pass(2);
  EXPECT_EQ(history.lag_as_follower(status.members[1], reading)->entries, 13u);
  EXPECT_EQ(history.samples().back().lag, seconds(5));
  reading.led[0].followers[NodeId(2)] = Index(8);
  EXPECT_EQ(history.lag_as_follower(status.members[1], reading)->time, seconds(1));
}

TEST_F(Monitored, GroupsThatLoseOrChangeTheirLeaderShareAnEvent) {
  const auto lead = [&](const std::vector<uint64_t>& leaders) {
    node::ShardHealth shards;
    for (const uint64_t leader : leaders) {
      shards.groups.emplace_back().status.leader = NodeId(leader);
      shards.groups.back().record.id = GroupId(shards.groups.size());
    }
    reading.shards = std::make_shared<const node::ShardHealth>(std::move(shards));
    pass(2);
  };
  lead({1, 3, 3, 3, 3});
  lead({0, 0, 0, 2, 0, 0});
  EXPECT_EQ(events.all().size(), 3u) << "group 6 has yet to be founded";
  EXPECT_THAT(newest_events(2),
              ElementsAre("Node 2 has become the leader of group 4",
                          "The keys of groups 2, 3 and 5 are unavailable: there is no leader"));
}

TEST_F(Monitored, TheHistoryIsBoundedAndSurvivesAResetOfTheCounters) {
  server::LatencyHistogram writes;
  writes.add(milliseconds(2));
  reading.counters.error_replies = 1'000;
  pass(400, writes);
  EXPECT_EQ(history.samples().size(), History::samples_max);
  EXPECT_EQ(history.samples().back().writes.count(), 1u);
  EXPECT_EQ(history.samples().back().writes.percentile(99)->ms(), 2);
  EXPECT_FALSE(history.samples().back().reads.percentile(99));
  reading.counters.error_replies = 3;
  pass(1);
  EXPECT_EQ(history.samples().back().errors, 3u);
}

TEST_F(Monitored, ChangesBecomeEventsOnce) {
  status.members.pop_back();
  status.members[1].silent = true;
  status.disk_full = true;
  status.divergence = "node 2 differs";
  pass(3);
  EXPECT_EQ(events.all().size(), 5u);
  EXPECT_THAT(newest_events(4),
              ElementsAre("Replicas differ: node 2 differs", "Node 1 has a full disk",
                          "Node 2 cannot be reached", "Node 3 was removed"));
  for (const char* line : {"divergence 1\n", "disk_full 1\n", "voters 2\n", "voters_reachable 1\n"})
    EXPECT_THAT(metrics(), HasSubstr(std::string("\ncoterie_") + line));
}

TEST_F(Monitored, FailuresThatAreReplayedAtTheStartAreNotNew) {
  status.eventual.failed = 5;
  pass(1);
  EXPECT_THAT(metrics(), Not(HasSubstr("eventual_failed")));
  reading.caught_up = true;
  pass(1);
  EXPECT_EQ(events.all().size(), 1u);
  status.eventual.failed = 7;
  pass(1);
  EXPECT_THAT(events.all().front().text, HasSubstr("applied: 2"));
  EXPECT_THAT(metrics(), HasSubstr("\ncoterie_eventual_failed_total 7\n"));
}

TEST_F(Monitored, RoutineEventsDoNotPushOutAFailure) {
  status.disk_full = true;
  for (int i = 0; i < 300; ++i) {
    status.snapshot = status.commit;
    pass(1);
  }
  EXPECT_EQ(events.all().size(), Events::events_max);
  EXPECT_EQ(events.all().back().text, "Node 1 has a full disk");
  for (uint64_t term = 1; term <= 300; ++term) events.note_leader(Term(term), NodeId(2), {});
  EXPECT_EQ(events.all().size(), Events::events_max);
  EXPECT_EQ(events.elections(), 299u) << "the leader that it has found at its start is not counted";
  EXPECT_FALSE(events.is_new_leader(Term(300), NodeId(2)));
  EXPECT_FALSE(events.is_new_leader(Term(301), NodeId()));
}

}  // namespace
}  // namespace coterie::monitor
