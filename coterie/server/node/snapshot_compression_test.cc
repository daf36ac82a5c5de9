// Compressed snapshots: their bytes, what is refused, when they are made, and how a follower paces
// their loading.
#include "coterie/server/node/snapshots/snapshot_compression.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/codec.h"
#include "coterie/base/features.h"
#include "coterie/server/host/testing/lone_replica_test_util.h"
#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/log/snapshot_format.h"
#include "coterie/tools/sim/run_length_codec.h"

namespace coterie::node::testing {
namespace {

using ::testing::HasSubstr;
using namespace std::string_literals;

std::string compressed(std::string_view plain) {
  std::string body(compressed_snapshot_preamble);
  SnapshotCompressor(sim::run_length_codec()).compress(plain, body);
  return body;
}

// What the body holds, or the error.
std::string expanded(std::string_view body, size_t piece_bytes = 1) {
  SnapshotExpander expander(&sim::run_length_codec());
  std::string plain;
  for (size_t at = 0; at < body.size(); at += piece_bytes) {
    plain += expander.add(body.substr(at, piece_bytes));
    while (expander.has_block()) {
      const auto block = expander.next_block();
      if (!block) return block.error().message;
      plain += *block;
    }
  }
  return expander.has_rest() ? "a rest" : plain;
}

// The example of docs/formats/snapshot.md.
TEST(SnapshotCompression, ABlockThatWouldNotShrinkIsStoredAsItIs) {
  EXPECT_EQ(compressed("hello"), "\x05\0\0\0\x01ZSTD\x05\0\0\0\x05\0\0\0hello"s);
}

TEST(SnapshotCompression, BothFormsAreReadInPiecesOfAnySize) {
  const std::string plain = "\x05\0\0"s + std::string(100'000, '\0') + std::string(100'000, 'x');
  EXPECT_LT(compressed(plain).size(), 110'000u);
  for (const size_t piece_bytes : {1u, 7u, 70'000u, 1'000'000u}) {
    EXPECT_TRUE(expanded(compressed(plain), piece_bytes) == plain) << piece_bytes;
    EXPECT_TRUE(expanded(plain, piece_bytes) == plain) << piece_bytes;
  }
}

TEST(SnapshotCompression, ABlockCannotHoldMoreOrLessThanItSays) {
  const std::string body = compressed(std::string(1'000, '\0'));
  const auto claiming = [&](uint32_t plain_bytes) {
    std::string changed = body;
    store_le(&changed[compressed_snapshot_preamble.size() + 4], plain_bytes);
    return expanded(changed);
  };
  EXPECT_THAT(claiming(999), HasSubstr("too many bytes"));
  EXPECT_THAT(claiming(1'001), HasSubstr("shorter than it says"));
  EXPECT_THAT(claiming(compressed_block_plain_bytes_max + 1), HasSubstr("impossible size"));
  EXPECT_EQ(expanded(body.substr(0, body.size() - 1)), "a rest");
}

// An older program has only the loader. Fault::invalid makes it stop, and keep the file.
TEST(SnapshotCompression, WhoCannotExpandItRefusesIt) {
  EXPECT_EQ(state::SnapshotLoader().feed(compressed("hello")).error().fault, Fault::invalid);
  StateTaker taker;
  taker.begin({});
  EXPECT_EQ(taker.take(compressed("hello")).error().fault, Fault::invalid);
}

class CompressingCluster : public ::testing::Test {
 protected:
  void start(uint16_t level) {
    cluster.options.replica.codec = &sim::run_length_codec();
    cluster.options.replica.feature_level = level;
    for (uint64_t id = 1; id <= 3; ++id) cluster.simulation.wipe(NodeId(id));
    cluster.start_all();
    ASSERT_TRUE(cluster.becomes_whole());
  }
  // Of the snapshot that a node makes now, of two megabytes of zeros.
  size_t saved_bytes(uint64_t id) {
    EXPECT_TRUE(cluster.set(id, "zeros", std::string(2u << 20, '\0')));
    EXPECT_EQ(cluster.save(id), cluster.ok);
    const Index index = cluster.replica(id)->raft().snapshot().index;
    return cluster.disk(id).content(store::snapshot_name(index)).size();
  }

  NodeCluster cluster{3};
};

TEST_F(CompressingCluster, DoesNotCompressBelowItsLevel) {
  start(first_level_of(Feature::baseline) - 1);
  EXPECT_GT(saved_bytes(1), 2u << 20);
}

TEST_F(CompressingCluster, DoesNotCompressWhenItIsSwitchedOff) {
  start(feature_level_known);
  cluster.control(1).set_parameters({.snapshot_compression = false});
  EXPECT_GT(saved_bytes(1), 2u << 20);
  EXPECT_LT(saved_bytes(2), 100'000u);
}

TEST_F(CompressingCluster, TheLeaderSeesProgressWithinAChunk) {
  start(feature_level_known);
  cluster.simulation.wipe(NodeId(3));
  ASSERT_TRUE(cluster.elects());
  const uint64_t leader = cluster.leader();
  cluster.fill(leader, 5);
  saved_bytes(leader);
  cluster.fill(leader, 5);
  ASSERT_LT(saved_bytes(leader), raft::Options().snapshot_chunk_bytes);
  cluster.simulation.start(NodeId(3));
  std::set<uint64_t> reported;
  cluster.simulation.on_frame([&](NodeId, const std::vector<Payload>& parts) {
    const auto reply = snapshot_reply_in(parts.front());
    if (reply && reply->next_offset_bytes > 0) reported.insert(reply->next_offset_bytes);
  });
  EXPECT_TRUE(cluster.becomes_whole());
  cluster.simulation.on_frame({});
  EXPECT_GE(reported.size(), 2u);
}

// One chunk holds all of it.
TEST_F(CompressingCluster, AFollowerLoadsAChunkOverManyTurns) {
  start(feature_level_known);
  saved_bytes(1);
  const raft::SnapshotPoint point = cluster.replica(1)->raft().snapshot();
  const std::string file = cluster.disk(1).content(store::snapshot_name(point.index));
  const auto about = store::check_snapshot(file);
  ASSERT_TRUE(about);
  const std::string body =
      file.substr(store::snapshot_block_offset(*about, 0) + store::snapshot_block_header_bytes,
                  about->body_bytes);
  sim::SimDisk disk(1);
  std::optional<state::State> received;
  Snapshots::Callbacks callbacks;
  callbacks.received = [&](const raft::SnapshotPoint&, std::optional<state::State> state) {
    received = std::move(state);
  };
  Snapshots snapshots(disk, {}, 1 << 20, callbacks, &sim::run_length_codec());
  snapshots.write({point, 0, body.size(), Payload::copy_of(body)});
  int turns = 0;
  for (; snapshots.expanding(); ++turns) {
    disk.run_completions();
    EXPECT_FALSE(snapshots.ready_for_chunk() || disk.exists(store::snapshot_name(point.index)));
    snapshots.expand();
  }
  disk.run_completions();
  EXPECT_GE(turns, 10);
  ASSERT_TRUE(received);
  EXPECT_EQ(received->keys(), 1u);
  EXPECT_GT(snapshots.newest()->plain_bytes, 2u << 20);
}

TEST(SnapshotCompressor, PausesAfterBlocksThatDoNotShrinkAndThenTriesAgain) {
  // This codec shortens only zeros.
  const std::string noise(compressed_block_plain_bytes_max, 'a');
  const std::string even(compressed_block_plain_bytes_max, '\0');
  SnapshotCompressor compressor(sim::run_length_codec());
  const auto shrinks = [&](const std::string& block) {
    std::string out;
    compressor.compress(block, out);
    return out.size() < block.size();
  };
  for (int i = 0; i < 32; ++i) EXPECT_FALSE(shrinks(noise));
  int skipped = 0;
  while (skipped < 100 && !shrinks(even)) ++skipped;
  EXPECT_EQ(skipped, 15);
  EXPECT_FALSE(shrinks(noise));
  EXPECT_TRUE(shrinks(even));
}

}  // namespace
}  // namespace coterie::node::testing
