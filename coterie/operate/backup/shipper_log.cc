// See shipper.h: how a chain is continued.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/operate/backup/shipper.h"
#include "coterie/operate/backup/snapshot_reader.h"
#include "coterie/server/node/messages/durability.h"

namespace coterie::backup {

namespace {
constexpr int64_t idle_head_interval_ms = 10'000;
}  // namespace

// A node that has joined lately has less of the log than the others.
Result<void> Shipper::continue_chain() {
  const RouteId first = node_;
  const std::string reason_before = reason_;
  COTERIE_TRY(shipped, ship_log());
  const std::string first_reason = reason_;
  for (const RouteId other : nodes_.routes()) {
    if (shipped || sharded_ || other == first || !read_from(nodes_.connect_to(other))) continue;
    COTERIE_TRY(from_other, ship_log());
    shipped = from_other;
  }
  ship_at_ = source_.now() + options_.interval;
  reason_ = shipped ? reason_before : first_reason;
  if (shipped) return {};
  broken_at_ms_ = chain_->head.until_ms;
  chain_.reset();
  // The snapshot comes from the node that was chosen.
  return node_ == first ? Result<void>() : read_from(nodes_.connect_to(first));
}

Result<bool> Shipper::ship_log() {
  if (sharded_) return ship_point();
  UnwrittenLog log{chain_->head.position};
  // The chain's last entry is read again, to see that the node has the same one.
  Result<Piece> piece = source_.now() < std::exchange(following_until_, Instant{INT64_MIN})
                            ? reader_->next()
                            : reader_->log(linked_ ? log.last.index.next() : log.last.index);
  for (uint64_t received = 0; piece; piece = reader_->next()) {
    COTERIE_TRY(fits, gather(*piece, log));
    if (!fits) return false;
    options_.progress("the log", received += piece->data.size());
    cluster_ms_ = piece->about.until_ms;
    if (piece->about.last) {
      const Instant kept_until = source_.now() + node::backup_idle_limit / 2;
      COTERIE_TRY(written, write_log(log, piece->about.until_ms));
      if (written) following_until_ = kept_until;
      return written;
    }
    if (log.bytes < options_.segment_bytes) continue;
    COTERIE_TRY(written, write_log(log, 0));
    if (!written) return false;
  }
  // What has arrived is stored: the node may be gone for good.
  if (log.bytes > 0) COTERIE_CHECK(write_log(log, 0));
  if (piece.error().fault != Fault::not_found) return std::unexpected(piece.error());
  if (piece.error().message.ends_with(node::sharded_cluster_has_no_log)) {
    sharded_ = true;
    return ship_point();
  }
  reason_ = piece.error().message;
  return false;
}

Result<bool> Shipper::gather(const Piece& piece, UnwrittenLog& log) {
  size_t repeated_bytes = 0;
  bool fits = true;
  COTERIE_CHECK(each_entry(piece.data, [&](const Entry& entry) -> Result<bool> {
    if (!linked_) {
      repeated_bytes = entry.bytes.size();
      return fits = linked_ = log.last.is_same_entry(LogPosition::of(entry));
    }
    if (entry.index != log.last.index.next())
      return fail(Fault::corrupt, reader_->address() + ": its entries are out of order");
    log.last = LogPosition::of(entry);
    if (entry.kind == EntryKind::membership) learn_at_ = {INT64_MIN};
    return true;
  }));
  if (!fits || (!linked_ && piece.about.last)) {
    reason_ = fmt::format(
        "{}: its log does not have the last chain's entry {}: the cluster has "
        "lost the end of that history",
        reader_->address(), log.last.index);
    return false;
  }
  log.add(piece, repeated_bytes);
  return true;
}

Result<bool> Shipper::write_log(UnwrittenLog& log, int64_t until_ms) {
  PartHeader head = chain_->head;
  const Index before = head.position.index;
  head.until_ms = std::max({head.until_ms, until_ms, log.last.stamp_ms});
  if (log.bytes > 0) {
    COTERIE_TRY(bytes, log.write_segment(store_, head, chain_->keys.get()));
    chain_->log_cost += bytes + segment_cost_bytes;
    report_.stored_bytes += bytes;
  }
  head.position = log.last;
  COTERIE_TRY(written, write_head(head));
  if (!written) return false;
  report_.entries += log.last.index.value - before.value;
  log = {log.last};
  return true;
}

// A snapshot of groups that has no point does not say where their logs go on.
Result<bool> Shipper::can_take_points() {
  if (!chain_->head.point.empty()) return true;
  const Result<bool> is_of_groups =
      is_snapshot_of_groups(store_, chain_->head.chain, chain_->keys.get());
  if (!is_of_groups && !is_damage(is_of_groups.error())) return is_of_groups;
  return !is_of_groups.value_or(true);
}

Result<bool> Shipper::ship_point(int retries) {
  if (!chain_->groups) {
    COTERIE_TRY(can, can_take_points());
    if (!can) return reason_ = "no log can follow the last one", false;
    chain_->groups.emplace(store_, chain_->head, chain_->keys, options_.segment_bytes);
  }
  GroupShipper& groups = *chain_->groups;
  if (std::exchange(lacks_point_, true)) groups.ship_ahead(*reader_);
  if (reader_->failed())
    return fail(Fault::timed_out, reader_->address() + " does not send the logs");
  PartHeader head = chain_->head;
  Result<Piece> piece = reader_->point(false);
  const bool is_idle = piece && piece->about.point == head.point;
  if (piece && !is_idle && !groups.is_new(piece->about.point)) piece = reader_->point(true);
  if (!piece) return std::unexpected(piece.error());
  lacks_point_ = false;
  const node::BackupPiece& about = piece->about;
  cluster_ms_ = about.until_ms;
  head.until_ms = std::max({head.until_ms, about.until_ms, about.position.stamp_ms});
  if (is_idle) return write_head(head);
  if (!groups.is_new(about.point))
    return reason_ = "the control group has lost the end of its log", false;
  const Result<void> shipped = groups.ship_to(*reader_, about.point, head.until_ms);
  const GroupShipper::Stored stored = groups.take_stored();
  chain_->log_cost += stored.bytes + stored.segments * segment_cost_bytes;
  report_.stored_bytes += stored.bytes;
  report_.entries += stored.entries;
  // A group has lost its leader or was dropped since the point. The next point waits for all leaders.
  if (!shipped && shipped.error().fault == Fault::timed_out && !reader_->failed() &&
      groups.failed_to_read() && retries > 0)
    return ship_point(retries - 1);
  if (!shipped && shipped.error().fault != Fault::not_found)
    return std::unexpected(shipped.error());
  if (!shipped) return reason_ = shipped.error().message, false;
  head.position = about.position;
  head.point = about.point;
  return write_head(head);
}

Result<bool> Shipper::write_head(const PartHeader& head) {
  if (head.position.index == chain_->head.position.index && continuous_ && !last_round_ &&
      head.until_ms - chain_->stored_until_ms < idle_head_interval_ms)
    return true;
  // Another backup's retention, or the operator, may have removed the chain.
  if (auto manifest = read_header_part(store_, head.chain, PartKind::manifest); !manifest) {
    if (!is_damage(manifest.error())) return std::unexpected(manifest.error());
    reason_ = damage_text(part_name(head.chain, PartKind::manifest), manifest.error());
    return false;
  }
  COTERIE_TRY(head_bytes, write_header_part(store_, head));
  report_.stored_bytes += head_bytes;
  report_.head = chain_->head = head;
  chain_->stored_until_ms = head.until_ms;
  return true;
}

}  // namespace coterie::backup
