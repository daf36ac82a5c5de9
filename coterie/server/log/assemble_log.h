// Recovery of the log from what can be read of its segments. Pure: no disk.
//
// The header of each segment says which segment came before and where that one ended; so the chain
// is found backwards from the newest segment, and read forwards. A later entry with a lower or
// equal index replaces everything from that index on. Where a record cannot be read though there
// are later ones, the entries behind it do not follow from those before: they are good only by
// themselves, and only if they begin no later than where a snapshot ends.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/server/log/log.h"
#include "coterie/server/log/segment_format.h"
#include "coterie/server/log/state_format.h"

namespace coterie::store {

// A segment whose records are part of the log.
struct LiveSegment {
  uint32_t sequence = 0;
  uint64_t size_bytes = 0;
  Index low = Index(UINT64_MAX);  // lowest index among its durable entries and resets
  DataKey key = {};
  uint32_t secret = 0;                  // as in its header
  uint64_t end = segment_header_bytes;  // of its records that count
};

struct AssembledLog {
  EntryPlaces places;
  LogOutline outline;              // of all its entries
  Index next = Index(1);           // of the next entry to be written
  bool damaged = false;            // entries that may have been acknowledged are lost
  bool reanchor = false;           // before the next entry a reset to `next` must be written
  LogEnd end;                      // what is written next follows this place
  bool continue_in_place = false;  // in the same segment: nothing was written behind `end`
  uint32_t cut_segment = 0;        // otherwise what lies behind `end` is void up to this segment
  std::vector<LiveSegment> live;   // oldest first; those up to `end`
  std::optional<uint32_t> prefix_crc;  // CRC32C of the last live one's bytes up to `end`
  std::optional<LiveSegment> spare;
  std::vector<uint32_t> dead;         // segments that are of no use once something follows `end`
  std::map<uint32_t, KeyId> masters;  // of all segments that were found
  std::vector<std::string> notes;
  bool has_wide_batch = false;
};

// Drops the bytes of all entries but memberships, and joins the records of one term into runs, so that
// the scans of a long log fit into memory. No run reaches across one of the `borders`, which must
// include each place where the state or a later segment says that the log ends.
void condense(SegmentScan& scan, const std::set<LogEnd>& borders, const LogLoading& loading);

// `scans`: condensed, and ordered by sequence. `snapshot`: the one that will be used.
AssembledLog assemble_log(std::vector<SegmentScan> scans, const StateRecord& state,
                          const std::optional<SnapshotFile>& snapshot);

}  // namespace coterie::store
