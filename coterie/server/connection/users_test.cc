// Logins and permissions on one node, also while that node is behind.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/testing/test_client.h"

namespace coterie::server {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// One of three nodes. The test says how far it is known to have caught up.
struct FollowerGateway : StateGateway {
  node::Freshness freshness() const override { return fresh; }
  NodeId leader() const override { return NodeId(has_leader ? 2 : 0); }
  node::NodeStatus status() const override {
    node::NodeStatus status = StateGateway::status();
    status.node = NodeId(1);
    status.leader = leader();
    for (uint64_t id = 1; id <= 3; ++id) status.members.emplace_back().node = NodeId(id);
    return status;
  }

  node::Freshness fresh;
  bool has_leader = true;
};

struct StartingGateway : FollowerGateway {
  StartingGateway() { fresh = {.next_round = 1}; }
};

template <class SomeGateway>
class UsersBehind : public ::testing::Test {
 protected:
  using Request = std::vector<std::string>;

  std::string send(TestClient& client, const Request& words) {
    client.ask(words);
    settle();
    return client.take();
  }
  void settle() {
    for (int i = 0; i < 2; ++i) {
      node.turn();
      node.gateway.run_until_idle(node.hub);
    }
  }
  void set_user(Request rules) {
    rules.insert(rules.begin(), {"ACL", "SETUSER"});
    ASSERT_EQ(send(admin, rules), "+OK\r\n");
  }
  void log_in(TestClient& client, Request rules) {
    rules.insert(rules.begin(), {"ann", "on", ">secret"});
    set_user(rules);
    ASSERT_EQ(send(client, {"AUTH", "ann", "secret"}), "+OK\r\n");
  }
  // As if it had come through another node.
  void change_elsewhere(const std::vector<std::string_view>& args) {
    node.gateway.write({}, *state::command_by_number(state::number::change_users), 0, args,
                       {0, state::Caller::confirmed});
  }
  // The node has been restarted with its data, and hears of a leader.
  void catch_up_slowly(const std::string& password) {
    Settings settings = node.hub.settings();
    settings.guards_start = true;
    settings.password = password;
    node.hub.change_settings(settings);
  }
  void lose_majority() {
    node.gateway.fresh = {.next_round = 2, .applied_round = 1};
    node.gateway.has_leader = false;
    node.hub.turn({});
    node.hub.turn({.monotonic = Instant() + seconds(10), .wall = {}});
  }

  TestNode<SomeGateway> node;
  TestClient admin{node.hub}, ann{node.hub};
};
using UsersOfNode = UsersBehind<FollowerGateway>;
using UsersOfStartingNode = UsersBehind<StartingGateway>;

TEST_F(UsersOfNode, DenialsAreLoggedWhereverTheyAreDecided) {
  log_in(ann, {"+@all", "-echo", "~a:*"});
  EXPECT_THAT(send(ann, {"GET", "read"}), StartsWith("-NOPERM"));
  EXPECT_THAT(send(ann, {"SET", "written", "v"}), StartsWith("-NOPERM"));
  EXPECT_THAT(send(ann, {"ECHO", "x"}), StartsWith("-NOPERM"));
  EXPECT_THAT(send(ann, {"PUBLISH", "news", "x"}), StartsWith("-NOPERM"));
  EXPECT_THAT(send(ann, {"EVAL_RO", "return redis.call('get', 'in-lua')", "0"}),
              HasSubstr("can't"));
  EXPECT_EQ(send(ann, {"EVAL",
                       "return {redis.acl_check_cmd('ping') and 1 or 0, "
                       "redis.acl_check_cmd('echo', 'x') and 1 or 0}",
                       "0"}),
            "*2\r\n:1\r\n:0\r\n");
  EXPECT_THAT(send(ann, {"AUTH", "ann", "wrong"}), StartsWith("-WRONGPASS"));
  const std::string log = send(admin, {"ACL", "LOG"});
  EXPECT_THAT(log, StartsWith("*6\r\n"));
  for (const char* part : {"read", "written", "echo", "news", "in-lua", "AUTH", "user=ann"})
    EXPECT_THAT(log, HasSubstr(part));
  EXPECT_THAT(send(admin, {"INFO", "stats"}),
              HasSubstr("auth:1\r\nacl_access_denied_cmd:1\r\nacl_access_denied_key:3\r\n"
                        "acl_access_denied_channel:1"));
  send(admin, {"CONFIG", "SET", "acllog-max-len", "2"});
  send(ann, {"GET", "another"});
  EXPECT_THAT(send(admin, {"ACL", "LOG"}), StartsWith("*2\r\n"));
}

TEST_F(UsersOfNode, ExecChecksAgain) {
  log_in(ann, {"+@all", "~*"});
  ann.send(request({"MULTI"}) + request({"SET", "k", "v"}) + request({"ECHO", "x"}) +
           request({"INCR", "n"}));
  ann.take();
  set_user({"ann", "-set", "-echo"});
  EXPECT_THAT(
      send(ann, {"EXEC"}),
      ::testing::MatchesRegex("\\*3\r\n-NOPERM ACLs rules[^\r]*\r\n-NOPERM[^\r]*\r\n:1\r\n"));
}

TEST_F(UsersOfNode, ChangesInATransactionAreAppliedWithIt) {
  for (const Request& words : {Request{"MULTI"},
                               {"ACL", "SETUSER", "ben", ">secret"},
                               {"ACL", "SETUSER", "cem", "what"},
                               {"ACL", "USERS"}})
    send(admin, words);
  EXPECT_THAT(
      send(admin, {"EXEC"}),
      ::testing::MatchesRegex("\\*3\r\n\\+OK\r\n-ERR[^\r]*what[^\r]*\r\n\\*2.*ben.*default.*"));
}

TEST_F(UsersOfNode, ListenersHearOnlyOfTheirKeys) {
  TestClient tracker(node.hub), monitor(node.hub), target(node.hub);
  send(admin, {"CONFIG", "SET", "notify-keyspace-events", "KEA"});
  for (TestClient* client : {&ann, &tracker, &monitor, &target})
    log_in(*client, {"+@all", "~a:*", "&*"});
  send(ann, {"PSUBSCRIBE", "*"});
  for (TestClient* client : {&tracker, &target}) send(*client, {"HELLO", "3"});
  send(tracker, {"CLIENT", "TRACKING", "ON", "BCAST"});
  send(admin, {"CLIENT", "TRACKING", "ON", "BCAST", "REDIRECT",
               std::to_string(target.connection().info().id)});
  send(monitor, {"MONITOR"});
  send(admin, {"SET", "a:own", "v"});
  send(admin, {"ONCE", "c", "1", "SET", "foreign", "v"});
  for (TestClient* client : {&ann, &tracker, &monitor, &target}) {
    const std::string heard = client->take();
    EXPECT_THAT(heard, HasSubstr("a:own"));
    EXPECT_THAT(heard, Not(HasSubstr("foreign")));
  }
  set_user({"ann", "resetchannels"});
  EXPECT_TRUE(ann.closed());
  EXPECT_FALSE(monitor.closed());
  set_user({"ann", "-monitor"});
  EXPECT_TRUE(monitor.closed());
}

TEST_F(UsersOfNode, AUserThatDeletesItselfGetsItsReply) {
  log_in(ann, {"+@all"});
  EXPECT_EQ(send(ann, {"ACL", "DELUSER", "ann"}), ":1\r\n");
  EXPECT_TRUE(ann.closed());
  EXPECT_FALSE(admin.closed());
}

TEST_F(UsersOfNode, AuthWaitsForWhatOtherNodesHaveAcknowledged) {
  node.gateway.fresh = {.next_round = 2, .applied_round = 1};
  change_elsewhere({"set", "ann", "on", "nopass"});
  EXPECT_EQ(ann.call({"AUTH", "ann", "x"}), "");
  EXPECT_EQ(admin.call({"AUTH", "nobody", "x"}), "");
  node.turn();
  EXPECT_EQ(node.gateway.reads_waiting(), 1u);
  settle();
  EXPECT_EQ(ann.take(), "+OK\r\n");
  EXPECT_THAT(admin.take(), StartsWith("-WRONGPASS"));
}

TEST_F(UsersOfNode, ALoginWithoutAMajorityIsVoidIfItMissedALock) {
  log_in(ann, {"+@all", "~*"});
  lose_majority();
  TestClient late(node.hub);
  EXPECT_EQ(late.call({"AUTH", "ann", "secret"}), "+OK\r\n");
  change_elsewhere({"set", "ann", "off"});
  EXPECT_THAT(send(late, {"SET", "k", "v"}), StartsWith("-NOAUTH"));
  EXPECT_EQ(send(late, {"ACL", "WHOAMI"}), "$7\r\ndefault\r\n");
  EXPECT_EQ(send(ann, {"SET", "k", "v"}), "+OK\r\n");
}

TEST_F(UsersOfNode, ProtectedModeKeepsOutOnlyTheDefaultUser) {
  EXPECT_THAT(TestClient(node.hub, "192.0.2.1:1").take(), StartsWith("-DENIED"));
  set_user({"ann", "on", ">secret", "+@all"});
  TestClient remote(node.hub, "192.0.2.1:1");
  EXPECT_THAT(send(remote, {"PING"}), StartsWith("-NOAUTH"));
  EXPECT_THAT(send(remote, {"AUTH", "default", "any"}), StartsWith("-WRONGPASS"));
  EXPECT_EQ(send(remote, {"AUTH", "ann", "secret"}), "+OK\r\n");
  send(remote, {"RESET"});
  EXPECT_THAT(send(remote, {"PING"}), StartsWith("-NOAUTH"));
}

TEST_F(UsersOfNode, RequirepassGuardsTheDefaultUserWhileItHasNopass) {
  Settings settings = node.hub.settings();
  settings.password = "local";
  node.hub.change_settings(settings);
  set_user({"ben"});
  EXPECT_THAT(send(ann, {"AUTH", "other"}), StartsWith("-WRONGPASS"));
  EXPECT_EQ(send(ann, {"AUTH", "local"}), "+OK\r\n");
  set_user({"default", ">replicated"});
  EXPECT_THAT(send(ann, {"AUTH", "local"}), StartsWith("-WRONGPASS"));
  EXPECT_EQ(send(ann, {"AUTH", "replicated"}), "+OK\r\n");
}

TEST_F(UsersOfNode, NewUsersFollowAclPubsubDefault) {
  send(admin, {"CONFIG", "SET", "acl-pubsub-default", "allchannels"});
  log_in(ann, {"(+publish)"});
  EXPECT_EQ(send(ann, {"PUBLISH", "news", "x"}), ":0\r\n");
}

TEST_F(UsersOfNode, ARefreshDoesNotCoverRequestsThatArriveAfterItBegan) {
  log_in(ann, {"+@all"});
  node.gateway.fresh = {.next_round = 2, .applied_round = 1};
  TestClient late(node.hub);
  EXPECT_EQ(late.call({"AUTH", "ann", "secret"}), "");
  node.turn();
  ASSERT_EQ(node.gateway.reads_waiting(), 1u);
  node.gateway.serve(0);
  change_elsewhere({"set", "ann", "resetpass"});
  EXPECT_EQ(late.call({"AUTH", "ann", "secret"}), "");
  node.gateway.deliver(0);
  node.turn();
  settle();
  EXPECT_THAT(late.take(), StartsWith("+OK\r\n-WRONGPASS"));
}

TEST_F(UsersOfNode, ResettingTheDefaultUserRemovesItsLimits) {
  Settings settings = node.hub.settings();
  settings.protected_mode = false;
  node.hub.change_settings(settings);
  ASSERT_EQ(send(admin, {"COTERIE", "SETLIMITS", "default", "FROM", "127.0.0.1"}), "+OK\r\n");
  TestClient before(node.hub, "127.0.0.2:1");
  EXPECT_THAT(send(before, {"PING"}), StartsWith("-DENIED"));
  change_elsewhere({"reset", "today"});
  settle();
  TestClient after(node.hub, "127.0.0.2:1");
  EXPECT_EQ(send(after, {"PING"}), "+PONG\r\n");
}

TEST_F(UsersOfStartingNode, ANodeThatCatchesUpHoldsBackAdministrationOnlyIfItKnowsOfUsers) {
  catch_up_slowly("");
  EXPECT_THAT(admin.call({"SLOWLOG", "LEN"}), StartsWith(":"));
  catch_up_slowly("local");
  EXPECT_THAT(send(ann, {"AUTH", "other"}), StartsWith("-WRONGPASS"));
  change_elsewhere({"set", "ben"});
  settle();
  EXPECT_THAT(send(admin, {"SLOWLOG", "LEN"}), StartsWith("-LOADING"));
}

TEST_F(UsersOfStartingNode, AGuessCountsWhileTheNodeCatchesUp) {
  catch_up_slowly("");
  change_elsewhere({"set", "ben", "on"});
  settle();
  EXPECT_THAT(send(ann, {"AUTH", "ben", "guess"}), StartsWith("-LOADING"));
  EXPECT_THAT(send(admin, {"INFO", "stats"}), HasSubstr("acl_access_denied_auth:1\r\n"));
}

TEST_F(UsersOfNode, MonitorHidesForbiddenChannelsWithinOnceAndFence) {
  log_in(ann, {"+@all", "~*", "&news"});
  send(ann, {"MONITOR"});
  send(admin, {"ONCE", "c", "1", "PUBLISH", "hidden", "x"});
  send(admin, {"ONCE", "c", "2", "FENCE", "r", "1", "PUBLISH", "hidden", "x"});
  send(admin, {"ONCE", "c", "3", "PUBLISH", "news", "x"});
  const std::string heard = ann.take();
  EXPECT_THAT(heard, HasSubstr("news"));
  EXPECT_THAT(heard, Not(HasSubstr("hidden")));
}

}  // namespace
}  // namespace coterie::server
