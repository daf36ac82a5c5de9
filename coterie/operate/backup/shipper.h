// Takes backups: continues the newest chain of a cluster with the entries that have been committed
// since, and begins a new chain when that is impossible or due (docs/decisions/0052-backups.md).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "coterie/operate/backup/chains.h"
#include "coterie/operate/backup/group_shipper.h"
#include "coterie/operate/backup/node_finder.h"

namespace coterie::backup {

using SharedKeys = std::shared_ptr<const store::Keyring>;

struct BackupOptions {
  SharedKeys keys = {};  // null: no encryption
  // Reads them again: on request, after a new connection, and before a new chain. Null: they stay.
  std::function<Result<SharedKeys>()> read_keys = {};
  bool may_change_key = false;          // also if `keys` lacks that of the last chain
  bool may_be_plaintext = false;        // also if the node encrypts its disk
  bool may_share_place = false;         // with clusters from which this one does not descend
  bool full = false;                    // the first round begins a new chain
  bool fast = false;                    // a snapshot is copied without a rest after each piece
  std::optional<Duration> retain = {};  // none: nothing is removed
  Duration chain_age_max = seconds(7 * int64_t{86'400});
  Duration interval = seconds(1);   // between the rounds of a continuous backup
  Duration patience = seconds(30);  // of a continuous backup with failures that do not pass
  uint64_t segment_bytes = 16u << 20;
  std::function<void(const std::string&)> note = [](const std::string&) {};
  // After each round of a continuous backup: what is wrong, or nothing.
  std::function<void(const std::string&)> health = [](const std::string&) {};
  // Called often, with the bytes that have been received of a snapshot or of the log.
  std::function<void(std::string_view what, uint64_t bytes)> progress = [](auto, auto) {};
  std::vector<GroupId> left_out = {};  // if any, the backup is a snapshot of the other groups
};

// Of all rounds so far.
struct BackupReport {
  PartHeader head;         // the cluster, the chain, and where that ends
  bool encrypted = false;  // that chain
  uint64_t snapshots = 0;
  uint64_t entries = 0;
  uint64_t stored_bytes = 0;
  std::string reason;  // for the last snapshot
  // No moment between these two can be restored, because no node had the entries any more.
  std::optional<std::pair<int64_t, int64_t>> gap_ms;
  uint64_t removed = 0;                  // chains
  std::optional<Error> removal_failure;  // why the last removal of old chains was not completed
  bool recorded = false;                 // the cluster knows the time of the backup
};

class Shipper {
 public:
  // Both outlive the shipper.
  Shipper(Source& source, object_store::ObjectStore& store, BackupOptions options)
      : source_(source), store_(store), options_(std::move(options)), nodes_(source) {}

  // Afterwards the storage holds every write that was acknowledged before the call. After an error,
  // or a crash at any point, it holds what it held before or more, and the call can be repeated.
  // Errors are those of the NodeFinder, of check_change_of_key() and of the storage. Fault::refused
  // also for what `may_be_plaintext` and `may_share_place` would allow.
  // A snapshot that a node drops for lack of memory is begun again, a few times.
  Result<void> round();
  // Rounds until the source says to stop, and then a last one. Any error of the first or the last
  // round ends it. The others are tried again, on another node if need be, but Fault::refused and
  // Fault::invalid only for BackupOptions::patience. REQUIRES: no group is left out
  Result<void> run();

  const BackupReport& report() const { return report_; }

 private:
  struct OpenChain {
    PartHeader manifest, head;
    SharedKeys keys;
    int64_t stored_until_ms = 0;  // as the stored head has it
    uint64_t log_cost = 0;
    Instant look_for_mark_at{INT64_MIN};
    std::optional<GroupShipper> groups = {};  // once the cluster is sharded
  };
  // Opening an object counts as reading this many bytes.
  static constexpr uint64_t segment_cost_bytes = 64u << 10;

  Result<void> attempt();
  Result<void> work();
  void learn_members();
  void drop_failed_reader();
  Result<void> connect();  // unless the reader works
  Result<void> read_from(Result<ReachedNode> node);
  void reload_if_requested();
  void reload_keys();
  Result<void> resume();
  Result<void> check_ancestry(const std::vector<Chain>& chains) const;
  void prefer_cluster(ClusterId cluster);
  void resume_chain(const Chain& newest);
  // In shipper_log.cc, up to write_head().
  Result<void> continue_chain();
  // False: the chain cannot be continued from this node, for `reason_`.
  Result<bool> ship_log();
  Result<bool> gather(const Piece& piece, UnwrittenLog& log);
  Result<bool> write_log(UnwrittenLog& log, int64_t until_ms);
  Result<bool> ship_point(int retries = 5);
  Result<bool> can_take_points();
  Result<bool> write_head(const PartHeader& head);
  bool new_chain_is_due();
  bool is_found_damaged();
  Meanwhile meanwhile();
  void ship_if_possible();
  Result<void> begin_chain();
  void adopt_chain(OpenChain chain, const std::string& reason);
  void remove_old();
  void record();

  Source& source_;
  object_store::ObjectStore& store_;
  BackupOptions options_;
  BackupReport report_;
  bool continuous_ = false;
  bool last_round_ = false;

  bool keys_are_fresh_ = true;  // they were read for this round
  std::string key_problem_;     // that was noted last

  NodeFinder nodes_;
  RouteId node_;
  std::optional<NodeReader> reader_;
  int64_t cluster_ms_ = 0;  // the newest time that a node has told
  bool sharded_ = false;
  uint32_t safeguards_ = 0;                   // of the node that was asked last
  bool lacks_point_ = false;                  // the last one could not be taken
  std::optional<NodeProtection> protection_;  // of the reader's node
  bool linked_ = false;  // the reader's node is known to have the chain's history
  // Until then the node keeps the reader's place, which is after the chain's end.
  Instant following_until_{INT64_MIN};

  bool resumed_ = false;
  std::optional<OpenChain> chain_;
  std::optional<int64_t> broken_at_ms_;  // the end of a chain that could not be continued
  std::string reason_;                   // for a new chain; empty: there is none
  Instant ship_at_{INT64_MIN}, learn_at_{INT64_MIN}, record_at_{INT64_MIN}, remove_at_{INT64_MIN};
  Instant snapshot_at_{INT64_MIN};  // the earliest, while the chain can be continued
};

// Writes a snapshot as one part that can be restored by itself, as to a pipe.
Result<BackupReport> write_snapshot(Source& source, object_store::ObjectWriter& out,
                                    const BackupOptions& options);

}  // namespace coterie::backup
