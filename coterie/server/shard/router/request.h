// One command of a client, from its arrival at the router to its answer.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/node/messages/group_port.h"
#include "coterie/server/shard/router/lock_wait.h"
#include "coterie/server/shard/router/routing.h"
#include "coterie/server/shard/speculation/joined_scan.h"
#include "coterie/server/state/sharding/scope.h"

namespace coterie::shard {

struct Request {
  using Way = node::GroupRequest::Way;  // a read changes to the log if it has to wait in line there

  enum class Kind : uint8_t {
    write,
    read,  // of keys; also a script or an EXEC that can do nothing else
    blocking,
    seal,      // seal_run.h
    new_view,  // a read of a view (view_route.h) that this node may not have heard of yet
    view,      // likewise, after this node has caught up with the control group
  };
  enum class Route : uint8_t {
    by_keys,      // to the group that owns all its keys, or else into a transaction
    control,      // to the control group
    transaction,  // into a transaction, wherever its keys are
  };
  // The requests with which it may share a transaction.
  enum class Company : uint8_t {
    none,
    own_pipeline,  // its neighbours, as far as a PreparePlan finds a way
    any_client,    // also the requests of other clients (write_combiner.h)
  };
  // What a group must be told about the scripts that the request names.
  enum class Scripts : uint8_t {
    none,      // it names none
    cached,    // nothing, because the group probably has their sources
    sent,      // their sources, which it has asked for
    stranded,  // to do without: it has refused the request while the control group was down
  };

  node::Ticket ticket = 0;
  const state::CommandDefinition* command = nullptr;
  Payload bytes;  // its encoding (batch.h)
  Instant arrived = {};
  uint64_t counted_bytes =
      0;  // in ConnectionQueues::pending_bytes(), or apart from that if it is blocking
  Kind kind = Kind::write;
  Way way = Way::log;
  bool order_per_group = false;  // these three as in node::Asker
  std::shared_ptr<const node::ReadBounds> bounds = {};
  std::vector<GroupId> shown = {};  // only if it has a command with AtClusterPort::own_share

  // What decides where it goes.
  std::optional<uint16_t> slot = {};       // of its first key, or of its cursor
  std::vector<uint16_t> other_slots = {};  // of further keys
  size_t keys = 0;                         // with repetitions
  uint64_t rules_version = 0;              // of the prefix rules by which those were found
  Route route = Route::by_keys;
  Company company = Company::none;
  bool is_plain =
      false;  // it only names keys, so it may share a two-phase commit with its neighbours

  // What the connection queue must see to before it sends the request.
  bool awaits_feeds = false;  // it names the stream of a feed, which is brought up to date first
  // The request names no feed of this Routing::feeds_version(). UINT64_MAX: new feeds do not concern it.
  uint64_t feeds_version = UINT64_MAX;
  // Set if no lock refuses the request, which therefore needs earlier_writes.h. It is the group whose
  // earlier writes have ended, and 0 at first.
  std::optional<GroupId> awaited = {};
  Scripts scripts = Scripts::none;
  // At this Routing::script_flushes(), the control group has been told of its sources, or asked for them.
  std::optional<uint64_t> scripts_known_at = {};

  // What earlier tries have shown.
  bool needs_locks = false;                 // see Run::Outcome::Again
  bool stays_apart = false;                 // a run with its neighbours has failed
  bool usage_polled = false;                // as in RoutedHeader
  std::optional<int64_t> deadline_ms = {};  // of a blocking command that has waited before
  LockWait lock_wait = {};

  bool wanted = true;  // its client is still there
  bool answered = false;
  CallId read_call = 0;                   // while a group is asked past the log
  std::optional<Reply> early_reply = {};  // of a read, until those before it have theirs
  std::shared_ptr<JoinedScan> scan = {};  // once a group has answered a SCAN

  bool blocks() const { return kind == Kind::blocking; }
  bool only_reads() const { return kind == Kind::read; }
  bool reads_view() const { return kind == Kind::new_view || kind == Kind::view; }
  bool is_past_log() const { return way != Way::log; }
  bool is_stale() const { return way == Way::stale_read; }
  bool has_scripts() const { return scripts != Scripts::none; }
  bool may_be_prepared() const { return company != Company::none && !blocks(); }
  bool may_be_batched() const { return company == Company::any_client; }
  // It blocks, and takes an element of a list or sorted set.
  bool pops() const {
    return blocks() && may_be_batched() && command->split != state::Split::streams;
  }
  state::CommandView view() const { return state::CommandView::trusted(bytes.view()); }

  // Sets its modes and what decides where it goes, and counts its keys for the load of their slots.
  // REQUIRES: `way` and `awaits_feeds` are set, and `kind` if the request blocks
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
