// The data of a State. Every part shares its memory with its copies, or is small.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "coterie/base/features.h"
#include "coterie/base/ids.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/scripts.h"
#include "coterie/server/state/data/subscriber_counts.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/format/log_time.h"
#include "coterie/server/state/keyspace/creations.h"
#include "coterie/server/state/keyspace/keyspace.h"
#include "coterie/server/state/requests/effects.h"
#include "coterie/server/state/requests/fence.h"
#include "coterie/server/state/requests/once.h"
#include "coterie/server/state/requests/sessions.h"
#include "coterie/server/state/requests/waiters.h"

namespace coterie::state {

struct ImportRecord;  // import_record.h
class Activity;
class EventualMarks;  // eventual_marks.h
class Feeds;          // feeds.h
struct GroupBudget;   // group_budget.h
class BudgetCheck;    // budget_check.h
class Observer;
struct ShardState;  // shard_state.h
class Users;
class Quotas;      // quotas.h
class UserLimits;  // user_limits.h
class ViewLeases;  // view_leases.h
class ViewCopies;  // view_copies.h

struct StateData {
  Index applied;
  Term applied_term;
  int64_t now_ms = 0;
  int64_t told_us = 0;  // the latest reply of TIME (told_time.h)
  Revision revision;
  uint16_t feature_level = 1;  // the highest of any entry applied
  Keyspace keyspace;
  Creations creations;
  ClusterSettings settings;
  Activity* activity = nullptr;                 // the node's own; not replicated
  Observer* observer = nullptr;                 // likewise
  bool keys_dropped = false;                    // likewise: see State::drop_keys()
  std::shared_ptr<StoredValues> stored_values;  // likewise; null: all values are in memory
  Sessions sessions;
  Waiters waiters;
  OnceTable once;
  FenceTable fences;
  uint64_t groups_with_names = 1;  // for name_limits.h. Each entry takes it from `shard`
  std::shared_ptr<const EventualMarks> eventual;  // null: never used
  std::shared_ptr<const Quotas> quotas;           // null: there are none
  std::shared_ptr<const UserLimits> user_limits;
  std::shared_ptr<const ImportRecord> current_import;  // null: none
  ScriptCache scripts;
  Libraries libraries;
  SubscriberCounts subscribers;
  // Null: no user was ever changed. A change replaces the whole object.
  std::shared_ptr<const Users> users;
  uint64_t last_feed_epoch = 0;
  std::shared_ptr<const Feeds> feeds;  // null: there are none
  std::shared_ptr<const ViewLeases> views;
  std::shared_ptr<ViewCopies> view_copies;  // the node's own; not replicated
  std::shared_ptr<ShardState> shard;        // null: the cluster is not sharded
  // The prefix rules that the operator has asked for (wanted_prefixes.h); null: none. Those that hold are in
  // the keyspace.
  std::shared_ptr<const std::vector<std::string>> wanted_prefixes;
  std::shared_ptr<GroupBudget> budget;  // in a group that may hold keys
  BudgetCheck* budget_check = nullptr;  // while a request is executed there; not replicated

  bool has(Feature feature) const { return level_has(feature_level, feature); }
  bool predates(Old feature) const { return coterie::predates(feature_level, feature); }
  // Log time as if it had never been set back (time_reset.h): for ONCE, and for the epochs of feeds.
  int64_t steady_ms() const { return add_ms(now_ms, settings.time_resets.total_ms); }
};

}  // namespace coterie::state
