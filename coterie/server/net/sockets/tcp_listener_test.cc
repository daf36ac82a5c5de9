#include "coterie/server/net/sockets/tcp_listener.h"

#include <algorithm>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include "coterie/server/net/testing/loop_for_test.h"
#include "coterie/server/net/testing/names_for_test.h"

namespace coterie::world {
namespace {

using testing::HasSubstr;

class TcpListenerTest : public testing::Test {
 protected:
  std::unique_ptr<TcpListener> listener() {
    return std::make_unique<TcpListener>(
        poller_, timers_, "clients",
        [this](LogLevel, const std::string& line) { log_ += line + "\n"; });
  }
  Error refused(const HostPort& address) {
    const Result<void> opened = listener()->open(address);
    EXPECT_FALSE(opened);
    return opened ? Error{} : opened.error();
  }
  // The port at this address can be connected to.
  bool serves(const std::string& address, uint16_t port) {
    const Endpoint endpoint = *Endpoint::numeric({address, port});
    const Descriptor socket(::socket(endpoint.data()->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    return ::connect(socket.fd(), endpoint.data(), endpoint.size()) == 0;
  }
  bool has_ipv6() {
    const Endpoint endpoint = *Endpoint::numeric({"::1", 0});
    return ::bind(open_socket(endpoint).fd(), endpoint.data(), endpoint.size()) == 0;
  }
  void turn() {
    poller_.wait(std::min(seconds(10), timers_.next() - monotonic_now()));
    while (poller_.dispatch_one()) {
    }
    timers_.run_due(monotonic_now());
  }

  Poller poller_;
  Timers timers_;
  std::string log_;
};

TEST_F(TcpListenerTest, ANameStandsForAllItsAddressesWithOnePort) {
  const NamedForTest name("both.test", {"127.0.0.2", "127.0.0.1"});
  const auto listener = this->listener();
  ASSERT_TRUE(listener->open({"both.test", 0}));
  EXPECT_NE(listener->port(), 0);
  int accepted = 0;
  listener->accept([&](Descriptor, const Endpoint&) { ++accepted; });
  EXPECT_TRUE(serves("127.0.0.1", listener->port()));
  EXPECT_TRUE(serves("127.0.0.2", listener->port()));
  EXPECT_FALSE(serves("127.0.0.3", listener->port()));
  while (accepted < 2) turn();
}

TEST_F(TcpListenerTest, LocalhostIsBothLoopbacks) {
  const NamedForTest name("localhost", {"::1", "127.0.0.1"});
  const auto listener = this->listener();
  ASSERT_TRUE(listener->open({"localhost", 0}));
  EXPECT_TRUE(serves("127.0.0.1", listener->port()));
  EXPECT_EQ(serves("::1", listener->port()), has_ipv6());
}

TEST_F(TcpListenerTest, TheWildcardOfIPv6TakesBothAndThatOfIPv4OnlyItsOwn) {
  const auto all = listener();
  ASSERT_TRUE(all->open({"::", 0}));
  EXPECT_TRUE(serves("127.0.0.1", all->port()));
  const auto four = listener();
  ASSERT_TRUE(four->open({"0.0.0.0", 0}));
  EXPECT_TRUE(serves("127.0.0.1", four->port()));
  if (!has_ipv6()) GTEST_SKIP() << "this machine has no IPv6";
  EXPECT_TRUE(serves("::1", all->port()));
  EXPECT_FALSE(serves("::1", four->port()));
}

// 192.0.2.0/24 is for documentation: no machine has it.
TEST_F(TcpListenerTest, AnAddressThatIsNotHereMayComeLater) {
  const Error error = refused({"192.0.2.1", 0});
  EXPECT_EQ(error.fault, Fault::timed_out);
  EXPECT_THAT(error.message, HasSubstr("cannot listen for clients at 192.0.2.1:0: this machine "
                                       "does not have this address, or not yet"));
  const NamedForTest name("later.test", {});
  EXPECT_EQ(refused({"later.test", 0}).fault, Fault::timed_out);
  EXPECT_THAT(refused({"later.test", 0}).message, HasSubstr("'later.test' cannot be resolved"));
}

TEST_F(TcpListenerTest, OfSeveralAddressesThoseThatAreHereServe) {
  const NamedForTest name("partly.test", {"192.0.2.1", "127.0.0.1"});
  const auto listener = this->listener();
  ASSERT_TRUE(listener->open({"partly.test", 0}));
  EXPECT_TRUE(serves("127.0.0.1", listener->port()));
  EXPECT_THAT(log_, HasSubstr("does not listen for clients at 192.0.2.1"));
}

TEST_F(TcpListenerTest, APortInUseOnOneAddressIsInUse) {
  const NamedForTest name("both.test", {"127.0.0.2", "127.0.0.1"});
  const auto first = listener();
  ASSERT_TRUE(first->open({"127.0.0.1", 0}));
  const Error error = refused({"both.test", first->port()});
  EXPECT_EQ(error.fault, Fault::refused);
  EXPECT_THAT(error.message, HasSubstr("another process has this port"));
  EXPECT_FALSE(serves("127.0.0.2", first->port())) << "nothing of it stays open";
}

TEST_F(TcpListenerTest, ANameWithTooManyAddressesIsRefused) {
  std::vector<std::string> many;
  for (size_t i = 1; i <= listening_addresses_max + 1; ++i)
    many.push_back("127.0.0." + std::to_string(i));
  const NamedForTest name("many.test", many);
  EXPECT_EQ(refused({"many.test", 0}).fault, Fault::invalid);
}

TEST_F(TcpListenerTest, NothingIsAcceptedAfterItsClose) {
  const auto listener = this->listener();
  ASSERT_TRUE(listener->open({"127.0.0.1", 0}));
  int accepted = 0;
  listener->accept([&](Descriptor, const Endpoint&) {
    ++accepted;
    listener->close();  // from within
  });
  EXPECT_TRUE(serves("127.0.0.1", listener->port()));
  EXPECT_TRUE(serves("127.0.0.1", listener->port()));
  while (accepted == 0) turn();
  EXPECT_EQ(accepted, 1);
  EXPECT_FALSE(serves("127.0.0.1", listener->port()));
}

// Without a free descriptor accept() fails at once, again and again: the loop must not spin on it,
// and the connection that waits is served when there is one.
TEST_F(TcpListenerTest, WithoutDescriptorsConnectionsWaitAndTheLoopRests) {
  const auto listener = this->listener();
  ASSERT_TRUE(listener->open({"127.0.0.1", 0}));
  int accepted = 0;
  listener->accept([&](Descriptor, const Endpoint&) { ++accepted; });
  poller_.post([] {});
  turn();  // UBSan needs a descriptor for its first look at a type
  const PlainSocket client(listener->port());
  rlimit before{};
  ::getrlimit(RLIMIT_NOFILE, &before);
  const rlimit none{.rlim_cur = 0, .rlim_max = before.rlim_max};
  ::setrlimit(RLIMIT_NOFILE, &none);
  size_t turns = 0;
  for (const Instant end = monotonic_now() + milliseconds(350); monotonic_now() < end; ++turns)
    turn();
  ::setrlimit(RLIMIT_NOFILE, &before);
  EXPECT_EQ(accepted, 0);
  EXPECT_LE(turns, 12u);
  EXPECT_THAT(log_,
              HasSubstr("cannot accept connections of clients, they wait: Too many open files"));
  EXPECT_EQ(std::count(log_.begin(), log_.end(), '\n'), 1);
  while (accepted == 0) turn();
}

}  // namespace
}  // namespace coterie::world
