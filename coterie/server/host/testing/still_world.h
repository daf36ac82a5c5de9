// For tests of the parts of a node that need a world, but no simulation.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/world/world.h"
#include "coterie/tools/sim/disk.h"

namespace coterie::node::testing {

// One node's world in which nothing moves but the disk, when it is told to.
class StillWorld : public world::World, public world::Network {
 public:
  explicit StillWorld(sim::SimDisk& disk) : disk_(disk) {}

  Now now() const override { return {now_, WallTime{now_.ns / 1'000'000}}; }
  uint64_t entropy() override { return ++entropy_; }
  world::Disk& disk() override { return disk_; }
  world::Network& network() override { return *this; }
  void wake_at(Instant) override {}
  void want_turn() override {}
  void log(world::LogLevel, std::string_view line) override { lines.emplace_back(line); }
  void stop(std::string_view reason) override { stopped = reason; }
  void send(NodeId, std::vector<Payload> parts) override {
    PayloadBuilder frame;
    for (const Payload& part : parts) frame.append(part.view());
    sent.push_back(frame.take());
  }
  bool connected(NodeId) const override { return is_connected; }
  uint64_t queued_bytes(NodeId) const override { return 0; }

  void pass(Duration time) { now_ = now_ + time; }

  bool is_connected = false;  // to every peer
  std::vector<Payload> sent;
  std::vector<std::string> lines;
  std::optional<std::string> stopped;

 private:
  sim::SimDisk& disk_;
  Instant now_{0};
  uint64_t entropy_ = 100;
};

}  // namespace coterie::node::testing
