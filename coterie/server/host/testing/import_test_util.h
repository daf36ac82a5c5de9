// For tests: imports into a simulated cluster whose nodes crash. The tests of planted bugs run the
// same schedules.
#pragma once

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/state/data/import_record.h"

namespace coterie::node::testing {

// Step n appends n to a key whose deadline has long passed, and writes enough for snapshots.
inline std::vector<std::string> import_step(const std::string& owner, int step, int n) {
  const std::string number = std::to_string(n);
  std::vector<std::string> words = {"STEP", owner, std::to_string(step), number};
  words.insert(words.end(), {"0", "3", "APPEND", "log", number + ","});
  words.insert(words.end(), {"0", "3", "PEXPIREAT", "log", "1"});
  words.insert(words.end(), {"0", "3", "SET", "pad", std::string(4'000, 'x')});
  return words;
}

// Steps are repeated, come early, and come from a run that was replaced, while nodes crash and a client tries
// to write. In the end the source takes the deadline away: the key must hold each number once, on all nodes.
inline ::testing::AssertionResult import_is_exact(uint64_t seed) {
  constexpr int count = 40;
  NodeCluster cluster(3, seed);
  Random random(seed);
  const auto send = [&](std::vector<std::string> words) {
    words.insert(words.begin(), numbered(state::import_number));
    return cluster.ask(1 + random.below(3), words);
  };
  std::string last_reply;
  const auto succeeds = [&](const std::vector<std::string>& words) {
    for (int attempt = 0; attempt < 5; ++attempt) {
      last_reply = send(words);
      if (last_reply != cluster.no_answer && last_reply[0] != '-') return true;
    }
    return false;
  };
  const auto knows_imports = [&] {
    return cluster.whole() && cluster.replica(1)->state().has(Feature::guarded_imports);
  };
  if (!cluster.run_until(knows_imports)) return ::testing::AssertionFailure() << "no level 19";
  std::string owner, expected;
  int step = 0;
  for (int n = 1; n <= count; ++n) {
    if (n % 10 == 1) {
      const std::string old_owner = std::exchange(owner, "run" + std::to_string(n));
      succeeds({"BEGIN", owner, "source", "RESUME", "ALONE"});
      send(import_step(old_owner, 1, -n));
      step = 0;
    }
    if (random.below(3) == 0) send(import_step(owner, step + 2, n + 1));
    if (!succeeds(import_step(owner, ++step, n)))
      return ::testing::AssertionFailure() << "the step for " << n << " gets " << last_reply;
    expected += std::to_string(n) + ",";
    if (n % 4 == 0) cluster.ask(1, {"append", "log", "client,"});
    if (random.below(5) == 0) {
      const NodeId victim(random.below(2) == 0 ? cluster.leader() : 1 + random.below(3));
      cluster.restart(victim.value, {.kind = sim::CrashKind::process});
      if (!cluster.becomes_whole())
        return ::testing::AssertionFailure() << "the nodes differ after a restart";
    }
    if (random.below(3) == 0) send(import_step(owner, step, n));
  }
  succeeds({"STEP", owner, std::to_string(++step), "end", "0", "2", "PERSIST", "log"});
  succeeds({"END", owner});
  const std::string found = cluster.ask(1, {"get", "log"});
  if (found != "$" + std::to_string(expected.size()) + "\r\n" + expected + "\r\n")
    return ::testing::AssertionFailure() << "the key holds " << found;
  if (!cluster.becomes_whole()) return ::testing::AssertionFailure() << "the nodes differ";
  return ::testing::AssertionSuccess();
}

}  // namespace coterie::node::testing
