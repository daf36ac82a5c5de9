// What a node tells of the values on its disk, in INFO and /metrics.
#pragma once

#include <cstdint>
#include <string_view>

namespace coterie::node {

struct TieringStatus {
  bool on = false;        // on this node
  bool in_force = false;  // in the cluster
  uint64_t stored_values = 0, stored_bytes = 0, file_bytes = 0, unstored_bytes = 0, cache_bytes = 0;
  uint64_t damaged_values = 0;
  uint64_t reads = 0, blocking_reads = 0, written_bytes = 0;
  uint64_t fetched_values = 0, repaired_values = 0, scrub_passes = 0, tried_entries = 0;

  bool is_in_use() const { return on || in_force || stored_values > 0; }
};

struct TieringFigure {
  std::string_view name;
  uint64_t TieringStatus::*field;
  std::string_view help;
  bool is_counter = false;
};

inline constexpr TieringFigure tiering_figures[] = {
    {"stored_values", &TieringStatus::stored_values,
     "Distinct values and blocks in the value files."},
    {"stored_bytes", &TieringStatus::stored_bytes, "What those take there."},
    {"file_bytes", &TieringStatus::file_bytes,
     "The size of the value files, with their unused parts."},
    {"unstored_bytes", &TieringStatus::unstored_bytes,
     "Memory of changed values that are still to be stored."},
    {"cache_bytes", &TieringStatus::cache_bytes, "Memory of stored values that are cached."},
    {"damaged_values", &TieringStatus::damaged_values,
     "Stored values that cannot be read, and are not repaired yet."},
    {"reads", &TieringStatus::reads, "Values that were read into the cache.", true},
    {"blocking_reads", &TieringStatus::blocking_reads,
     "Those of them for which all clients had to wait.", true},
    {"written_bytes", &TieringStatus::written_bytes, "Bytes written to value files.", true},
    {"fetched_values", &TieringStatus::fetched_values,
     "Values fetched from peers, for snapshots and repairs.", true},
    {"repaired_values", &TieringStatus::repaired_values, "Damaged values that were repaired.",
     true},
    {"scrub_rounds", &TieringStatus::scrub_passes, "Checks of all value files of a group.", true},
    {"tried_entries", &TieringStatus::tried_entries,
     "Entries that a node without peers has first executed on a copy.", true},
};

inline constexpr std::string_view damaged_value_error =
    "CLUSTERDOWN not executed: a value is damaged on this node's disk, and no peer has supplied "
    "it. Use "
    "another "
    "node, or overwrite or delete the key";

}  // namespace coterie::node
