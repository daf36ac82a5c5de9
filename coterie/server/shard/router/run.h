// A run is one execution of requests whose keys are in several groups, on behalf of a connection queue (connection_queue.h). Each
// protocol is a kind of run, and choose_run.h picks one.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/shard/router/group_reply.h"
#include "coterie/server/shard/router/routing.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {

// A read with bounds has at least so long to find a replica of a group that is down.
inline constexpr Duration replica_search_time = milliseconds(300);

// What a blocking command has seen of its keys, so that it can wait for their next change.
struct SeenKeys {
  struct Key {
    GroupId group;
    uint64_t seen = 0;  // as in state::Guard
  };
  std::map<std::string, Key> keys;
  int64_t time_ms = 0;
  std::map<node::Ticket, std::vector<std::string>> wait_args = {};  // as in Speculated
};

class Run {
 public:
  struct Plan {
    // Encodings (batch.h). They may be of several clients (write_combiner.h).
    std::vector<Payload> requests;
    std::vector<node::Ticket> tickets;
    Instant deadline;
    std::vector<GroupId> shown = {};  // for commands with AtClusterPort::own_share; empty: all
    bool blocking = false;
    // The requests that have been tried before, and are in the statistics already.
    std::vector<node::Ticket> counted = {};
    // Instead of requests: these entries are to be brought into the stream of their feed.
    std::optional<state::WaitingEntries> collects = {};
    bool stale = false;  // these three as in Request
    std::shared_ptr<const node::ReadBounds> bounds = {};
    Instant too_stale_at = Instant::never();
    GroupId hot_group = {};  // has the key for which this node's clients contend most; 0: none
    uint64_t feeds_version = UINT64_MAX;  // the lowest of its requests. See Routing::names_new_feed
    // If it has scripts: the connection queue has prepared them at this Routing::script_flushes().
    uint64_t script_flushes = UINT64_MAX;
  };
  struct Outcome {
    // A run that has had no effect can ask for its requests to be tried again in another way.
    enum class Again : uint8_t {
      never,
      // The run was too large, memory is short, or a group is down. `error` is only for a request that was
      // alone.
      one_by_one,
      with_locks,      // by two-phase commit
      with_one_clock,  // likewise, but only because a command asks for the time
    };

    Response response(size_t request) const {
      const Reply& reply = replies.empty() ? error : replies[request];
      return failure != Failure::none ? Response(failure, reply) : Response(reply);
    }
    static Outcome failed(Failure failure, Reply error) { return {{}, std::move(error), failure}; }
    static Outcome one_by_one(Failure failure = Failure::none, Reply error = {}) {
      return {{}, std::move(error), failure, Again::one_by_one};
    }
    static Outcome with_locks() { return {.replies = {}, .again = Again::with_locks}; }
    bool needs_locks() const { return again >= Again::with_locks; }

    // For the first requests. The connection queue sends the others again. Empty: `error` holds for all.
    std::vector<Reply> replies;
    Reply error = {};
    Failure failure = Failure::none;  // of `error`, or of all replies if their fate is unknown
    Again again = Again::never;
    std::shared_ptr<const SeenKeys> seen = {};  // with the replies to blocking commands
    // With Again::one_by_one: the first request that must be sent alone, and the end of those.
    std::pair<size_t, size_t> apart = {0, SIZE_MAX};
  };
  struct Listener {
    std::function<void(Outcome)> done;  // called once, in a later call; it may destroy the run
    std::function<void()> changed;      // next_deadline() may have changed
  };

  virtual ~Run() = default;

  virtual void turn(Instant now) = 0;  // due after the construction, and at next_deadline()
  virtual Instant next_deadline() const = 0;
  virtual GroupId obstacle() const = 0;  // the group that it has last waited for; 0: none
  // It may take effect even if it is destroyed.
  virtual bool is_committing() const { return false; }
  virtual bool includes_control_group() const { return false; }
  virtual bool is_waiting() const { return false; }  // for other clients
  // As node::Gateway::unblock, but the answer is given in the next turn.
  virtual bool unblock() { return false; }
};

// The outcome of a run whose time is over before it had any effect. `obstacle`: as Run::obstacle().
inline Run::Outcome timed_out(const Routing& routing, GroupId obstacle) {
  return Run::Outcome::failed(Failure::unreachable, not_executed(routing.trouble_with(obstacle)));
}

}  // namespace coterie::shard
