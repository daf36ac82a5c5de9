// What became of requests. Each is counted under one outcome, and is in the latencies whatever that
// was: leaving out those without an answer would leave out the slowest.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/client/guard/histogram.h"

namespace coterie::load {

struct Tally {
  static constexpr size_t error_kinds_max = 32;  // further ones are of the kind "other"

  struct Errors {
    uint64_t count = 0;
    std::string example;
  };

  uint64_t succeeded = 0;
  std::map<std::string, Errors> errors;  // answers, by their first word; all text is readable()
  uint64_t lost = 0;                     // under way when their connection broke
  uint64_t unanswered = 0;               // under way at the end
  uint64_t unsent = 0;                   // no connection had taken them at the end

  // In nanoseconds. Of a request without an answer: until it was given up.
  std::vector<guard::Histogram> latency_by_template;
  guard::Histogram latency_of_unsent;  // of an open loop; in a closed one they were never due

  uint64_t disconnects = 0;
  std::string disconnect_reason;  // the last
  uint64_t reconnects = 0;
  Duration elapsed;         // from the end of the warm-up; of several threads the longest
  Duration processor_time;  // of the generator, meanwhile

  void record_latency(size_t template_index, Duration latency);
  void record_error(std::string_view error);
  void merge(const Tally& other);

  uint64_t failed() const;  // answered with an error
  uint64_t requests() const { return succeeded + failed() + lost + unanswered + unsent; }
  guard::Histogram latency() const;
};

}  // namespace coterie::load
