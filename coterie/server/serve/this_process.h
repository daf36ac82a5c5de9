// The real process behind administrative commands (client/host_process.h).
#pragma once

#include <functional>

#include "coterie/server/connection/context/host_process.h"
#include "coterie/server/net/net_world.h"

namespace coterie::server {

class ThisProcess final : public HostProcess {
 public:
  // To be made before the node loads its data. `stop` does what the signal TERM does.
  ThisProcess(world::NetWorld& world, std::function<void()> stop);

  void attach(Dumps& dumps) { dumps_ = &dumps; }

  Dumps* dumps() const override { return dumps_; }
  Instant monotonic() const override;
  int64_t wall_microseconds() const override;
  Duration long_work() const override { return world_.long_work(); }
  void want_turn_at(Instant when) override;
  ProcessFacts facts() const override;
  std::optional<uint64_t> random_bits() override { return world_.entropy(); }
  std::string allocator_report() const override;
  void return_unused_memory() override;
  void sleep(Duration duration) override;
  bool shut_down(bool at_once) override;

 private:
  world::NetWorld& world_;
  std::function<void()> stop_;
  Dumps* dumps_ = nullptr;
  ProcessFacts constant_;
  world::TimerId timer_ = 0;
};

}  // namespace coterie::server
