// See block_merger.h.
#include "coterie/server/state/snapshot/block_merger.h"

#include <algorithm>

namespace coterie::state {

namespace {
auto malformed_blocks() {
  return fail(Fault::corrupt, "snapshot whose blocks do not fit together");
}
}  // namespace

Result<bool> BlockMerger::take(std::string_view frame, const SnapshotParts& parts,
                               const Sink& sink) {
  using enum snapshot::FrameKind;
  const auto kind = static_cast<snapshot::FrameKind>(frame[0]);
  if (stage_ != Stage::outside && (kind == elements || kind == kept_blocks)) {
    if (stage_ == Stage::skipping) return true;
    snapshot::FrameReader in(frame.substr(1));
    Piece piece = kind == elements ? Piece{std::string(frame)}
                                   : Piece{{}, in.get<uint32_t>(), in.get<uint32_t>()};
    if (kind == kept_blocks && (!in.at_end() || piece.count == 0 || stage_ == Stage::completing))
      return malformed_blocks();
    COTERIE_CHECK(take_block(std::move(piece), sink));
    return true;
  }
  if (stage_ != Stage::outside) COTERIE_CHECK(end_key(sink));
  if (kind == changed_record || (!waiting_.empty() && (kind == record || kind == timed_hash)))
    return begin_key(frame, parts);
  return false;
}

Result<bool> BlockMerger::begin_key(std::string_view frame, const SnapshotParts& parts) {
  using enum snapshot::FrameKind;
  const bool is_changed = static_cast<snapshot::FrameKind>(frame[0]) == changed_record;
  if (is_changed) frame.remove_prefix(1);
  snapshot::FrameReader in(frame);
  const auto kind = static_cast<snapshot::FrameKind>(in.get<uint8_t>());
  key_.first = snapshot::FrameReader(in).get<uint8_t>();
  key_.second = key_of_frame(kind, in);
  auto waiting = waiting_.extract(key_);
  if (!is_changed && !waiting) return false;
  if ((kind != record && kind != timed_hash) || !in.ok() || !in.at_end()) return malformed_blocks();
  blocks_seen_ = 0;
  if (waiting) {
    stage_ = is_changed ? Stage::merging : Stage::completing;
    newer_ = std::move(waiting.mapped());
  } else {
    stage_ = parts.is_replaced(key_.second) ? Stage::skipping : Stage::collecting;
    if (stage_ == Stage::collecting) merged_.push_back({std::string(frame)});
  }
  return true;
}

// Passes on the frames of the newer version that come before this piece, and what it wants of the piece.
Result<void> BlockMerger::take_block(Piece piece, const Sink& sink) {
  if (stage_ == Stage::collecting) return pass_on(std::move(piece), sink);
  const uint64_t begin = blocks_seen_, end = blocks_seen_ += std::max<uint64_t>(piece.count, 1);
  while (!newer_.empty() && (newer_.front().count == 0 || newer_.front().first < end)) {
    Piece& next = newer_.front();
    if (next.count == 0) {
      COTERIE_CHECK(pass_on(std::exchange(next, {}), sink));
    } else {
      if (next.first < begin) return malformed_blocks();
      const uint64_t count = std::min(next.count, end - next.first);
      COTERIE_CHECK(pass_on(
          piece.count == 0 ? piece : Piece{{}, piece.first + next.first - begin, count}, sink));
      next.first += count;
      next.count -= count;
    }
    if (next.count == 0) newer_.pop_front();
  }
  return {};
}

Result<void> BlockMerger::pass_on(Piece piece, const Sink& sink) {
  if (stage_ == Stage::completing) return sink(piece.frame);
  merged_.push_back(std::move(piece));
  return {};
}

Result<void> BlockMerger::end_key(const Sink& sink) {
  for (; !newer_.empty(); newer_.pop_front()) {
    if (newer_.front().count > 0) return malformed_blocks();
    COTERIE_CHECK(pass_on(std::move(newer_.front()), sink));
  }
  stage_ = Stage::outside;
  if (std::ranges::any_of(merged_, &Piece::count)) waiting_[key_] = std::exchange(merged_, {});
  for (; !merged_.empty(); merged_.pop_front()) COTERIE_CHECK(sink(merged_.front().frame));
  return {};
}

}  // namespace coterie::state
