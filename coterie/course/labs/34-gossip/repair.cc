// See repair.h.
#include "coterie/course/labs/34-gossip/repair.h"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/digest.h"
#include "coterie/course/algorithms/crdt/delta_set.h"
#include "coterie/course/algorithms/crdt/delta_shared.h"
#include "coterie/course/algorithms/replicate/merkle_tree.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/lab_runner/statistics.h"
#include "coterie/course/labs/34-gossip/theory.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::rumours {

namespace {

using replicate::MerkleTree;
using Set = crdt::DeltaSet<size_t>;
using Replica = crdt::DeltaShared<Set>;

constexpr NodeId first{1}, second{2}, third{3};

Repair compare(MerkleTree& one, MerkleTree& other, const TableSizes& sizes) {
  Repair repair;
  MerkleTree::Differences differences{one.top(), {}};
  for (bool others_turn = true; !differences.deeper.parents.empty(); others_turn = !others_turn) {
    repair.hashes += differences.deeper.digests.size();
    differences = (others_turn ? other : one).compare(differences.deeper);
  }
  size_t listed = 0;
  for (const size_t leaf : differences.leaves) {
    const auto theirs = other.keys_in({leaf});
    listed += theirs.size();
    for (const auto& [key, digest] : one.keys_in({leaf}))
      repair.found += theirs.at(key) != digest ? 1 : 0;
  }
  repair.bytes = sizes.bytes(static_cast<double>(repair.hashes), static_cast<double>(listed),
                             static_cast<double>(repair.found));
  return repair;
}

}  // namespace

size_t TableSizes::depth() const {
  size_t levels = 1;
  for (size_t leaves = branches; leaves * 16 < keys; leaves *= branches) levels += 1;
  return levels;
}

double TableSizes::bytes(double hashes, double listed_keys, double records) const {
  constexpr double key = 16, hash = 8, node = 4;
  return hashes * (hash + node / static_cast<double>(branches)) + listed_keys * (key + hash) +
         records * (key + static_cast<double>(value_bytes));
}

double TableSizes::expected_bytes(double changed) const {
  const Comparison expected = comparison(static_cast<double>(keys), changed, branches, depth());
  return bytes(expected.hashes, expected.listed, changed);
}

std::vector<Repair> repair_with_trees(const TableSizes& sizes, bool hash_values, uint64_t seed) {
  const auto write = [&](MerkleTree& tree, size_t number, std::string_view value) {
    const std::string key = fmt::format("{:x}-{}", seed % 1'000'000, number);
    tree.set(key, hash_of(hash_values ? value : std::string_view(key)));
  };
  MerkleTree one({sizes.branches, sizes.depth()});
  for (size_t number = 0; number < sizes.keys; ++number) write(one, number, "old");
  MerkleTree other = one;
  lab::Sample bytes_for_one;
  for (size_t number = 0; number < 100; ++number) {
    write(one, number, "new");
    bytes_for_one.add(compare(one, other, sizes).bytes);
    write(one, number, "old");
  }
  std::vector<Repair> repairs;
  for (size_t changed = 1, next = 1; changed <= sizes.keys; ++changed) {
    write(one, changed - 1, "new");
    if (changed < next && changed < sizes.keys) continue;
    repairs.push_back(compare(one, other, sizes));
    repairs.back().changed = changed;
    next *= 4;
  }
  repairs.front().bytes = bytes_for_one.mean();
  return repairs;
}

Synchronized synchronize_sets(Sending sending, double loss, uint64_t seed) {
  Set shared;
  for (size_t element = 0; element < set_size; ++element)
    shared.merge(shared.addition(second, element));
  sim::MessageSimulator<Replica> simulator({.seed = mix_seed(seed, 0), .path = {.loss = loss}});
  lab::add_nodes(simulator, 3, [&](NodeId self, Now now) {
    return Replica({.self = self, .nodes = {first, second, third}, .seed = seed}, now, {shared},
                   sending == Sending::whole_states ? 0 : set_size);
  });
  Synchronized result;
  simulator.on_effects([&](NodeId node, const Replica::Effects& effects) {
    for (const auto& [to, message] : effects.messages) {
      if (!message.delta) continue;
      result.largest = std::max(result.largest, message.delta->entries());
      result.entries += message.delta->entries();
      if (sending != Sending::deltas_once) continue;
      const Received<Replica::Message> assumed{to, {std::nullopt, message.count}};
      simulator.after({}, [&simulator, node, assumed] { simulator.input(node, assumed); });
    }
  });
  simulator.partition({first});
  for (size_t i = 0; i < set_additions; ++i) {
    simulator.input(
        first, Replica::Change{[i](const Set& set) { return set.addition(first, set_size + i); }});
    simulator.run_for(milliseconds(200));
  }
  simulator.heal();
  simulator.run_for(seconds(600));
  for (const NodeId id : {second, third})
    result.missing = std::max(
        result.missing, set_size + set_additions - simulator.machine(id).state().elements().size());
  return result;
}

}  // namespace coterie::labs::rumours
