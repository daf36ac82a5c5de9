// The bytes of the `history` file (docs/formats/history-file.md): three slots, each with one record
// of what a directory knows about its own past and that of its peers. See directory_history.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/server/node/messages/wire.h"

namespace coterie::node {

inline constexpr std::string_view history_file = "history";
inline constexpr uint64_t history_slot_bytes = 4'096;
inline constexpr uint64_t history_slots = 3;
inline constexpr size_t history_runs_max = 256;
inline constexpr size_t history_peers_max = 16;

struct HistoryRecord {
  uint64_t sequence = 0;  // rises with each write
  ClusterId cluster;
  // Its own newest run. Its entry is the newest that it knew to be committed.
  DirectoryMark own;
  Term known_in;                 // the replica's term when it knew that
  NodeId leader;                 // of that term; 0: not known
  std::vector<uint64_t> nonces;  // of its last runs, up to own.run
  // One for each peer. A node has one replica at a time, so `peer_nodes` says which is replaced.
  std::vector<NodeId> peer_nodes;
  std::vector<DirectoryMark> peers;
  bool went_back = false;
};

// One whole slot. REQUIRES: the record keeps the limits above
Payload encode_history_slot(const HistoryRecord& record);

struct HistoryScan {
  std::optional<HistoryRecord> newest;
  bool damaged = false;  // no slot is good, but something was written
};
// Any bytes will do.
HistoryScan scan_history(const Payload& file);

}  // namespace coterie::node
