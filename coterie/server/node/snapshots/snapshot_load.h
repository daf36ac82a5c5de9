// Builds the state that a snapshot file holds, in steps that are short enough for a running node. At
// most two pieces of the file are in memory.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "coterie/server/node/snapshots/snapshots.h"

namespace coterie::node {

class SnapshotLoad {
 public:
  // `disk`, `codec` and `values` outlive it.
  SnapshotLoad(world::Disk& disk, store::SnapshotFile file, const world::BlockCodec* codec,
               ValueStore* values = nullptr);

  bool has_work() const;  // false: it waits for the disk
  // Returns the state once it is complete. REQUIRES: no earlier step has completed it, or has failed
  Result<std::optional<LoadedSnapshot>> step();
  const StateTaker& taker() const { return taker_; }

 private:
  using Piece = std::optional<Result<Payload>>;  // none: it is being read

  void read_next();

  world::Disk& disk_;
  const store::SnapshotFile file_;
  StateTaker taker_;
  bool has_room_ = false;
  uint64_t taken_bytes_ = 0;
  std::shared_ptr<Piece> next_;  // null: the file has been read to its end
};

}  // namespace coterie::node
