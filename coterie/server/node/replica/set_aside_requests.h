// The requests that apply has set aside because of a long script (state/scripting/script_ending.h).
// Every replica knows them, so that its clients get BUSY. The leader holds other writes back, and
// decides the ending of one request after the other.
//
// This knowledge may be lost at any time: the request was not applied, so its session sends it again.
#pragma once

#include <deque>
#include <memory>
#include <optional>

#include "coterie/server/node/replica/replica_core.h"
#include "coterie/server/state/scripting/long_scripts.h"
#include "coterie/server/state/scripting/script_speculation.h"

namespace coterie::node {

class SetAsideRequests {
 public:
  explicit SetAsideRequests(ReplicaCore& core) : core_(core) {}  // `core` outlives it

  bool empty() const { return requests_.empty(); }
  void applied(const Entry& entry, const state::ApplyEffects& effects);
  void clear();  // the leader has changed, or a snapshot has replaced the state

  // For the leader: does a slice of work. True: `body` has got the sections of an ending.
  bool decide(Instant now, PayloadBuilder& body);
  Instant next_deadline() const;

 private:
  struct Request {
    state::SetAsideRequest request;
    std::shared_ptr<state::LongScript> script;
  };

  bool awaits_ending() const { return !empty() && requests_.front().script->can_be_killed; }
  uint64_t steps_max() const;
  std::optional<state::ScriptEnding> try_first(Instant now);

  ReplicaCore& core_;
  std::deque<Request> requests_;
  std::optional<state::ScriptSpeculation> speculation_;  // of the first
  Instant worked_at_ = {};
  unsigned overruns_ = 0;  // of scripts that have closely followed each other
};

}  // namespace coterie::node
