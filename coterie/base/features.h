// What each feature level (entry.h) has brought, by name. Code asks for a feature and never compares
// a level with a number: `x.has(Feature::exact_search)`. A new command or setting states its first level
// in its own definition. docs/formats/entry.md describes the levels.
//
// In both enums the value is the first level that has the feature. It is part of the format, and never changes.
#pragma once

#include <cstdint>

namespace coterie {

enum class Feature : uint16_t {
  // The level of version 0.5. A node talks only to peers that know it, and raises older data to it
  // before it serves them.
  baseline = 18,

  charged_indexing = 19,  // indexes draw on a request's memory, and on a script's steps
  charged_work = 19,      // so does other work behind a command
  exact_search = 19,      // corrections to queries, folding, sorting and scores
  bounded_outboxes = 19,
  claimed_events = 19,  // a group's log says which node announces its keyspace events
  exact_watches = 19,   // EXEC is null only if somebody wrote a watched key
  cluster_safeguards = 19,
  configured_logins = 19,
  guarded_imports = 19,
  detailed_feeds = 19,  // entries show the deadlines of fields, and say what they omit of a stream
  automatic_time_resets = 19,
  cluster_pauses = 19,
  once_commands = 19,  // ONCE remembers which command had a number
  stateless_libraries = 19,
  redis_8_results = 19,
  moved_renames = 19,  // a move of slots has an edit that renames a key
  erased_names = 19,
  lone_lost_values = 19,
  converted_remains = 19,  // the memory credit, and resources of FENCE that were kept by name
  jobs = 19,               // the state says which node runs a job, and a job has a user of its own
  promotions = 19,         // a cluster remembers its last promotion, and a primary its standby
};

// The features up to the baseline. Only stored data can lack them, so a branch such as
// `x.predates(Old::long_strings)` serves nothing but the replay of old logs and backups.
enum class Old : uint16_t {
  creations = 2,  // WATCH notices a key that was created and deleted again
  chance_in_reads = 2,
  short_cursors = 2,
  stored_level = 2,  // snapshots and digests include the level

  chance_in_writes = 3,

  hscan_novalues = 4,
  rank_with_score = 4,
  rounding_to_even = 4,
  set_digests = 4,     // SET with IFNE, IFDEQ or IFDNE
  unchanged_bits = 4,  // writing the bits that a string already has is no change

  aggregate_count = 5,
  bitcount_without_end = 5,
  bitfield_bounds = 5,       // fields that overflow get room, and a read may begin at the last bit
  capped_stream_counts = 5,  // of entries read, and of deliveries
  cjson_array_metatable = 5,
  faster_expiry = 5,  // an entry that writes much removes more expired keys
  fingerprints = 5,   // of ONCE and FENCE
  geo_polygons = 5,
  hsetex_conditions = 5,
  large_script_budgets = 5,
  late_replies_outside_window = 5,
  long_strings = 5,
  memory_limits = 5,
  more_bit_operations = 5,
  newer_dumps = 5,  // the payloads of Redis 8.8 and Valkey 9
  noted_work = 5,   // a script is charged for the work that a command has done
  revision_skips = 5,
  script_eviction = 5,
  scripts_of_redis_7_4 = 5,
  snapshot_version_3 = 5,
  stream_claims = 5,  // XREADGROUP has CLAIM; XCLAIM and XGROUP SETID serve waiting consumers
  stream_references = 5,
  xread_last_entry = 5,
  zscan_noscores = 5,

  users = 6,

  eventual = 7,
  unblocking = 7,
  zones = 7,

  json = 8,

  empty_feed_epochs = 9,  // a new epoch does not overtake the readers of an empty feed

  missing_categories = 10,  // rules may name categories that only Redis has
  nogroup_for_waiters = 10,
  element_reservations = 10,
  pubsub_in_scripts = 10,
  tenants = 10,  // feeds are guarded by their prefixes, and users have shares of feeds and of ONCE
  time_resets = 10,

  more_json = 11,  // JSON.NUMPOWBY, the option FORMAT and the wide grammar of paths
  quota_of_read_keys = 11,
  time_resets_of_messages = 11,  // those that XADD IDMP remembers

  true_estimate = 12,     // of memory, and the larger ceiling that it allows
  postponed_writes = 12,  // in a full cache, until keys have been evicted

  // All of these concern sharded clusters.
  channels_in_slots = 13,
  group_recovery = 13,
  kept_speculations = 13,  // a script across groups goes on where it has stopped
  memory_by_need = 13,
  names_in_slots = 13,  // the records of ONCE and FENCE
  prefix_rules = 13,
  reads_without_locks = 13,
  sharded_eventual = 13,
  slot_loads = 13,

  tiering = 14,

  search = 16,
  vector_sets = 16,

  bounded_loads = 18,
  cold_collections = 18,  // large ones are stored in blocks
  cold_field_deadlines = 18,
  compact_indexes = 18,  // the second edition of indexes, and how they are built
  erasure = 18,
  eviction_at_ceiling = 18,
  feeds_on_disk = 18,
  portable_arithmetic = 18,
  redis_order = 18,  // of small hashes, and of small sets of integers
  redis_results = 18,
  rising_time = 18,
  script_kills = 18,
  scripts_of_valkey = 18,
  strict_queries = 18,
  lost_values = 18,
  whole_scans = 18,
  backlog_pops = 18,
  timestamped_locks = 18,
  delegated_verdicts = 18,
  standbys = 18,
  ordered_vector_sets = 18,  // a script pays only for what VRANGE and VINFO answer
};

constexpr uint16_t first_level_of(Feature feature) { return static_cast<uint16_t>(feature); }
constexpr uint16_t first_level_of(Old feature) { return static_cast<uint16_t>(feature); }
inline constexpr uint16_t baseline_level = first_level_of(Feature::baseline);

constexpr bool level_has(uint64_t level, Feature feature) {
  return level >= first_level_of(feature);
}
constexpr bool predates(uint64_t level, Old feature) { return level < first_level_of(feature); }

}  // namespace coterie
