// What a place of backups holds. A chain is a snapshot and the segments of the log that follow it,
// in a folder of its own. Its manifest is written after the snapshot and removed first, so a chain
// counts exactly while it has one. Its head says where it ends, so that a lost last segment is missed.
//
// Writers need no lock. A new chain has a name of its own, and all segments of one chain hold
// committed entries of one cluster, so those of two writers can overlap but not differ.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/operate/backup/moment.h"
#include "coterie/operate/backup/part.h"

namespace coterie::backup {

using object_store::Meanwhile;

struct Segment {
  std::string name;
  Index first, last;
  uint64_t stored_bytes = 0;
};

struct Chain {
  std::string name;
  std::optional<PartHeader> manifest = {};  // none: it is missing or damaged
  PartHeader head = {};                     // the manifest, if the head is missing or damaged
  bool has_head = false;
  bool is_listed = false;              // by list_chain(), which fills in the rest
  bool has_snapshot = false;           // and it has the size that the manifest gives
  bool is_marked = false;              // by mark_chain()
  std::vector<Segment> segments = {};  // by their first index
  Index reaches = {};                  // the last entry before the first missing segment
  uint64_t stored_bytes = 0;
  std::vector<std::string> objects = {};
  // What can be seen without reading the snapshot and the segments. Each names its part.
  std::vector<std::string> problems = {};
  std::map<GroupId, std::vector<Segment>> group_segments = {};  // of data groups

  std::vector<Segment> all_segments() const;
  // False also while the logs of data groups are being shipped beside a snapshot that is not stored yet.
  bool has_objects() const;
  int64_t begin_ms() const { return manifest->position.stamp_ms; }
  int64_t end_ms() const { return head.until_ms; }
};

// They order as their times do.
std::string chain_name(int64_t time_ms, uint32_t random);
// A name that orders after those of `chains`, even if a clock has gone back.
std::string next_chain_name(const std::vector<Chain>& chains, int64_t time_ms, uint32_t random);
std::string part_name(const std::string& chain, PartKind kind);  // not of a segment
std::string segment_name(const std::string& chain, Index first, Index last,
                         GroupId data_group = {});

// The chains, in the order in which they began. Objects with other names are ignored. Backups may be running meanwhile.
Result<std::vector<Chain>> read_chains(object_store::ObjectStore& store);
// The same in two steps, since a chain can have many thousands of objects. The first reads only the
// manifests and the heads. The second may find no object in a chain, which then is none.
Result<std::vector<Chain>> read_chain_ends(object_store::ObjectStore& store,
                                           const Meanwhile& meanwhile = {});
Result<void> list_chain(object_store::ObjectStore& store, Chain& chain,
                        const Meanwhile& meanwhile = {});
// The second step for each of `chains`.
Result<std::vector<Chain>> list_chains(object_store::ObjectStore& store, std::vector<Chain> chains);

// A manifest or a head. Returns its size.
Result<uint64_t> write_header_part(object_store::ObjectStore& store, const PartHeader& header);
// Errors as those of PartReader, and Fault::not_found.
Result<PartHeader> read_header_part(object_store::ObjectStore& store, const std::string& chain,
                                    PartKind kind);
// The same errors. It needs no key.
Result<void> check_part(object_store::ObjectStore& store, const std::string& name,
                        const Meanwhile& meanwhile = {});

// Stores what a verification has found, or without `problems` removes the mark. Backups do not go on
// with a marked chain, and retention does not rely on it. A restore ignores the mark.
Result<void> mark_chain(object_store::ObjectStore& store, const Chain& chain,
                        const std::vector<std::string>& problems);
Result<bool> is_chain_marked(object_store::ObjectStore& store, const std::string& chain,
                             const Meanwhile& meanwhile);

// Whether the error of reading a part is the part's fault, and not that of the storage or the key.
bool is_damage(const Error& error);
// "NAME is damaged: ...", or "NAME is missing". REQUIRES: is_damage(error)
std::string damage_text(const std::string& name, const Error& error);

// For each cluster, the chain that has the end of its backup. The cluster with the newest chain comes first.
std::vector<const Chain*> last_chain_of_each_cluster(const std::vector<Chain>& chains);

// The chains from which `moment` can be restored, the best first. There is at least one. Errors say
// which spans there are, or that `moment` exists in the histories of several clusters. So does the end
// of the backup, if it has chains of several clusters.
Result<std::vector<const Chain*>> chains_for(const std::vector<Chain>& chains,
                                             const Moment& moment);

}  // namespace coterie::backup
