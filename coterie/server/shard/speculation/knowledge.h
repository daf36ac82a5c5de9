// What the groups have told one attempt of a transaction. The knowledge outlasts the passes of the speculation, so it
// holds the keys as they were locked, without the transaction's own changes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "coterie/server/shard/speculation/known_budget.h"
#include "coterie/server/shard/speculation/name_knowledge.h"
#include "coterie/server/state/keyspace/keyspace.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/values/stream_id.h"

namespace coterie::shard {

// A snapshot that an owner keeps (state/sharding/speculation_copies.h): the first `steps` steps of the group are applied to it.
struct KeptSnapshot {
  size_t steps = 0;
  uint64_t hash = 0;  // of those steps
};

struct Knowledge {
  struct Key {
    GroupId group;
    Revision revision = {};  // of that group, when it locked the key
    bool large = false;      // the value was not fetched into `values`
    uint64_t bytes = 0;      // of a large value, if its group has reported the size
  };
  // `group_revision`: as in Key. A value that is known already stays.
  void learn(GroupId group, Revision group_revision, std::span<const std::string> asked,
             const state::Fetched& fetched);
  void forget_owner_speculations();
  uint64_t bytes_of(const std::set<std::string>& large) const;  // as in Key

  std::map<std::string, Key, std::less<>> keys;
  state::Keyspace values;
  std::vector<std::string>
      arrivals;  // the keys that are not large, in the order in which they arrived
  uint64_t fetched_bytes = 0;
  // The slots of each group, if whole groups are locked.
  std::map<GroupId, state::SlotRanges> whole_groups;
  std::vector<GroupId> shown;  // as in Run::Plan
  bool has_control = false;
  NameKnowledge names;
  // The locked group that publishes all messages, so that they keep their order. 0: the control group.
  GroupId publisher;
  // For feeds and views: every group, and the position of the feed that the transaction collects.
  std::vector<GroupId> all_groups;
  std::optional<state::FeedName> feed;
  std::optional<state::StreamId> feed_position;
  // The replies to tried steps, each under a hash of its step and of the group's steps before it.
  std::map<uint64_t, Reply> tried;
  std::map<uint64_t, state::SpeculativeGrowth> tried_growth;  // under the same hashes
  uint64_t tried_bytes = 0;
  KnownBudget budget;
  // Whether the owners keep snapshots and execute crossings: they are asked with number::speculate_on_copy.
  bool owners_keep_speculations = false;
  std::map<GroupId, KeptSnapshot> kept;
  // The one time of the whole transaction. No key was locked at a later time.
  int64_t time_ms = 0;
  int64_t told_us = 0;       // TIME answers with a later time than this
  int64_t estimated_ms = 0;  // for a read outside the log: as Activity::now_ms
  Revision revision;         // with which the speculation begins
  uint64_t seed = 0;
};

}  // namespace coterie::shard
