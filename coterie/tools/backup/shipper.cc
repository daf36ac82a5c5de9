// See shipper.h.
#include "coterie/tools/backup/shipper.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/mutant.h"
#include "coterie/server/node/replica/backup_readers.h"
#include "coterie/tools/backup/retention.h"

namespace coterie::backup {

namespace {

// The node makes the next pieces while this program compresses and stores one.
constexpr int pieces_under_way = 8;
// A piece that takes longer has waited for the network or the storage, and the node has rested then.
constexpr Duration rest_per_piece_max = milliseconds(10);
constexpr Duration learn_interval = seconds(60);  // and whenever the members change
constexpr Duration record_interval = seconds(60);
constexpr Duration mark_interval = seconds(60);
constexpr Duration removal_interval = seconds(3'600);
constexpr Duration snapshot_retry = seconds(60);
constexpr Duration pause_min = milliseconds(100), pause_max = seconds(10);
constexpr int64_t idle_head_interval_ms = 10'000;
// A chain ends when its log takes longer to restore than a new snapshot would. Opening an object
// counts as reading this many bytes.
constexpr uint64_t segment_cost_bytes = 64u << 10;
constexpr uint64_t log_cost_min = uint64_t{1} << 30;

PartHeader header_of_snapshot(const node::BackupPiece& about, Source& source,
                              const std::vector<Chain>& earlier = {}) {
  return {.kind = PartKind::snapshot,
          .cluster = about.cluster,
          .chain = next_chain_name(earlier, about.until_ms, source.random()),
          .position = about.position,
          .until_ms = std::max(about.until_ms, about.position.stamp_ms),
          .keys = about.keys};
}

void note_ends_of(const std::vector<Chain>& earlier, PartHeader& manifest) {
  for (const Chain& chain : earlier) {
    manifest.earlier_until_ms = std::max(manifest.earlier_until_ms, chain.end_ms());
    if (chain.head.cluster == manifest.cluster)
      manifest.earlier_index = std::max(manifest.earlier_index, chain.head.position.index);
  }
}

// Returns the stored bytes. `meanwhile` is called after each piece.
Result<uint64_t> copy_snapshot(Source& source, Feed& feed, Piece piece, const PartHeader& header,
                               object_store::ObjectWriter& out, const BackupOptions& options,
                               const std::function<Result<void>()>& meanwhile) {
  PartWriter part(out, header, options.keys);
  uint64_t bytes = 0;
  int asked = 0;
  while (!piece.about.last || !piece.data.empty()) {
    const Instant began = source.now();
    for (; asked < pieces_under_way; ++asked) COTERIE_CHECK(feed.ask_next());
    if (!piece.data.empty()) COTERIE_CHECK(part.add(FrameKind::data, piece.data));
    options.progress("the snapshot", bytes += piece.data.size());
    COTERIE_CHECK(meanwhile());
    COTERIE_TRY(next, feed.receive());
    piece = std::move(next);
    --asked;
    if (!options.fast) source.wait(std::min(source.now() - began, rest_per_piece_max));
  }
  for (; asked > 0; --asked) COTERIE_CHECK(feed.receive());
  COTERIE_CHECK(part.finish(piece.about.digest));
  return part.stored_bytes();
}

store::KeyId current_key(const BackupOptions& options) {
  return options.keys == nullptr ? 0 : options.keys->current();
}

std::string change_of_key_text(store::KeyId before, store::KeyId now) {
  if (before == 0) return "the last chain is not encrypted, and this backup is";
  if (now == 0) return "the last chain is encrypted, and this backup is NOT: it was given no key";
  return fmt::format("the last chain has the key {}, and this backup the key {}",
                     store::key_id_text(before), store::key_id_text(now));
}

tl::unexpected<Error> no_continuous_backup() {
  return fail(Fault::refused,
              "a sharded cluster has no continuous backup, because each group has its own log: run "
              "`coterie backup` at intervals, without --continuous");
}

// A backup is of use without the record, so a failure is only noted.
bool record_time(Feed& feed, int64_t until_ms, const BackupOptions& options) {
  const Result<void> recorded = feed.record(false, until_ms);
  if (!recorded)
    options.note("the cluster has not recorded the time of this backup: " +
                 recorded.error().message);
  return recorded.has_value();
}

}  // namespace

// The entries that have been received and not stored.
struct Shipper::Unwritten {
  LogPosition last;
  std::vector<std::pair<FrameKind, std::string>> frames = {};
  uint64_t bytes = 0;
};

Result<void> Shipper::round() {
  Result<void> done = work();
  if (feed_ && feed_->failed()) {
    feed_.reset();
    node_ = (node_ + 1) % source_.nodes();
  }
  return done;
}

Result<void> Shipper::work() {
  if (!feed_) COTERIE_CHECK(connect());
  learn_nodes();
  // First, since it may make the room that the rest needs.
  if (source_.now() >= remove_at_ && !last_round_) remove_old();
  if (feed_->failed()) return fail(Fault::timed_out, feed_->address() + ": the connection broke");
  if (!resumed_) COTERIE_CHECK(resume());
  if (sharded_) {
    chain_.reset();
    reason_ = node::sharded_cluster_has_no_log;
  }
  if (chain_) COTERIE_CHECK(continue_chain());
  learn_nodes();
  if (!chain_ || (!last_round_ && source_.now() >= snapshot_at_ && new_chain_is_due())) {
    snapshot_at_ = source_.now() + snapshot_retry;
    const bool overlaps = chain_.has_value();
    COTERIE_CHECK(begin_chain());
    snapshot_at_ = {INT64_MIN};
    // A restore takes the chain that reaches furthest. That must not be the old one, which has gone on
    // past the snapshot and may be damaged. The backup is complete even if this fails.
    if (overlaps && !sharded_) (void)ship_log();
    remove_old();
  }
  if (!continuous_ || last_round_ || source_.now() >= record_at_) record();
  return {};
}

Result<void> Shipper::run() {
  continuous_ = true;
  COTERIE_CHECK(connect());
  if (sharded_) return no_continuous_backup();
  COTERIE_CHECK(round());
  std::string failure;
  for (Duration pause = options_.interval;;) {
    if (sharded_ && failure.empty()) return no_continuous_backup();
    source_.wait(pause);
    if (source_.stopping()) break;
    const Result<void> done = round();
    if (done) {
      if (!std::exchange(failure, {}).empty()) options_.note("the backup is up to date again");
      pause = options_.interval;
      continue;
    }
    pause = failure.empty() ? pause_min : std::min(pause * 2, pause_max);
    if (std::exchange(failure, done.error().message) != done.error().message)
      options_.note(done.error().message + "; trying again");
  }
  last_round_ = true;
  Result<void> done = round();
  // The node may have gone since the round before.
  return done || feed_ ? done : round();
}

void Shipper::learn_nodes() {
  if (source_.now() < learn_at_) return;
  node_ = source_.learn_nodes(node_);
  learn_at_ = source_.now() + learn_interval;
}

Result<void> Shipper::connect() {
  Result<void> connected;
  for (size_t tries = source_.nodes(), node = node_; tries > 0; --tries, ++node) {
    Result<void> attempt = connect_to(node % source_.nodes());
    if (attempt) return {};
    if (connected) connected = std::move(attempt);
  }
  return connected;
}

Result<void> Shipper::connect_to(size_t node) {
  COTERIE_TRY(feed, Feed::connect(source_, node));
  COTERIE_TRY(piece, feed.log(Index(0)));
  if (cluster_ && cluster_ != piece.about.cluster) {
    // Only the address that was given may lead to another cluster, as it does after a restore.
    if (node != 0)
      return fail(Fault::timed_out, feed.address() + " belongs to another cluster now");
    options_.note(fmt::format("{} is now a node of cluster {}: a new history begins",
                              feed.address(), piece.about.cluster.text()));
    chain_.reset();
    broken_at_ms_.reset();
    resumed_ = false;
  } else if (cluster_) {
    options_.note("reading from " + feed.address());
  }
  cluster_ = piece.about.cluster;
  cluster_ms_ = piece.about.until_ms;
  sharded_ = piece.about.sharded;
  feed_ = std::move(feed);
  node_ = node;
  linked_ = false;
  following_until_ = {INT64_MIN};
  return {};
}

Result<void> Shipper::resume() {
  COTERIE_CHECK(store_.remove_abandoned());
  COTERIE_TRY(chains, read_catalog(store_));
  resumed_ = true;
  const auto newest = std::find_if(chains.rbegin(), chains.rend(), [this](const Chain& chain) {
    return !chain.manifest || chain.manifest->cluster == cluster_;
  });
  if (newest == chains.rend()) {
    reason_ = "there was no backup of this cluster";
  } else if (!newest->problems.empty()) {
    reason_ = newest->problems.front();
  } else if (newest->manifest->master_key != current_key(options_)) {
    reason_ = change_of_key_text(newest->manifest->master_key, current_key(options_));
  } else {
    chain_ = {*newest->manifest, newest->head, newest->head.until_ms};
    for (const Segment& segment : newest->segments)
      chain_->log_cost += segment.stored_bytes + segment_cost_bytes;
    reason_ = options_.full ? "a full backup was asked for" : "";
  }
  return {};
}

// A node that has joined lately has less of the log than the others.
Result<void> Shipper::continue_chain() {
  const size_t first = node_;
  const std::string reason_before = reason_;
  COTERIE_TRY(shipped, ship_log());
  const std::string first_reason = reason_;
  for (size_t i = 1; !shipped && i < source_.nodes(); ++i) {
    if (!connect_to((first + i) % source_.nodes())) continue;
    if (!chain_) return fail(Fault::timed_out, "the cluster was replaced during the backup");
    COTERIE_TRY(from_other, ship_log());
    shipped = from_other;
  }
  reason_ = shipped ? reason_before : first_reason;
  if (shipped) return {};
  broken_at_ms_ = chain_->head.until_ms;
  chain_.reset();
  // The snapshot comes from the node that was chosen.
  return node_ == first ? Result<void>() : connect_to(first);
}

Result<bool> Shipper::ship_log() {
  Unwritten log{chain_->head.position};
  if (COTERIE_MUTANT("backup-continues-other-history")) linked_ = true;
  // The chain's last entry is read again, to see that the node has the same one.
  Result<Piece> piece = source_.now() < std::exchange(following_until_, Instant{INT64_MIN})
                            ? feed_->next()
                            : feed_->log(linked_ ? log.last.index.next() : log.last.index);
  for (uint64_t received = 0; piece; piece = feed_->next()) {
    COTERIE_TRY(fits, gather(*piece, log));
    if (!fits) return false;
    options_.progress("the log", received += piece->data.size());
    cluster_ms_ = piece->about.until_ms;
    if (piece->about.last) {
      const Instant kept_until = source_.now() + node::BackupReaders::idle_limit / 2;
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
  if (piece.error().fault != Fault::not_found) return tl::unexpected(piece.error());
  reason_ = piece.error().message;
  return false;
}

Result<bool> Shipper::gather(const Piece& piece, Unwritten& log) {
  size_t repeated_bytes = 0;
  bool fits = true;
  COTERIE_CHECK(each_entry(piece.data, [&](const Entry& entry) -> Result<bool> {
    if (!linked_) {
      repeated_bytes = entry.bytes.size();
      return fits = linked_ = log.last.is_same_entry(LogPosition::of(entry));
    }
    if (entry.index != log.last.index.next())
      return fail(Fault::corrupt, feed_->address() + ": its entries are out of order");
    log.last = LogPosition::of(entry);
    if (entry.kind == EntryKind::membership) learn_at_ = {INT64_MIN};
    return true;
  }));
  if (!fits || (!linked_ && piece.about.last)) {
    reason_ = fmt::format(
        "{}: its log does not have the last chain's entry {}: the cluster has "
        "lost the end of that history",
        feed_->address(), log.last.index);
    return false;
  }
  if (piece.data.size() == repeated_bytes) return true;
  if (!piece.about.digests.empty())
    log.frames.emplace_back(FrameKind::digests, to_wire(piece.about.digests).text());
  log.frames.emplace_back(FrameKind::data, piece.data.substr(repeated_bytes));
  log.bytes += piece.data.size() - repeated_bytes;
  return true;
}

Result<bool> Shipper::write_log(Unwritten& log, int64_t until_ms) {
  PartHeader head = chain_->head;
  const Index before = head.position.index;
  head.until_ms = std::max({head.until_ms, until_ms, log.last.stamp_ms});
  if (log.bytes > 0) {
    PartHeader header = head;
    header.kind = PartKind::segment;
    COTERIE_TRY(out, store_.create(segment_name(head.chain, before.next(), log.last.index)));
    PartWriter part(*out, header, options_.keys);
    for (const auto& [kind, bytes] : log.frames) COTERIE_CHECK(part.add(kind, bytes));
    COTERIE_CHECK(part.finish());
    chain_->log_cost += part.stored_bytes() + segment_cost_bytes;
    report_.stored_bytes += part.stored_bytes();
  } else if (continuous_ && !last_round_ &&
             head.until_ms - chain_->stored_until_ms < idle_head_interval_ms) {
    return true;
  }
  // Another backup's retention, or the operator, may have removed the chain.
  if (auto manifest = read_header_part(store_, head.chain, PartKind::manifest); !manifest) {
    if (!is_damage(manifest.error())) return tl::unexpected(manifest.error());
    reason_ = damage_text(part_name(head.chain, PartKind::manifest), manifest.error());
    return false;
  }
  head.position = log.last;
  COTERIE_TRY(head_bytes, write_header_part(store_, head));
  report_.stored_bytes += head_bytes;
  report_.entries += log.last.index.value - before.value;
  report_.head = chain_->head = head;
  chain_->stored_until_ms = head.until_ms;
  log = {log.last};
  return true;
}

bool Shipper::new_chain_is_due() {
  const Duration age_max =
      std::min(options_.chain_age_max, options_.retain.value_or(options_.chain_age_max));
  if (!reason_.empty()) return true;
  if (is_found_damaged()) {
    reason_ = "a verification has found damage in chain " + chain_->head.chain;
  } else if (cluster_ms_ - chain_->manifest.until_ms >= age_max.ms()) {
    reason_ = "the last one is from " + time_text(chain_->manifest.until_ms);
  } else if (chain_->log_cost > std::max(2 * chain_->manifest.snapshot_bytes, log_cost_min)) {
    reason_ = "the log since the last one has grown large";
  }
  return !reason_.empty();
}

// If the storage fails, the next look will tell.
bool Shipper::is_found_damaged() {
  if (source_.now() < chain_->look_for_mark_at) return false;
  chain_->look_for_mark_at = source_.now() + mark_interval;
  return is_chain_marked(store_, chain_->head.chain).value_or(false);
}

// During long work. A failure is left to what follows that work.
void Shipper::ship_meanwhile(Instant& ship_at) {
  if (chain_ && !feed_->failed()) (void)ship_log();
  ship_at = source_.now() + options_.interval;
}

// The old chain goes on until the new one counts, so that no moment falls between the two.
Result<void> Shipper::begin_chain() {
  COTERIE_TRY(earlier, read_catalog(store_));
  auto connected = Feed::connect(source_, node_);
  auto first = connected ? connected->snapshot() : Result<Piece>(tl::unexpected(connected.error()));
  if (!first || first->about.cluster != cluster_) {
    feed_.reset();
    return first ? fail(Fault::timed_out, connected->address() + " leads to two clusters")
                 : tl::unexpected(first.error());
  }
  sharded_ = first->about.sharded;
  PartHeader header = header_of_snapshot(first->about, source_, earlier);
  Instant ship_at = source_.now() + options_.interval;
  const auto meanwhile = [&]() -> Result<void> {
    if (source_.stopping() && !last_round_)
      return fail(Fault::timed_out, "stopped before the snapshot was complete");
    if (source_.now() >= ship_at) ship_meanwhile(ship_at);
    return {};
  };
  const std::string reason = reason_;
  COTERIE_TRY(out, store_.create(part_name(header.chain, PartKind::snapshot)));
  auto bytes =
      copy_snapshot(source_, *connected, *std::move(first), header, *out, options_, meanwhile);
  if (connected->failed()) feed_ = std::move(*connected);
  if (!bytes) return tl::unexpected(bytes.error());
  OpenChain chain{header, header, header.until_ms};
  chain.head.kind = PartKind::head;
  chain.manifest.kind = PartKind::manifest;
  chain.manifest.snapshot_bytes = *bytes;
  chain.manifest.master_key = current_key(options_);
  note_ends_of(earlier, chain.manifest);
  COTERIE_TRY(head_bytes, write_header_part(store_, chain.head));
  COTERIE_TRY(manifest_bytes, write_header_part(store_, chain.manifest));
  ship_meanwhile(ship_at);
  options_.note(fmt::format("began chain {} with a snapshot: {}", header.chain, reason));
  if (broken_at_ms_ && *broken_at_ms_ < header.position.stamp_ms) {
    report_.gap_ms = {*broken_at_ms_, header.position.stamp_ms};
    options_.note(fmt::format("the backup has a gap: no moment between {} and {} can be restored",
                              time_text(*broken_at_ms_), time_text(header.position.stamp_ms)));
  }
  ++report_.snapshots;
  report_.stored_bytes += *bytes + head_bytes + manifest_bytes;
  report_.head = chain.head;
  report_.reason = reason;
  reason_.clear();
  broken_at_ms_.reset();
  chain_ = std::move(chain);
  cluster_ms_ = std::max(cluster_ms_, header.until_ms);
  feed_ = std::move(*connected);  // its node has kept the log since the snapshot
  linked_ = true;
  following_until_ = {INT64_MIN};
  return {};
}

// A failure must not keep the backup itself from going on.
void Shipper::remove_old() {
  if (!options_.retain) return;
  remove_at_ = source_.now() + std::min(*options_.retain, removal_interval);
  Instant ship_at = source_.now() + options_.interval;
  auto removed = remove_old_chains(store_, cluster_ms_, *options_.retain, [&] {
    if (source_.now() >= ship_at) ship_meanwhile(ship_at);
  });
  if (!removed) return options_.note("old chains were not removed: " + removed.error().message);
  for (const std::string& name : *removed) options_.note("removed chain " + name);
  report_.removed += removed->size();
}

void Shipper::record() {
  // Below feature level 7 it is refused each time, which is said once.
  const bool first = std::exchange(record_at_, source_.now() + record_interval).ns == INT64_MIN;
  report_.recorded = first || report_.recorded
                         ? record_time(*feed_, chain_->head.until_ms, options_)
                         : feed_->record(false, chain_->head.until_ms).has_value();
}

Result<BackupReport> write_snapshot(Source& source, object_store::ObjectWriter& out,
                                    const BackupOptions& options) {
  COTERIE_TRY(feed, Feed::connect(source, 0));
  COTERIE_TRY(first, feed.snapshot());
  BackupReport report;
  report.head = header_of_snapshot(first.about, source);
  COTERIE_TRY(bytes, copy_snapshot(source, feed, std::move(first), report.head, out, options,
                                   [] { return Result<void>(); }));
  report.snapshots = 1;
  report.stored_bytes = bytes;
  report.recorded = record_time(feed, report.head.until_ms, options);
  return report;
}

}  // namespace coterie::backup
