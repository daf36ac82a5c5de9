// The clients and the checks of a run with several zones (Plan::zones). The nodes are spread over three
// zones. An operator keeps draining nodes and changing the preferred zone, so that all other checks
// of a trial run through that. A writer raises a counter and fetches read tokens, and readers read
// the counter at any node:
//
//   - with MAXSTALE, they must see every value that was acknowledged longer ago than that;
//   - with a token, they must see the value of the write that it followed.
//
// Where leadership and clients go is promised only for a healthy cluster. That is checked at the end.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "coterie/tools/trial/clients/further_clients.h"

namespace coterie::trial {

// Empty in a run without zones.
std::string planned_zone(const Plan& plan, NodeId node);

using AwaitCondition =
    std::function<bool(const std::function<bool()>& condition, Duration at_most)>;
// Drains the leader of a cluster that has no faults, undoes that, and prefers a zone. Returns what went
// wrong, if anything did. It does nothing with fewer than three voters.
std::optional<std::string> check_maintenance(sim::Simulation& simulation, const Plan& plan,
                                             const std::vector<NodeId>& voters,
                                             const AwaitCondition& run_until);

struct ZoneActor {
  SimClient connection;
  Random random;
};

// Does nothing in a run without zones.
class ZoneClients : public ActingClients<ZoneClients, ZoneActor> {
 public:
  ZoneClients(sim::Simulation& simulation, const Plan& plan);

  void start();

  bool vacuous() const { return !token_readers_.empty() && reads_checked_ == 0; }

 private:
  using Actor = ZoneActor;
  struct Acknowledged {
    Instant at;
    int64_t value = 0;
  };

  void ask(Actor& actor, Words words, bool same_connection,
           std::function<void(const Response&)> then);
  void operate(Actor& actor);
  void write(Actor& actor);
  void read_with_bound(Actor& actor);
  // Sends `choice`, and then a read that must give at least what `least` returns when it is sent.
  void read_after(Actor& actor, Words choice, std::function<int64_t()> least,
                  std::function<void()> then);
  int64_t acknowledged_before(Instant time) const;

  std::vector<Actor*> token_readers_;
  std::vector<Acknowledged> acknowledged_;  // in both orders
  Duration unnoticed_;                      // time that may pass without a node's clocks showing it
  uint64_t reads_checked_ = 0;
};
// Undoes all drains and the preferred zone, so that the leader and the clients stay where they are.
std::optional<std::string> end_maintenance(sim::Simulation& simulation, const Plan& plan,
                                           const std::vector<NodeId>& voters,
                                           const AwaitCondition& run_until);

}  // namespace coterie::trial
