// What a lane (lane.h) runs when its next requests have keys in several groups. There is one driver for
// reads (read_driver.h) and one for writes (write_driver.h). choose_run.h picks one, and what it works with.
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
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {

// A read with bounds has at least so long to find a replica of a group that is down.
inline constexpr Duration replica_search_time = milliseconds(300);

// What a blocking command has seen of its keys, so that it can wait for their next change.
struct SeenKeys {
  struct Key {
    GroupId group;
    uint64_t seen = 0;         // as in state::Guard
    bool has_backlog = false;  // it has elements for many more such commands
  };
  std::map<std::string, Key> keys;
  int64_t time_ms = 0;
  std::map<node::Ticket, std::vector<std::string>> wait_args = {};  // as in Rehearsed
};

class Run {
 public:
  struct Plan {
    // Encodings (batch.h). They may be of several clients (write_combiner.h).
    std::vector<Payload> requests;
    std::vector<node::Ticket> tickets;
    Instant deadline;
    std::vector<GroupId> shown = {};  // commands about all keys concern these groups; empty: all
    bool blocking = false;
    std::vector<node::Ticket> counted =
        {};  // these have been tried before, and are in the statistics
    // Instead of requests: these entries are to be brought into the stream of their feed.
    std::optional<state::WaitingEntries> collects = {};
    bool stale = false;  // these three as in Request
    std::shared_ptr<const node::ReadBounds> bounds = {};
    Instant too_stale_at = Instant::never();
    GroupId hot_group = {};  // has the key for which this node's clients contend most; 0: none
    uint64_t feeds_version = UINT64_MAX;  // the lowest of its requests. See Routing::names_new_feed
    // If it has scripts: the lane has prepared them at this Routing::script_flushes().
    uint64_t script_flushes = UINT64_MAX;
  };
  struct Outcome {
    Response response(size_t request) const {
      const Reply& reply = replies.empty() ? error : replies[request];
      return failure != Failure::none ? Response(failure, reply) : Response(reply);
    }
    static Outcome failed(Failure failure, Reply error) { return {{}, std::move(error), failure}; }
    static Outcome one_by_one(Failure failure = Failure::none, Reply error = {}) {
      return {{}, std::move(error), failure, true};
    }
    static Outcome with_locks() { return {.replies = {}, .needs_rehearsal = true}; }

    // For the first requests. The lane sends the others again. Empty: `error` holds for all.
    std::vector<Reply> replies;
    Reply error = {};
    Failure failure = Failure::none;  // of `error`, or of all replies if their fate is unknown
    // It had no effect because of its size, a lack of memory, or a group that is down. Its requests
    // may still succeed one by one, and `error` is only for a request that was alone.
    bool too_much = false;
    // It had no effect, and its requests need locks and a rehearsal.
    bool needs_rehearsal = false;
    bool needs_one_clock = false;               // they need it only because they ask for the time
    std::shared_ptr<const SeenKeys> seen = {};  // with the replies to blocking commands
    std::pair<size_t, size_t> apart = {0,
                                       SIZE_MAX};  // with `too_much`: from which request to which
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
  // Appends the plan's only request, if an equal one has not got its locks yet. False: nothing has changed.
  // The outcome may lack its reply all the same.
  virtual bool join(const Plan& /*plan*/) { return false; }
  // As node::Gateway::unblock, but the answer is given in the next turn.
  virtual bool unblock() { return false; }
};

}  // namespace coterie::shard
