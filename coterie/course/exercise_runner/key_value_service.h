// The stores that the simulator offers to nodes, with the requests of Maelstrom's lin-kv and
// seq-kv: read, write and cas. The sequential one keeps all versions and answers a read from any
// state that is not older than the last one that the reader has seen (Lamport, "How to Make a
// Multiprocessor Computer That Correctly Executes Multiprocess Programs", 1979).
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "coterie/base/random.h"
#include "coterie/course/exercise_runner/protocol.h"

namespace coterie::exercise {

class KeyValueService {
 public:
  enum class Consistency : uint8_t { linearizable, sequential };

  KeyValueService(Consistency consistency, uint64_t seed)
      : consistency_(consistency), random_(seed) {}

  // The body of the reply to any body.
  json::object answer(const std::string& sender, const json::object& request);

 private:
  json::object execute(int64_t& seen, const json::object& request);

  Consistency consistency_;
  Random random_;
  int64_t writes_ = 0;  // a state is named by the number of writes that led to it
  std::map<std::string, std::map<int64_t, json::value>> versions_;  // by key
  std::map<std::string, int64_t> seen_;                             // by sender
};

}  // namespace coterie::exercise
