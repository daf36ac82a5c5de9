// Reads a feed of counters in twin_check.h, while they are raised in several groups. The feed must have each value
// once and in order, and all that the twin had before the read began.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "coterie/tools/trial/shards/bare/bare_log.h"
#include "coterie/tools/trial/shards/bare/twin_requests.h"

namespace coterie::trial {

class TwinFeed {
 public:
  static constexpr std::string_view name = "feed";

  // Creates it. Nobody may flush or swap the database from then on.
  TwinFeed(BareLog& log, SessionId session, uint8_t db);

  // Eight in a row have different counters, since requests that share a transaction give one entry for a key.
  TwinRequest raise(Random& random);
  TwinRequest read() const;  // at most one at a time
  // Takes the reply to that. `twin`: as it was before. Returns what is wrong.
  std::optional<std::string> take(std::string_view reply, const state::State& twin);

 private:
  uint8_t db_;
  uint64_t raised_ = 0;
  std::string position_;
  std::map<std::string, int64_t> recorded_;
};

}  // namespace coterie::trial
