// The settings that decide what commands do, and so must be the same on every replica. They are
// part of the state: entries change them, and snapshots hold them. Their names and defaults are
// format.
//
// A new one is a field here and a row in cluster_settings.cc.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/ids.h"
#include "coterie/base/result.h"
#include "coterie/server/state/data/drains.h"
#include "coterie/server/state/data/setting_syntax.h"
#include "coterie/server/state/data/time_resets.h"

namespace coterie::state {

enum class EvictionPolicy : uint8_t {
  volatile_lru,
  volatile_lfu,
  volatile_random,
  volatile_ttl,
  allkeys_lru,
  allkeys_lfu,
  allkeys_random,
  noeviction,
};
std::string_view policy_name(EvictionPolicy policy);
constexpr bool only_volatile(EvictionPolicy policy) {
  return policy <= EvictionPolicy::volatile_ttl;
}
constexpr bool goes_by_recency(EvictionPolicy policy) {
  return policy == EvictionPolicy::volatile_lru || policy == EvictionPolicy::allkeys_lru;
}
constexpr bool goes_by_frequency(EvictionPolicy policy) {
  return policy == EvictionPolicy::volatile_lfu || policy == EvictionPolicy::allkeys_lfu;
}

// By name, each as SettingSyntax::print() writes it.
using SettingValues = std::map<std::string, std::string>;

// Up to when the cluster is backed up, in Unix milliseconds; 0: not known (backup_times.h).
struct BackupTimes {
  int64_t taken_ms = 0;
  int64_t verified_ms = 0;

  bool operator==(const BackupTimes&) const = default;
};

struct ClusterSettings {
  int64_t notify_keyspace_events = 0;  // bits of EventClass
  int64_t maxmemory = 0;               // bytes; 0: no limit
  int64_t maxmemory_policy = static_cast<int64_t>(EvictionPolicy::noeviction);
  int64_t maxmemory_samples = 5;
  int64_t lfu_log_factor = 10;
  int64_t lfu_decay_time = 1;             // minutes
  int64_t script_steps_max = 50'000'000;  // feature level 5 has another default
  int64_t script_steps_at_once = 200'000'000;
  int64_t functions_forget_state = 0;  // 1: a function may change its library's variables, in vain
  int64_t stream_node_max_entries = 100;
  int64_t stream_node_max_bytes = 4'096;
  int64_t stream_idmp_duration = 100;  // seconds
  int64_t stream_idmp_maxsize = 100;
  int64_t hll_sparse_max_bytes = 3'000;
  int64_t once_memory = 256 << 20;   // bytes; for these three see name_limits.h
  int64_t once_retention = 3'600;    // seconds
  int64_t fence_memory = 64 << 20;   // bytes
  int64_t acl_pubsub_default = 0;    // 1: new users and selectors may use all channels
  int64_t view_memory = 0;           // bytes that views may pin on a node; 0: see view_copies.h
  int64_t json_delete_empty = 0;     // 1, as from level 19 on: JSON.DEL deletes an emptied key
  int64_t memory_credit = 0;         // 1: see charged_bytes() in memory_limits.h
  int64_t erase_deleted_within = 0;  // seconds; 0: deleted data are erased only on request
  int64_t search_default_dialect = 1;
  int64_t search_timeout = 0;           // milliseconds; 0: none
  int64_t search_omit_unindexable = 0;  // 1: queries go on without keys that an index cannot hold
  std::string prefer_zone = {};         // for the leader; empty: none
  std::string renamed_commands = {};    // see renamed_commands.h

  // The leader has found the data above maxmemory, and nothing to evict.
  bool out_of_memory = false;
  // What the data may take on the smallest voter, as the leader has found it; 0: not known (memory_limits.h).
  uint64_t memory_ceiling = 0;
  bool ceiling_is_nominal = false;  // it dates from before the cluster reached level 12
  // All voters have tiering, so storable values do not count against the ceiling.
  bool tiering = false;
  BackupTimes backups;
  int64_t erasure_ms = 0;  // the log time of the last request to erase deleted data; 0: none
  // What the flags and the file of each node said when it last started.
  std::map<NodeId, SettingValues> started_with;
  Drains drains = {};
  TimeResets time_resets = {};
  // CLIENT PAUSE, from feature level 19 on (pauses.h).
  int64_t pause_mode = 0, pause_until_ms = 0, pause_changes = 0;
  std::string backup_job = {}, standby_job = {};  // as JobRecord::text() in jobs.h
  std::string promotion = {};                     // as Promotion::text() in standby.h
  int64_t standby_until_ms = 0;  // how far this cluster's standby has come; 0: it has none

  // The feature level whose defaults apply; at least 4. It follows the state's level and is not encoded.
  uint16_t defaults_level = 4;

  // Settings that were left at their default take that of the new level.
  void raise_to(uint16_t level);
  const ClusterSettings& defaults() const;

  EvictionPolicy policy() const { return static_cast<EvictionPolicy>(maxmemory_policy); }
  bool operator==(const ClusterSettings&) const = default;

  // `words`: name, value, name, value ... All are set or none; the error is that of CONFIG SET.
  Result<void> set(std::span<const std::string_view> words, uint16_t feature_level = UINT16_MAX);
  // `words`: a node, then as above. Sets those that differ from the node's start before, so that a
  // mere restart does not take back a CONFIG SET. One that the node no longer names returns to its
  // default, unless it was set to something else since.
  Result<void> set_at_start(std::span<const std::string_view> words,
                            uint16_t feature_level = UINT16_MAX);

  // For snapshots and digests (docs/formats/state-snapshot.md). Empty: all is as by default.
  std::string encode() const;
  static Result<ClusterSettings> decode(std::string_view bytes, uint16_t level = 4);
};
const ClusterSettings& default_cluster_settings(uint16_t feature_level = 4);

struct ClusterSetting {
  std::string_view name;
  int64_t ClusterSettings::*field;
  SettingSyntax syntax;
  std::string_view alias = {};  // an older name
  uint16_t feature_level = 4;   // below it, entries do not know the setting
  // For a text, which may be empty, these replace `field` and `syntax`.
  std::string ClusterSettings::*text_field = nullptr;
  Result<void> (*check_text)(std::string_view) = nullptr;

  // The text of this value in SettingValues.
  Result<std::string> canonical(std::string_view text) const;
  std::string print(const ClusterSettings& settings) const;
};
std::span<const ClusterSetting> cluster_setting_table();
std::span<const ClusterSetting> stored_setting_table();  // also those that are no parameters
const ClusterSetting* find_cluster_setting(std::string_view name);  // any case; nullptr: none
const ClusterSetting* find_stored_setting(std::string_view name);

}  // namespace coterie::state
