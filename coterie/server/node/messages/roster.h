// The roster says which nodes belong to a cluster, where their peers reach them, and which nodes
// were removed. It is the context of the Raft membership, so it changes in the same entry as the
// members do. A cluster has none until its members are first changed on request: until then
// --cluster says it all. See docs/decisions/0049-members.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/result.h"

namespace coterie::node {

inline constexpr size_t seats_max = 256;
inline constexpr size_t removed_listed_max = 64;
inline constexpr uint64_t node_id_max = 65'535;

struct Seat {
  NodeId node;
  std::string address = {};  // host:port; empty: not known
  std::string stated = {};   // what the node itself last gave as its address
  bool read_replica = false;
  // Tells the holders of one node id apart: 0 for the first, and for a later one the version of the
  // roster that added it. A data directory keeps the generation for which it was made.
  uint64_t generation = 0;

  bool operator==(const Seat&) const = default;
};

struct Roster {
  ClusterId cluster;
  uint64_t version = 0;              // rises with each change; 0: the cluster has no roster
  std::vector<Seat> seats = {};      // ordered by node
  std::vector<NodeId> removed = {};  // the last removed_listed_max, oldest first
  NodeId removed_up_to = {};         // every id up to this one that has no seat counts as removed

  const Seat* find(NodeId node) const;
  Seat* find(NodeId node);
  bool was_removed(NodeId node) const;  // and has no seat now
  // Whether a data directory of this node and generation was removed.
  // REQUIRES: this roster is committed
  bool bars(NodeId node, uint64_t generation) const;

  // Chooses the seat's generation. REQUIRES: the node has no seat, and `version` is the new one
  void add(Seat seat);
  void remove(NodeId node);

  bool operator==(const Roster&) const = default;
};

std::string encode_roster(const Roster& roster);
// The roster in a membership's context. Version 0: there is none, or it is another cluster's, as in
// the log of a cluster that was made by `coterie recover`.
Roster roster_in(std::string_view context, ClusterId cluster);
// For one that came from a peer or from a file.
bool is_well_formed(const Roster& roster);

// Whether other nodes could dial this. Fault::invalid says why not.
Result<void> check_peer_address(std::string_view address);
bool is_on_loopback(std::string_view address);

// What an operator asks for. Each is done when the cluster is as asked, so asking twice is safe.
struct MemberChange {
  enum class Kind : uint8_t { add, remove, promote, update };
  Kind kind = Kind::add;
  NodeId node = {};
  std::string address = {};   // for add and update
  bool read_replica = false;  // for add
  bool dry_run = false;
  bool witness = false;  // for add

  static constexpr size_t wire_fields_min = 5;
};

}  // namespace coterie::node
