// One speculation of a transaction: a pure function from its requests, and from what is known of their keys,
// to the replies and the steps of each group. If something is not known yet, the result says what to ask
// the groups, and the speculation is repeated. Until then the pass runs on with guesses, to find all that is missing at
// once. resumable_speculation.h can wait instead.
//
// A small value is fetched, and commands on it run here. A large one stays with its owner, which tries the
// commands in a speculative run. Either way the step is the command itself.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "coterie/server/shard/groups/call_trace.h"
#include "coterie/server/shard/speculation/knowledge.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {

// The steps of a transaction stand in one entry.
inline constexpr uint64_t step_bytes_max = 44u << 20;
// The limit on the values that a transaction fetches: the working memory of a request, but 32 MiB at least.
uint64_t fetched_bytes_max(const state::StateData& control);
// Steps and fetched values are copied many times on their way, so a transaction gets less when one of its nodes is nearly full.
uint64_t sent_bytes_max(const state::StateData& control, const KnownBudget& budget);
uint64_t fetched_bytes_max(const state::StateData& control, const KnownBudget& budget);
// Keys up to this size are fetched when they are first used. The size is lower if many `keys` are asked for at once.
uint32_t small_key_bytes(const state::StateData& control, size_t keys);

// On its way across groups, a key is in many records: about so many bytes, and so many if it is locked and
// has a step. The records of one request may take twice the working memory.
inline constexpr uint64_t bytes_of_routed_key = 256, bytes_of_locked_key = 1'024;
inline constexpr uint64_t locked_keys_least = 8'192;
uint64_t routed_keys_max(const state::StateData& control);
uint64_t locked_keys_max(const state::StateData& control);  // also bounds the steps
Reply too_many_keys_error(uint64_t keys_max);

// What one group is to try. The fields that state::Speculate has too mean the same.
struct OwnerSpeculation {
  std::vector<state::Step> steps = {};
  std::vector<uint64_t> hashes = {};  // for Knowledge::tried; 0: that reply is not needed
  std::vector<state::Crossing> crossings = {};
  uint64_t continues = 0;
  KeptSnapshot keeps = {};
  uint32_t certain = 0;
  uint32_t needed = 0;
  bool is_guessed = false;  // the speculation gets further even without its replies
};

struct Speculated {
  // The steps take too much, or several requests add so much that they should go one by one.
  bool outgrown = false;
  bool has_too_many = false;              // `outgrown` because of the number of keys or steps
  std::optional<BudgetNeed> budget = {};  // the attempt has too little; nothing else is filled in

  // What is missing, in the order in which it is to be asked for.
  bool needs_all = false;
  bool needs_control = false;
  std::set<std::string> unknown_keys = {};
  std::set<std::string> whole_values = {};  // of large keys
  std::map<GroupId, OwnerSpeculation> owner_speculations = {};
  bool is_complete() const {
    return !needs_all && !needs_control && unknown_keys.empty() && whole_values.empty() &&
           owner_speculations.empty();
  }

  // These fields are filled in only if is_complete().
  std::vector<Reply> replies = {};
  std::map<GroupId, std::vector<state::Step>> steps = {};
  // The numbers of their origins are the positions of the requests, from 1.
  std::vector<CallTrace> traces = {};
  std::vector<state::KeyAccess> reads = {};
  std::set<GroupId> growing = {};  // these groups get a command that is refused without memory
  // The arguments for the retry of a blocking command, where they have changed, by the command's position from 0.
  std::map<size_t, std::vector<std::string>> wait_args = {};
  int64_t told_us = 0;  // as in StateData, after the last request
};

// What the node's clients are to be told of the commands.
struct Reporting {
  std::function<Instant()> clock;
  Duration words_from = {INT64_MAX};  // as in CallTracer
  bool reads = false;
};

// `control`: the state of the control group. `requests`: encodings (batch.h), which are executed in order.
Speculated speculate(const state::StateData& control, const Knowledge& knowledge,
                     std::span<const Payload> requests, const Reporting& reporting);

}  // namespace coterie::shard
