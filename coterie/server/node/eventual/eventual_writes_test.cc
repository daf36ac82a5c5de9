// EVENTUAL on whole nodes, with what no drawn plan has: damaged files, old copies of a directory,
// and many restarts. tools/trial/eventual_clients.h covers the usual faults.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/restore_test_util.h"
#include "coterie/server/log/backlog_format.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/eventual/eventual_marks.h"

namespace coterie::node::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class EventualOnNodes : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(cluster.becomes_whole());
    ASSERT_TRUE(cluster.set(3, "text", ""));
  }

  // EVENTUAL APPEND through node 3; its reply.
  std::string append(std::string_view text, state::Caller caller = {},
                     std::string_view user = "default") {
    const std::string_view args[] = {"text", text};
    const auto answer = cluster.send(3, [&](Node& node) {
      return node.control().write_eventually(*state::find_command("append"), 0, args, caller, user);
    });
    return cluster.run_until([&] { return answer.has_come(); }, milliseconds(500)) ? answer()
                                                                                   : "none";
  }
  void store_all(std::string_view letters) {
    for (size_t i = 0; i < letters.size(); ++i)
      ASSERT_THAT(append(letters.substr(i, 1)), StartsWith("$"));
  }
  void cut_off() { cluster.simulation.partition({NodeId(3)}); }
  void restart() {
    cluster.restart(3, {.survival = sim::Survival::none});
    outlast_its_doubt();
  }
  // After a start it first asks whether it is still a member.
  void outlast_its_doubt() { cluster.simulation.run_for(milliseconds(2'500)); }
  std::string backlog_file() {
    for (const std::string& name : cluster.disk(3).names()) {
      if (store::BacklogName::parse(name)) return name;
    }
    return {};
  }
  // When the links are healed and the backlog is gone.
  std::string final_text() {
    cluster.simulation.heal();
    EXPECT_TRUE(cluster.run_until([&] {
      if (!cluster.simulation.running(NodeId(3))) cluster.simulation.start(NodeId(3));
      return cluster.whole() && backlog_file().empty();
    }));
    const std::string reply = cluster.ask({"get", "text"});
    const size_t start = reply.find('\n') + 1;
    return reply.substr(start, reply.size() - start - 2);
  }

  NodeCluster cluster{3};
};

TEST_F(EventualOnNodes, ManyRestartsWhileCutOffKeepTheOrderAndLeaveFewMarks) {
  cut_off();
  const std::string_view letters = "abcdefghijklmnopqrst";
  for (size_t i = 0; i < letters.size(); ++i) {
    store_all(letters.substr(i, 1));
    restart();
  }
  EXPECT_EQ(cluster.control(3).status().eventual.commands, letters.size());
  EXPECT_EQ(final_text(), letters);
  EXPECT_EQ(cluster.replica(1)->state().data().eventual->marks.size(),
            state::EventualMarks::marks_of_a_node_max);
}

TEST_F(EventualOnNodes, ThePeersHearOfABacklog) {
  cluster.simulation.block(NodeId(1), NodeId(3));
  cluster.simulation.block(NodeId(2), NodeId(3));
  store_all("ab");
  EXPECT_TRUE(cluster.run_until(
      [&] { return cluster.control(1).status().members.at(2).eventual_commands == 2; }));
}

// The copy holds writes that have been applied since, and knows nothing of later ones.
TEST_F(EventualOnNodes, AnOldCopyOfTheDirectoryRepeatsNothingAndLosesNoNewWrite) {
  cut_off();
  store_all("ab");
  const Directory copy = back_up(cluster, 3);
  outlast_its_doubt();
  store_all("cd");
  EXPECT_EQ(final_text(), "abcd");
  cluster.simulation.run_for(seconds(3));
  cut_off();
  restore(cluster, 3, copy);
  outlast_its_doubt();
  store_all("ef");
  EXPECT_EQ(final_text(), "abcdef");
  EXPECT_GT(cluster.lines_with("this replica is given up"), 0);
}

// As after a restore: the cluster has no mark, and the first writes have left the backlog.
TEST_F(EventualOnNodes, TheFilesCanBeGivenToANodeOfANewCluster) {
  cut_off();
  store_all("ab");
  const Directory files{{backlog_file(), cluster.disk(3).content(backlog_file())}};
  for (uint64_t id = 1; id <= 3; ++id) cluster.simulation.wipe(NodeId(id));
  put_files(cluster.disk(3), files);
  cluster.start_all();
  EXPECT_THAT(append("x"), StartsWith("-LOADING not stored"));
  EXPECT_EQ(final_text(), "ab");
}

TEST_F(EventualOnNodes, DamageStopsTheStartUntilTheLossOfItsBatchIsAccepted) {
  cut_off();
  store_all("abc");
  cluster.simulation.crash(NodeId(3));
  cluster.disk(3).flip_bit(backlog_file(), cluster.disk(3).content(backlog_file()).size() / 2, 0);
  cluster.simulation.start(NodeId(3));
  outlast_its_doubt();
  EXPECT_THAT(cluster.simulation.stop_reason(NodeId(3)).value_or(""),
              HasSubstr("--eventual-accept-loss"));
  cluster.options.accepts_damaged_backlog = true;
  EXPECT_EQ(final_text(), "ac");
  EXPECT_GT(cluster.lines_with("are damaged: the writes of EVENTUAL"), 0);
}

TEST_F(EventualOnNodes, ADamagedHeaderStopsTheStart) {
  cut_off();
  store_all("a");
  cluster.disk(3).flip_bit(backlog_file(), 20, 0);
  restart();
  EXPECT_THAT(cluster.await_stop(3), HasSubstr(backlog_file() + ": its header is damaged"));
}

TEST_F(EventualOnNodes, AFullDiskRefusesOnlyWhatItCannotHold) {
  cut_off();
  store_all("a");
  cluster.fill_disk(3);
  EXPECT_THAT(append("x"), StartsWith("-DISKFULL not stored"));
  cluster.disk(3).set_capacity(1u << 30);
  cluster.simulation.run_for(seconds(1));
  store_all("b");
  restart();
  EXPECT_EQ(final_text(), "ab");
}

TEST_F(EventualOnNodes, AnIdThatBelongsToAnotherUserNowIsRefused) {
  ASSERT_THAT(append("x", {}, "somebody"), StartsWith("$"));
  EXPECT_EQ(final_text(), "");
  EXPECT_EQ(cluster.control(3).status().eventual.failed, 1u);
}

TEST(EventualMarks, StayBoundedWhileNodesComeAndGo) {
  state::EventualMarks table;
  for (uint64_t node = 2; node < 3'000; ++node) {
    table.use(NodeId(node), 5).applied = 1;
    ++table.use(NodeId(1), 9).applied;
    table.add_failure({});
  }
  EXPECT_EQ(table.marks.size(), state::EventualMarks::marks_max);
  EXPECT_EQ(table.failures.size(), state::EventualMarks::failures_max);
  EXPECT_EQ(table.use(NodeId(1), 9).applied, 2'998u);
}

}  // namespace
}  // namespace coterie::node::testing
