// See merkle_tree.h.
#include "coterie/course/algorithms/replicate/merkle_tree.h"

#include "coterie/base/assert.h"
#include "coterie/base/digest.h"

namespace coterie::replicate {

bool TreeShape::possible() const {
  if (branches < 2 || depth < 1) return false;
  size_t room = leaves_most;
  for (size_t level = 0; level < depth && room > 0; ++level) room /= branches;
  return room > 0;
}

MerkleTree::MerkleTree(TreeShape shape) : branches_(shape.branches) {
  COTERIE_ASSERT(shape.possible());
  size_t width = 1;
  for (size_t level = 0; level < shape.depth; ++level, width *= branches_) first_leaf_ += width;
  hashes_.resize(first_leaf_);
  hashes_.resize(first_leaf_ + width, uint64_t{0});
  leaves_.resize(width);
}

void MerkleTree::set(const std::string& key, uint64_t digest) {
  const auto leaf = static_cast<size_t>(hash_of(key) % leaves_.size());
  // A sum, so that the leaf's other keys need not be read.
  uint64_t& sum = *hashes_[first_leaf_ + leaf];
  uint64_t& held = leaves_[leaf][key];
  if (held != 0) sum -= hash_of(key, held);
  if (digest != 0) sum += hash_of(key, digest);
  held = digest;
  if (digest == 0) leaves_[leaf].erase(key);
  for (size_t node = first_leaf_ + leaf; node != 0;) {
    node = (node - 1) / branches_;
    hashes_[node].reset();
  }
}

uint64_t MerkleTree::hash(size_t node) {
  if (!hashes_[node]) {
    Digest children;
    for (size_t place = 0; place < branches_; ++place) children.add(hash(child(node, place)));
    hashes_[node] = children.value();
  }
  return *hashes_[node];
}

void MerkleTree::add_children(size_t parent, RangeDigests& to) {
  to.parents.push_back(parent);
  for (size_t place = 0; place < branches_; ++place)
    to.digests.push_back(hash(child(parent, place)));
}

RangeDigests MerkleTree::top() {
  RangeDigests digests;
  add_children(0, digests);
  return digests;
}

MerkleTree::Differences MerkleTree::compare(const RangeDigests& theirs) {
  COTERIE_ASSERT(theirs.digests.size() == theirs.parents.size() * branches_);
  Differences differences;
  for (size_t i = 0; i < theirs.digests.size(); ++i) {
    const size_t node = child(theirs.parents[i / branches_], i % branches_);
    COTERIE_ASSERT(node < hashes_.size());
    if (hash(node) == theirs.digests[i]) continue;
    if (node < first_leaf_) {
      add_children(node, differences.deeper);
    } else {
      differences.leaves.push_back(node - first_leaf_);
    }
  }
  return differences;
}

std::map<std::string, uint64_t> MerkleTree::keys_in(const std::vector<size_t>& leaves) const {
  std::map<std::string, uint64_t> keys;
  for (const size_t leaf : leaves) {
    COTERIE_ASSERT(leaf < leaves_.size());
    keys.insert(leaves_[leaf].begin(), leaves_[leaf].end());
  }
  return keys;
}

}  // namespace coterie::replicate
