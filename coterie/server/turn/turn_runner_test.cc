// A simulated node records in the log the cluster settings that it was started with.
#include "coterie/server/turn/turn_runner.h"

#include <memory>

#include <gtest/gtest.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/tools/sim/simulation.h"

namespace coterie::server {
namespace {

constexpr NodeId only_node{1};

struct LoneNode final : world::Process {
  LoneNode(world::World& world, const state::SettingValues& parameters)
      : node(*node::Node::start(world, options(), hub)),
        turns(world, hub, *node, only_node, parameters) {
    hub.attach(node->interfaces());
  }
  static node::NodeOptions options() {
    node::NodeOptions alone;
    alone.named[only_node] = "";
    return alone;
  }

  void on_frame(NodeId, Payload) override {}
  void on_link(NodeId, world::LinkChange) override {}
  void on_wake() override {}
  void end_turn() override {
    turns.end_turn();
    turns.after_replies();
  }

  Hub hub{Settings()};
  std::unique_ptr<node::Node> node;
  TurnRunner turns;
};

class StartParameters : public ::testing::Test {
 protected:
  StartParameters() {
    simulation_.add_node(only_node, [this](world::World& world) {
      auto process = std::make_unique<LoneNode>(world, parameters_);
      if (shutting_down_) process->turns.stop_announcing();
      return process;
    });
  }
  const state::State& state_after(Duration time) {
    simulation_.run_for(time);
    return *node::live_state(
        static_cast<LoneNode*>(simulation_.process(only_node))->node->control());
  }
  void restart() {
    simulation_.crash(only_node);
    simulation_.start(only_node);
  }

  state::SettingValues parameters_{{"maxmemory", "1000000"}};
  bool shutting_down_ = false;
  sim::Simulation simulation_{sim::SimOptions()};
};

TEST_F(StartParameters, AreWrittenOnce) {
  EXPECT_EQ(state_after(seconds(3)).settings().maxmemory, 1'000'000);
  const Index applied = state_after({}).applied();
  EXPECT_EQ(state_after(seconds(3)).applied(), applied);
}

TEST_F(StartParameters, AreWithdrawnByAStartWithoutThem) {
  ASSERT_EQ(state_after(seconds(3)).settings().maxmemory, 1'000'000);
  parameters_.clear();
  restart();
  EXPECT_EQ(state_after(seconds(3)).settings().maxmemory, 0);
}

TEST_F(StartParameters, AreNotWrittenByANodeThatIsShuttingDown) {
  ASSERT_EQ(state_after(seconds(3)).settings().maxmemory, 1'000'000);
  parameters_["maxmemory"] = "2000000";
  shutting_down_ = true;
  restart();
  EXPECT_EQ(state_after(seconds(3)).settings().maxmemory, 1'000'000);
}

}  // namespace
}  // namespace coterie::server
