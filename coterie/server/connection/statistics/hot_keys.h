// What HOTKEYS collects at one node: the processor time and the traffic of commands, divided evenly among the
// keys that each of them names. As in Redis, commands without keys do not count.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/server/connection/context/host_process.h"
#include "coterie/server/state/sharding/slot_set.h"

namespace coterie::state {
struct PrefixRules;
}

namespace coterie::server {

struct WeighedKey {
  std::string key = {};
  uint64_t weight = 0;
};

// Finds the heaviest keys of a stream in bounded memory, by lossy counting (Manku and Motwani, 2002). No
// weight is too high, and none is too low by more than 2 / keys_max of the sum of all weights.
class HeavyKeys {
 public:
  static constexpr size_t keys_max = 4'096, key_bytes_max = 1'024;  // longer keys are cut

  void add(std::string_view key, uint64_t weight);
  std::vector<WeighedKey> top(size_t count) const;  // the heaviest first

 private:
  struct Tally {
    uint64_t weight = 0;
    uint64_t missed = 0;  // at most, before the key was listed
  };

  std::map<std::string, Tally, std::less<>> tallies_;
  uint64_t missed_ = 0;  // the most that a key which is not listed can have
};

struct HotKeyOptions {
  bool cpu = false, net = false;
  uint64_t count = 10;
  Duration duration = {};        // 0: until it is stopped
  uint64_t sample = 1;           // one in so many commands counts for its keys
  state::SlotRanges slots = {};  // empty: all
};

// Nodes send this to each other in wire form, so fields are only appended.
struct HotKeyFigures {
  struct Metric {
    uint64_t all = 0;
    uint64_t selected = 0;  // in the chosen slots
    uint64_t sampled = 0;   // of those
    std::vector<WeighedKey> keys = {};
  };

  Metric cpu_ns = {}, net_bytes = {};
  ProcessorTime processor = {};

  void add(const HotKeyFigures& other);  // of another node
};

class HotKeySession {
 public:
  HotKeySession(HotKeyOptions chosen, const HostProcess& process,
                Now now);  // `process` outlives it

  bool is_active(Instant now);  // it stops here if its duration is over
  bool has_ended(Instant now) const { return now >= ends_at_; }
  void stop(Instant now);
  // REQUIRES: it is active, and there are keys
  void add(std::span<const std::string_view> keys, const state::PrefixRules* rules, Duration spent,
           uint64_t traffic_bytes);

  Duration elapsed(Instant now) const { return std::min(now, ends_at_) - began.monotonic; }
  HotKeyFigures figures()
      const;  // with more keys than were asked for, to be added to those of others

  const HotKeyOptions options;
  const Now began;
  Duration overhead;  // the time that collecting has taken

 private:
  ProcessorTime processor_so_far() const;

  const HostProcess& process_;
  const ProcessorTime processor_at_start_;
  const state::SlotSet slots_;
  Instant ends_at_;
  bool stopped_ = false;
  Random random_;
  HotKeyFigures totals_;
  HeavyKeys by_cpu_, by_net_;
};

}  // namespace coterie::server
