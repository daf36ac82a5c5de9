// The formulas against a textbook's example, the swarm against its bound, and the calls' bytes.
#include <gtest/gtest.h>

#include "coterie/course/labs/28-architectures/download.h"
#include "coterie/course/labs/28-architectures/theory.h"
#include "coterie/course/labs/28-architectures/wire.h"
#include "coterie/course/labs/test_run.h"

namespace coterie::labs::structure {
namespace {

// Kurose & Ross: a peer sends the file in an hour, the server ten times as fast.
TEST(ArchitecturesTheory, ASwarmOfAnySizeNeedsLessThanOnePeersUpload) {
  EXPECT_DOUBLE_EQ(client_server_time(30, 0.1), 3);
  EXPECT_DOUBLE_EQ(swarm_time_least(30, 0.1, 1), 0.75);
  EXPECT_LT(swarm_time_least(1e6, 0.1, 1), 1);
}

TEST(ArchitecturesDownload, NoSwarmBeatsTheBound) {
  for (uint64_t users = 1; users <= 20; ++users) {
    const Downloaded got = observe(Download{hybrid, users, seconds(80), seconds(200), 64}, users);
    EXPECT_EQ(got.finished, users);
    EXPECT_GE(got.took.seconds(), swarm_time_least(static_cast<double>(users), 80, 200));
  }
}

TEST(ArchitecturesWire, ALaterGrpcRequestHasOneByteForEachHeader) {
  using namespace std::string_literals;
  encoding::HeaderEncoder headers;
  grpc_request(headers, 1, 150);
  EXPECT_EQ(grpc_request(headers, 3, 150),
            "\0\0\6\1\4\0\0\0\3\x83\x86\xc1\xc0\xbf\xbe"
            "\0\0\x08\0\1\0\0\0\3\0\0\0\0\3\x08\x96\1"s);
}

TEST(ArchitecturesWire, BothStylesGiveTheRightProductsOverSockets) {
  lab::Outcome outcome;
  add_real_calls(outcome);
  ASSERT_TRUE(outcome.ok());
  EXPECT_GT(outcome.rows.at(1).measured, 1000);
  EXPECT_EQ(outcome.tables.at(0).lines.at(1).back(), "88");
}

TEST(ArchitecturesDownload, WaitsForTheLastFreeRider) {
  for (uint64_t seed = 1; seed <= 10; ++seed)
    EXPECT_EQ(observe(Download{hybrid, 24, seconds(80), seconds(40), 16, false}, seed).finished,
              24u);
}

TEST(ArchitecturesDownload, TheRightChoiceFollowsTheRun) {
  EXPECT_EQ(run_briefly("architectures").answers[1].choice, 1u);
  EXPECT_EQ(run_briefly("architectures", "free-riders").answers[1].choice, 0u);
}

}  // namespace
}  // namespace coterie::labs::structure
