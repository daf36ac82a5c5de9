// What `coterie doctor` knows about a machine or a cluster, and what it concludes. The judging is
// pure: examine.h gathers the facts. docs/operate/doctor.md lists the checks and their thresholds.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/operate/shard_facts.h"
#include "cli/operate/work_facts.h"
#include "coterie/base/time.h"
#include "coterie/server/connection/access/protection.h"

namespace coterie::cli {

// A problem costs data or service now, or will with the next failure. A warning can wait.
enum class Severity { ok, warning, problem };

struct Finding {
  Severity severity = Severity::ok;
  std::string check;  // its name in docs/operate/doctor.md
  std::string text;
  std::string advice{};  // empty if all is well
  uint64_t node = 0;     // 0: it is not about one node
};

struct MachineFacts {
  std::string folder;         // the data directory, or its nearest parent that exists
  std::string write_failure;  // why nothing could be written and synced there; empty: it could
  Duration sync_median{}, sync_longest{};
  uint64_t free_bytes = 0, disk_bytes = 0;
  uint64_t used_bytes = 0;                 // by the files in the data directory
  std::string file_system;                 // its type, as `mount` prints it; empty: not known
  std::optional<bool> clock_synchronized;  // none: the kernel does not say
  uint64_t open_files_max = 0;
  uint64_t clients_max = 0;  // that so many files allow
  uint64_t memory_bytes = 0, memory_ceiling_bytes = 0;
  std::string memory_source;               // what sets that limit: "its cgroup"
  std::vector<std::string> redis_files{};  // in the data directory
};

struct CertificateFacts {
  std::string what;  // "a certificate for clients"
  WallTime expires;
};

struct ReplicaDigest {
  uint64_t group = 0;
  std::string identity;
  uint64_t applied = 0;
  std::string digest;
};

// All but the first group are known only of a node that has answered.
struct NodeReport {
  uint64_t id = 0;
  std::string zone;
  std::string machine;  // the host of its peer address
  bool voter = true, read_replica = false, draining = false, standby = false, witness = false;
  std::string failure;  // why it could not be asked; empty: it has answered
  bool runs = false;    // even so: it has refused the request, or another node has a link to it
  server::Protection protection;  // as it says, or else as the others do

  std::string cluster, version;
  bool leads = false, ready = false, disk_full = false;
  bool tiering = false, tiering_in_force = false;
  uint64_t damaged_files = 0, replaced_files = 0;
  uint64_t damaged_values = 0, repaired_values = 0;
  bool just_started = false;
  std::string not_ready_reason, divergence;
  std::vector<uint64_t> unreachable;         // the members to which its link is down
  std::map<uint64_t, Duration> round_trips;  // to the members, as far as it knows them
  bool slow = false;                         // it avoids leading, because of its links or its disk
  uint64_t term = 0, commit = 0, applied = 0;
  std::string digest;                        // at `applied`; empty: not asked for
  std::vector<ReplicaDigest> group_digests;  // of its data groups
  Duration recent_sync{};
  // Its clock minus ours, give or take `clock_error`.
  Duration clock_offset{}, clock_error{};
  std::optional<Duration> log_time_offset;  // its log time minus our clock
  std::string copies;                       // as client::NodeView::copies
  std::optional<Duration> import_silence;   // none: no import is unfinished
  uint64_t clients = 0, clients_max = 0;
  std::string memory_level;
  uint64_t data_bytes = 0, data_limit_bytes = 0;  // a limit of 0: none
  uint64_t own_ceiling_bytes = 0;
  uint64_t resident_data_bytes = 0,
           ceiling_bytes = 0;  // with tiering: what must stay in memory, and its limit
  std::string allocator_failed_calls = {};
  uint64_t level_in_force = 0, level_known = 0, level_held_at = 0;  // 0: not said
  std::vector<CertificateFacts> certificates;
  bool reload_failed = false;  // of its certificates
  std::optional<WallTime> last_backup, last_verified_backup;
  bool erasure_is_overdue = false;
  std::string nodes_not_erased = {};
  uint64_t eventual_commands = 0;
  std::optional<WallTime> eventual_oldest;
};

struct ClusterFacts {
  WallTime now;
  // Ordered by id. The leader was asked before the other nodes, unless it was unknown.
  std::vector<NodeReport> nodes;
  std::optional<ShardFacts> shards = {};         // none: it is not sharded
  std::vector<std::string> failed_indexes = {};  // that did not fit into memory
  std::optional<WorkFacts> work = {};            // none: no node has told
};

// Whether the nodes may only need a moment more: they have just started, or are electing a leader.
bool is_settling(const ClusterFacts& cluster);

// Each check gives at least one finding, unless it does not apply.
std::vector<Finding> judge_machine(const MachineFacts& machine);
std::vector<Finding> judge_cluster(const ClusterFacts& cluster);
std::vector<Finding> judge_shards(const ClusterFacts& cluster);  // a part of judge_cluster()
std::vector<Finding> judge_work(const ClusterFacts& cluster);    // likewise

// For the texts of findings: "1.5 GiB", "12 ms", "3 days".
std::string size_in_words(uint64_t bytes);
std::string time_in_words(Duration duration);

}  // namespace coterie::cli
