// The budget for handshakes that two ports share. Everything else about the acceptor is tried on the
// real server, in tests/e2e/security/test_tls.py.
#include "coterie/server/net/sockets/tls_acceptor.h"

#include <ctime>

#include <gtest/gtest.h>
#include <openssl/pem.h>

#include "coterie/server/net/testing/loop_for_test.h"
#include "coterie/server/tls/credentials_for_test.h"

namespace coterie::world {
namespace {

// Each handshake fails in its first step, and the line in the log shows which port has worked.
class HandshakeBudget : public testing::Test {
 protected:
  HandshakeBudget() {
    const tls::Credentials own = tls::self_signed();
    const std::string path = scratch_.path("both.pem");
    BIO* file = BIO_new_file(path.c_str(), "w");
    PEM_write_bio_X509(file, own.chain[0].x509.get());
    PEM_write_bio_PrivateKey(file, own.key.get(), nullptr, nullptr, 0, nullptr, nullptr);
    BIO_free(file);
    const WallTime now{std::time(nullptr) * 1'000};
    clients_port_.credentials =
        tls::Reloadable::open({.certificate = path, .key = path}, {}, now).value();
    clients_port_.timeout = seconds(7'200);
    clients_port_.slice = nanoseconds(1);  // one step
    http_port_ = clients_port_;
  }

  TlsAcceptor::Owner owner(char letter) {
    const auto log = [this, letter](LogLevel, const std::string&) {
      steps_ += letter;
      last_step_ = monotonic_now();
      EXPECT_GE(last_step_, pause_until());
    };
    return {.what = "a client", .plaintext_reply = "", .log = log, .on_accepted = nullptr};
  }

  void begin_handshakes(TlsAcceptor& acceptor, int count) {
    constexpr std::string_view malformed = "\x16 is all that this has of a handshake";
    for (int i = 0; i < count; ++i) {
      int pair[2];
      ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair), 0);
      remote_ends_.emplace_back(pair[0]);
      ASSERT_EQ(::write(pair[0], malformed.data(), malformed.size()), std::ssize(malformed));
      acceptor.add(Descriptor(pair[1]), *Endpoint::numeric({"127.0.0.1", 1}));
    }
  }

  // Only the earliest, so that the order does not depend on how late the test is.
  void run_next_timers() {
    const Instant due = timers_.next();
    while (monotonic_now() < due) poller_.wait(due - monotonic_now());
    timers_.run_due(due);
  }

  Instant& pause_until() { return *clients_port_.pause_until; }

  ScratchDir scratch_;
  Poller poller_;
  Timers timers_;
  TcpListener listener_{poller_, timers_, "clients", nullptr};
  TlsPort clients_port_, http_port_;
  TlsAcceptor clients_{poller_, timers_, listener_, clients_port_, owner('c')};
  TlsAcceptor http_{poller_, timers_, listener_, http_port_, owner('h')};
  std::vector<Descriptor> remote_ends_;
  std::string steps_;
  Instant last_step_;
};

TEST_F(HandshakeBudget, PortsTakeTurnsAndEachSliceIsFollowedByAPause) {
  begin_handshakes(clients_, 5);
  begin_handshakes(http_, 3);
  while (steps_.size() < 8) {
    run_next_timers();
    ASSERT_GT(pause_until(), last_step_);
  }
  EXPECT_EQ(steps_, "chchchcc");
}

TEST_F(HandshakeBudget, APortThatIsDueWaitsOutThePauseOfTheOther) {
  begin_handshakes(http_, 1);
  pause_until() = monotonic_now() + seconds(3'600);  // as a slice of the other port sets it
  run_next_timers();
  EXPECT_EQ(steps_, "");
  EXPECT_EQ(timers_.next(), pause_until());
}

}  // namespace
}  // namespace coterie::world
