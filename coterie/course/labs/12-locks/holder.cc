// See holder.h.
#include "coterie/course/labs/12-locks/holder.h"

#include <string>

namespace coterie::labs {

namespace {

// The token is checked where the write happens, or not at all.
void write(lab::Store& store, int64_t now_ms, const Turn& turn, const std::string& token,
           std::string_view value) {
  if (turn.fenced) {
    store.run(now_ms, {"FENCE", "account", token, "SET", "account", value});
  } else {
    store.run(now_ms, {"SET", "account", value});
  }
}

}  // namespace

TurnOutcome take_turn(lab::Store& store, int64_t& now_ms, const Turn& turn) {
  const std::string lease = std::to_string(turn.lease_ms);
  const auto take = [&](int64_t at_ms, std::string_view owner) {
    return store.run(at_ms, {"SET", "lock", owner, "NX", "PX", lease, "TOKEN"});
  };
  const int64_t began = now_ms, writes_at = began + turn.work_ms + turn.pause_ms;
  const std::string token = take(began, "first");

  TurnOutcome outcome;
  const int64_t leases_over = (writes_at - began) / turn.lease_ms;
  outcome.late = leases_over > 0;
  if (outcome.late) {
    // Whoever came last has the lock now, and has written.
    const int64_t taken_at = began + leases_over * turn.lease_ms;
    write(store, taken_at, turn, take(taken_at, "next"), "next's");
  }
  write(store, writes_at, turn, token, "first's");
  outcome.overwritten = outcome.late && store.run(writes_at, {"GET", "account"}) == "first's";

  const std::string released = turn.owner_checked
                                   ? store.run(writes_at, {"DELIFEQ", "lock", "first"})
                                   : store.run(writes_at, {"DEL", "lock"});
  outcome.released_other = outcome.late && released == "1";
  now_ms = writes_at + turn.lease_ms + 1;  // all leases are over before the next turn
  return outcome;
}

}  // namespace coterie::labs
