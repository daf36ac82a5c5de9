// A Runner is one client of a plan at its work. It holds numbered conversations, which a plan can place
// or leave out, and which a run records for the shrinker. What is said in them comes from a script
// (script_runner.h) or from a workload (shards/talk.h).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "coterie/tools/checker/history.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/plan/decisions.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// What all clients of a run have seen together.
struct Seen {
  checker::History history;   // in the order in which operations ended
  std::vector<NodeId> nodes;  // of each operation: where its last command went
  uint64_t acknowledged = 0, unknown = 0, refused = 0;
  std::string surprise;  // the first reply that nothing explains
};

class Runner {
 public:
  virtual ~Runner() = default;

  // Its conversations begin at these nodes.
  void place(const std::map<uint64_t, PlannedConversation>& held) { held_ = held; }
  // From now on each conversation is put down there; `decisions` outlives this.
  void record(Decisions& decisions) { decisions_ = &decisions; }
  void start();
  // Begins nothing new; done() when what has begun has ended.
  virtual void finish() = 0;
  virtual bool done() const = 0;
  virtual void move_to(const std::vector<NodeId>& nodes) { connection_->move_to(nodes); }
  // Ends where it stands: what is under way comes into the history as unknown.
  virtual void abandon() {}
  virtual std::string describe() const = 0;
  uint32_t number() const { return number_; }

 protected:
  // Others may use the same connection.
  Runner(sim::Simulation& simulation, uint32_t number, std::shared_ptr<SimClient> connection)
      : simulation_(simulation), number_(number), connection_(std::move(connection)) {}

  virtual void go_on() = 0;
  void begin_conversation();
  void record_conversation(const std::vector<std::string>& first_command);

  sim::Simulation& simulation_;
  const uint32_t number_;
  const std::shared_ptr<SimClient> connection_;
  Instant started_;
  uint64_t conversation_ = 0;

 private:
  std::map<uint64_t, PlannedConversation> held_;
  Decisions* decisions_ = nullptr;
};

}  // namespace coterie::trial
