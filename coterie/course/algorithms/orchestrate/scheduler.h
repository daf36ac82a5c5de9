// A scheduler places processes on machines. Its user states what there is and what is wanted;
// reconcile() says what to start and stop to get there. A lost machine, a new one and a changed
// number of replicas are thus all one case. For each process it first finds the machines on which
// it fits, and then takes the best (Verma et al., "Large-scale cluster management at Google with
// Borg", 2015, section 3.2; Kubernetes does the same).
//
//   Guarantees  No machine is given more than it has, of any resource. Replicas that must be apart
//               never share a machine. A process is pending only if it fits nowhere.
//   Does not    Move or evict a running process to make room, nor find the best packing, which is
//               NP-hard. It does not detect failures (course/algorithms/detect).
//   Costs       O(machines) for each process that is started, if a service has few replicas.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "coterie/base/ids.h"

namespace coterie::orchestrate {

struct Resources {
  int64_t cores = 0, memory = 0, disk = 0;  // in any units

  friend Resources operator+(const Resources& a, const Resources& b) {
    return {a.cores + b.cores, a.memory + b.memory, a.disk + b.disk};
  }
  friend Resources operator-(const Resources& a, const Resources& b) {
    return {a.cores - b.cores, a.memory - b.memory, a.disk - b.disk};
  }
  bool within(const Resources& limit) const {
    return cores <= limit.cores && memory <= limit.memory && disk <= limit.disk;
  }
};

using ServiceId = Id<struct ServiceTag>;

struct Service {
  Resources each;  // replica
  size_t replicas = 1;
  bool apart = true;  // "anti-affinity"
};

struct Action {
  enum class Kind : uint8_t { start, stop };
  Kind kind = Kind::start;
  ServiceId service;
  NodeId machine;
  bool operator==(const Action&) const = default;
};

class Scheduler {
 public:
  // A machine is as full as its scarcest resource. Among equals the lowest id is taken.
  enum class Policy : uint8_t {
    pack,    // the fullest that has room: few machines are needed
    spread,  // the emptiest: room for peaks
  };
  explicit Scheduler(Policy policy) : policy_(policy) {}

  void add_machine(NodeId id, const Resources& capacity);  // REQUIRES: a new id; all three > 0
  void remove_machine(NodeId id);                          // its processes are gone with it
  ServiceId add_service(const Service& service);           // older ones are placed first
  void scale(ServiceId id, size_t replicas);               // the newest replicas stop first

  // All stops, then all starts; they count as done.
  std::vector<Action> reconcile();
  size_t pending() const;  // processes that are wanted and have no machine

 private:
  struct Machine {
    Resources capacity, used;
  };
  struct Placed {
    Service service;
    std::vector<NodeId> on;
  };

  NodeId best_machine(const Placed& placed) const;  // 0: none has room

  Policy policy_;
  std::map<NodeId, Machine> machines_;
  std::map<ServiceId, Placed> services_;
};

}  // namespace coterie::orchestrate
