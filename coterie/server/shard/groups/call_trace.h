// Statistics, the slow log, MONITOR and ACL LOG belong to the node of the client, but in a sharded cluster
// another node may execute the command. There a CallTracer notes what an observer is told, and the
// client's node replays that trace to its own observer.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/execution/observer.h"

namespace coterie::shard {

struct TracedCall {
  enum class Kind : uint8_t { executed, refused, denied, logged, failed_late };
  Kind kind = Kind::executed;
  uint16_t command = 0;
  uint8_t db = 0;
  uint8_t depth = 0;  // how many calls enclose this one
  Duration spent = {};
  std::string text = {};                // the start of its error, or what was logged
  std::vector<std::string> words = {};  // its arguments, if they are wanted; or who was denied what
  uint64_t traffic_bytes = 0;           // as in state::ObservedCall; only with the arguments

  static constexpr size_t wire_fields_min = 7;
};

// The calls of one command of a client.
struct CallTrace {
  NodeId node = {};  // both as in state::RequestOrigin
  uint64_t number = 0;
  uint32_t user = 0;
  uint32_t hits = 0;
  uint32_t misses = 0;
  std::vector<TracedCall> calls = {};  // in the order in which they began
};

class CallTracer final : public state::Observer {
 public:
  // `activity`: where the state counts hits and misses. It outlives the tracer.
  CallTracer(std::function<Instant()> clock, const state::Activity& activity)
      : clock_(std::move(clock)), activity_(activity) {}

  // Whether the tracer notes the requests in the log, and not only reads.
  void trace_log(bool on) { all_nodes = on; }
  // As Observer::wants_words_from.
  void keep_words_from(Duration spent) { words_from_ = spent; }
  bool empty() const { return traces_.empty(); }
  std::vector<CallTrace> take() { return std::exchange(traces_, {}); }

  void begin(state::ObservedCall& call) override;
  void end(state::ObservedCall& call, std::string_view reply) override;
  void suspend(state::ObservedCall& call) override {
    end(call, {});
  }  // only the first slice of a call is traced
  void resume(state::ObservedCall& /*call*/) override {}
  void refused(const state::CommandDefinition& command, std::string_view error) override;
  void denied(const state::DeniedRequest& denial) override;
  void logged(std::string_view text) override;
  void failed_late(const state::CommandDefinition& command) override;

 private:
  TracedCall& add(TracedCall::Kind kind, uint16_t command);
  void keep_words(const state::ObservedCall& call, TracedCall& traced);

  std::function<Instant()> clock_;
  const state::Activity& activity_;
  Duration words_from_ = {INT64_MAX};
  std::vector<CallTrace> traces_;
  std::vector<size_t> open_;  // the calls of the last trace that have not ended
  state::Activity::Counters counted_;
  size_t word_bytes_ = 0;  // of the last trace
};

// Tells the observer and the counters of a node's clients what was executed for this ticket.
void replay(const CallTrace& trace, uint64_t ticket, state::Observer* observer,
            state::Activity* activity);

}  // namespace coterie::shard
