// Three nodes share one job through a model of the log, which applies each change a tick later.
#include "coterie/server/jobs/job_duty.h"

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::jobs {
namespace {

class Duties : public ::testing::Test {
 protected:
  struct Member {
    JobDuty duty;
    bool is_up = true;
    bool is_hidden = false;  // from the other nodes, but not from the log
  };

  Member& at(NodeId node) { return members.at(node.value - 1); }
  state::JobRecord record() const { return state::JobRecord::parse(data.settings.backup_job); }

  void pass(Duration time) {
    for (const Instant end = now + time; now < end;) {
      now = now + milliseconds(250);
      data.now_ms += 250;
      for (const Change& change : std::exchange(log, {})) {
        const std::string node = std::to_string(change.node.value);
        const std::string_view args[] = {"backup", change.how, node, change.problem};
        ReplyBuilder reply;
        state::change_job(data, args, reply);
        ++writes;
      }
      const state::JobRecord seen = record();
      const bool answers = seen.node && at(seen.node).is_up && !at(seen.node).is_hidden;
      for (Member& member : members) {
        if (!member.is_up) continue;
        const Sight sight{seen, &member == members.data(), answers, true};
        if (const auto change = member.duty.tick(sight, now)) log.push_back(*change);
      }
      EXPECT_LE(running(), 1);
    }
  }
  int64_t running() const {
    return std::ranges::count_if(members,
                                 [](const Member& m) { return m.is_up && m.duty.should_run(); });
  }
  void restart(NodeId node, bool is_configured) {
    std::destroy_at(&at(node));
    std::construct_at(&at(node), JobDuty(node, is_configured));
  }

  state::StateData data;
  Instant now{0};
  std::vector<Change> log;
  int writes = 0;
  std::vector<Member> members{{{NodeId(1), true}}, {{NodeId(2), true}}, {{NodeId(3), true}}};
};

TEST_F(Duties, AFollowerTakesTheJobAndThenNobodyWrites) {
  pass(seconds(2));
  EXPECT_EQ(record().node, NodeId(2));
  writes = 0;
  pass(seconds(60));
  EXPECT_EQ(writes, 0);
}

TEST_F(Duties, OnlyAHolderThatDoesNotAnswerLosesTheJob) {
  pass(seconds(2));
  at(NodeId(2)).is_hidden = true;
  pass(seconds(30));
  EXPECT_EQ(record().node, NodeId(2));
  at(NodeId(2)).is_up = false;
  pass(seconds(5));
  EXPECT_NE(record().node, NodeId(2));
  EXPECT_EQ(running(), 1);
}

TEST_F(Duties, AFailureMovesTheJobAndShowsUntilItWorks) {
  pass(seconds(2));
  at(NodeId(2)).duty.fail("no such bucket", now);
  pass(seconds(2));
  EXPECT_EQ(record().text(), "3 1 0 no such bucket");
  at(NodeId(3)).duty.report("");
  pass(seconds(1));
  EXPECT_EQ(record().text(), "3 1 0 ");
}

TEST_F(Duties, TheRecordGoesWithTheLastSetting) {
  pass(seconds(2));
  for (const NodeId node : {NodeId(2), NodeId(3), NodeId(1)}) {
    EXPECT_EQ(running(), 1);
    at(node).duty.leave();
    pass(milliseconds(250));
    restart(node, false);
    pass(seconds(3));
  }
  EXPECT_EQ(data.settings.backup_job, "");
}

TEST_F(Duties, ExactlyOneRunsItAfterAnyFaults) {
  Random random(1);
  for (int round = 0; round < 300; ++round) {
    const NodeId node(1 + random.below(3));
    if (random.chance(0.3)) restart(node, true);
    at(node).is_up = random.chance(0.6);
    at(node).is_hidden = random.chance(0.2);
    if (random.chance(0.2) && at(node).duty.should_run()) at(node).duty.fail("it has failed", now);
    const bool calms_down = round % 20 == 0 && at(node).is_up;
    pass(calms_down ? seconds(70) : milliseconds(random.between(250, 4'000)));
    EXPECT_TRUE(!calms_down || running() == 1) << "round " << round;
  }
}

}  // namespace
}  // namespace coterie::jobs
