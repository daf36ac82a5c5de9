// Bytes between clients' sockets and streams that know nothing of sockets: in one receive and one
// send a turn, within bounds, and to a clean end.
#include "coterie/server/serve/clients/client_listener.h"

#include <algorithm>
#include <deque>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include "coterie/server/net/testing/loop_for_test.h"

namespace coterie::server {
namespace {

using testing::HasSubstr;
using testing::StartsWith;
using world::PlainSocket;

// A stream that answers each line with it; what the test needs besides is told by its fields.
class EchoStream final : public ByteStream {
 public:
  struct Record {
    int disconnects = 0;
    int ends_of_input = 0;
    bool destroyed = false;
    size_t largest_piece = 0;
    std::string input;
  };
  EchoStream(StreamHost& its_host, std::shared_ptr<Record> its_record)
      : host(its_host), record(std::move(its_record)) {}
  ~EchoStream() override {
    EXPECT_EQ(record->disconnects, 1) << "the last call has come before the end";
    record->destroyed = true;
  }

  void on_bytes(std::string_view bytes) override {
    EXPECT_FALSE(bytes.empty());
    EXPECT_EQ(record->ends_of_input, 0);
    EXPECT_FALSE(ended);
    record->input += bytes;
    record->largest_piece = std::max(record->largest_piece, bytes.size());
    if (echo) out.push_back(Payload::copy_of(bytes));
    if (record->input.find("QUIT") != std::string::npos) ended = true;
  }
  void on_end_of_input() override {
    ++record->ends_of_input;
    if (end_with_input) ended = true;
  }
  bool awaits_search() const override { return searches; }
  bool wants_input() const override { return wants; }
  bool closed() const override { return ended || dropped; }
  bool cut_off() const override { return dropped; }
  std::vector<Payload>& output() override { return out; }
  void on_sent() override { ++sent; }
  void on_disconnect() override { ++record->disconnects; }

  void say(std::string_view bytes) {
    out.push_back(Payload::copy_of(bytes));
    host.touch();
  }

  StreamHost& host;
  std::shared_ptr<Record> record;
  std::vector<Payload> out;
  bool wants = true, searches = false;
  bool ended = false;
  bool dropped = false;
  int sent = 0;
  bool echo = true;
  bool end_with_input = true;
};

class ClientListenerTest : public testing::Test {
 protected:
  ClientListenerTest() {
    world::NetOptions options = world::options_for_test(scratch_, 1);
    options.listen.clear();
    world_ = world::open_for_test(options);
    world_->attach(process_);
    limits_.linger = milliseconds(200);
    limits_.drain = milliseconds(200);
  }
  void listen() {
    Result<ClientSockets> sockets = open_client_sockets({.tcp = {{{"127.0.0.1", 0}}}}, nullptr);
    ASSERT_TRUE(sockets) << sockets.error().message;
    listener_ = std::make_unique<ClientListener>(
        *world_, sockets->ports, limits_, [this](std::string_view remote, StreamHost& host) {
          remotes_.emplace_back(remote);
          records_.push_back(std::make_shared<EchoStream::Record>());
          auto stream = std::make_unique<EchoStream>(host, records_.back());
          newest_ = stream.get();
          if (on_new_) on_new_(*stream);
          return stream;
        });
    ASSERT_TRUE(listener_->accept_at(*std::move(sockets)));
  }
  bool until(const std::function<bool()>& condition) {
    return world::run_until({world_.get()}, condition);
  }
  // A client that the listener knows of, and its stream in newest_. The first one starts the listener.
  std::unique_ptr<PlainSocket> connect() {
    if (!listener_) listen();
    const size_t before = records_.size();
    auto socket = std::make_unique<PlainSocket>(listener_->port());
    until([&] { return records_.size() == before + 1; });
    return socket;
  }

  // So many clients. streams_ then has their streams and no others.
  std::vector<std::unique_ptr<PlainSocket>> connect(size_t count) {
    std::vector<std::unique_ptr<PlainSocket>> clients(count);
    streams_.clear();
    for (auto& client : clients) {
      client = connect();
      streams_.push_back(newest_);
    }
    return clients;
  }

  world::ScratchDir scratch_;
  world::RecordingProcess process_;
  ClientLimits limits_;
  std::unique_ptr<world::NetWorld> world_;
  std::vector<std::string> remotes_;
  std::vector<std::shared_ptr<EchoStream::Record>> records_;
  EchoStream* newest_ = nullptr;
  std::vector<EchoStream*> streams_;
  std::function<void(EchoStream&)> on_new_;
  std::unique_ptr<ClientListener> listener_;
};

TEST_F(ClientListenerTest, BytesGoInAndOut) {
  const auto client = connect();
  EXPECT_THAT(remotes_.front(), StartsWith("127.0.0.1:"));
  client->send("PING\r\n");
  until([&] { return client->received() == "PING\r\n"; });
  client->send("again");
  until([&] { return client->received() == "PING\r\nagain"; });
  const ClientCounts counts = listener_->counts();
  EXPECT_EQ(counts.connected, 1u);
  EXPECT_EQ(counts.accepted, 1u);
  EXPECT_EQ(counts.bytes_in, 11u);
  EXPECT_EQ(counts.bytes_out, 11u);
  client->close();
  until([&] { return records_[0]->destroyed; });
  EXPECT_EQ(listener_->counts().connected, 0u);
}

TEST_F(ClientListenerTest, OutputOfATurnIsSentAfterTheProcessesEnd) {
  const auto client = connect();
  newest_->echo = false;
  process_.events.clear();
  client->send("x");
  until([&] { return !records_[0]->input.empty(); });
  process_.in_turn = [&] {
    for (const char* reply : {"a", "b", "c"}) newest_->say(reply);
    newest_->host.touch();
  };
  world_->want_turn();
  world_->turn(milliseconds(0));
  EXPECT_EQ(client->received(), "abc") << "in the turn in which it came into being";
}

TEST_F(ClientListenerTest, AConnectionIsReadOnceATurnAndWithinABound) {
  limits_.read_bytes_max = 16u << 10;
  const auto client = connect();
  newest_->echo = false;
  client->send(std::string(100'000, 'x'));
  size_t seen = 0;
  until([&] {
    EXPECT_LE(records_[0]->input.size() - seen, limits_.read_bytes_max)
        << "more than that in a turn";
    seen = records_[0]->input.size();
    return seen == 100'000;
  });
  EXPECT_EQ(records_[0]->largest_piece, limits_.read_bytes_max);
}

TEST_F(ClientListenerTest, AStreamThatHasEnoughIsNotRead) {
  const auto client = connect();
  newest_->wants = false;
  newest_->host.touch();
  client->send("one");
  until([&] { return client->received() == "one"; });  // it was awaited already
  client->send("two");
  for (int i = 0; i < 20; ++i) world_->turn(milliseconds(1));
  EXPECT_EQ(records_[0]->input, "one");
  newest_->wants = true;
  newest_->host.touch();
  until([&] { return client->received() == "onetwo"; });
}

// As every library's pipeline does.
TEST_F(ClientListenerTest, AClientThatWritesAllBeforeItReadsIsRead) {
  const auto client = connect();
  std::string all;
  for (int i = 0; all.size() < 20u << 20; ++i) all += std::to_string(i) + "\n";
  for (size_t at = 0; at < all.size(); at += 64u << 10) {
    client->send(all.substr(at, 64u << 10));
    until([&] { return records_[0]->input.size() >= std::min(at + (64u << 10), all.size()); });
  }
  EXPECT_GT(newest_->host.unsent_bytes(), 0u);
  EXPECT_FALSE(newest_->out.empty()) << "the stream keeps what the socket does not take yet";
  until([&] { return client->received().size() == all.size(); });
  EXPECT_EQ(client->received(), all);
  EXPECT_EQ(newest_->host.unsent_bytes(), 0u);
  EXPECT_GT(newest_->sent, 1);
}

TEST_F(ClientListenerTest, AStreamThatIsCutOffIsClosedAtOnce) {
  limits_.linger = seconds(60);
  const auto client = connect();
  newest_->say(std::string(16u << 20, 'r'));
  until([&] { return newest_->host.unsent_bytes() > 0; });
  newest_->dropped = true;
  newest_->host.touch();
  until([&] { return records_[0]->destroyed; });
  until([&] { return client->ended(); });
  EXPECT_LT(client->received().size(), 16u << 20);
  EXPECT_EQ(listener_->counts().cut_off, 1u);
}

TEST_F(ClientListenerTest, ASearchDoesNotLingerWhenItsClientHasLeft) {
  limits_.linger = seconds(600);
  limits_.search_linger = milliseconds(10);
  auto client = connect();
  newest_->searches = true;
  newest_->end_with_input = false;
  client.reset();
  until([&] { return records_[0]->destroyed; });
  EXPECT_EQ(records_[0]->ends_of_input, 1);
}

// It has said that it sends no more, and reads for longer than a stream may linger.
TEST_F(ClientListenerTest, ASlowReaderHasItsTimeToTheEnd) {
  limits_.linger = milliseconds(500);  // more than a busy machine holds this process up
  const auto client = connect();
  newest_->say(std::string(30u << 20, 'r'));
  client->end_sending();
  until([&] { return records_[0]->ends_of_input == 1; });
  const Instant begin = world_->now().monotonic;
  size_t received = 0;
  // A piece whenever a part of the time has passed.
  until([&] {
    if (world_->now().monotonic - begin >= limits_.linger * 3) return true;
    const auto parts =
        static_cast<size_t>((world_->now().monotonic - begin).ns / milliseconds(20).ns);
    if (received < parts * (256u << 10)) received += client->receive_some(256u << 10);
    return false;
  });
  EXPECT_FALSE(records_[0]->destroyed);
  until([&] { return client->received().size() == 30u << 20 && client->ended(); });
  EXPECT_EQ(listener_->counts().cut_off, 0u);
}

TEST_F(ClientListenerTest, OneTooManyIsToldSo) {
  limits_.clients_max = 2;
  const auto one = connect();
  auto two = connect();
  PlainSocket third(listener_->port());
  third.send("PING\r\n");
  until([&] { return third.ended(); });
  EXPECT_EQ(third.received(), "-ERR max number of clients reached\r\n");
  EXPECT_FALSE(third.was_reset());
  EXPECT_EQ(listener_->counts().refused, 1u);
  EXPECT_EQ(records_.size(), 2u) << "no stream was made for it";
  two.reset();
  until([&] { return records_[1]->destroyed; });
  const auto fourth = connect();
  fourth->send("x");
  until([&] { return fourth->received() == "x"; });
}

TEST_F(ClientListenerTest, HalfClosedClientsGetTheirReplies) {
  limits_.linger = seconds(60);
  const auto client = connect();
  newest_->end_with_input = false;
  client->send("PING\r\n");
  client->end_sending();
  until([&] { return records_[0]->ends_of_input == 1; });
  until([&] { return client->received() == "PING\r\n"; });
  EXPECT_FALSE(client->ended()) << "a reply is under way";
  newest_->out.push_back(Payload::copy_of("late"));
  newest_->ended = true;
  newest_->host.touch();
  until([&] { return client->ended(); });
  EXPECT_EQ(client->received(), "PING\r\nlate");
  EXPECT_FALSE(client->was_reset());
  EXPECT_TRUE(records_[0]->destroyed);
  EXPECT_EQ(listener_->counts().cut_off, 0u);
}

TEST_F(ClientListenerTest, AStreamThatDoesNotEndIsEnded) {
  const auto client = connect();
  newest_->end_with_input = false;
  client->end_sending();
  until([&] { return records_[0]->destroyed; });
  EXPECT_EQ(listener_->counts().cut_off, 1u);
}

TEST_F(ClientListenerTest, LastWordsArriveThoughTheClientStillTalks) {
  limits_.drain = seconds(60);
  const auto client = connect();
  client->send("QUIT");
  until([&] { return records_[0]->destroyed; });
  client->send(std::string(50'000, 'x'));
  until([&] { return client->received() == "QUIT" && client->ended(); });
  EXPECT_FALSE(client->was_reset());
  EXPECT_EQ(records_[0]->input, "QUIT") << "what comes after is not looked at";
  EXPECT_EQ(listener_->counts().connected, 0u);
}

TEST_F(ClientListenerTest, NothingIsHandedToAClosedStream) {
  limits_.linger = seconds(60);
  const auto client = connect();
  newest_->echo = false;
  newest_->out.push_back(Payload::copy_of(std::string(16u << 20, 'r')));
  newest_->ended = true;
  newest_->host.touch();
  until([&] { return newest_->host.unsent_bytes() > 0; });
  client->send("more");  // it was awaited already
  until([&] { return listener_->counts().bytes_in == 4; });
  EXPECT_EQ(records_[0]->input, "");
  until([&] { return client->received().size() == 16u << 20 && client->ended(); });
}

TEST_F(ClientListenerTest, AStreamMayBeClosedFromTheStart) {
  on_new_ = [](EchoStream& stream) {
    stream.out.push_back(Payload::copy_of("-DENIED\r\n"));
    stream.ended = true;
  };
  const auto client = connect();
  client->send("PING\r\n");
  until([&] { return client->ended(); });
  EXPECT_EQ(client->received(), "-DENIED\r\n");
}

TEST_F(ClientListenerTest, AResetConnectionIsNoticed) {
  auto client = connect();
  newest_->echo = false;
  newest_->say(std::string(1000, 'r'));
  for (int i = 0; i < 3; ++i) world_->turn(milliseconds(1));
  client.reset();  // with unread bytes: the kernel resets
  until([&] { return records_[0]->destroyed; });
  EXPECT_EQ(records_[0]->ends_of_input, 0);
}

TEST_F(ClientListenerTest, HandingOverIsSlicedAndNobodyIsForgotten) {
  limits_.hand_over_time_max = nanoseconds(0);  // one connection a turn
  const auto clients = connect(20);
  for (size_t round = 1; round <= 3; ++round) {
    for (const auto& client : clients) client->send("x");
    const Instant start = world_->now().monotonic;
    const auto served = [&](const auto& record) { return record->input.size() == round; };
    while (!std::all_of(records_.begin(), records_.end(), served)) {
      ASSERT_TRUE(world_->turn(seconds(40)));
      ASSERT_LT(world_->now().monotonic, start + seconds(30)) << "it slept though clients waited";
    }
  }
}

TEST_F(ClientListenerTest, BytesThatWaitToBeHandedOverOutlastOutput) {
  limits_.hand_over_time_max = nanoseconds(0);  // one connection a turn
  const auto clients = connect(5);
  for (const auto& client : clients) client->send("x");
  EXPECT_TRUE(until([&] {
    for (EchoStream* stream : streams_) stream->host.touch();
    return std::ranges::all_of(records_, [](const auto& record) { return record->input == "x"; });
  }));
}

TEST_F(ClientListenerTest, LargeOutputsShareWhatATurnSends) {
  limits_.send_bytes_each = 100;
  limits_.send_bytes_shared = 600;
  const auto clients = connect(10);
  for (size_t large = 1; large <= streams_.size(); ++large) {
    streams_[large - 1]->say(std::string(5000, 'r'));
    const uint64_t before = listener_->counts().bytes_out;
    world_->turn(milliseconds(0));
    EXPECT_EQ(listener_->counts().bytes_out - before, std::max<size_t>(600, large * 100));
  }
  for (const auto& client : clients) until([&] { return client->received().size() == 5000; });
}

TEST_F(ClientListenerTest, AClientThatIsFarBehindGetsMoreThanItsShare) {
  limits_.send_bytes_each = limits_.send_bytes_shared = 100;
  const auto client = connect();
  newest_->say(std::string(3u << 20, 'r'));
  world_->turn(milliseconds(0));
  EXPECT_GT(listener_->counts().bytes_out, 4096u);
}

TEST_F(ClientListenerTest, InputThatIsNotWantedDoesNotKeepTheLoopBusy) {
  on_new_ = [](EchoStream& stream) { stream.wants = false; };
  const auto client = connect();
  const uint64_t before = world_->statistics().handlers;
  client->send("x");
  for (int i = 0; i < 10; ++i) world_->turn(milliseconds(0));
  EXPECT_LE(world_->statistics().handlers - before, 1u);
}

// More clients than receive at once; some are cut off while their bytes wait in the buffer.
TEST_F(ClientListenerTest, WithAndWithoutBatchesEveryClientGetsItsOwnBytes) {
  limits_.read_bytes_max = limits_.send_bytes_each = limits_.send_bytes_shared = 100;
  const auto text_of = [](size_t i) { return std::string(250 + i, static_cast<char>(i)); };
  for (const int variant : {0, 1, 2, 3}) {
    limits_.hand_over_time_max = variant % 2 == 0 ? nanoseconds(0) : seconds(10);
    limits_.io_uring = variant < 2;
    listen();
    const auto clients = connect(120);
    for (size_t i = 0; i < clients.size(); ++i) clients[i]->send(text_of(i));
    world_->turn(milliseconds(0));
    for (size_t i = 0; i < clients.size(); i += 7) {
      streams_[i]->dropped = true;
      streams_[i]->host.touch();
    }
    for (size_t i = 0; i < clients.size(); ++i) {
      ASSERT_TRUE(until(
          [&] { return i % 7 == 0 ? clients[i]->ended() : clients[i]->received() == text_of(i); }));
    }
  }
}

TEST_F(ClientListenerTest, ABatchSendsTheRestOfALongReply) {
  limits_.send_bytes_each = limits_.send_bytes_shared = 10;
  const auto client = connect();
  for (const char* part : {"abc", "defghijklm", "nop"}) newest_->say(part);
  until([&] { return client->received().size() >= 16; });
  EXPECT_EQ(client->received(), "abcdefghijklmnop");
}

TEST_F(ClientListenerTest, TheEndTellsEveryStream) {
  const auto one = connect();
  const auto two = connect();
  one->send("QUIT");
  until([&] { return records_[0]->destroyed; });  // draining
  listener_->stop_accepting();
  newest_->say("bye");
  EXPECT_FALSE(listener_->all_sent());
  until([&] { return listener_->all_sent(); });
  listener_.reset();
  EXPECT_TRUE(records_[1]->destroyed);
  EXPECT_EQ(two->received(), "bye");
  for (int i = 0; i < 5; ++i)
    world_->turn(milliseconds(1));  // handlers that come late find nothing
  EXPECT_TRUE(two->ended());
}

// As when the process may open no more files.
TEST_F(ClientListenerTest, AcceptingGoesOnWhenDescriptorsAreFreeAgain) {
  listen();
  PlainSocket client(listener_->port());
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  rlimit none = before;
  none.rlim_cur = 3;
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  for (int i = 0; i < 10; ++i) world_->turn(milliseconds(1));
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &before), 0);
  EXPECT_TRUE(records_.empty());
  EXPECT_THAT(world::text_of_file(scratch_.path("log-1")),
              HasSubstr("cannot accept connections of clients, they wait: Too many open files"));
  client.send("x");
  until([&] { return client.received() == "x"; });
}

TEST_F(ClientListenerTest, APortInUseIsSaid) {
  listen();
  const auto second = open_client_sockets({.tcp = {{{"127.0.0.1", listener_->port()}}}}, nullptr);
  ASSERT_FALSE(second);
  EXPECT_EQ(second.error().fault, Fault::refused);
  EXPECT_THAT(second.error().message, HasSubstr("cannot listen for clients at"));
}

}  // namespace
}  // namespace coterie::server
