// Fields of a CommandDefinition (command.h) that describe a command without taking part in it.
#pragma once

#include <cstdint>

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
  acl_json = 1 << 21,  // from feature level 8 on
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
  // It takes a range or can stop early. From feature level 5 on it is charged only for the work
  // that it has done, which it tells with Execution::note_work.
  bool notes_work = false;
};

}  // namespace coterie::state
