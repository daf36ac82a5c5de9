// What is known of a node at this moment. Nothing here changes the node or waits for it.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/node/messages/catalog.h"
#include "coterie/server/node/messages/memory_pressure.h"
#include "coterie/server/node/messages/state_summary.h"
#include "coterie/server/node/messages/status.h"

namespace coterie::node {

// For what needs the keys while State::keys_dropped().
inline constexpr std::string_view loading_snapshot_error =
    "LOADING not executed: this node is loading a snapshot. Try again, or use another node";

inline constexpr std::string_view witness_error =
    "CLUSTERDOWN not executed: this node is a witness, and holds no data. Use another node";

// How far this node is known to have caught up. Its rounds of reads (reads.h) are numbered, and an idle
// node has a few every second. Once `applied_round` has reached what `next_round` was at some moment,
// the local state holds all that the cluster had acknowledged by that moment.
struct Freshness {
  uint64_t next_round = 0;
  uint64_t applied_round = 0;
  // The log that this node found at its start changes users, and is not applied so far yet.
  bool users_pending = false;
  // The local state holds all that had been acknowledged by this time, on this node's clocks.
  std::optional<Now> complete_at = {};
  // The data are from before version 0.5, and the entry that raises their level is not applied yet.
  bool has_old_data = false;
};

struct ClusterSize {
  size_t nodes = 0;         // this one included; 0: as status() has said at the start
  bool may_change = false;  // while the node runs
};

class NodeView {
 public:
  virtual ~NodeView() = default;

  // These three show the control group, as far as it has been applied here. A null pointer means that
  // the node is in no cluster yet.
  virtual const Catalog* catalog() const = 0;  // cheap; valid until the next entry is applied
  virtual StateSummary summary() const = 0;
  virtual StateSnapshot snapshot() const = 0;
  virtual bool is_out_of_memory() const = 0;  // as is_above_limit(); cheap
  // Cheap.
  virtual Freshness freshness() const = 0;
  // This node's clocks, read anew.
  virtual Now now() const = 0;
  // After this node's wall clock has gone back: when the leaders will have noted whether those of a majority
  // have (server/state/time_reset.h). Otherwise in the past.
  virtual Instant clock_step_known_at() const { return {0}; }
  // Cheap. Zero: the node is in no cluster yet.
  virtual ClusterId cluster() const = 0;
  virtual ClusterSize cluster_size() const = 0;  // cheap
  // Cheap. 0: none is known or reached, or this node is handing over.
  virtual NodeId leader() const = 0;
  virtual MemoryPressure memory_pressure() const { return MemoryPressure::none; }
  // Cheap. How long the clients of this node have to leave. None: it is not draining.
  virtual std::optional<Duration> drain_grace() const = 0;
  // Cheap: without the state's digest.
  virtual NodeStatus status() const = 0;
  // Of the state at `applied`; none: it is in no cluster yet, or loading. Costs what has changed since it was
  // last asked, which can be all keys.
  virtual std::optional<uint64_t> state_digest() const = 0;
  // The same for this node's replicas of data groups.
  virtual std::vector<GroupDigest> group_digests() const { return {}; }
};

}  // namespace coterie::node
