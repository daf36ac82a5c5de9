// The command line of `coterie mapreduce`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/common/flags.h"
#include "coterie/data/mapreduce/request.h"

namespace coterie::cli {

class MapReduceFlags {
 public:
  explicit MapReduceFlags(Flags& flags);

  // After parsing. Fault::invalid is a usage error.
  Result<map_reduce::Request> request() const;
  Result<Duration> lease() const;

 private:
  void add_job_flags(Flags& flags);
  void add_engine_flags(Flags& flags);
  std::string mistake_in_job() const;  // empty: there is none
  std::string mistake_in_engine() const;

  const Flags& flags_;
  map_reduce::Request given_;
  uint64_t reducers_ = 1, view_parts_ = given_.view_parts, workers_ = 0;
  uint64_t attempts_ = given_.policy.attempts;
  std::string memory_ = "128M", split_size_ = "32M", max_line_ = "16M";
  std::string timeout_ = "10m", backup_after_ = "10s", lease_ = "10s";
};

}  // namespace coterie::cli
