// What a lone state is asked: generated commands on a few types, alone or in transactions. In some runs, further
// commands make the same keys large, and ranks and counts grow with them.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/random.h"
#include "coterie/tools/trial/lone/lone_log.h"
#include "coterie/tools/workload/command_generator.h"

namespace coterie::trial::lone {

class DrawnRequests {
 public:
  explicit DrawnRequests(uint64_t seed);

  std::string next();  // as it stands in the log
  Words next_read();
  size_t db() const { return db_; }
  // Later commands use what the reply names.
  void hear(std::string_view request, std::string_view reply, int64_t now_ms);

 private:
  Words command(workload::CommandGenerator::Use use);
  Words from_pattern(std::span<const std::string_view> patterns);  // empty: none fits the key
  void scale_numbers(Words& words);
  std::string setting();

  Random random_;
  const workload::ScriptOptions options_;
  workload::CommandGenerator generator_{options_};
  const uint64_t elements_;        // about so many has a large key
  const bool has_modules_;         // documents, vector sets and Bloom filters
  const std::string steady_type_;  // of a key that only patterns use, so that it lives long
  size_t db_ = 0;
  uint64_t texts_ = 0, last_id_ = 0;
};

}  // namespace coterie::trial::lone
