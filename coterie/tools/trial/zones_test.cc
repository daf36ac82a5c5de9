// Zones, drains and reads with bounds, on three whole nodes in a simulated world.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/tools/trial/scenario.h"
#include "coterie/tools/trial/served_test_util.h"
#include "coterie/tools/trial/trial.h"

namespace coterie::trial {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// Node 1 is in zone a, node 2 in b and node 3 in c. Node 1 leads at first.
class ThreeZones : public ServedTest {
 protected:
  ThreeZones()
      : ServedTest(seconds(12),
                   [](node::NodeOptions& own) { own.zone = "abc"[own.node.value - 1]; }) {}

  std::string text_of(const resp::Value& reply) const override {
    return reply.text.empty() ? resp::describe(reply) : reply.text;
  }
  void SetUp() override {
    simulation.run_for(seconds(2));
    call(connect(1), "CLUSTER FAILOVER");
    ASSERT_TRUE(comes_to_lead(1));
    simulation.run_for(milliseconds(500));
  }
  bool leads(uint64_t id) { return control(id).leader() == NodeId(id); }
  bool comes_to_lead(uint64_t id, Duration within = seconds(2)) {
    return simulation.run_until([&] { return leads(id); }, within);
  }
  bool is_closed(const Client& caller, Duration within) {
    return simulation.run_until([&] { return caller.closed; }, within);
  }
};

TEST_F(ThreeZones, ANodeThatIsCutOffServesOnlyWithinTheBound) {
  Client &reader = connect(3), &plain = connect(3);
  call(connect(1), "SET key old");
  simulation.run_for(milliseconds(400));
  simulation.partition({NodeId(3)});
  call(connect(1), "SET key new");
  EXPECT_EQ(call(reader, "COTERIE READONLY MAXSTALE 2000 TIMEOUT 500\nGET key"), "old");
  EXPECT_LT(took, milliseconds(5));
  simulation.run_for(seconds(2));
  const Instant asked = simulation.now();
  EXPECT_THAT(
      call(reader, "GET key"),
      StartsWith(
          "STALE not executed: after 500 ms, node 3 cannot prove that it is at most 2000 ms"));
  for (const char* read : {"GET a\nGET b\nGET c", "OBJECT IDLETIME key"})
    EXPECT_THAT(call(reader, read), StartsWith("STALE")) << read;
  EXPECT_LT(simulation.now() - asked, milliseconds(2'450)) << "a pipeline shares one timeout";
  EXPECT_EQ(call(plain, "READONLY\nGET key"), "old");
  EXPECT_EQ(call(plain, "COTERIE READONLY MAXSTALE 1\nREADONLY\nGET key"), "old");
  EXPECT_EQ(call(plain, "COTERIE READONLY MAXSTALE 1\nRESET\nCOTERIE READONLY\nGET key"), "old");
  send(reader, "COTERIE READONLY TIMEOUT 10000\nGET key");
  simulation.run_for(seconds(1));
  simulation.heal();
  EXPECT_EQ(next(reader), "OK");
  EXPECT_EQ(next(reader), "new");
}

TEST_F(ThreeZones, ABoundOfZeroIsMetWhileRequestsKeepComing) {
  Client& reader = connect(2);
  call(reader, "SET key value\nCOTERIE READONLY MAXSTALE 0");
  for (int i = 0; i < 100; ++i) {
    send(reader, "GET key");
    simulation.run_for(microseconds(50));
  }
  EXPECT_GT(reader.replies.size(), 0u);
  for (int i = 0; i < 100; ++i) ASSERT_EQ(next(reader), "value");
}

TEST_F(ThreeZones, AReadWaitsForTheWriteOfItsToken) {
  Client &writer = connect(1), &reader = connect(3);
  simulation.partition({NodeId(3)});
  const std::string token = call(writer, "SET key 1\nCOTERIE READTOKEN");
  EXPECT_THAT(call(writer, "MULTI\nSET other 1\nCOTERIE READTOKEN\nEXEC"),
              ::testing::AllOf(HasSubstr(token.substr(0, 33)), Not(HasSubstr(token))));
  EXPECT_THAT(call(reader, "COTERIE READONLY AFTER " + token + "\nGET key"),
              HasSubstr("has not applied the writes of the read token"));
  EXPECT_EQ(call(reader, "COTERIE READTOKEN"), token) << "what it was given is passed on";
  simulation.heal();
  EXPECT_EQ(call(reader, "COTERIE READONLY TIMEOUT 9000\nGET key"), "1");
  simulation.partition({NodeId(3)});
  EXPECT_EQ(call(reader, "COTERIE READONLY AFTER " + token + "\nGET key"), "1");
}

TEST_F(ThreeZones, AfterABadTokenReadsAreLinearizable) {
  Client& reader = connect(3);
  const std::string token = call(connect(1), "SET key 1\nCOTERIE READTOKEN");
  const std::string forged = token.substr(0, 33) + "ffffffffffffffff";
  EXPECT_THAT(call(reader, "COTERIE READONLY AFTER " + forged + "\nGET key"),
              StartsWith("BADTOKEN not executed"));
  EXPECT_LT(took, milliseconds(100));
  EXPECT_EQ(call(reader, "COTERIE READONLY AFTER " + token + "\nGET key"), "1");
  simulation.partition({NodeId(3)});
  const std::pair<std::string, std::string> refusals[] = {
      {"AFTER " + std::string(32, '0') + token.substr(32), "from another cluster"},
      {"AFTER " + token.substr(0, 48), "no read token"},
      {"AFTER " + token.substr(0, 48) + "g", "no read token"},
      {"MAXSTALE -1", "0 to 86400000"},
      {"TIMEOUT 60001", "0 to 60000"},
      {"MAXSTALE", "syntax error"}};
  for (const auto& [option, error] : refusals)
    EXPECT_THAT(call(reader, "READONLY\nCOTERIE READONLY " + option), HasSubstr(error));
  EXPECT_THAT(call(reader, "GET key"), StartsWith("CLUSTERDOWN"));
}

TEST_F(ThreeZones, ADrainClosesIdleClientsFirstAndBusyOnesAfterTheGraceTime) {
  Client &idle = connect(1), &in_multi = connect(1), &blocked = connect(1), &kept = connect(1),
         &admin = connect(1), &moving = connect(1), &elsewhere = connect(2);
  call(idle, "GET key");
  call(in_multi, "MULTI\nGET key");
  send(blocked, "BLPOP queue 0");
  call(kept, "CLIENT NO-EVICT ON\nGET key");
  call(moving, "HELLO 3\nCLIENT MAINT_NOTIFICATIONS ON moving-endpoint-type none\nGET key");
  call(elsewhere, "GET key");
  EXPECT_EQ(call(admin, "COTERIE DRAIN a GRACE 6"), "OK");
  EXPECT_FALSE(is_closed(idle, seconds(2)));
  EXPECT_FALSE(leads(1));
  EXPECT_THAT(moving.replies, ::testing::Contains(HasSubstr("MOVING")));
  EXPECT_THAT(call(admin, "COTERIE DRAINS"), HasSubstr(R"("old_clients":4)"));
  EXPECT_THAT(call(elsewhere, "CLUSTER SLOTS"), Not(HasSubstr("n1")));
  EXPECT_THAT(call(elsewhere, "SENTINEL CKQUORUM mymaster"), StartsWith("OK 3"));
  EXPECT_TRUE(is_closed(idle, seconds(2)));
  EXPECT_THAT(next(blocked), StartsWith("UNBLOCKED this node is draining"));
  EXPECT_FALSE(is_closed(in_multi, seconds(2)));
  EXPECT_TRUE(is_closed(in_multi, seconds(2)));
  simulation.run_for(milliseconds(500));
  EXPECT_THAT(call(elsewhere, "COTERIE DRAINS"), HasSubstr(R"("old_clients":0)"));
  EXPECT_TRUE(blocked.closed);
  EXPECT_FALSE(kept.closed || admin.closed || elsewhere.closed);
  EXPECT_EQ(call(connect(1), "SET key late"), "OK") << "nobody is refused";
}

TEST_F(ThreeZones, ADrainOutlastsARestartAndTheNodeStillVotes) {
  EXPECT_EQ(call(connect(2), "COTERIE DRAIN 3"), "OK");
  restart(3);
  const auto takes_clients = [&] {
    return control(3).not_ready_reason().empty() && control(3).drain_reason().empty();
  };
  EXPECT_FALSE(simulation.run_until(takes_clients, seconds(3)));
  EXPECT_THAT(call(connect(1), "COTERIE TRANSFER 3"), StartsWith("ERR"));
  simulation.crash(NodeId(1));
  EXPECT_TRUE(comes_to_lead(2));
  simulation.run_for(seconds(3));  // until node 1 counts as silent
  Client& admin = connect(2);
  EXPECT_THAT(call(admin, "COTERIE DRAINS"), HasSubstr(R"("voters_left":1,"majority_left":false)"));
  EXPECT_EQ(call(admin, "COTERIE UNDRAIN 3"), "1");
  EXPECT_EQ(call(admin, "COTERIE UNDRAIN 3"), "0");
  EXPECT_TRUE(simulation.run_until(takes_clients, seconds(1)));
}

TEST_F(ThreeZones, DrainedNodesServeWhileNobodyElseCan) {
  Client& caller = connect(1);
  call(caller, "COTERIE DRAIN 2 GRACE 0");
  simulation.crash(NodeId(3));
  simulation.run_for(milliseconds(200));
  EXPECT_EQ(call(caller, "SET key 1\nCOTERIE DRAIN 1 GRACE 0"), "OK");
  EXPECT_FALSE(is_closed(caller, seconds(5)));
  EXPECT_TRUE(leads(1));
  simulation.start(NodeId(3));
  EXPECT_TRUE(comes_to_lead(3, seconds(5)));
  EXPECT_TRUE(is_closed(caller, seconds(1)));
}

TEST_F(ThreeZones, DrainsThatMakeNoSenseAreRefused) {
  Client& admin = connect(2);
  EXPECT_EQ(call(admin, "COTERIE DRAIN 4"), "ERR node 4 is not a member");
  EXPECT_THAT(call(admin, "COTERIE DRAIN d"), HasSubstr("the zones are a, b, c"));
  EXPECT_THAT(call(admin, "COTERIE DRAIN 01"), HasSubstr("a node is a number"));
  EXPECT_THAT(call(admin, "COTERIE DRAIN a,b"), HasSubstr("the name of a zone"));
  EXPECT_THAT(call(admin, "COTERIE DRAIN a GRACE 3601"), HasSubstr("0 to 3600"));
  EXPECT_THAT(call(admin, "COTERIE DRAIN a\nCOTERIE DRAIN 2\nCOTERIE DRAIN c"),
              HasSubstr("would leave no voter"));
  call(admin, "ACL SETUSER app on nopass ~* +@read +@connection\nAUTH app any");
  EXPECT_THAT(call(admin, "COTERIE UNDRAIN a"), StartsWith("NOPERM"));
  EXPECT_EQ(call(admin, "COTERIE READONLY AFTER " + call(admin, "COTERIE READTOKEN")), "OK");
}

TEST_F(ThreeZones, APreferredNodeThatKeepsFailingIsTriedLessAndLessOften) {
  call(connect(1), "CONFIG SET prefer-zone c");
  std::vector<Duration> waits;
  for (int failure = 0; failure < 4; ++failure) {
    const Instant since = simulation.now();
    ASSERT_TRUE(comes_to_lead(3, seconds(60)));
    waits.push_back(simulation.now() - since);
    call(connect(3), "COTERIE TRANSFER 1");
    ASSERT_TRUE(comes_to_lead(1));
  }
  EXPECT_GE(waits.front(), seconds(5));
  EXPECT_GE(waits.back(), seconds(19));
}

TEST(ZonesInTrials, AreCheckedAndRepeatable) {
  Scenario scenario;
  scenario.plan = draw_plan({.clients = 4, .duration = seconds(3), .zones = true});
  const TrialReport report = run_trial(scenario.plan);
  EXPECT_TRUE(report.passed()) << report.reason;
  EXPECT_FALSE(report.vacuous);
  EXPECT_EQ(run_trial(read_scenario(write_scenario(scenario))->plan).digest, report.digest);
}

}  // namespace
}  // namespace coterie::trial
