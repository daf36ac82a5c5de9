// The rules of PBFT one by one: what is verified, what a replica votes for, and what a client believes.
// The test holds all keys, and plays everybody else.
#include <gtest/gtest.h>

#include "coterie/course/algorithms/pbft/client.h"
#include "coterie/course/algorithms/pbft/replica.h"
#include "coterie/course/algorithms/pbft/verify.h"

namespace coterie::pbft {

namespace {

using Ids = std::initializer_list<uint64_t>;

Key key(uint64_t node) { return Key(NodeId(node)); }
const Signed<Request> x = key(5).sign(Request{1, "x"}), y = key(6).sign(Request{1, "y"});

Signed<PrePrepare> pre_prepare(uint64_t view, uint64_t sequence, const RequestOrNull& request) {
  return key(1 + view % 4).sign(assign(view, sequence, request));
}

Assignment of(const Signed<PrePrepare>& one) { return {one->view, one->sequence, one->digest}; }

template <class Body>
std::vector<Signed<Body>> votes(const Body& body, Ids senders) {
  std::vector<Signed<Body>> all;
  all.reserve(senders.size());
  for (const uint64_t sender : senders) all.push_back(key(sender).sign(body));
  return all;
}

PreparedCertificate prepared(const Signed<PrePrepare>& one, Ids senders = {3, 4}) {
  return {one, votes(Prepare{of(one)}, senders)};
}

Message committed(const Signed<PrePrepare>& one, Ids senders = {1, 2, 3}) {
  return key(1).sign(CommittedCertificate{one, votes(Commit{of(one)}, senders)});
}

StableCheckpoint stable(const State& state, Ids senders = {1, 2, 3}) {
  const Checkpoint checkpoint{100, digest_of(state)};
  return {checkpoint, votes(checkpoint, senders)};
}

TEST(PbftVerify, SignaturesAndRoles) {
  EXPECT_TRUE(verify({}, pre_prepare(0, 1, x)));
  EXPECT_FALSE(verify({}, key(2).sign(assign(0, 1, x))));
  EXPECT_FALSE(verify({}, key(2).sign_as(NodeId(1), assign(0, 1, x))));
  EXPECT_FALSE(verify({}, pre_prepare(0, 1, key(1).sign_as(NodeId(5), *x))));
  EXPECT_FALSE(verify({}, key(1).sign(PrePrepare{{0, 1, digest_of(y)}, x})));
  EXPECT_FALSE(verify({}, key(7).sign(*x)));
  EXPECT_FALSE(verify({}, key(5).sign(Commit{})));
}

TEST(PbftVerify, CertificatesNeedAQuorumOfDifferentReplicas) {
  const auto one = pre_prepare(0, 1, x);
  EXPECT_TRUE(verify({}, committed(one)));
  EXPECT_FALSE(verify({}, committed(one, {1, 2})));
  EXPECT_FALSE(verify({}, committed(one, {1, 2, 2})));
  EXPECT_TRUE(verify({}, key(1).sign(StateTransfer{stable({"a"}), State{"a"}})));
  EXPECT_FALSE(verify({}, key(1).sign(StateTransfer{stable({"a"}), State{"b"}})));
  EXPECT_FALSE(verify({}, key(1).sign(ViewChange{1, stable({"a"}, {1, 2})})));
}

TEST(PbftVerify, AViewChangeProvesWhatWasPrepared) {
  const auto holds = [](const PreparedCertificate& one) {
    return verify({}, key(4).sign(ViewChange{1, {}, {one}}));
  };
  const auto one = pre_prepare(0, 200, x);
  EXPECT_TRUE(holds(prepared(one)));
  EXPECT_FALSE(holds(prepared(one, {4})));
  EXPECT_FALSE(holds(prepared(one, {1, 4})));  // the primary twice
  EXPECT_FALSE(holds({pre_prepare(0, 200, y), prepared(one).prepares}));
  EXPECT_FALSE(holds(prepared(pre_prepare(0, 201, x))));
  EXPECT_FALSE(holds(prepared(pre_prepare(1, 1, x))));
}

TEST(PbftVerify, ANewViewKeepsWhatWasPreparedLastAndFillsGaps) {
  const std::vector changes{key(1).sign(ViewChange{2, {}, {prepared(pre_prepare(0, 2, x))}}),
                            key(2).sign(ViewChange{2, {}, {prepared(pre_prepare(1, 2, y))}}),
                            key(3).sign(ViewChange{2})};
  const auto gap = pre_prepare(2, 1, std::nullopt);
  EXPECT_TRUE(verify({}, key(3).sign(NewView{2, changes, {gap, pre_prepare(2, 2, y)}})));
  EXPECT_FALSE(verify({}, key(4).sign(NewView{2, changes, {gap, pre_prepare(2, 2, y)}})));
  EXPECT_FALSE(verify({}, key(3).sign(NewView{2, changes, {gap, pre_prepare(2, 2, x)}})));
  EXPECT_FALSE(verify({}, key(3).sign(NewView{2, changes})));
  EXPECT_FALSE(verify({}, key(3).sign(NewView{2, votes(ViewChange{2}, {1, 3})})));
  EXPECT_FALSE(verify({}, key(3).sign(NewView{2, votes(ViewChange{1}, {1, 2, 3})})));
}

struct PbftBackup : testing::Test {
  // The kind of the last message that it sends; empty: none.
  std::string give(Replica::Input input) {
    Replica::Effects out;
    replica.step(std::move(input), now, out);
    return out.messages.empty() ? "" : kind_name(out.messages.back().message);
  }
  std::string hear(const Message& message) { return give(Received<Message>{NodeId(1), message}); }
  int64_t ms_to_deadline() const { return (replica.next_deadline() - now.monotonic).ms(); }

  Now now;
  Replica replica{{.timeout_max = milliseconds(500), .status_interval = seconds(100)},
                  key(4),
                  [](std::string& state, std::string_view operation) { return state += operation; },
                  now};
};

TEST_F(PbftBackup, GoesThroughThreePhasesForOneRequestOfASequenceNumber) {
  const auto one = pre_prepare(0, 1, x), other = pre_prepare(0, 1, y);
  EXPECT_EQ(hear(one), "prepare");
  EXPECT_EQ(hear(other), "");
  EXPECT_EQ(hear(key(2).sign(Prepare{of(other)})), "");
  EXPECT_EQ(hear(key(3).sign(Prepare{of(one)})), "commit");
  for (const auto& commit : votes(Commit{of(one)}, {1, 1})) EXPECT_EQ(hear(commit), "");
  EXPECT_EQ(hear(key(3).sign(Commit{of(one)})), "reply");
}

TEST_F(PbftBackup, ExecutesInOrderAndEachRequestOnce) {
  hear(committed(pre_prepare(0, 3, y))), hear(committed(pre_prepare(0, 2, x)));
  EXPECT_EQ(replica.state().service, "");
  hear(committed(pre_prepare(0, 1, x)));
  EXPECT_EQ(replica.state().service, "xy");
  EXPECT_EQ(hear(x), "reply");
}

TEST_F(PbftBackup, KeepsNothingOutsideItsWindow) {
  for (uint64_t sequence = 0; sequence < 500; ++sequence) hear(key(1).sign(Commit{{0, sequence}}));
  EXPECT_EQ(replica.log_size(), 200u);
  hear(key(1).sign(StateTransfer{stable({"a"}), State{"a"}}));
  EXPECT_EQ(replica.log_size(), 100u);
  EXPECT_EQ(replica.state().service, "a");
}

TEST_F(PbftBackup, LeavesAViewOnlyIfACorrectReplicaDoesAndVotesNoMoreInIt) {
  const auto one = pre_prepare(0, 1, x);
  hear(one);
  EXPECT_EQ(hear(key(1).sign(ViewChange{99})), "");
  EXPECT_EQ(hear(key(2).sign(ViewChange{1})), "view change");
  EXPECT_EQ(replica.status().view, 1u);
  EXPECT_EQ(hear(key(3).sign(Prepare{of(one)})), "");
  EXPECT_EQ(hear(pre_prepare(1, 1, y)), "");  // not before the new view is proven
}

TEST_F(PbftBackup, TakesNoSequenceNumberBelowTheCheckpointOfANewView) {
  hear(key(2).sign(NewView{1, votes(ViewChange{1, stable({"a"})}, {1, 2, 3})}));
  EXPECT_EQ(hear(pre_prepare(1, 1, x)), "");
  EXPECT_EQ(hear(pre_prepare(1, 101, x)), "prepare");
}

TEST_F(PbftBackup, TimesTheOldestRequestWhileOthersAreServed) {
  hear(x);
  now.monotonic = now.monotonic + milliseconds(150);
  hear(y), hear(committed(pre_prepare(0, 1, y)));
  EXPECT_EQ(ms_to_deadline(), 50);
}

TEST_F(PbftBackup, DoublesItsTimeoutUpToALimit) {
  uint64_t view = 4;  // it is the primary of none of the next three
  for (const int64_t expected : {200, 400, 500}) {
    for (const auto& change : votes(ViewChange{view++}, {1, 2})) hear(change);
    EXPECT_EQ(ms_to_deadline(), expected);
    now.monotonic = replica.next_deadline();
    EXPECT_EQ(give(Tick{}), "view change");
    EXPECT_GT(ms_to_deadline(), 10'000);  // alone it goes no further
  }
}

TEST(PbftClient, BelievesTwoOfFourAndHasOneRequestUnderWay) {
  Client client({}, key(5));
  Client::Effects out;
  const auto hear = [&](const Message& reply) {
    client.step(Received<Message>{NodeId(1), reply}, {}, out);
  };
  client.step(Invoke{"x"}, {}, out), client.step(Invoke{"y"}, {}, out);
  EXPECT_EQ(out.refused.size(), 1u);
  const Reply lie{0, NodeId(5), 1, "lie"};
  hear(key(1).sign(lie)), hear(key(1).sign(lie)), hear(key(1).sign_as(NodeId(2), lie));
  hear(key(2).sign(Reply{0, NodeId(6), 1, "lie"})),
      hear(key(2).sign(Reply{0, NodeId(5), 0, "lie"}));
  hear(key(2).sign(Reply{1, NodeId(5), 1, "true"}));
  EXPECT_TRUE(out.accepted.empty());
  hear(key(1).sign(Reply{96, NodeId(5), 1, "true"}));
  EXPECT_EQ(out.accepted.at(0).result, "true");
  client.step(Invoke{"y"}, {}, out);
  EXPECT_EQ(out.messages.back().to, NodeId(2));
}

}  // namespace

}  // namespace coterie::pbft
