// For tests: a simulated cluster in which the data of a node can be changed without an entry in the
// log. The tests of planted bugs use it too.
#pragma once

#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::node::testing {

inline constexpr Duration two_passes = seconds(2 * state::state_parts + 20);

struct Planted : NodeCluster {
  explicit Planted(uint64_t nodes) : NodeCluster(nodes) {
    EXPECT_TRUE(becomes_whole());
    EXPECT_TRUE(set(1, "key", "right"));
    EXPECT_TRUE(comes_to_agree());
  }

  state::StateData& data(uint64_t id) {
    return const_cast<state::StateData&>(replica(id)->state().data());
  }
  // Only the bytes of one value differ: no revision, size or number of keys.
  void spoil(uint64_t id) {
    const state::KeyPlace place("key");
    state::Keyspace& keys = data(id).keyspace;
    keys.put(0, place, std::string_view("wrong"), keys.revision(0, place, 0), state::no_deadline);
  }
  NodeStatus status(uint64_t id) { return control(id).status(); }
  bool reports(uint64_t id, const std::string& text) {
    const auto found = [&] {
      return replica(id) != nullptr && status(id).divergence.find(text) != std::string::npos;
    };
    return run_until(found, two_passes);
  }
  std::string errors() {
    std::string all;
    for (const sim::LogLine& line : simulation.log_lines()) {
      if (line.level == world::LogLevel::error) all += line.text + "\n";
    }
    return all;
  }
  std::string stale_get(uint64_t id) { return read(id, {"get", "key"}, true); }
};

inline bool a_wrong_value_is_reported() {
  Planted cluster(3);
  cluster.spoil(2);
  return cluster.reports(1, "node 2 diverged");
}

}  // namespace coterie::node::testing
