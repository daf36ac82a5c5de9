// Replicas on a message simulator, with clients that wait for their answers.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/course/algorithms/replicate/replica.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::replicate {

class SimulatedStore : public sim::MessageSimulator<Replica> {
 public:
  // `options` hold for all nodes; `self` and `nodes` are filled in.
  SimulatedStore(size_t nodes, Options options, const sim::MessageSimulatorOptions& simulator = {})
      : sim::MessageSimulator<Replica>(simulator) {
    for (uint64_t id = 1; id <= nodes; ++id) options.nodes.emplace_back(id);
    for (uint64_t id = 1; id <= nodes; ++id) {
      add(NodeId(id), [this, options](NodeId self, Now now) mutable {
        options.self = self;
        return Replica(options, now, disks_[self]);
      });
    }
    on_effects([this](NodeId node, const Replica::Effects& effects) {
      for (const std::string& key : effects.changed) save(node, key);
      for (const Answer& answer : effects.answers) {
        answers[answer.request] = answer;
        if (on_answer) after({}, [this, request = answer.request] { on_answer(request); });
      }
    });
  }

  // Without waiting; the answer will be in `answers` under the number returned.
  uint64_t get(uint64_t node, const std::string& key, Level level = Level::standard) {
    input(NodeId(node), Get{++requests_, key, level});
    return requests_;
  }
  uint64_t put(uint64_t node, const std::string& key, const std::string& value,
               const Context& context = {}, Level level = Level::standard) {
    input(NodeId(node), Put{++requests_, key, value, context, level});
    return requests_;
  }
  uint64_t remove(uint64_t node, const std::string& key, const Context& context) {
    input(NodeId(node), Remove{++requests_, key, context});
    return requests_;
  }
  Answer wait(uint64_t request) {
    EXPECT_TRUE(run_until([&] { return answers.contains(request); }, seconds(10)));
    return answers[request];
  }
  // Writes, and gives the replicas beyond the quorum time to get it too.
  Context spread(uint64_t node, const std::string& key, const std::string& value) {
    Context context = wait(put(node, key, value)).context;
    run_for(milliseconds(10));
    return context;
  }

  // The node goes down, and will find when it comes back what it has asked to be saved: all.
  void stop(uint64_t node) {
    EXPECT_EQ(disks_[NodeId(node)].digest(), store(node).digest());
    EXPECT_EQ(disks_[NodeId(node)].hints(), store(node).hints());
    crash(NodeId(node));
  }
  // Likewise, but its disk is wiped.
  void lose(uint64_t node) {
    disks_.erase(NodeId(node));
    crash(NodeId(node));
  }

  const Store& store(uint64_t node) const { return machine(NodeId(node)).store(); }
  bool agree() const {
    for (uint64_t id = 2; id <= size(); ++id) {
      if (store(id).digest() != store(1).digest()) return false;
    }
    return true;
  }
  bool agree_after_healing(Duration at_most) {
    heal();
    return run_until([&] { return agree(); }, at_most);
  }

  std::map<uint64_t, Answer> answers;
  std::function<void(uint64_t request)> on_answer;  // as soon as the step that gave it is over

 private:
  void save(NodeId node, const std::string& key) {
    const Store& held = machine(node).store();
    Store& disk = disks_[node];
    disk.writer = held.writer, disk.writes_forgotten = held.writes_forgotten;
    const Versions& versions = held.versions(key);
    versions.empty() ? disk.forget(key) : disk.set(key, versions);
    for (uint64_t id = 1; id <= size(); ++id) {
      const NodeId owner(id);
      if (held.hinted(owner, key)) {
        disk.hint(owner, key);
      } else if (disk.hinted(owner, key)) {
        disk.remove_hint(owner, key);
      }
    }
  }

  std::map<NodeId, Store> disks_;
  uint64_t requests_ = 0;
};

using Texts = std::vector<std::string>;

}  // namespace coterie::replicate
