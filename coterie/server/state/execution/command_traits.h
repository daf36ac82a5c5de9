// Fields of a CommandDefinition (command.h) that describe a command without taking part in it.
#pragma once

#include <cstdint>
#include <iterator>
#include <string_view>

namespace coterie::state {

// The categories of Redis' access control, in the order in which ACL CAT lists them.
enum AclCategory : uint32_t {
  acl_keyspace = 1 << 0,
  acl_read = 1 << 1,
  acl_write = 1 << 2,
  acl_set = 1 << 3,
  acl_sortedset = 1 << 4,
  acl_list = 1 << 5,
  acl_hash = 1 << 6,
  acl_string = 1 << 7,
  acl_bitmap = 1 << 8,
  acl_hyperloglog = 1 << 9,
  acl_geo = 1 << 10,
  acl_stream = 1 << 11,
  acl_pubsub = 1 << 12,
  acl_admin = 1 << 13,
  acl_fast = 1 << 14,
  acl_slow = 1 << 15,
  acl_blocking = 1 << 16,
  acl_dangerous = 1 << 17,
  acl_connection = 1 << 18,
  acl_transaction = 1 << 19,
  acl_scripting = 1 << 20,
  acl_json = 1 << 21,
  acl_search = 1 << 22,
  acl_bloom = 1 << 23,
};

// For clients that spread commands over shards: https://redis.io/docs/reference/command-tips/
enum CommandTip : uint16_t {
  tip_nondeterministic_output = 1 << 0,
  tip_nondeterministic_output_order = 1 << 1,
  tip_request_all_nodes = 1 << 2,
  tip_request_all_shards = 1 << 3,
  tip_request_multi_shard = 1 << 4,
  tip_request_special = 1 << 5,
  tip_response_all_succeeded = 1 << 6,
  tip_response_one_succeeded = 1 << 7,
  tip_response_agg_sum = 1 << 8,
  tip_response_agg_min = 1 << 9,
  tip_response_agg_logical_and = 1 << 10,
  tip_response_special = 1 << 11,
};

// What a command means at the cluster port, whose clients take the nodes for independent servers
// (docs/develop/cluster-port.md). No entry depends on it.
enum class AtClusterPort : uint8_t {
  whole_cluster,  // the same as at the ordinary port
  own_share,      // this node's slots, clients or measurements: clients ask all nodes and add up
  repeatable,     // clients send this change to every node, and a repetition does no harm
  // Likewise, but the state refuses a repetition. The node then looks whether just this change has
  // been made through another one (server/connection/primaries/repetitions.h).
  adds_library,     // args: [option ...] source
  adds_libraries,   // args: payload
  removes_library,  // args: name
  adds_index,       // args: its definition
  adds_fields,      // args: index SCHEMA ADD definition ...
  removes_index,    // args: name [option]
  adds_alias,       // args: alias index
  removes_alias,    // args: alias
};
constexpr bool refuses_repetition(AtClusterPort meaning) {
  return meaning > AtClusterPort::repeatable;
}

// What a command works on. It gives the usual ACL category, and entries depend on it, so it is part of
// the format. Most subcommands have none of their own.
enum class Family : uint8_t {
  none,
  generic,  // keys of any type
  string,
  bitmap,
  hash,
  list,
  set,
  sorted_set,
  geo,
  hyperloglog,
  json,
  stream,
  bloom,
  vector_set,
  search,
  pubsub,
  scripting,
  transactions,
  connection,
  server,
  coterie,
  internal,
};

constexpr std::string_view name_of(Family family) {
  constexpr std::string_view names[] = {
      "",           "generic",    "string",  "bitmap",      "hash",      "list",
      "set",        "sorted-set", "geo",     "hyperloglog", "json",      "stream",
      "bloom",      "vector-set", "search",  "pubsub",      "scripting", "transactions",
      "connection", "server",     "coterie", "internal"};
  static_assert(std::size(names) == static_cast<size_t>(Family::internal) + 1);
  return names[static_cast<size_t>(family)];
}

// Where a command goes in a sharded cluster (sharding/scope.h). Groups check it when they apply a
// request, so it is part of the format.
enum class Reach : uint8_t {
  keys,        // to the owners of those that it names. Without any, every group can execute it
  script,      // likewise, but it may come upon others
  control,     // to the control group, which keeps channels, scripts, users and settings
  everything,  // to all groups that own keys
  cursor,      // to the group that owns the slot of the cursor
  wrapper,     // where the commands within it go
  all_groups,  // it changes the rules of feeds or the leases of views, which every group has
  view_copy,   // to a group that had the keys when the view was opened
  unsupported,
};

// How a command is divided among several groups, and how their replies are joined.
enum class Split : uint8_t {
  none,             // the values of its keys are fetched. A flush runs in each group
  sum,              // a part for each key or group, whose replies are added
  array,            // likewise, and their arrays are concatenated
  pairs,            // each key is set to the value that follows it
  pairs_if_absent,  // likewise, unless one of them exists
  first_pop,        // the first key that has something answers
  move_element,     // a pop and a push. Args: source destination [end end] [timeout]
  move_member,      // a removal and an addition. Args: source destination member
  streams,          // a part for each stream and its id
  random_group,     // one group answers, drawn by its number of keys
  unanimous,        // it runs in each group, unless one refuses it because of a feed
  findings,         // each group searches its own keys
  documents,        // the control group drops the index, and the others may delete its keys
};

// What a command needs of the keys that it names, which a node with tiering fetches ahead
// (needed_values.h). Limits depend on whether it needs a value at all, so that is part of the format.
enum class Needs : uint8_t {
  value,     // unless it only overwrites. Of a stream, list or sorted set in blocks, both ends
  key_only,  // its type, deadline, name or length
  value_by_option,  // with GET or a condition on the value. Args: key value [option ...]
  stream_header,    // no entry
  rising_range,     // of ids, ranks or bytes. Args: key start end [option ...]
  falling_range,    // args: key end start [option ...]; ranks count from the end instead
  later_entries,    // those after the id that is given for each stream
  group_entries,    // the new or pending ones. Args: GROUP group consumer ...
  // The others concern the blocks of a collection (needed_elements.h). The arguments follow the key.
  all_elements,
  first_elements,  // as many as a count says
  last_elements,
  one_rank,           // args: index ...; of a string an offset
  one_bit,            // args: offset ...
  matching_elements,  // of a list. Args: count element
  named_elements,     // args: name ...
  named_pairs,        // args: name value ...
  last_word,          // it names an element
  listed_fields,      // args: ... FIELDS count field [value] ...
  scored_members,     // args: [option ...] score member ...; or two coordinates for each score
  raised_member,      // args: increment member
  scanned_elements,   // args: cursor [option ...]
  rising_scores,      // args: min max [option ...]
  falling_scores,     // args: max min [option ...]
  rising_names,
  falling_names,
};

// What counts against memory quotas (quota_checks.h). It is part of the format.
enum class QuotaUse : uint8_t {
  written_keys,       // with flag_denyoom, the keys that it writes. Otherwise nothing
  read_keys,          // also those that it is only said to read
  renamed_key,        // the value, at its new name. Args: key name
  moved_key,          // the value, in its new database. Args: key database
  moved_member,       // args: source destination member
  swapped_databases,  // args: database database
};

// What Redis has no flag for. Most of it decides what an entry does, and is part of the format.
enum CommandTrait : uint32_t {
  // What the arguments are.
  trait_names_channel = 1 << 0,   // the first is a channel that needs permission
  trait_names_channels = 1 << 1,  // all are
  trait_names_patterns = 1 << 2,  // all are patterns of such channels
  trait_names_source = 1 << 3,    // the first is the source of a script
  trait_names_digest = 1 << 4,    // the first is the digest of a script
  trait_names_database = 1 << 5,  // the option DB after its two keys says where it writes
  trait_names_elements = 1 << 6,  // all elements that it changes are among those after the key
  trait_names_pairs = 1 << 7,     // likewise, and each is followed by a value
  trait_names_member = 1 << 8,    // its shortest form changes one member of a sorted set: the last
  trait_looks_keys_up = 1 << 9,   // options can make it read keys whose names follow from the data
  // Outside a transaction, the nodes answer these themselves (scripting/long_scripts.h).
  trait_kills_scripts = 1 << 30,
  trait_kills_functions = 1u << 31,
  trait_names_deleted_ids = 1 << 28,  // it deletes the entries of a stream whose ids are among them
  // What it does.
  // It uses one value after the other, and pins those that it keeps (ValuePin). The keys of any other command
  // are pinned for it, so with tiering their size is limited.
  trait_reads_in_turn = 1 << 29,
  trait_changes_catalog = 1 << 10,  // which the other groups copy from the control group
  trait_flushes_scripts = 1 << 11,
  trait_flushes_all_keys = 1 << 12,
  trait_of_feeds = 1 << 13,            // its key, if it has one, is the name of a feed
  trait_of_views = 1 << 14,            // it opens or uses views
  trait_creates = 1 << 15,             // a feed, a view or an index
  trait_consumes_feed = 1 << 16,       // a command of streams that may write the stream of a feed
  trait_shortens_feed = 1 << 17,       // on a feed, it needs the rights of the owner
  trait_optional_in_import = 1 << 18,  // an import does not count its failure
  trait_flushes_database = 1 << 19,    // the one that is selected
  trait_loads_library = 1 << 20,       // and answers its name
  trait_needs_no_disk = 1 << 21,       // while disks are full, it is admitted as a read is
  trait_of_indexes = 1 << 22,    // it names search indexes, and needs permission for their prefixes
  trait_opens_cursor = 1 << 23,  // with WITHCURSOR
  trait_shows_function = 1 << 24,  // while a function is long, the node answers it
  // Its reply can change with time even if none of its keys in the selected database expires.
  trait_depends_on_time = 1 << 25,
  trait_compares_deadlines = 1 << 26,  // likewise, but only with GT or LT
  trait_reports_time = 1 << 27,        // the connection ends its reply with the time that it took
  trait_has_several_paths =
      1 << 28,  // it writes to documents not only at the path after its first key
};

// What the audit log records of a command. If that depends on the arguments, the command is one of
// the connection, and its LocalCommand says which requests count and which arguments are secret.
enum class Audit : uint8_t {
  if_admin,        // its name, if it has flag_admin
  never,           // an administrative command that only asks
  name_only,       // also without flag_admin
  with_arguments,  // likewise. Only for a command whose secret arguments, if any, are declared
};

// What a command goes through. Of a value each element is a unit, and each 64 bytes are.
enum class CostUnit : uint8_t {
  nothing,
  values,          // all that it reads
  smallest_value,  // once for each key
  first_value,     // once for each key
  value_per_word,
  product,  // of two values
  keys,     // as many as it names
  words,
  bytes,     // of its words
  scanned,   // as many keys or elements as COUNT says, by the size of the pattern
  keyspace,  // all keys, by the size of the pattern
};

// What a script is charged for a command, beyond the cost of any call (server/state/script_costs.h).
// It decides when a script ends, so it is part of the format.
struct ScriptCost {
  CostUnit unit = CostUnit::nothing;
  uint16_t steps_per_unit = 0;
  // It takes a range or can stop early. It is charged only for the work that it has done, which it tells
  // with Execution::note_exact_work.
  bool notes_work = false;
};

}  // namespace coterie::state
