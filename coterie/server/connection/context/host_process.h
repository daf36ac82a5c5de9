// What administrative commands need of the process that the node runs in. The server implements it
// (server/serve/this_process.h). As it stands here it is that of simulations and tests, which have no process
// of their own: its clock stands still, so that they stay deterministic.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "coterie/base/time.h"

namespace coterie::server {

class Dumps;  // dumps.h

struct ProcessorTime {
  Duration system, user;
};

struct ProcessFacts {
  std::string system;  // "Linux 6.1.0 x86_64"
  std::string executable;
  ProcessorTime all_threads, main_thread, children;
  uint64_t startup_bytes = 0;  // allocated before any data was loaded
  // Of jemalloc: the pages that hold allocations, and all that it has resident. 0: not known.
  uint64_t allocator_active_bytes = 0;
  uint64_t allocator_resident_bytes = 0;
  std::string allocator_failed_calls = {};  // their names, with blanks between them
};

class HostProcess {
 public:
  virtual ~HostProcess() = default;

  // Read anew at each call, unlike NodeContext::now().
  virtual Instant monotonic() const { return {}; }
  virtual int64_t wall_microseconds() const { return 0; }
  // All the time that the node has spent in long turns, when it served no client.
  virtual Duration long_work() const { return {}; }
  // Asks for a turn at `when`, instead of the one that was asked for before.
  virtual void want_turn_at(Instant /*when*/) {}

  virtual ProcessFacts facts() const { return {}; }
  // Fit for passwords. None: there is no source of such.
  virtual std::optional<uint64_t> random_bits() { return {}; }
  virtual std::string allocator_report() const { return {}; }  // empty: it makes none
  virtual void return_unused_memory() {}

  // nullptr: the node is no stand-in, or keeps no data.
  virtual Dumps* dumps() const { return nullptr; }

  // Holds up the whole node.
  virtual void sleep(Duration /*duration*/) {}
  // As the signal TERM does; `at_once`: as two of them. False: this node cannot be stopped so.
  virtual bool shut_down(bool /*at_once*/) { return false; }
};

}  // namespace coterie::server
