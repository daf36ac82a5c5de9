// Puts a large value together from the blocks in an increment and those that it refers to in older snapshots
// (saved_blocks.h). The newest part comes first, so its blocks wait in memory until the oldest one arrives.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "coterie/base/result.h"
#include "coterie/server/state/snapshot/increments.h"

namespace coterie::state {

class BlockMerger {
 public:
  // Gets the frames of each value as a whole snapshot would have them. A frame begins with its kind.
  using Sink = std::function<Result<void>(std::string_view frame)>;

  // For each frame of all parts. False: it is none of the merger's business.
  Result<bool> take(std::string_view frame, const SnapshotParts& parts, const Sink& sink);
  bool is_done() const { return waiting_.empty() && stage_ == Stage::outside; }

 private:
  using Key = std::pair<uint8_t, std::string>;
  // A frame, or else so many blocks of the next older version of the value.
  struct Piece {
    std::string frame = {};
    uint64_t first = 0, count = 0;
  };
  enum class Stage : uint8_t {
    outside,
    skipping,    // a newer part has replaced this key
    collecting,  // its newest version
    merging,     // an older one, which refers to a still older one
    completing,  // the oldest one
  };

  Result<bool> begin_key(std::string_view frame, const SnapshotParts& parts);
  Result<void> take_block(Piece piece, const Sink& sink);
  Result<void> pass_on(Piece piece, const Sink& sink);
  Result<void> end_key(const Sink& sink);

  std::map<Key, std::deque<Piece>> waiting_;  // each begins with the frame of its record
  Stage stage_ = Stage::outside;
  Key key_;
  std::deque<Piece> newer_, merged_;
  uint64_t blocks_seen_ = 0;  // of the version that is being read
};

}  // namespace coterie::state
