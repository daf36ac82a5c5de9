// Allow-lists, and the limits on connections and rates, on a clock that the test moves.
#include "coterie/server/connection/access/tenants.h"

#include <deque>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/server/connection/context/host_process.h"
#include "coterie/server/connection/testing/test_client.h"

namespace coterie::server {
namespace {

// Each reading of its clock takes `step`.
struct TenantsClock final : HostProcess {
  Instant monotonic() const override { return time = time + step; }
  void want_turn_at(Instant when) override { wanted = when; }
  mutable Instant time;
  Duration step;
  Instant wanted;
};

class TenantLimits : public ::testing::Test {
 protected:
  static Settings settings_with(HostProcess& process) {
    Settings settings;
    settings.protected_mode = false;
    settings.process = &process;
    return settings;
  }
  void settle() {
    do {
      node.hub.turn({clock.time, {}});
      while (node.gateway.log_waiting() > 0) node.gateway.apply_next();
      while (node.gateway.reads_waiting() > 0) node.gateway.serve(0);
      while (node.gateway.answers_waiting() > 0) node.gateway.deliver(0);
    } while (node.hub.has_work());
  }
  void pass(Duration duration) {
    for (const Instant end = clock.time + duration; clock.time < end; settle())
      clock.time = clock.time + milliseconds(5);
  }
  std::string call(TestClient& client, const std::vector<std::string>& words) {
    client.ask(words);
    settle();
    return client.take();
  }
  void configure(const std::string& name, const std::string& value) {
    ASSERT_EQ(call(admin, {"CONFIG", "SET", name, value}), "+OK\r\n");
  }
  static void send_pings(TestClient& client, int count) {
    std::string pings;
    for (int i = 0; i < count; ++i) pings += "PING\r\n";
    client.send(pings);
  }
  static int pongs(TestClient& client) { return static_cast<int>(client.take().size() / 7); }

  TenantsClock clock;
  StateNode node{settings_with(clock)};
  TestClient admin{node.hub, "10.9.9.9:1"};
};

TEST_F(TenantLimits, AFloodGetsItsRateInEqualPartsAndIsNotRead) {
  configure("request-rate-per-address", "1000");
  std::deque<TestClient> flood;
  for (int i = 0; i < 3; ++i) send_pings(flood.emplace_back(node.hub, "10.0.0.1:1"), 2'000);
  EXPECT_EQ(pongs(flood[0]), 100);
  EXPECT_FALSE(flood[1].connection().wants_input());
  settle();
  EXPECT_EQ(clock.wanted, clock.time + milliseconds(10));
  pass(seconds(1));
  for (TestClient& client : flood) EXPECT_NEAR(pongs(client), 333, 6);
  TestClient neighbour(node.hub, "10.0.0.2:1"), polite(node.hub, "10.0.0.1:2");
  EXPECT_EQ(neighbour.call({"PING"}), "+PONG\r\n");
  EXPECT_EQ(polite.call({"PING"}), "");
  flood.pop_front();
  pass(milliseconds(20));
  EXPECT_EQ(pongs(polite), 1);
  configure("request-rate-per-address", "0");
  EXPECT_GT(pongs(flood[0]), 1'600);
  EXPECT_TRUE(flood[0].connection().wants_input());
}

TEST_F(TenantLimits, BothRatesHoldAtOnceAndStarveNobody) {
  configure("request-rate-per-address", "100");
  call(admin, {"COTERIE", "SETLIMITS", "default", "RATE", "150"});
  std::deque<TestClient> flood;
  for (int i = 0; i < 4; ++i)
    send_pings(flood.emplace_back(node.hub, i == 0 ? "10.0.0.1:1" : "10.0.0.2:1"), 1'000);
  for (TestClient& client : flood) client.take();
  pass(seconds(2));
  const int alone = pongs(flood[0]), first = pongs(flood[1]);
  const int together = first + pongs(flood[2]) + pongs(flood[3]);
  EXPECT_NEAR(alone + together, 300, 10);
  EXPECT_LE(together, 210);
  EXPECT_GT(first, 50);
}

TEST_F(TenantLimits, BytesAndTimeAreChargedAndADebtOutlastsItsConnection) {
  configure("request-rate-per-address", "100");
  const auto owes = [&](const std::string& remote, const std::vector<std::string>& words) {
    TestClient first(node.hub, remote);
    EXPECT_FALSE(call(first, words).empty());
    first.leave();
    clock.step = {};
    TestClient second(node.hub, remote);
    second.ask({"PING"});
    pass(milliseconds(500));
    const bool waited = pongs(second) == 0;
    pass(seconds(1));
    return waited && pongs(second) == 1;
  };
  EXPECT_TRUE(owes("10.0.0.1:1", {"SET", "k", std::string(100 * 4'096, 'v')}));
  EXPECT_TRUE(owes("10.0.0.2:1", {"GET", "k"}));
  EXPECT_FALSE(owes("10.0.0.3:1", {"STRLEN", "k"}));
  clock.step = milliseconds(10);
  EXPECT_TRUE(owes("10.0.0.4:1", {"STRLEN", "k"}));
}

TEST_F(TenantLimits, ALargeRequestIsNotReadBeforeItsTurn) {
  configure("request-rate-per-address", "100");
  TestClient client(node.hub, "10.0.0.1:1");
  send_pings(client, 10);
  const std::string large = request({"SET", "k", std::string(100'000, 'v')});
  client.send(large.substr(0, 50'000));
  EXPECT_FALSE(client.connection().wants_input());
  pass(milliseconds(10));
  EXPECT_TRUE(client.connection().wants_input());
  client.send(large.substr(50'000));
  settle();
  EXPECT_TRUE(client.take().ends_with("+OK\r\n"));
}

TEST_F(TenantLimits, ConnectionsAreCountedByAddressAndIpv6ByItsNetwork) {
  TestClient earlier(node.hub, "[2001:db8::1]:1");
  configure("maxclients-per-address", "1");
  EXPECT_TRUE(TestClient(node.hub, "[2001:db8::2]:1").take().starts_with("-ERR max number of"));
  EXPECT_FALSE(TestClient(node.hub, "[2001:db8:0:1::1]:1").closed());
  EXPECT_TRUE(TestClient(node.hub, "[::ffff:10.9.9.9]:1").closed());
  earlier.leave();
  EXPECT_FALSE(TestClient(node.hub, "[2001:db8::2]:1").closed());
}

TEST_F(TenantLimits, TheTableOfAddressesIsBoundedAndForgets) {
  configure("request-rate-per-address", "100");
  for (size_t i = 0; i < Tenants::absent_addresses_max + 100; ++i)
    TestClient(node.hub, fmt::format("10.0.{}.{}:1", i / 256, i % 256)).ask({"PING"});
  EXPECT_LE(node.hub.tenants().addresses(), Tenants::absent_addresses_max + 2);
  EXPECT_GE(node.hub.tenants().addresses(), Tenants::absent_addresses_max);
  clock.time = clock.time + seconds(2);
  settle();
  EXPECT_EQ(node.hub.tenants().addresses(), 1u);
}

TEST_F(TenantLimits, AfterFailedLoginsEvenARightOneWaits) {
  configure("failed-login-rate-per-address", "1");
  for (int i = 0; i < 10; ++i) {
    TestClient guesser(node.hub, "10.0.0.1:1");
    EXPECT_TRUE(call(guesser, {"AUTH", "nobody", "x"}).starts_with("-WRONGPASS"));
  }
  TestClient right(node.hub, "10.0.0.1:2"), next(node.hub, "10.0.0.1:3");
  TestClient neighbour(node.hub, "10.0.0.2:1");
  EXPECT_EQ(call(right, {"AUTH", "default", "x"}), "");
  EXPECT_EQ(call(next, {"HELLO", "2", "AUTH", "default", "x"}), "");
  EXPECT_EQ(call(neighbour, {"AUTH", "default", "x"}), "+OK\r\n");
  pass(milliseconds(1'020));
  EXPECT_EQ(right.take(), "+OK\r\n");
  EXPECT_TRUE(next.take().starts_with('*'));
}

TEST_F(TenantLimits, TheEndOfAPauseKeepsItsTurn) {
  configure("request-rate-per-address", "100");
  call(admin, {"CLIENT", "PAUSE", "5000", "WRITE"});
  const Instant end = clock.wanted;
  TestClient client(node.hub, "10.0.0.1:1");
  send_pings(client, 11);
  pass(milliseconds(20));
  EXPECT_EQ(pongs(client), 11);
  EXPECT_EQ(clock.wanted, end);
}

TEST_F(TenantLimits, ByDefaultFailedLoginsDelayOnlyOnceThereAreUsers) {
  TestClient guesser(node.hub, "10.0.0.1:1"), right(node.hub, "10.0.0.1:2");
  const auto login_after_guesses = [&] {
    for (int i = 0; i < 200; ++i)
      EXPECT_TRUE(call(guesser, {"AUTH", "nobody", "x"}).starts_with("-WRONGPASS"));
    return call(right, {"AUTH", "default", "x"});
  };
  EXPECT_EQ(login_after_guesses(), "+OK\r\n");
  ASSERT_EQ(call(admin, {"ACL", "SETUSER", "ann"}), "+OK\r\n");
  EXPECT_EQ(login_after_guesses(), "");
}

TEST_F(TenantLimits, TheTimeOfAWriteIsChargedToItsUserAfterTheClientHasLeft) {
  call(admin, {"COTERIE", "SETLIMITS", "default", "RATE", "100"});
  TestClient(node.hub, "10.0.0.1:1").ask({"SET", "k", "v"});
  ASSERT_EQ(node.gateway.log_waiting(), 1u);
  clock.step = milliseconds(10);
  node.gateway.apply_next();
  clock.step = {};
  TestClient next(node.hub, "10.0.0.2:1");
  next.ask({"PING"});
  pass(milliseconds(500));
  EXPECT_EQ(pongs(next), 0);
  pass(seconds(3));
  EXPECT_EQ(pongs(next), 1);
}

TEST_F(TenantLimits, AFromListClosesASubscriberWhoseLastCommandWasHello) {
  TestClient subscriber(node.hub, "10.0.0.1:1"), new_client(node.hub, "10.0.0.1:2");
  call(subscriber, {"HELLO", "3"});
  call(subscriber, {"SUBSCRIBE", "news"});
  for (TestClient* client : {&subscriber, &new_client}) call(*client, {"HELLO", "3"});
  ASSERT_EQ(call(admin, {"COTERIE", "SETLIMITS", "default", "FROM", "10.9.9.9"}), "+OK\r\n");
  settle();
  EXPECT_TRUE(subscriber.closed());
  EXPECT_FALSE(new_client.closed());  // it may yet log in as another user
}

}  // namespace
}  // namespace coterie::server
