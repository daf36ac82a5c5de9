// One rehearsal of a transaction: a pure function from its requests, and from what is known of their keys,
// to the replies and the steps of each group. If something is not known yet, the result says what to ask
// the groups, and the rehearsal is repeated. It then runs on with guesses, to find all that is missing at
// once.
//
// A small value is fetched, and commands on it run here. A large one stays with its owner, which tries the
// commands on a copy. Either way the step is the command itself.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "coterie/server/shard/groups/call_trace.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/values/stream_id.h"

namespace coterie::shard {

// What the groups have told an attempt.
struct Knowledge {
  struct Key {
    GroupId group;
    int64_t time_ms = 0;  // of that group, when it locked the key
    Revision revision;
    bool large = false;  // it is not in `values`
  };
  std::map<std::string, Key, std::less<>> keys;
  state::Keyspace values;
  // The slots of each group, if whole groups are locked.
  std::map<GroupId, state::SlotRanges> whole_groups;
  bool has_control = false;
  // For feeds and views: every group, and the position of the feed that the transaction collects.
  std::vector<GroupId> all_groups;
  std::optional<state::FeedName> feed;
  std::optional<state::StreamId> feed_position;
  // The replies to tried steps, each under a hash of its step and of those before it in its group.
  std::map<uint64_t, Reply> tried;
  // With which the rehearsal begins. They must not change while `tried` is kept.
  int64_t time_ms = 0;
  Revision revision;
  uint64_t seed = 0;
};

struct Trial {
  std::vector<state::Step> steps;
  std::vector<uint64_t> hashes;  // for Knowledge::tried
};

struct Rehearsed {
  // Several requests add too much for one check of the groups' room. Nothing else is filled in.
  bool outgrown = false;

  // What is missing, in the order in which it is to be asked for.
  bool needs_all = false;
  bool needs_control = false;
  std::set<std::string> unknown_keys;
  std::set<std::string> whole_values;  // of large keys
  std::map<GroupId, Trial> trials;
  bool is_complete() const {
    return !needs_all && !needs_control && unknown_keys.empty() && whole_values.empty() &&
           trials.empty();
  }

  // Of a complete one.
  std::vector<Reply> replies;
  std::map<GroupId, std::vector<state::Step>> steps;
  uint64_t step_bytes = 0;
  // The numbers of their origins are the positions of the requests, from 1.
  std::vector<CallTrace> traces;
  std::vector<state::KeyAccess> reads;
  std::set<GroupId> growing;  // these groups get a command that is refused without memory
  std::vector<std::string>
      wait_args;  // with which a blocking command is to be tried again; may be empty
};

// What the node's clients are to be told of the commands.
struct Reporting {
  std::function<Instant()> clock;
  Duration words_from = {INT64_MAX};  // as in CallTracer
  bool reads = false;
};

// `control`: the state of the control group. `requests`: encodings (batch.h), which are executed in order.
Rehearsed rehearse(const state::StateData& control, const Knowledge& knowledge,
                   std::span<const Payload> requests, const Reporting& reporting);

}  // namespace coterie::shard
