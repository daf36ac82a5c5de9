// A Merkle tree over the digests of keys. Keys fall into its leaves by hash; a node above them has
// the hash of its children. Two replicas find where they differ by taking turns: each answers the
// hashes that differ from its own with the hashes of their children, down to the leaves. Neither
// keeps any state of the comparison, so a lost message only ends it, and keys may change meanwhile.
//
// Merkle, "A Digital Signature Based on a Conventional Encryption Function", 1987; DeCandia et al.,
// "Dynamo", 2007, section 4.7. The hashes have 64 bits and are no defence against an adversary.
// Cost: one key that differs is found with `depth` messages of `branches` hashes. A change updates
// one leaf; the hashes above it are computed when they are next asked for.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace coterie::replicate {

struct TreeShape {
  static constexpr size_t leaves_most = size_t{1} << 20;

  size_t branches = 256;
  size_t depth = 1;  // levels below the root

  bool possible() const;  // at least 2 branches and 1 level, at most leaves_most leaves
};

// The hashes of all children of some nodes. The root is node 0, and the children of node i are
// i * branches + 1 and those that follow.
struct RangeDigests {
  std::vector<size_t> parents;
  std::vector<uint64_t> digests;  // `branches` for each parent
};

class MerkleTree {
 public:
  explicit MerkleTree(TreeShape shape);  // REQUIRES: shape.possible()

  void set(const std::string& key, uint64_t digest);  // 0: the key is absent

  RangeDigests top();  // the first message of a comparison

  struct Differences {
    RangeDigests deeper;         // to be sent back, unless it has no parents
    std::vector<size_t> leaves;  // that differ
  };
  // REQUIRES: `theirs` is from a tree of the same shape
  Differences compare(const RangeDigests& theirs);

  // With their digests. REQUIRES: `leaves` are from compare()
  std::map<std::string, uint64_t> keys_in(const std::vector<size_t>& leaves) const;

 private:
  uint64_t hash(size_t node);
  void add_children(size_t parent, RangeDigests& to);
  size_t child(size_t parent, size_t place) const { return parent * branches_ + 1 + place; }

  size_t branches_;
  size_t first_leaf_ = 0;
  std::vector<std::optional<uint64_t>> hashes_;  // by node; none: something below it has changed
  std::vector<std::map<std::string, uint64_t>> leaves_;
};

}  // namespace coterie::replicate
