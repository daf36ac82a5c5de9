// The Merkle tree alone, and anti-entropy with trees of several levels.
#include "coterie/course/algorithms/replicate/merkle_tree.h"

#include <gtest/gtest.h>

#include "coterie/course/algorithms/replicate/simulated_store_for_test.h"

namespace coterie::replicate {
namespace {

TEST(MerkleTree, DependsOnWhatItHoldsAndNotOnHowThatCame) {
  MerkleTree one({4, 3}), other({4, 3});
  one.set("a", 1), one.set("b", 2);
  other.set("c", 3), other.set("b", 1), other.set("a", 2);
  EXPECT_NE(one.top().digests, other.top().digests);
  other.set("c", 0), other.set("b", 2), other.set("a", 1), other.set("never", 0);
  EXPECT_EQ(one.top().digests, other.top().digests);
}

TEST(MerkleTree, FindsOneKeyOfAMillionWithLessThanAHundredHashes) {
  MerkleTree tree({16, 4});
  for (int i = 0; i < 1'000'000; ++i) tree.set(std::to_string(i), 1);
  MerkleTree::Differences found{tree.top(), {}};
  size_t hashes = 0;
  for (uint64_t turn = 1; !found.deeper.parents.empty(); ++turn) {
    hashes += found.deeper.digests.size();
    tree.set("4711", 1 + turn % 2);  // one tree stands for both replicas in turn
    found = tree.compare(found.deeper);
  }
  EXPECT_EQ(hashes, 64u);
  EXPECT_TRUE(tree.keys_in(found.leaves).contains("4711"));
  EXPECT_LT(hashes + tree.keys_in(found.leaves).size(), 100u);
}

TEST(MerkleTree, ItsShapeHasLimits) {
  EXPECT_TRUE((TreeShape{2, 20}.possible()));
  for (const TreeShape shape : {TreeShape{2, 21}, {1, 1}, {2, 0}, {SIZE_MAX, SIZE_MAX}})
    EXPECT_FALSE(shape.possible());
}

TEST(MerkleTree, AloneBringsReplicasTogetherDespiteFaults) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    Random random(seed);
    SimulatedStore store(
        3,
        {.quorums = {3, 1, 1},
         .anti_entropy_every = milliseconds(50),
         .tree = {3, 1 + seed % 4},
         .hints_most = 0},
        {.seed = seed, .path = {sim::Delay::uniform({}, milliseconds(20)), 0.1, 0.1}});
    store.partition({NodeId(3)});
    for (int i = 0; i < 60; ++i) {
      const uint64_t node = 1 + random.below(3);
      if (random.chance(0.05)) store.lose(node), store.restart(NodeId(node));
      store.put(node, std::to_string(random.below(40)), std::to_string(i));
      store.run_for(milliseconds(10));
    }
    ASSERT_FALSE(store.agree());
    ASSERT_TRUE(store.agree_after_healing(seconds(10))) << seed;
  }
}

}  // namespace
}  // namespace coterie::replicate
