// One command of a client, from its arrival at the router to its answer.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/shard/rehearsal/joined_scan.h"
#include "coterie/server/shard/router/lock_wait.h"
#include "coterie/server/shard/router/routing.h"
#include "coterie/server/state/sharding/scope.h"

namespace coterie::shard {

struct Request {
  node::Ticket ticket = 0;
  const state::CommandDefinition* command = nullptr;
  Payload bytes;  // its encoding (batch.h)
  Instant arrived = {};
  uint64_t counted_bytes = 0;  // in Lanes::pending_bytes(), or apart from that if it is blocking
  bool past_log = false;       // a read that needs no entry
  bool stale = false;
  bool blocking = false;
  bool only_reads = false;       // keys; also a script or an EXEC that can do nothing else
  bool order_per_group = false;  // both as in node::Asker
  std::shared_ptr<const node::ReadBounds> bounds = {};

  // What decides where it goes.
  std::optional<uint16_t> slot = {};       // of its first key, or of its cursor
  std::vector<uint16_t> other_slots = {};  // of further keys
  size_t keys = 0;                         // with repetitions
  uint64_t rules_version = 0;              // of the prefix rules by which those were found
  bool control = false;
  bool needs_transaction = false;
  bool is_seal = false;          // seal_tally.h
  bool needs_rehearsal = false;  // see Run::Outcome
  bool is_plain =
      false;          // it can share a transaction with its neighbours, as one that only names keys
  bool pops = false;  // it blocks, and takes an element of a list or sorted set
  bool may_be_joined = false;  // in one rehearsal with other requests, also those of other clients
  bool may_be_staged = false;  // with its neighbours too, as far as a StagePlan finds a way
  std::vector<GroupId> shown = {};  // node::Asker::shown, for a command about all keys
  bool awaits_feeds =
      false;  // it names the stream of a feed, which is to be brought up to date first
  // The request names no feed of this Routing::feeds_version(). UINT64_MAX: new feeds do not concern it.
  uint64_t feeds_version = UINT64_MAX;
  bool stays_apart = false;    // a run with its neighbours has failed
  bool awaits_writes = false;  // no lock refuses it, so it needs earlier_writes.h
  GroupId awaited = {};        // whose earlier writes have ended
  bool reads_view = false;     // view_route.h
  bool view_sought = false;    // this node has caught up with the control group for it
  bool has_scripts = false;
  // At this Routing::script_flushes(), the control group has been told of its sources, or asked for them.
  std::optional<uint64_t> scripts_known_at = {};
  bool sends_scripts = false;
  // A group has refused it, maybe for its scripts, while the control group was down.
  bool cannot_catch_up = false;
  bool surveyed = false;                    // as in RoutedHeader
  std::optional<int64_t> deadline_ms = {};  // of a blocking command that has waited before

  bool wanted = true;  // its client is still there
  bool answered = false;
  LockWait lock_wait = {};
  CallId read_call = 0;                   // while a group is asked past the log
  std::optional<Reply> early_reply = {};  // of a read, until those before it have theirs
  std::shared_ptr<JoinedScan> scan = {};  // once a group has answered a SCAN

  state::CommandView view() const { return state::CommandView::trusted(bytes.view()); }

  // Sets what decides where it goes, and counts its keys for the load of their slots.
  void locate(const state::Scope& scope, Routing& routing);
  // The one group that can execute it, by the newest map and rules. 0: it needs a transaction.
  GroupId group(Routing& routing) const;
  // One of those that it names, as the routing has last looked. 0: there is none.
  GroupId group_without_leader(Routing& routing) const;
  uint64_t bytes_across_groups() const;  // what its keys will take if their slots are in several
  bool reads_without_locks() const;      // it is fit for a ReadDriver
  // Whether the control group has no script to learn of it, nor to be asked for.
  bool knows_scripts(const Routing& routing);
  // Has its keys tracked before it is sent. That is for the control group, which reports reads only under
  // the tickets of the router's own calls.
  void list_reads(state::Activity& tracking) const;
  bool is_scan() const { return command->reach == state::Reach::cursor; }
  // Adds a group's reply to `scan`. True: the cursor has moved on, and the next group is to be asked.
  bool continue_scan(const Reply& page, Routing& routing);
  // Moves the cursor of a SCAN on to the next slot that is shown at this node. False: there is none.
  bool skip_to_shown_slot(Routing& routing);
  // For an XREADGROUP that has waited before: takes that time off its BLOCK, unless it waits for ever.
  void shorten_block(int64_t ms);
};

// The sources of a request's scripts, as far as they are missing in the control group's cache (EVAL), or
// are found there (EVALSHA).
struct ScriptSources {
  std::vector<std::string> new_ones;
  std::vector<std::string> found;
  bool some_unknown = false;  // a digest names no script there
};
ScriptSources script_sources(const Request& request, const node::Catalog* control);

}  // namespace coterie::shard
