// See snapshot_load.h.
#include "coterie/server/node/snapshots/snapshot_load.h"

#include <utility>

#include "coterie/server/state/containers/reclaim.h"

namespace coterie::node {

namespace {
constexpr uint32_t load_step_bytes = 256u << 10;
constexpr int reclaims_of_load_step = 4;
}  // namespace

SnapshotLoad::SnapshotLoad(world::Disk& disk, store::SnapshotFile file,
                           const world::BlockCodec* codec, ValueStore* values)
    : disk_(disk), file_(std::move(file)), taker_(codec, state::SnapshotLoader::Keep::all, values) {
  taker_.begin(file_);
  read_next();
}

void SnapshotLoad::read_next() {
  next_ = taken_bytes_ < file_.total_bytes() ? std::make_shared<Piece>() : nullptr;
  if (next_ == nullptr) return;
  store::read_snapshot(disk_, file_, taken_bytes_, load_step_bytes,
                       [next = next_](Result<Payload> read) { next->emplace(std::move(read)); });
}

bool SnapshotLoad::has_work() const {
  return !has_room_ || taker_.behind() || next_ == nullptr || next_->has_value();
}

Result<std::optional<LoadedSnapshot>> SnapshotLoad::step() {
  if (!has_room_) {
    // The keys that were dropped are freed first, so that the new ones take their place.
    for (int i = 0; i < reclaims_of_load_step; ++i) state::reclaim_some();
    has_room_ = state::reclaim_backlog() == 0;
  } else if (taker_.behind()) {
    COTERIE_CHECK(taker_.expand(load_step_bytes));
  } else if (next_ == nullptr) {
    COTERIE_CHECK(taker_.finish());
  } else if (next_->has_value()) {
    COTERIE_TRY(piece, std::move(**next_));
    taken_bytes_ += piece.size();
    read_next();
    COTERIE_CHECK(taker_.offer(piece.view()));
  }
  return taker_.loaded();
}

}  // namespace coterie::node
