// Users in the state: changes, snapshots, and the checks of entries that a node has let through.
#include "coterie/server/state/acl/users.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/state/commands/admin/user_changes.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class UsersInState : public ::testing::Test, public SessionDriver {
 protected:
  std::string change(Words args) {
    args.insert(args.begin(), "#13");
    return run(args);
  }
  Caller create(const std::string& name, Words rules) {
    rules.insert(rules.begin(), {"set", name, "on", "nopass"});
    EXPECT_EQ(change(rules), "+OK\r\n");
    return {state.users()->named(name)->id, Caller::confirmed};
  }
};

TEST_F(UsersInState, AWriteIsCheckedAtItsPlaceInTheLog) {
  const Caller ann = create("ann", {"+@all", "~a:*"});
  EXPECT_EQ(run_as(ann, {"set", "a:1", "v"}), "+OK\r\n");
  EXPECT_THAT(run_as(ann, {"set", "b:1", "v"}), StartsWith("-NOPERM"));
  EXPECT_THAT(run_as(ann, {"once", "c", "1", "set", "b:1", "v"}), StartsWith("-NOPERM"));
  EXPECT_THAT(run_as(ann, {"eval", "return redis.call('set', 'b:1', 'v')", "0"}),
              HasSubstr("can't access"));
  EXPECT_EQ(state.keys(), 1u);
  change({"delete", "ann"});
  create("ann", {"+@all", "~*"});
  EXPECT_EQ(run_as(ann, {"set", "a:1", "w"}), "-NOPERM this user has been deleted\r\n");
}

TEST_F(UsersInState, AdministrationIsCheckedUnderTheNamesThatClientsSend) {
  const Caller ann = create("ann", {"+@all", "-@admin", "+acl|deluser"});
  EXPECT_THAT(run_as(ann, {"#13", "set", "ann", "+@all"}), HasSubstr("'acl|setuser'"));
  EXPECT_THAT(run_as(ann, {"#13", "load"}), HasSubstr("'acl|load'"));
  EXPECT_THAT(run_as(ann, {"#8", "maxmemory", "1"}), HasSubstr("'config|set'"));
  EXPECT_EQ(run_as(ann, {"#13", "delete", "nobody"}), ":0\r\n");
}

TEST_F(UsersInState, TheCommandsOfANodeNeedNoUser) {
  change({"set", "default", "reset"});
  EXPECT_THAT(run({"set", "k", "v"}), StartsWith("-NOAUTH"));
  EXPECT_EQ(run({"#9", "1", "maxmemory-samples", "7"}), "+OK\r\n");
  EXPECT_EQ(change({"reset", "first"}), "+OK\r\n");
  const Caller as_default{0, Caller::confirmed};
  EXPECT_EQ(run_as(as_default, {"#13", "set", "default", "-set"}), "+OK\r\n");
  reload();
  change({"reset", "first"});
  change({"seed"});
  EXPECT_THAT(run_as(as_default, {"set", "k", "v"}), StartsWith("-NOPERM"));
}

TEST_F(UsersInState, ALoginThatMissedALockIsVoid) {
  const Caller confirmed = create("ann", {"+@all", "~*"});
  const Caller unconfirmed{confirmed.user, state.users()->serial()};
  change({"set", "ann", "+@all"});
  EXPECT_EQ(run_as(unconfirmed, {"set", "k", "v"}), "+OK\r\n");
  change({"set", "ann", "off"});
  reload();
  EXPECT_THAT(run_as(unconfirmed, {"set", "k", "v"}), StartsWith("-NOAUTH"));
  EXPECT_EQ(run_as(confirmed, {"set", "k", "v"}), "+OK\r\n");
}

TEST_F(UsersInState, AWaiterThatLosesItsKeyTakesNothing) {
  const Caller ann = create("ann", {"+@all", "~*"});
  ASSERT_EQ(run_as(ann, {"blpop", "queue", "0"}), "");
  const uint64_t waiting = last(session);
  reload();
  exec({{"rpush", "queue", "x"}, {"#13", "set", "ann", "resetkeys"}});
  EXPECT_THAT(reply_of(session, waiting), StartsWith("-NOPERM"));
  EXPECT_EQ(run({"llen", "queue"}), ":1\r\n");
}

TEST_F(UsersInState, OnceKeepsTheRepliesOfUsersApart) {
  EXPECT_EQ(run({"once", "c", "1", "incr", "n"}), ":1\r\n");
  const Caller ann = create("ann", {"+@all", "~*"});
  EXPECT_EQ(run_as(ann, {"once", "c", "1", "incr", "n"}), ":2\r\n");
  EXPECT_EQ(run_as(ann, {"once", "c", "1", "incr", "n"}), ":2\r\n");
  EXPECT_EQ(run({"once", "c", "1", "incr", "n"}), ":1\r\n");
  const std::string anns_name = "\xff\xfeuser\xfe\xff" + std::to_string(ann.user) + ":c";
  EXPECT_EQ(run({"once", anns_name, "1", "incr", "n"}), ":3\r\n");
}

TEST_F(UsersInState, LoadingIsAllOrNothingAndKeepsIds) {
  const Caller ann = create("ann", {});
  create("ben", {});
  const uint64_t before = state.users()->digest();
  EXPECT_THAT(change({"load", "ann", "on +@all", "cem", "on what"}), StartsWith("-ERR"));
  EXPECT_THAT(change({"set", "ann", "off", ">clear"}), StartsWith("-ERR"));
  EXPECT_EQ(state.users()->digest(), before);
  EXPECT_EQ(change({"load", "ann", "on ~* +@all"}), "+OK\r\n");
  EXPECT_NE(state.users()->digest(), before);
  EXPECT_EQ(state.users()->named("ben"), nullptr);
  EXPECT_EQ(run_as(ann, {"set", "k", "v"}), "+OK\r\n");
}

TEST_F(UsersInState, AreUnknownBelowLevel6) {
  SessionDriver old(5);
  EXPECT_EQ(old.run({"#13", "set", "ann"}), "-ERR unknown command number 13\r\n");
  EXPECT_EQ(old.state.users(), nullptr);
}

TEST_F(UsersInState, AStartAppliesOnlyWhatHasChangedInItsFile) {
  const auto start = [&](const std::string& node, const Words& names) {
    Words args{"start", node, "file", "0", "", "default", "off -@all"};
    for (const std::string& name : names) args.insert(args.end(), {name, "on nopass -@all"});
    EXPECT_EQ(change(args), "+OK\r\n");
    reload();
    std::string all;
    for (const SharedAccount& account : state.users()->all()) all += account->name.front();
    return all;
  };
  EXPECT_EQ(start("1", {"admin", "ben", "cat"}), "abcd");
  EXPECT_EQ(start("2", {"admin", "ben", "cat"}), "abcd");
  Users users = *state.users();
  users.remove("ben");
  StateData data = state.data();
  data.users = std::make_shared<const Users>(users);
  state = State(std::move(data));
  EXPECT_EQ(start("1", {"admin", "ben", "cat"}), "acd");
  EXPECT_EQ(start("1", {"admin", "ben", "eve"}), "ade");
  EXPECT_EQ(start("2", {"admin", "ben", "cat"}), "ade");
  EXPECT_EQ(start("3", {"admin", "ben", "cat"}), "ade");
  EXPECT_THAT(change({"start", "1", "file", "0"}), HasSubstr("malformed"));
}

TEST_F(UsersInState, OnlySoManyNodesAreRemembered) {
  create("ann", {});
  for (size_t node = 1; node <= ConfiguredLogins::nodes_max + 1; ++node)
    change({"start", std::to_string(node), "none", "0", ""});
  EXPECT_EQ(state.users()->configured().of(1), nullptr);
  EXPECT_NE(state.users()->configured().of(2), nullptr);
}

TEST_F(UsersInState, NoWriteIsExecutedDuringAPause) {
  EXPECT_EQ(run({"#1255", "1", "500"}), "+OK\r\n");
  reload();
  for (const Words& write : {Words{"incr", "n"}, Words{"once", "c", "1", "incr", "n"},
                             Words{"eval", "return redis.call('incr', 'n')", "0"}})
    EXPECT_THAT(run(write), HasSubstr("CLIENT PAUSE"));
  EXPECT_EQ(run({"exists", "n"}), ":0\r\n");
  now_ms += 500;
  EXPECT_EQ(run({"once", "c", "1", "incr", "n"}), ":1\r\n");
}

TEST(Users, AreLimitedInNumberAndBytes) {
  Users many;
  for (size_t i = 1; i < Users::users_max; ++i)
    ASSERT_TRUE(many.put({.name = std::to_string(100'000 + i), .rules = {}}));
  EXPECT_THAT(many.put({.name = "more", .rules = {}}).error().message, HasSubstr("too many users"));

  acl::User large;
  large.root.keys.assign(100, acl::Pattern(std::string(acl::pattern_bytes_max, 'k')));
  Users full;
  Result<void> put;
  for (size_t i = 0; put; ++i) put = full.put({.name = std::to_string(i), .rules = large});
  EXPECT_THAT(put.error().message, HasSubstr("8388608 bytes"));
  EXPECT_TRUE(full.remove("0"));
  EXPECT_TRUE(full.put({.name = "again", .rules = large}));
}

TEST(Users, HaveTheDocumentedFormAndSurviveChangedBytes) {
  Users users;
  ASSERT_TRUE(users.put({.name = "a", .rules = *acl::parse_user("on &* -@all")}));
  const std::string bytes = documented_example("state-snapshot.md", "## Users");
  EXPECT_EQ(users.encode(), bytes);
  EXPECT_EQ(Users::decode(bytes).value().digest(), users.digest());
  for (size_t at = 0; at < bytes.size(); ++at) {
    std::string changed = bytes;
    changed[at] = static_cast<char>(changed[at] ^ 0x41);
    const Result<Users> decoded = Users::decode(changed);
    if (!decoded) continue;
    EXPECT_EQ(Users::decode(decoded->encode()).value().digest(), decoded->digest()) << at;
  }
  EXPECT_FALSE(Users::decode(bytes.substr(0, bytes.size() - 1)));
  EXPECT_FALSE(Users::decode(bytes + bytes.substr(52)));  // the second user twice
}

TEST(Caller, TakesBytesOnlyIfItIsNotTheInitialOne) {
  const std::string_view args[] = {"key"};
  PayloadBuilder plain, named;
  const size_t plain_bytes = encode_command(plain, 100, 0, args);
  EXPECT_EQ(encode_command(named, 100, 0, args, {7, 9}), plain_bytes + 8);
  const CommandView command = CommandView::check(named.view()).value();
  EXPECT_EQ(command.caller(), (Caller{7, 9}));
  EXPECT_EQ(command.arg(0), "key");
  std::string without_room(plain.view());
  without_room[batch_detail::has_caller_at] = 1;
  EXPECT_FALSE(CommandView::check(without_room));
}

}  // namespace
}  // namespace coterie::state
