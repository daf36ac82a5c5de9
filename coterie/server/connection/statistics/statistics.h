// What a node keeps about the commands of its clients: counts and a histogram of times for each
// command, counts of errors, the slowest commands, and spikes of latency. All of it is bounded.
// The Recorder (recorder.h) fills it; INFO, SLOWLOG and LATENCY show it.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::server {

// Durations in buckets of equal relative width, as in Gil Tene's HdrHistogram: 16 for each power of
// two, so that a percentile is at most 6.25 % too high. What is above 18 minutes counts as that.
class LatencyHistogram {
 public:
  void add(Duration duration) {
    ++buckets_[bucket_of(duration)];
    ++count_;
  }
  uint64_t count() const { return count_; }
  // REQUIRES: `bound` is a power of two of nanoseconds
  uint64_t count_below(Duration bound) const;
  // REQUIRES: count() > 0, and 0 <= percent <= 100
  Duration percentile(double percent) const;

  // Nodes exchange the numbers of buckets (monitor/latencies.h), so these are format.
  static constexpr unsigned fine_bits = 4, bits = 40;
  static constexpr size_t buckets = (bits - fine_bits + 1) << fine_bits;
  uint64_t count_in(size_t bucket) const { return buckets_[bucket]; }
  static Duration highest_of(size_t bucket);

 private:
  static constexpr int64_t ns_max = (int64_t{1} << bits) - 1;
  static size_t bucket_of(Duration duration) {
    const auto ns = static_cast<uint64_t>(std::min(std::max<int64_t>(duration.ns, 0), ns_max));
    const auto shift = static_cast<size_t>(std::bit_width(ns >> (fine_bits + 1)));
    return (shift << fine_bits) + (ns >> shift);
  }

  uint64_t count_ = 0;
  std::array<uint64_t, buckets> buckets_ = {};
};

struct CommandCounts {
  uint64_t calls = 0;
  uint64_t failed = 0;    // of the calls: answered with an error
  uint64_t rejected = 0;  // besides them: refused before they were executed
  Duration spent;
  LatencyHistogram latencies;
};

class CommandStatistics {
 public:
  static constexpr size_t error_codes_max = 128;  // scripts can invent codes
  static constexpr size_t error_code_bytes_max = 32;

  // Valid until reset().
  CommandCounts& of(const state::CommandDefinition& command) {
    const bool known = command.number < by_number_.size() && by_number_[command.number] != nullptr;
    return known ? *by_number_[command.number] : find_by_name(command);
  }
  // `error`: its code first. One without a code counts as ERR. To make room for a new code, the
  // count of the rarest one is moved to ERR.
  void count_error(std::string_view error);
  void reset();

  const std::map<std::string_view, CommandCounts>& commands() const { return by_name_; }
  const std::map<std::string, uint64_t, std::less<>>& errors() const { return errors_; }

 private:
  CommandCounts& find_by_name(const state::CommandDefinition& command);

  std::map<std::string_view, CommandCounts> by_name_;
  std::vector<CommandCounts*> by_number_;
  std::map<std::string, uint64_t, std::less<>> errors_;
};

struct SlowCommand {
  static constexpr size_t words_max = 32;
  static constexpr size_t word_bytes_max = 128;

  uint64_t id = 0;
  WallTime at;
  Duration spent;
  std::vector<std::string> words;
  std::string remote, client_name;
};

// The spikes of one kind of event: the highest of each second that had one.
struct LatencySpikes {
  static constexpr size_t samples_max = 160;
  struct Sample {
    int64_t second = 0;  // since 1970
    int64_t ms = 0;
  };

  void add(WallTime at, Duration latency);

  std::deque<Sample> samples;  // the oldest first
  int64_t highest_ms = 0;      // of those that were dropped, too
};

}  // namespace coterie::server
