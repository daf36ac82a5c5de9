// A Workload says what the clients of an exercise ask, and judges the replies. It sees nothing of
// the nodes or their messages, so any algorithm with the right replies is accepted. Whether enough
// requests were answered is judged for all workloads alike, in attempt.cc.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/base/time.h"
#include "coterie/course/exercise_runner/finding.h"
#include "coterie/course/exercise_runner/protocol.h"
#include "coterie/tools/checker/history.h"

namespace coterie::exercise {

// A request and what came of it.
struct Exchange {
  size_t index = 0;  // among all, in the order of their calls
  uint32_t client = 0, node = 0;
  json::object request = {};
  json::object reply = {};  // has passed check_reply(); empty: there was none
  Instant called = {}, returned = {};
  // Ok also with an error that is a proper answer, such as "no such key".
  checker::Outcome outcome = checker::Outcome::unknown;
  bool node_crashed = false;  // before it replied
  bool is_final = false;      // asked by final_request()

  bool is(std::string_view type) const { return type_of(request) == type; }
  std::optional<int64_t> error() const;
  bool succeeded() const { return !reply.empty() && !error(); }
  bool succeeded_as(std::string_view type) const { return is(type) && succeeded(); }
  bool may_have_happened() const { return outcome != checker::Outcome::failed; }
  // A field of the request, and of the reply. REQUIRES: it is a whole number.
  int64_t asked(std::string_view name) const { return *integer_of(request.at(name)); }
  int64_t replied(std::string_view name) const { return *integer_of(reply.at(name)); }
};
using Exchanges = std::span<const Exchange>;

// In the words of the exercise, for pictures.
checker::Operation operation_of(const Exchange& exchange);

// A fault, and the moment at which it is most likely to expose a mistake (aimed_faults.h).
struct Aim {
  enum class Strike : uint8_t {
    // These two strike when a client gets a reply.
    crash_all,
    crash_all_twice,  // the second time just before each node's first store after the restart
    // These two strike when a client sends a request.
    crash_peers,       // the other nodes, each just before its next store
    cut_second_round,  // drops the node's messages for a moment, after its first ones have left
  };

  Strike strike = Strike::crash_all;
  std::function<bool(const Exchange&)> at;

  bool follows_reply() const { return strike <= Strike::crash_all_twice; }
};

class Workload {
 public:
  virtual ~Workload() = default;

  // Clients count from 1, and have one request open at most.
  virtual json::object request(uint32_t client, Random& random) = 0;
  // Each exchange, when it is over.
  virtual void observe(const Exchange&) {}
  // They may refer to this workload. A moment at a reply is tested after observe().
  virtual std::vector<Aim> aims() const { return {}; }
  // After all faults and requests: what the client asks until it has seen all that it should.
  virtual std::optional<json::object> final_request(uint32_t /*client*/) { return std::nullopt; }
  // REQUIRES: all have been observed.
  virtual std::optional<Finding> check(Exchanges exchanges) const = 0;
};

}  // namespace coterie::exercise
