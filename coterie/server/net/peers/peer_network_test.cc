// Links between real nodes and with what is no node: dialling again, refusing others, keeping
// bounds.
#include "coterie/server/net/peers/peer_network.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/net/peers/peer_secret.h"
#include "coterie/server/net/peers/preamble.h"
#include "coterie/server/net/sockets/tcp_listener.h"
#include "coterie/server/net/testing/loop_for_test.h"
#include "coterie/server/world/frame.h"

namespace coterie::world {
namespace {

using testing::HasSubstr;
using testing::Not;

struct Node {
  explicit Node(NetOptions options) : world(open_for_test(std::move(options))) {
    world->attach(process);
  }
  RecordingProcess process;
  std::unique_ptr<NetWorld> world;

  uint16_t port() { return world->peer_port(); }
  bool reaches(uint64_t id) { return world->network().connected(NodeId(id)); }
  void dial(uint64_t id, Node& peer) { world->set_peer_address(NodeId(id), loopback(peer.port())); }
  Instant now() const { return world->now().monotonic; }
  // These run only this node.
  void until(const std::function<bool()>& condition) { run_until({world.get()}, condition); }
  void run_for(Duration time) {
    until([this, end = now() + time] { return now() > end; });
  }
  void send(uint64_t to, std::string_view text) {
    process.in_turn = [this, to, bytes = std::string(text)] {
      world->network().send(NodeId(to), {Payload::copy_of(bytes)});
    };
    world->want_turn();
  }
};

class PeerNetworkTest : public testing::Test {
 protected:
  NetOptions options(uint64_t self) {
    NetOptions result = options_for_test(scratch_, self);
    for (uint64_t node = 1; node <= 3; ++node) result.nodes[NodeId(node)] = loopback(1);
    result.peers.backoff_most = milliseconds(40);
    return result;
  }
  std::string log(uint64_t node) {
    return text_of_file(scratch_.path("log-" + std::to_string(node)));
  }
  bool log_says(NetWorld& world, uint64_t node, const std::string& text) {
    return run_until({&world}, [&] { return log(node).contains(text); });
  }
  static std::string preamble(uint64_t from, uint64_t to, uint16_t version = peer_protocol_version,
                              uint64_t process = 0) {
    const auto bytes = encode_preamble(
        {.version = version, .from = NodeId(from), .to = NodeId(to), .process = process});
    return {bytes.data(), bytes.size()};
  }
  static std::string frame(std::string_view text) {
    const std::vector<Payload> parts{Payload::copy_of(text)};
    return frame_header(parts).text() + std::string(text);
  }
  static AnswerCode answer_code_of(const std::string& bytes) {
    const auto answer = decode_answer(std::string_view(bytes).substr(0, answer_bytes));
    return answer ? answer->answer_code : AnswerCode{99};
  }

  ScratchDir scratch_;
};

TEST_F(PeerNetworkTest, TwoNodesFindEachOtherAndTalk) {
  Node one(options(1));
  Node two(options(2));
  one.dial(2, two);
  two.dial(1, one);
  run_until({one.world.get(), two.world.get()}, [&] { return one.reaches(2) && two.reaches(1); });
  one.send(2, "hello");
  run_until({one.world.get(), two.world.get()}, [&] { return !two.process.frames.empty(); });
  EXPECT_EQ(two.process.frames.front(), (std::pair{NodeId(1), std::string("hello")}));
  EXPECT_FALSE(one.reaches(1)) << "a node never dials itself";
}

TEST_F(PeerNetworkTest, ALinkNeedsOneKeyInCommonOnceTheSecretIsDemanded) {
  const PeerKey old_key{'o'}, new_key{'n'};
  NetOptions first = options(1), second = options(2);
  first.secret = std::make_shared<PeerSecret>(PeerSecret{{new_key}, false, {}});
  second.secret = std::make_shared<PeerSecret>(PeerSecret{{old_key}, false, {}});
  Node one(first), two(second);
  one.dial(2, two);
  two.dial(1, one);
  const auto until = [&](const std::function<bool()>& condition) {
    run_until({one.world.get(), two.world.get()}, condition);
  };
  const auto links = [&] { return (one.reaches(2) ? 1 : 0) + (two.reaches(1) ? 1 : 0); };
  until([&] { return links() == 2; });
  EXPECT_EQ(first.secret->proofs.at(NodeId(2)), PeerSecret::Proof::none);

  first.secret->is_demanded = true;
  until([&] { return log(2).contains("this node lacks the cluster's password"); });
  until([&] { return log(1).contains("it lacks the cluster's password"); });
  EXPECT_FALSE(one.reaches(2));
  EXPECT_TRUE(first.secret->proofs.empty());

  first.secret->keys.push_back(old_key);
  until([&] { return links() == 2; });
  EXPECT_EQ(first.secret->proofs.at(NodeId(2)), PeerSecret::Proof::earlier_key);
  one.send(2, "hello");
  until([&] { return !two.process.frames.empty(); });
}

TEST(SecretExchange, AProofCountsOnlyOnceAndOnlyForItsLink) {
  const PeerSecret secret{{key_of_password("word")}, true, {}};
  SecretExchange dialler, listener, later, elsewhere, misled;
  const std::string response = dialler.respond(secret, "1 to 2", listener.challenge("1 to 2"));
  EXPECT_EQ(listener.check_response(secret, response), PeerSecret::Proof::newest_key);
  EXPECT_TRUE(dialler.check_confirmation(secret, "welcome", listener.confirmation("welcome")));
  EXPECT_FALSE(dialler.check_confirmation(secret, "welcome", listener.confirmation("taken")));
  EXPECT_FALSE(
      dialler.check_confirmation(secret, "welcome", response.substr(proof_bytes, proof_bytes)));
  later.challenge("1 to 2");
  EXPECT_EQ(later.check_response(secret, response), PeerSecret::Proof::none);
  const std::string for_another = misled.respond(secret, "1 to 3", elsewhere.challenge("1 to 2"));
  EXPECT_EQ(elsewhere.check_response(secret, for_another), PeerSecret::Proof::none);
}

TEST_F(PeerNetworkTest, NamesAreResolved) {
  Node two(options(2));
  NetOptions by_name = options(1);
  by_name.nodes[NodeId(2)] = "localhost:" + std::to_string(two.port());
  Node one(by_name);
  run_until({one.world.get(), two.world.get()}, [&] { return one.reaches(2); });
}

TEST_F(PeerNetworkTest, ANameThatCannotBeResolvedIsTriedAgainAndLoggedOnce) {
  NetOptions wrong = options(1);
  wrong.nodes[NodeId(2)] = "no-such-host.invalid:7579";
  Node one(wrong);
  log_says(*one.world, 1,
           "cannot reach node 2 at no-such-host.invalid:7579: cannot resolve its name");
  Node two(options(2));
  one.dial(2, two);
  run_until({one.world.get(), two.world.get()}, [&] { return one.reaches(2); });
}

TEST_F(PeerNetworkTest, TheSameComplaintIsLoggedOnce) {
  Node one(options(1));
  log_says(*one.world, 1, "cannot reach node 3");
  one.run_for(milliseconds(300));  // several attempts
  const std::string text = log(1);
  const size_t first = text.find("cannot reach node 2");
  ASSERT_NE(first, std::string::npos);
  EXPECT_EQ(text.find("cannot reach node 2", first + 1), std::string::npos) << text;
}

TEST_F(PeerNetworkTest, AfterARestartBothDirectionsComeBack) {
  Node one(options(1));
  auto two = std::make_unique<Node>(options(2));
  NetOptions again = options(2);
  again.listen = loopback(two->port());
  again.nodes[NodeId(1)] = loopback(one.port());
  one.world->set_peer_address(NodeId(2), again.listen);
  two->dial(1, one);
  const auto both = [&] { return one.reaches(2) && two->reaches(1); };
  run_until({one.world.get(), two->world.get()}, both);
  two.reset();
  one.until([&] {
    return one.process.count(NodeId(2), LinkChange::outgoing_down) == 1 &&
           one.process.count(NodeId(2), LinkChange::incoming_down) == 1;
  });
  EXPECT_FALSE(one.reaches(2));
  two = std::make_unique<Node>(again);
  run_until({one.world.get(), two->world.get()}, both);
  one.until([&] { return one.process.count(NodeId(2), LinkChange::outgoing_up) == 2; });
}

TEST_F(PeerNetworkTest, APeerThatCallsIsCalledBackAtOnce) {
  NetOptions patient = options(1);
  patient.peers.backoff_least = patient.peers.backoff_most = seconds(60);
  Node one(patient);
  log_says(*one.world, 1, "cannot reach node 2");
  one.run_for(milliseconds(30));
  NetOptions calling = options(2);
  calling.nodes[NodeId(1)] = loopback(one.port());
  Node two(calling);
  one.dial(2, two);
  run_until({one.world.get(), two.world.get()}, [&] { return one.reaches(2); });
}

TEST_F(PeerNetworkTest, StrangersAreRefusedAndToldWhy) {
  Node one(options(1));
  const auto refused = [&](const std::string& said, AnswerCode answer_code,
                           const std::string& logged) {
    PlainSocket stranger(one.port());
    stranger.send(said);
    one.until([&] { return stranger.ended(); });
    EXPECT_EQ(stranger.received().size(), answer_bytes);
    EXPECT_EQ(answer_code_of(stranger.received()), answer_code);
    EXPECT_THAT(log(1), HasSubstr(logged));
  };
  refused(preamble(2, 3), AnswerCode::other_target, "node 2 wants to reach node 3; this is node 1");
  refused(preamble(9, 1), AnswerCode::unknown_node,
          "it says it is node 9, which is not in our cluster");
  refused(preamble(1, 1), AnswerCode::unknown_node, "it says it is node 1, which we are");
  refused(preamble(2, 1, 77), AnswerCode::other_version,
          "it speaks version 77 of the peer protocol, we speak 2");
  // As the first version did: 24 bytes, and then it waits for an answer.
  refused(preamble(2, 1, 1).substr(0, 24), AnswerCode::other_version, "it speaks version 1");

  PlainSocket browser(one.port());
  browser.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n");
  one.until([&] { return browser.ended(); });
  EXPECT_EQ(browser.received(), "");
  EXPECT_THAT(log(1), HasSubstr("not a Coterie node"));
  EXPECT_TRUE(one.process.links.empty() && one.process.frames.empty());
}

TEST_F(PeerNetworkTest, WhoIsRefusedSaysWhyAndKeepsTrying) {
  Node three(options(3));
  NetOptions mistaken = options(1);
  mistaken.nodes[NodeId(2)] = loopback(three.port());
  Node one(mistaken);
  run_until({one.world.get(), three.world.get()}, [&] {
    return log(1).contains("refused by node 3: another node answers at that address");
  });
  EXPECT_FALSE(one.reaches(2));
  EXPECT_EQ(one.process.count(NodeId(2), LinkChange::outgoing_up), 0);
  Node two(options(2));
  one.dial(2, two);
  run_until({one.world.get(), two.world.get(), three.world.get()}, [&] { return one.reaches(2); });
}

TEST_F(PeerNetworkTest, APeerMayArriveInPieces) {
  Node one(options(1));
  PlainSocket peer(one.port());
  const std::string bytes =
      preamble(2, 1) + frame("first") + frame(std::string(300'000, 'x')) + frame("last");
  size_t sent = 0;
  one.until([&] {
    sent += peer.send(std::string_view(bytes).substr(sent, sent < 60 ? 1 : bytes.size()));
    return one.process.frames.size() == 3;
  });
  EXPECT_EQ(answer_code_of(peer.received()), AnswerCode::welcome);
  EXPECT_EQ(one.process.frames[0].second, "first");
  EXPECT_EQ(one.process.frames[1].second.size(), 300'000u);
  EXPECT_EQ(one.process.frames[2].second, "last");
  EXPECT_EQ(one.process.frames[2].first, NodeId(2));
}

TEST_F(PeerNetworkTest, ADamagedFrameEndsTheConnection) {
  Node one(options(1));
  for (const bool too_long : {false, true}) {
    PlainSocket peer(one.port());
    std::string bad = frame("damaged");
    bad[too_long ? 3 : 9] = '\x7f';
    peer.send(preamble(2, 1) + frame("good") + bad + frame("behind"));
    one.until([&] { return peer.ended(); });
  }
  ASSERT_EQ(one.process.frames.size(), 2u) << "nothing behind the damage";
  EXPECT_THAT(log(1), HasSubstr("frame fails its CRC"));
  EXPECT_THAT(log(1), HasSubstr("frame larger than the limit"));
  one.until([&] { return one.process.count(NodeId(2), LinkChange::incoming_down) == 2; });
}

TEST_F(PeerNetworkTest, ANewerConnectionOfAPeerReplacesTheOlder) {
  Node one(options(1));
  PlainSocket older(one.port());
  older.send(preamble(2, 1) + frame("old"));
  one.until([&] { return one.process.frames.size() == 1; });
  PlainSocket newer(one.port());
  newer.send(preamble(2, 1) + frame("new"));
  one.until([&] { return one.process.frames.size() == 2 && older.ended(); });
  older.send(frame("ghost"));
  newer.send(frame("newest"));
  one.until([&] { return one.process.frames.size() == 3; });
  EXPECT_EQ(one.process.frames.back().second, "newest");
  EXPECT_EQ(one.process.count(NodeId(2), LinkChange::incoming_down), 1) << "the older one";
  newer.close();
  one.until([&] { return one.process.count(NodeId(2), LinkChange::incoming_down) == 2; });
}

TEST_F(PeerNetworkTest, OfTwoProcessesWithOneIdTheLivingOneStays) {
  NetOptions patient = options(1);
  patient.peers.alive_within = milliseconds(300);
  Node one(patient);
  const auto connect = [&](uint64_t process, std::string_view text) {
    auto peer = std::make_unique<PlainSocket>(one.port());
    peer->send(preamble(2, 1, peer_protocol_version, process) + frame(text));
    one.until([&] { return peer->received().size() == answer_bytes; });
    return peer;
  };
  const auto older = connect(7, "old");
  EXPECT_EQ(answer_code_of(older->received()), AnswerCode::welcome);
  const auto stranger = connect(8, "new");
  EXPECT_EQ(answer_code_of(stranger->received()), AnswerCode::taken);
  one.until([&] { return stranger->ended(); });
  EXPECT_FALSE(older->ended());
  EXPECT_THAT(log(1), HasSubstr("it says it is node 2, as does 127.0.0.1:"));

  // The same process dials again when it has lost its connection, whether we know it or not.
  const auto again = connect(7, "again");
  EXPECT_EQ(answer_code_of(again->received()), AnswerCode::welcome);
  // Everything received counts; and a link that was silent for long enough is given up.
  const Instant silent_since = one.now() + milliseconds(400);
  one.until([&] {
    again->send(frame("alive"));
    return one.now() > silent_since;
  });
  EXPECT_EQ(answer_code_of(connect(8, "new")->received()), AnswerCode::taken);
  one.run_for(milliseconds(320));
  const auto heir = connect(8, "heir");
  EXPECT_EQ(answer_code_of(heir->received()), AnswerCode::welcome);
  one.until([&] { return one.process.frames.back().second == "heir"; });
  EXPECT_TRUE(again->ended());
}

// Nodes 1 and 3, and a second node 2 beside the first.
class TakenIdTest : public PeerNetworkTest {
 protected:
  NetOptions second_two() {
    NetOptions result = options_for_test(scratch_, 2);
    result.data_dir = scratch_.path("data-second");
    result.log.file = scratch_.path("log-second");
    result.nodes = {{NodeId(1), loopback(one_.port())},
                    {NodeId(2), loopback(1)},
                    {NodeId(3), loopback(three_.port())}};
    result.peers.backoff_most = milliseconds(40);
    result.peers.taken_patience = milliseconds(400);
    return result;
  }
  void connect_first() {
    first_.dial(1, one_);
    first_.dial(3, three_);
    run_until({one_.world.get(), three_.world.get(), first_.world.get()},
              [&] { return first_.reaches(1) && first_.reaches(3); });
  }

  NetOptions judging(uint64_t self) {
    NetOptions result = options(self);
    result.peers.alive_within = milliseconds(300);
    return result;
  }

  Node one_{judging(1)};
  Node three_{judging(3)};
  Node first_{options(2)};
};

TEST_F(TakenIdTest, TheNewcomerEndsAndSaysWhatToDo) {
  connect_first();
  Node second(second_two());
  uint64_t turns = 0;
  const Instant start = second.now();
  run_until({one_.world.get(), three_.world.get(), first_.world.get(), second.world.get()}, [&] {
    first_.send(turns++ % 2 == 0 ? 1 : 3, "alive");
    return second.world->ended().has_value();
  });
  ASSERT_TRUE(second.world->ended());
  EXPECT_EQ(second.world->ended()->exit_code, 78);
  EXPECT_EQ(second.world->ended()->reason,
            "node 2 is taken: 2 of its 2 peers are connected to another process with this id. Stop "
            "that one first, or give this one its own --node");
  EXPECT_GE(second.now() - start, milliseconds(400)) << "not at the first answer";
  EXPECT_TRUE(second.process.links.empty());
  EXPECT_EQ(first_.process.count(NodeId(1), LinkChange::outgoing_down), 0);
  EXPECT_EQ(one_.process.count(NodeId(2), LinkChange::incoming_down), 0);
  EXPECT_FALSE(first_.world->ended());
}

TEST_F(TakenIdTest, WhoComesBackOutlastsItsOldConnections) {
  connect_first();
  // The first one stops without closing: its connections stay, and it is silent.
  NetOptions again = second_two();
  again.peers.taken_patience = seconds(5);
  Node second(again);
  run_until({one_.world.get(), three_.world.get(), second.world.get()},
            [&] { return second.reaches(1) && second.reaches(3); });
  EXPECT_THAT(text_of_file(again.log.file), HasSubstr("another process that says it is this node"));
  EXPECT_FALSE(second.world->ended());
}

TEST_F(TakenIdTest, WhomOnePeerWelcomesStays) {
  NetOptions wanted = second_two();
  first_.dial(1, one_);
  run_until({one_.world.get(), first_.world.get()}, [&] { return first_.reaches(1); });
  Node second(wanted);
  run_until({three_.world.get(), second.world.get()}, [&] { return second.reaches(3); });
  const Instant later = second.now() + milliseconds(600);
  run_until({one_.world.get(), three_.world.get(), first_.world.get(), second.world.get()}, [&] {
    first_.send(1, "alive");
    return second.now() > later;
  });
  EXPECT_THAT(text_of_file(wanted.log.file), HasSubstr("refused by node 1"));
  EXPECT_FALSE(second.world->ended());
}

TEST_F(PeerNetworkTest, TheNamelessAreFewAndNotForLong) {
  NetOptions strict = options(1);
  strict.peers.unidentified_max = 3;
  strict.peers.identify_timeout = seconds(1);
  Node one(strict);
  std::vector<std::unique_ptr<PlainSocket>> silent;
  for (int i = 0; i < 3; ++i) silent.push_back(std::make_unique<PlainSocket>(one.port()));
  PlainSocket fourth(one.port());
  one.until([&] { return fourth.ended(); });
  for (const auto& socket : silent) EXPECT_FALSE(socket->ended());
  one.until([&] {
    return std::ranges::all_of(silent, [](const auto& socket) { return socket->ended(); });
  });
  EXPECT_THAT(log(1), HasSubstr("it did not say who it is"));
  PlainSocket peer(one.port());
  peer.send(preamble(2, 1) + frame("x"));
  one.until([&] { return one.process.frames.size() == 1; });
}

TEST_F(PeerNetworkTest, AFullQueueBreaksTheLinkAndItComesBack) {
  Node two(options(2));
  NetOptions small = options(1);
  small.nodes[NodeId(2)] = loopback(two.port());
  small.peers.queue_bytes_max = 1u << 20;
  Node one(small);
  run_until({one.world.get(), two.world.get()}, [&] { return one.reaches(2); });
  const std::string large(400'000, 'x');
  one.until([&] {
    EXPECT_LE(one.world->network().queued_bytes(NodeId(2)), small.peers.queue_bytes_max);
    one.send(2, large);
    return one.process.count(NodeId(2), LinkChange::outgoing_down) == 1;
  });
  EXPECT_THAT(log(1), HasSubstr("lost the connection to node 2"));
  EXPECT_THAT(log(1), HasSubstr("bytes wait for it"));
  EXPECT_EQ(one.world->network().queued_bytes(NodeId(2)), 0u);
  run_until({one.world.get(), two.world.get()}, [&] { return one.reaches(2); });
  one.send(2, "after");
  run_until({one.world.get(), two.world.get()}, [&] {
    return !two.process.frames.empty() && two.process.frames.back().second == "after";
  });
}

// What a port without a process behind it does: the kernel accepts, nobody answers.
TEST_F(PeerNetworkTest, AListeningSocketAloneIsNoPeer) {
  Poller poller;
  Timers timers;
  TcpListener listener(poller, timers, "nobody", nullptr);
  ASSERT_TRUE(listener.open({"127.0.0.1", 0}));
  NetOptions impatient = options(1);
  impatient.nodes[NodeId(2)] = loopback(listener.port());
  impatient.peers.attempt_timeout = milliseconds(50);
  Node one(impatient);
  log_says(*one.world, 1,
           "cannot reach node 2 at " + impatient.nodes[NodeId(2)] + ": it does not answer");
  EXPECT_FALSE(one.reaches(2));
  EXPECT_EQ(one.process.count(NodeId(2), LinkChange::outgoing_up), 0);
}

TEST_F(PeerNetworkTest, ALinkThatBreaksAtOnceIsNotDialledInARush) {
  NetOptions slow = options(1);
  slow.peers.backoff_least = milliseconds(20);
  slow.peers.backoff_most = seconds(1);
  Node two(options(2));
  slow.nodes[NodeId(2)] = loopback(two.port());
  Node one(slow);
  const Instant start = one.now();
  for (int round = 1; round <= 4; ++round) {
    run_until({one.world.get(), two.world.get()},
              [&] { return one.process.count(NodeId(2), LinkChange::outgoing_up) == round; });
    one.world->break_link(NodeId(2));
  }
  // Three waits of at least 10, 20 and 40 ms.
  EXPECT_GE(one.now(), start + milliseconds(70));
}

}  // namespace
}  // namespace coterie::world
