// Sessions over a pair of sockets, and credentials that follow their files. Bad files and bad
// certificates are tried on the real server, in tests/e2e/security/test_tls.py.
#include <filesystem>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "coterie/server/tls/credentials_for_test.h"
#include "coterie/server/tls/reloadable.h"
#include "coterie/server/tls/session.h"

namespace coterie::tls {
namespace {

using ::testing::HasSubstr;

TEST(CertificateNames, MatchAsRfc6125Says) {
  const Certificate one =
      self_signed("DNS:*.db.example,DNS:One.example,IP:10.0.0.1,IP:::1,URI:a://b").chain[0];
  for (const char* host : {"x.db.example", "one.example", "one.example.", "10.0.0.1", "0:0::1"})
    EXPECT_TRUE(one.is_valid_for(host)) << host;
  for (const char* host : {"", "ann", "db.example", "x.y.db.example", ".example", "10.0.0.2"})
    EXPECT_FALSE(one.is_valid_for(host)) << host;
  EXPECT_FALSE(one.is_valid_for("x.db.example", HostMatch::exact));
  EXPECT_EQ(one.hosts(), "*.db.example, One.example, 10.0.0.1, ::1");
  EXPECT_THAT(one.uris, ::testing::ElementsAre("a://b"));
  EXPECT_EQ(one.common_name, "ann");
}

class Sessions : public ::testing::Test {
 protected:
  Sessions() {
    ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets_);
    server_ = Session::accept(Context::for_server(own_).value(), sockets_[1],
                              ClientCertificates::optional);
  }
  ~Sessions() override {
    for (const int socket : sockets_) ::close(socket);
  }

  bool connect(std::string_view host = "db.example") {
    client_ = Session::connect(Context::for_client(own_).value(), sockets_[0], host);
    bool done = false;
    for (int round = 0; round < 3; ++round) {
      done = client_->handshake() == Session::Handshake::done;
      done = server_->handshake() == Session::Handshake::done && done;
    }
    return done;
  }
  bool server_readable() const {
    pollfd one{.fd = sockets_[1], .events = POLLIN, .revents = 0};
    return ::poll(&one, 1, 0) == 1;
  }

  const Credentials own_ = self_signed();
  int sockets_[2] = {};
  std::unique_ptr<Session> client_, server_;
  std::string buffer_ = std::string(Session::ample_buffer_bytes, '\0');
};

TEST_F(Sessions, KnowEachOthersCertificates) {
  ASSERT_TRUE(connect());
  EXPECT_EQ(server_->peer_certificate()->common_name, "ann");
  EXPECT_EQ(client_->peer_certificate()->not_after, own_.chain_expiry());
  EXPECT_EQ(client_->version(), "TLSv1.3");
}

TEST_F(Sessions, BothSidesLearnOfAWrongName) {
  EXPECT_FALSE(connect("10.0.0.1"));
  EXPECT_EQ(client_->failure().kind, Failure::Kind::certificate);
  EXPECT_EQ(client_->failure().reason,
            "the server's certificate is for db.example, not for 10.0.0.1");
  EXPECT_EQ(server_->failure().kind, Failure::Kind::refused);
  EXPECT_THAT(server_->failure().reason, HasSubstr("another name"));
}

TEST_F(Sessions, AnAnswerInPlaintextIsNamed) {
  ASSERT_EQ(::write(sockets_[1], "-ERR unknown command\r\n", 22), 22);
  EXPECT_FALSE(connect());
  EXPECT_EQ(client_->failure().kind, Failure::Kind::plaintext);
}

// The socket is often full, and records arrive in pieces.
TEST_F(Sessions, AllBytesArriveWhenEachSideActsOnlyAsItsSocketSays) {
  ASSERT_TRUE(connect());
  const int small = 5'000;
  ::setsockopt(sockets_[0], SOL_SOCKET, SO_SNDBUF, &small, sizeof small);
  std::string sent, received;
  for (int i = 0; sent.size() < 500'000; ++i) sent += std::to_string(i);
  int full = 0;
  for (size_t at = 0; at < sent.size();) {
    std::vector<iovec> parts;
    for (size_t from = at, size = 0; from < sent.size(); from += size, size = size * 3 + 1)
      parts.push_back({&sent[from], std::min(size, sent.size() - from)});
    const Session::Written written = client_->write(parts);
    ASSERT_EQ(written.error, 0);
    at += written.bytes;
    ASSERT_EQ(written.full, at < sent.size());
    full += written.full ? 1 : 0;
    while (server_readable()) {
      const Session::Read read = server_->read(buffer_);
      ASSERT_FALSE(read.ended || server_->has_buffered_input());
      received.append(buffer_, 0, read.bytes);
    }
    ASSERT_GE(received.size(), at);
  }
  EXPECT_TRUE(received == sent);
  EXPECT_GT(full, 10);
}

TEST_F(Sessions, ASmallBufferLeavesPlaintextThatOnlyTheSessionShows) {
  ASSERT_TRUE(connect());
  client_->write("abcde");
  EXPECT_EQ(server_->read({buffer_.data(), 3}).bytes, 3u);
  EXPECT_TRUE(server_->has_buffered_input() && !server_readable());
  EXPECT_EQ(server_->read(buffer_).bytes, 2u);
  EXPECT_EQ(buffer_.substr(0, 2), "de");
  EXPECT_FALSE(server_->has_buffered_input());
}

TEST_F(Sessions, AnEndThatArrivesWithBytesIsNotMissedAndCanBeAnswered) {
  ASSERT_TRUE(connect());
  client_->write("last");
  client_->shut_down();
  EXPECT_EQ(server_->read(buffer_).bytes, 4u);
  ASSERT_TRUE(server_readable());
  const Session::Read end = server_->read(buffer_);
  EXPECT_TRUE(end.ended && end.error == 0);
  EXPECT_EQ(server_->write("reply").bytes, 5u);
  EXPECT_EQ(client_->read(buffer_).bytes, 5u);
}

TEST_F(Sessions, WritingToAClosedSocketRaisesNoSignal) {
  ASSERT_TRUE(connect());
  ::close(std::exchange(sockets_[1], -1));
  EXPECT_EQ(client_->write("x").error, EPIPE);
  client_->shut_down();
}

TEST_F(Sessions, AForgedRecordEndsTheSession) {
  ASSERT_TRUE(connect());
  const std::string record = std::string("\x17\x03\x03\x00\x20", 5) + std::string(32, 'x');
  ASSERT_EQ(::write(sockets_[0], record.data(), record.size()), 37);
  EXPECT_EQ(server_->read(buffer_).error, EPROTO);
  EXPECT_THAT(server_->failure().reason, HasSubstr("damaged or forged"));
}

TEST_F(Sessions, AFewKeyUpdatesAreFollowedAndManyAreRefused) {
  const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  const std::shared_ptr<SSL> client(SSL_new(context.get()), SSL_free);
  SSL_set_fd(client.get(), sockets_[0]);
  while (SSL_connect(client.get()) != 1)
    ASSERT_NE(server_->handshake(), Session::Handshake::failed);
  ASSERT_EQ(server_->handshake(), Session::Handshake::done);
  const auto read_after_updates = [&](int count) {
    for (int i = 0; i < count; ++i) {
      SSL_key_update(client.get(), SSL_KEY_UPDATE_REQUESTED);
      SSL_do_handshake(client.get());
    }
    SSL_write(client.get(), "x", 1);
    return server_->read(buffer_);
  };
  for (int i = 0; i < 50; ++i) {
    ASSERT_EQ(read_after_updates(2).bytes, 1u);
    ASSERT_EQ(server_->write("y").bytes, 1u);
    ASSERT_EQ(SSL_read(client.get(), buffer_.data(), 1), 1);
  }
  EXPECT_EQ(read_after_updates(100).error, EPROTO);
  EXPECT_THAT(server_->failure().reason, HasSubstr("too many TLS control messages"));
}

class Reloading : public ::testing::Test {
 protected:
  Reloading() {
    std::filesystem::create_directories(folder_);
    const Credentials first = self_signed("DNS:first");
    write_certificate(first);
    write_key(first);
    held_ = Reloadable::open(files_, {}, wall_clock()).value();
  }
  ~Reloading() override { std::filesystem::remove_all(folder_); }

  // By a rename, so that the change shows however coarse the file system's clock is.
  template <class Write>
  void put(const std::string& path, Write write) {
    BIO* file = BIO_new_file((path + ".new").c_str(), "w");
    write(file);
    BIO_free(file);
    std::filesystem::rename(path + ".new", path);
  }
  void write_certificate(const Credentials& of) {
    put(files_.certificate, [&](BIO* file) { PEM_write_bio_X509(file, of.chain[0].x509.get()); });
  }
  void write_key(const Credentials& of) {
    put(files_.key, [&](BIO* file) {
      PEM_write_bio_PrivateKey(file, of.key.get(), nullptr, nullptr, 0, nullptr, nullptr);
    });
  }
  // The problems that were reported.
  std::vector<std::string> poll(int times, WallTime now = wall_clock()) {
    std::vector<std::string> problems;
    for (int i = 0; i < times; ++i) {
      if (const auto polled = held_->poll(now); !polled.problem.empty())
        problems.push_back(polled.problem);
    }
    return problems;
  }
  std::string hosts() const { return held_->credentials().chain[0].hosts(); }

  const std::string folder_ = ::testing::TempDir() + "coterie-tls-" + std::to_string(::getpid());
  const Files files_{.certificate = folder_ + "/crt", .key = folder_ + "/key"};
  std::shared_ptr<Reloadable> held_;
};

TEST_F(Reloading, HalfAPairIsWaitedOutQuietly) {
  const Credentials second = self_signed("DNS:second");
  write_certificate(second);
  EXPECT_THAT(poll(Reloadable::quiet_polls), ::testing::IsEmpty());
  EXPECT_EQ(hosts(), "first");
  write_key(second);
  EXPECT_THAT(poll(100), ::testing::IsEmpty());
  EXPECT_EQ(hosts(), "second");
  EXPECT_EQ(held_->generation(), 2u);
}

TEST_F(Reloading, TheSameContentIsNoNewGeneration) {
  ASSERT_TRUE(held_->reload(wall_clock()));
  write_certificate(held_->credentials());
  EXPECT_THAT(poll(100), ::testing::IsEmpty());
  EXPECT_EQ(held_->generation(), 1u);
}

TEST_F(Reloading, AnEarlyCertificateIsReportedOnceAndTakenWhenItsTimeHasCome) {
  const Credentials early = self_signed("DNS:early", 600);
  write_certificate(early);
  write_key(early);
  EXPECT_THAT(poll(100), ::testing::ElementsAre(HasSubstr("not valid before")));
  EXPECT_EQ(hosts(), "first");
  poll(Reloadable::retry_polls, early.chain[0].not_before);
  EXPECT_EQ(hosts(), "early");
  EXPECT_EQ(held_->problem(), "");
}

}  // namespace
}  // namespace coterie::tls
