// Fault-injection tests on real processes: what clients see meanwhile is kept for the checkers.
// Either a cluster of our own processes, with faults, or a store that is there already, without.
//
// After the faults all is healed, and then nothing excuses the store: every node must be ready and
// every client answered within a bound, or the run has stalled.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/tools/checker/check_history.h"
#include "coterie/tools/checker/history.h"
#include "coterie/tools/checker/list_append/list_history.h"
#include "coterie/tools/torture/clients.h"
#include "coterie/tools/torture/cluster_events.h"
#include "coterie/tools/torture/fault_schedule.h"
#include "coterie/tools/torture/target.h"

namespace coterie::torture {

struct Progress {
  Duration elapsed;
  OperationCounts operations;
  std::string doing;
};

// What a run needs of whoever started it.
struct Surroundings {
  // Waits until then; true when somebody wants the run to end at once.
  std::function<bool(Instant)> interrupted_before;
  std::function<void(const std::string&)> note;  // a line for the log of the run
  std::function<void(const Progress&)> progress;
};

enum class Workload : uint8_t {
  mixed,        // clients of many kinds, for the linearizability checkers
  list_append,  // transactions on lists, for the checker of dependency cycles
};

struct LoadOptions {
  uint64_t seed = 0;
  uint32_t clients = 12;
  Duration duration = seconds(60);
  Workload workload = Workload::mixed;
  uint64_t rate = 0;  // conversations a second of all clients, at most; 0: 50 for each client
};

struct ClusterTortureOptions {
  LoadOptions load;
  uint64_t nodes = 5;
  std::set<FaultKind> kinds;
  std::string folder;  // of the nodes' data and logs; it exists
  std::string program = "/proc/self/exe";
  std::string disk_shim{};  // empty: there is none
  uint64_t shards = 0;      // data groups at the start; 0: the cluster is not sharded
  NetworkKind network = NetworkKind::proxy;
};

enum class RunEnd : uint8_t {
  complete,     // the history can be checked
  stalled,      // nodes or clients did not come back, or a node ended by itself
  interrupted,  // somebody wanted it
  unable,       // it could not even start
};

struct Run {
  RunEnd end = RunEnd::complete;
  std::string why;  // of all but complete: a line, for a stall followed by what each node says
  checker::History history;
  std::shared_ptr<checker::ListHistory> lists;  // instead of that, for Workload::list_append
  uint64_t appending = 0;                       // its acknowledged transactions that append
  std::optional<MoveCounts> moves;              // of a sharded cluster
  OperationCounts operations;
  ClusterEvents events;
  Instant begun;           // when the clients did
  checker::Bounds bounds;  // for the checkers
  // Too little was acknowledged, moved or dropped to say anything.
  bool vacuous = false;
};

// A run longer than that holds too much to be checked: it is ended early, and says so.
inline constexpr uint64_t operations_max = 2'000'000;
inline constexpr uint64_t list_transactions_max = 10'000'000;

// The thread that calls it starts the nodes, and no node is there when it returns.
Run torture_cluster(const ClusterTortureOptions& options, const Surroundings& surroundings);

// REQUIRES: prepare_target(target); Workload::mixed for etcd
Run torture_target(const Target& target, const LoadOptions& load, const Surroundings& surroundings);

}  // namespace coterie::torture
