// Channel, handshake, tokens and rates: each rule alone, and seeded runs on a simulated bad link.
#include <set>

#include <gtest/gtest.h>

#include "coterie/course/algorithms/secure/channel.h"
#include "coterie/course/algorithms/secure/handshake.h"
#include "coterie/course/algorithms/secure/rate_limiter.h"
#include "coterie/course/algorithms/secure/token.h"
#include "coterie/tools/sim/scripted_network.h"

namespace coterie::secure {
namespace {

const PrivateKey authority(1), ann(2), bank(3), eve(4);
const SharedKey key = ann.agree(bank.public_key(), 0);

TEST(Symbolic, OnlyTheTwoEndsRead) {
  const Text text("a", key);
  EXPECT_EQ(text.read(bank.agree(ann.public_key(), 0)), "a");
  EXPECT_FALSE(text.read(bank.agree(ann.public_key(), 1)));
  EXPECT_FALSE(text.read(eve.agree(ann.public_key(), 0)));
  EXPECT_FALSE(text.read({}));
}

TEST(Channel, RefusesWhatWasChangedAndStaysAsItWas) {
  const Record good = Sender({}, key).seal("a");
  Record flipped = good, renumbered = good, stripped = good;
  flipped.content.text.flip("\1"), renumbered.content.sequence = 1000, stripped.mac.reset();
  Receiver receiver({}, key);
  for (const Record& bad : {flipped, renumbered, stripped}) EXPECT_FALSE(receiver.open(bad));
  EXPECT_EQ(receiver.open(good).value_or(""), "a");
  Receiver checksum_only({.authentication = false}, key);
  EXPECT_FALSE(checksum_only.open(flipped));
  EXPECT_FALSE(checksum_only.open({{1, Text("abc", key)}}));
}

TEST(Channel, HasAWindowOf64) {
  Sender sender({}, key);
  const Record first = sender.seal("1"), second = sender.seal("2");
  for (int i = 3; i < 65; ++i) sender.seal("");
  Receiver receiver({}, key);
  EXPECT_TRUE(receiver.open(sender.seal("65")));
  EXPECT_FALSE(receiver.open(first));
  EXPECT_TRUE(receiver.open(second));
  EXPECT_FALSE(receiver.open(second));
}

TEST(Channel, OpensEachRecordThatArrivesOnce) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    sim::ScriptedNetwork<Record> network(
        {seed, {sim::Delay::uniform({}, milliseconds(60)), 0.2, 0.5}}, 2);
    Sender sender({}, key);
    Receiver receiver({}, key);
    std::set<uint64_t> arrived;
    network.on_receive([&](NodeId, NodeId, const Record& record) {
      const uint64_t n = record.content.sequence;
      EXPECT_EQ(receiver.open(record).value_or(""),
                arrived.insert(n).second ? std::to_string(n) : "");
    });
    for (int i = 1; i <= 300; ++i) {
      network.send(NodeId(1), NodeId(2), sender.seal(std::to_string(i)));
      network.run_for(milliseconds(1));
    }
    EXPECT_GT(arrived.size(), 200u);
  }
}

HandshakeOptions side(bool is_client, uint64_t ephemeral) {
  const PrivateKey& own = is_client ? ann : bank;
  return {NodeId(is_client ? 2 : 1),
          is_client,
          Certificate({is_client ? "ann" : "bank", own.public_key()}, authority),
          own,
          PrivateKey(ephemeral),
          authority.public_key(),
          [](const std::string& name) { return name != "eve"; }};
}
Handshake::Effects step(Handshake& machine, Handshake::Input input, Instant now = {}) {
  Handshake::Effects out;
  machine.step(std::move(input), {now, {}}, out);
  return out;
}
Received<HandshakeMessage> sent(const Handshake::Effects& out) {
  return {{}, out.messages.at(0).message};
}

TEST(Handshake, MakesAllThreeChecks) {
  const auto refusal_of = [](const Certificate& certificate) {
    HandshakeOptions impostor = side(false, 11);
    impostor.certificate = certificate, impostor.key = eve;
    Handshake client(side(true, 10), {}), server(impostor, {});
    const auto out = step(client, sent(step(server, sent(step(client, Tick{})))));
    EXPECT_FALSE(client.session());
    return out.errors.at(0).message;
  };
  EXPECT_EQ(refusal_of({{"bank", eve.public_key()}, eve}), "unknown authority");
  EXPECT_EQ(refusal_of({{"eve", eve.public_key()}, authority}), "wrong name");
  EXPECT_EQ(refusal_of({{"bank", bank.public_key()}, authority}), "wrong signature");
}

TEST(Handshake, RefusesRecordedReflectedAndChangedMessages) {
  Handshake client(side(true, 10), {}), server(side(false, 11), {});
  const auto hello = sent(step(client, Tick{})), welcome = sent(step(server, hello));
  auto changed = welcome;
  changed.message.value = eve.public_key();
  EXPECT_EQ(step(client, changed).errors.size(), 1u);
  EXPECT_EQ(step(client, hello).errors.size(), 1u);
  const auto finish = sent(step(client, welcome));
  Handshake next_client(side(true, 12), {}), next_server(side(false, 13), {});
  EXPECT_EQ(step(server, sent(step(next_client, Tick{}))).errors.size(), 1u);
  step(next_client, welcome), step(next_server, hello), step(next_server, finish);
  EXPECT_FALSE(next_client.session() || next_server.session());
}

TEST(Handshake, GivesUp) {
  Handshake client(side(true, 10), {});
  for (int i = 0; i < 10; ++i)
    EXPECT_EQ(step(client, Tick{}, client.next_deadline()).messages.size(), 1u);
  EXPECT_EQ(step(client, Tick{}, client.next_deadline()).errors.at(0).fault, Fault::timed_out);
  EXPECT_EQ(client.next_deadline(), Instant::never());
}

TEST(Handshake, AgreesOnNewKeysAfterEachRestartOnABadNetwork) {
  sim::MessageSimulator<Handshake> world(
      {1, {sim::Delay::uniform({}, milliseconds(150)), 0.2, 0.3}});
  const NodeId client(1), server(2);
  uint64_t ephemeral = 10;
  for (const NodeId id : {client, server})
    world.add(id, [&](NodeId self, Now now) {
      return Handshake(side(self == client, ++ephemeral), now);
    });
  SharedKey last;
  for (int i = 0; i < 200; ++i) {
    world.partition({client}), world.run_for(milliseconds(i)), world.heal();
    world.run_for(seconds(3));
    const auto a = world.machine(client).session(), b = world.machine(server).session();
    ASSERT_TRUE(a && b) << i;
    EXPECT_EQ(a->peer_name + b->peer_name, "bankann");
    EXPECT_TRUE(a->sending == b->receiving && a->receiving == b->sending);
    EXPECT_TRUE(a->sending != a->receiving && a->sending != last);
    last = a->sending;
    for (const NodeId id : {client, server}) world.crash(id), world.restart(id);
  }
}

TEST(Token, IsGoodForItsIssuerServiceAndTime) {
  const Token token({"ann", "shop", {100}}, authority);
  EXPECT_EQ(verify(token, authority.public_key(), "shop", {99}).value_or(""), "ann");
  EXPECT_FALSE(verify(token, authority.public_key(), "shop", {100}));
  EXPECT_FALSE(verify(token, authority.public_key(), "bank", {99}));
  EXPECT_FALSE(verify(token, eve.public_key(), "shop", {99}));
}

TEST(RateLimiter, KeepsClientsApartAndForgetsOnlyFullBuckets) {
  RateLimiter limiter({1, seconds(1), 1}, 2);
  const auto admit = [&](uint64_t client, int64_t ms) {
    return limiter.admit(client, Instant{} + milliseconds(ms));
  };
  EXPECT_TRUE(admit(1, 0));
  EXPECT_FALSE(admit(1, 400));
  EXPECT_TRUE(admit(2, 500));
  EXPECT_FALSE(admit(3, 999));
  EXPECT_TRUE(admit(3, 1000));
  EXPECT_FALSE(admit(2, 1499));
  EXPECT_TRUE(admit(2, 1500));
}

}  // namespace
}  // namespace coterie::secure
