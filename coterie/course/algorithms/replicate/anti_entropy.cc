// Anti-entropy finds where two nodes differ, without sending all they hold. First they compare
// Merkle trees of the keys that both should hold, then the digests of the keys in the leaves that
// differ, and only what differs is sent. Dynamo, section 4.7; Demers et al., "Epidemic Algorithms
// for Replicated Database Maintenance", 1987, section 1.3. See replica.h.
//
// Tombstones are forgotten here, before anything is compared: else the other would bring them back
// (ibid., section 2; Cassandra's gc_grace_seconds).
#include <algorithm>

#include "coterie/base/coverage_mark.h"
#include "coterie/course/algorithms/replicate/replica.h"

namespace coterie::replicate {

namespace {

constexpr size_t records_most = 1024;  // in one message; the rest follows at the next comparison

}  // namespace

bool Replica::outdated(const Versions& versions, WallTime now) const {
  const int64_t kept_ms = options_.tombstones_kept.ms();
  return kept_ms > 0 && versions.removed_before({now.ms - kept_ms});
}

void Replica::forget_tombstones(WallTime now) {
  if (options_.tombstones_kept == Duration{}) return;
  std::vector<std::string> keys;
  for (const auto& [key, record] : store_.records()) {
    if (outdated(record.versions, now) && !store_.hinted(key)) keys.push_back(key);
  }
  for (const std::string& key : keys) {
    store_.writes_forgotten = std::max(
        store_.writes_forgotten, store_.versions(key).siblings.context().counter(store_.writer));
    store_.forget(key);
  }
}

void Replica::compare_with_another(Turn& turn) {
  forget_tombstones(turn.now.wall);
  std::vector<NodeId> others = options_.nodes;
  std::erase(others, options_.self);
  const NodeId other = others[random_.below(others.size())];
  turn.out.messages.push_back({other, tree_for(other, turn).top()});
}

bool Replica::shared(NodeId other, const std::string& key) const {
  return placement_.holds(options_.self, key) && placement_.holds(other, key);
}

void Replica::take_changes(Turn& turn) {
  std::set<std::string> changed = store_.take_changes();
  for (auto& [other, tree] : trees_) {
    for (const std::string& key : changed) {
      if (shared(other, key)) tree.set(key, store_.digest(key));
    }
  }
  turn.out.changed.merge(changed);
}

MerkleTree& Replica::tree_for(NodeId other, Turn& turn) {
  take_changes(turn);
  const auto [tree, is_new] = trees_.try_emplace(other, options_.tree);
  if (!is_new) return tree->second;
  for (const auto& [key, record] : store_.records()) {
    if (shared(other, key)) tree->second.set(key, record.digest);
  }
  return tree->second;
}

void Replica::handle(NodeId from, RangeDigests& message, Turn& turn) {
  forget_tombstones(turn.now.wall);
  MerkleTree& tree = tree_for(from, turn);
  MerkleTree::Differences found = tree.compare(message);
  if (!found.deeper.parents.empty()) turn.out.messages.push_back({from, std::move(found.deeper)});
  if (!found.leaves.empty())
    turn.out.messages.push_back({from, KeyDigests{found.leaves, tree.keys_in(found.leaves)}});
}

void Replica::handle(NodeId from, KeyDigests& message, Turn& turn) {
  Exchange exchange;
  for (const auto& [key, digest] : tree_for(from, turn).keys_in(message.ranges)) {
    const auto theirs = message.digests.find(key);
    const bool same = theirs != message.digests.end() && theirs->second == digest;
    if (!same) exchange.records.emplace_back(key, store_.versions(key));
  }
  for (const auto& [key, digest] : message.digests) {
    if (store_.digest(key) == 0) exchange.records.emplace_back(key, Versions{});
  }
  if (exchange.records.size() > records_most) {
    COTERIE_COVERAGE_MARK("too many differences for one message");
    // Begins anywhere: what the other has no room for would else stand before the rest for ever.
    const auto first = static_cast<std::ptrdiff_t>(random_.below(exchange.records.size()));
    std::rotate(exchange.records.begin(), exchange.records.begin() + first, exchange.records.end());
    exchange.records.resize(records_most);
  }
  counts_.exchanged += exchange.records.size();
  if (!exchange.records.empty()) turn.out.messages.push_back({from, std::move(exchange)});
}

void Replica::handle(NodeId from, Exchange& message, Turn& turn) {
  Exchange reply{{}, true};
  for (const auto& [key, versions] : message.records) {
    // The other has yet to forget it, and here that is done.
    if (store_.digest(key) == 0 && outdated(versions, turn.now.wall)) continue;
    if (!versions.empty()) keep(key, versions);
    if (!message.answer && store_.digest(key) != versions.digest())
      reply.records.emplace_back(key, store_.versions(key));
  }
  if (!reply.records.empty()) turn.out.messages.push_back({from, std::move(reply)});
}

}  // namespace coterie::replicate
