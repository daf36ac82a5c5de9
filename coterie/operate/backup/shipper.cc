// See shipper.h.
#include "coterie/operate/backup/shipper.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/losses.h"
#include "coterie/operate/backup/key_change.h"
#include "coterie/operate/backup/retention.h"
#include "coterie/server/node/group/ancestry.h"

namespace coterie::backup {

namespace {

// The node makes the next pieces while this program compresses and stores one.
constexpr int pieces_under_way = 8;
// A piece that takes longer has waited for the network or the storage, and the node has rested then.
constexpr Duration rest_per_piece_max = milliseconds(10);
constexpr Duration learn_interval = seconds(60);  // and whenever the members change
constexpr Duration record_interval = seconds(60);
constexpr Duration ahead_interval = seconds(5);
constexpr Duration mark_interval = seconds(60);
constexpr Duration removal_interval = seconds(3'600);
constexpr Duration snapshot_retry = seconds(60);
constexpr Duration pause_min = milliseconds(100), pause_max = seconds(10);
constexpr Duration memory_pause_min = seconds(1), memory_pause_max = seconds(32);
constexpr Duration reminder_interval = seconds(600);  // of a failure that lasts
// A chain ends when its log takes longer to restore than a new snapshot would.
constexpr uint64_t log_cost_min = uint64_t{1} << 30;

PartHeader header_of_snapshot(const node::BackupPiece& about, Source& source,
                              const BackupOptions& options,
                              const std::vector<Chain>& earlier = {}) {
  return {.kind = PartKind::snapshot,
          .cluster = about.cluster,
          .chain = next_chain_name(earlier, about.until_ms, source.random()),
          .position = about.position,
          .until_ms = std::max(about.until_ms, about.position.stamp_ms),
          .keys = about.keys,
          .point = about.point,
          .left_out = options.left_out};
}

void note_ends_of(const std::vector<Chain>& earlier, PartHeader& manifest) {
  for (const Chain& chain : earlier) {
    manifest.earlier_until_ms = std::max(manifest.earlier_until_ms, chain.end_ms());
    if (chain.head.cluster == manifest.cluster)
      manifest.earlier_index = std::max(manifest.earlier_index, chain.head.position.index);
  }
}

// Returns the stored bytes. `meanwhile` is called after each piece.
Result<uint64_t> copy_snapshot(Source& source, NodeReader& reader, Piece piece,
                               const PartHeader& header, object_store::ObjectWriter& out,
                               const BackupOptions& options, const Meanwhile& meanwhile) {
  PartWriter part(out, header, options.keys.get());
  uint64_t bytes = 0;
  int asked = 0;
  while (!piece.about.last || !piece.data.empty()) {
    const Instant began = source.now();
    for (; asked < pieces_under_way; ++asked) COTERIE_CHECK(reader.ask_next());
    if (!piece.data.empty()) COTERIE_CHECK(part.add(FrameKind::data, piece.data));
    options.progress("the snapshot", bytes += piece.data.size());
    COTERIE_CHECK(object_store::give_way(meanwhile));
    COTERIE_TRY(next, reader.receive());
    piece = std::move(next);
    --asked;
    if (!options.fast) source.wait(std::min(source.now() - began, rest_per_piece_max));
  }
  for (; asked > 0; --asked) COTERIE_CHECK(reader.receive());
  COTERIE_CHECK(part.finish(piece.about.digest));
  return part.stored_bytes();
}

// Trying again helps only if somebody changes a credential, a permission or an address.
bool needs_operator(const Error& error) {
  return error.fault == Fault::refused || error.fault == Fault::invalid;
}

// The manifest of the newest chain of that cluster, or of any. Null: there is none.
const PartHeader* last_manifest(const std::vector<Chain>& chains, ClusterId cluster = {}) {
  for (auto chain = chains.rbegin(); chain != chains.rend(); ++chain) {
    if (chain->manifest && (!cluster || chain->manifest->cluster == cluster))
      return &*chain->manifest;
  }
  return nullptr;
}

Result<void> check_plaintext(const NodeReader& reader, const NodeProtection& protection,
                             const BackupOptions& options) {
  if (!protection.encrypts || options.may_be_plaintext || current_key(options.keys.get()) != 0)
    return {};
  return fail(Fault::refused,
              reader.address() +
                  " encrypts its disk, and this backup has no key: give one with --key-file or "
                  "--key-command. To store the data unencrypted, add --plaintext");
}

// A backup is of use without the record, so a failure is only noted.
bool record_time(NodeReader& reader, int64_t until_ms, const BackupOptions& options) {
  if (!options.left_out.empty()) return false;  // the cluster as a whole is not backed up
  const Result<void> recorded = reader.record(false, until_ms);
  if (!recorded)
    options.note("the cluster has not recorded the time of this backup: " +
                 recorded.error().message);
  return recorded.has_value();
}

}  // namespace

Result<void> Shipper::round() {
  for (Duration pause = memory_pause_min;; pause = pause * 2) {
    Result<void> done = attempt();
    if (done || !done.error().message.ends_with(node::no_memory_for_backup_error) ||
        pause > memory_pause_max)
      return done;
    options_.note(done.error().message + "; trying again");
    source_.wait(pause);
    if (source_.stopping()) return done;
    snapshot_at_ = {INT64_MIN};
  }
}

Result<void> Shipper::attempt() {
  Result<void> done = work();
  drop_failed_reader();
  keys_are_fresh_ = false;
  return done;
}

Result<void> Shipper::work() {
  reload_if_requested();
  COTERIE_CHECK(connect());
  if (!resumed_) COTERIE_CHECK(resume());
  if (!protection_) {
    COTERIE_TRY(protection, reader_->protection());
    protection_ = protection;
  }
  COTERIE_CHECK(check_plaintext(*reader_, *protection_, options_));
  safeguards_ = protection_->safeguards;
  if (chain_) chain_->head.safeguards = safeguards_;
  // First, since it may make the room that the rest needs.
  if (source_.now() >= remove_at_ && !last_round_) remove_old();
  COTERIE_CHECK(connect());
  if (!options_.left_out.empty()) {
    chain_.reset();
    reason_ = "some groups are left out";
  }
  if (chain_) COTERIE_CHECK(continue_chain());
  learn_members();
  if (!chain_ || (!last_round_ && source_.now() >= snapshot_at_ && new_chain_is_due())) {
    snapshot_at_ = source_.now() + snapshot_retry;
    const bool overlaps = chain_.has_value();
    COTERIE_CHECK(begin_chain());
    snapshot_at_ = {INT64_MIN};
    // A restore takes the chain that reaches furthest. That must not be the old one, which has gone on
    // past the snapshot and may be damaged. The backup is complete even if this fails.
    if (overlaps) ship_if_possible();
    remove_old();
  }
  if (!continuous_ || last_round_ || source_.now() >= record_at_) record();
  return {};
}

Result<void> Shipper::run() {
  continuous_ = true;
  COTERIE_CHECK(connect());
  COTERIE_CHECK(round());
  options_.health("");
  std::string failure;
  Instant failed_at, remind_at;
  Duration refused_for;  // since the last round that succeeded
  for (Duration pause = options_.interval;;) {
    source_.wait(pause);
    if (source_.stopping()) break;
    const Result<void> done = attempt();
    options_.health(done ? "" : done.error().message);
    if (done) {
      if (!std::exchange(failure, {}).empty()) options_.note("the backup is up to date again");
      pause = options_.interval;
      refused_for = {};
      continue;
    }
    const Instant now = source_.now();
    if (needs_operator(done.error()) && !failure.empty()) {
      refused_for = refused_for + (now - failed_at);
      if (refused_for >= options_.patience) return done;
    }
    failed_at = now;
    pause = failure.empty() ? pause_min : std::min(pause * 2, pause_max);
    if (std::exchange(failure, done.error().message) != done.error().message || now >= remind_at) {
      options_.note(done.error().message + "; trying again");
      remind_at = now + reminder_interval;
    }
  }
  last_round_ = true;
  Result<void> done = attempt();
  // The node may have gone since the round before.
  return done || reader_ ? done : attempt();
}

void Shipper::learn_members() {
  if (source_.now() < learn_at_ || !reader_ || reader_->failed()) return;
  nodes_.learn_members(node_, *reader_);
  learn_at_ = source_.now() + learn_interval;
}

void Shipper::drop_failed_reader() {
  if (!reader_ || !reader_->failed()) return;
  reader_.reset();
  nodes_.leave(node_);
}

Result<void> Shipper::connect() {
  drop_failed_reader();
  if (reader_) return {};
  COTERIE_CHECK(read_from(nodes_.connect()));
  reload_keys();
  return {};
}

Result<void> Shipper::read_from(Result<ReachedNode> node) {
  if (!node) return std::unexpected(node.error());
  if (continuous_) COTERIE_CHECK(node->reader.announce_continuous());
  if (node_) options_.note("reading from " + node->reader.address());
  cluster_ms_ = node->about.until_ms;
  sharded_ = node->about.sharded;
  reader_ = std::move(node->reader);
  node_ = node->route;
  protection_.reset();
  linked_ = false;
  following_until_ = {INT64_MIN};
  learn_at_ = source_.now() + learn_interval;
  return {};
}

void Shipper::reload_if_requested() {
  if (!source_.take_reload_request()) return;
  options_.note("reloading: the key is read now, and the login for each new connection");
  keys_are_fresh_ = false;
  key_problem_.clear();
  reload_keys();
}

// A key file that is wrong for the moment must not stop the backup.
void Shipper::reload_keys() {
  if (!options_.read_keys || std::exchange(keys_are_fresh_, true)) return;
  Result<SharedKeys> keys = options_.read_keys();
  if (keys && !options_.may_change_key) {
    if (auto fits = check_change_of_key(current_key(options_.keys.get()), keys->get()); !fits)
      keys = std::unexpected(fits.error());
  }
  if (keys) options_.keys = *keys;
  const std::string problem = keys ? "" : keys.error().message;
  if (std::exchange(key_problem_, problem) != problem && !keys)
    options_.note("the backup keeps the key that it has: " + problem);
}

Result<void> Shipper::resume() {
  COTERIE_TRY(chains, read_chain_ends(store_));
  const PartHeader* last = last_manifest(chains);
  if (last != nullptr) prefer_cluster(last->cluster);
  const PartHeader* own = last_manifest(chains, nodes_.cluster());
  if (last != nullptr && !options_.may_change_key) {
    const store::KeyId last_key = (own != nullptr ? own : last)->master_key;
    COTERIE_CHECK(check_change_of_key(last_key, options_.keys.get()));
  }
  COTERIE_CHECK(check_ancestry(chains));
  COTERIE_CHECK(store_.remove_abandoned());
  if (last != own) {
    options_.note(fmt::format(
        "{} is a node of cluster {}, and the newest chain in {} is of cluster {}, so a restore "
        "will ask for --chain",
        reader_->address(), nodes_.cluster().text(), store_.location(), last->cluster.text()));
  }
  reason_ = "there was no backup of this cluster";
  for (auto chain = chains.rbegin(); chain != chains.rend(); ++chain) {
    if (chain->manifest && chain->manifest->cluster != nodes_.cluster()) continue;
    COTERIE_CHECK(list_chain(store_, *chain));
    if (!chain->has_objects() || !chain->head.left_out.empty()) continue;
    resume_chain(*chain);
    break;
  }
  resumed_ = true;
  return {};
}

// As when a node has lost its disk, and has come back as an empty cluster.
Result<void> Shipper::check_ancestry(const std::vector<Chain>& chains) const {
  const PartHeader* last = last_manifest(chains);
  const auto is_related = [this](const Chain& chain) {
    return chain.manifest && node::are_related(chain.manifest->cluster, nodes_.cluster());
  };
  if (last == nullptr || options_.may_share_place || std::ranges::any_of(chains, is_related))
    return {};
  return fail(
      Fault::refused,
      refusal_of_loss(fmt::format(
          "{} has the backup of cluster {}, but {} is a node of cluster {}, which was not "
          "restored or recovered from it. If the node has lost its data, restore them. "
          "Otherwise choose another place, or this one will hold both clusters",
          store_.location(), last->cluster.text(), reader_->address(), nodes_.cluster().text())));
}

// The address of a node that was removed may have gone to another cluster, such as a trial restore.
void Shipper::prefer_cluster(ClusterId cluster) {
  if (cluster == nodes_.cluster() || source_.urls().size() == 1) return;
  const std::string first = reader_->address();
  NodeFinder nodes(source_, cluster);
  if (!read_from(nodes.connect())) return;
  options_.note(fmt::format("warning: {} is passed over, because it is a node of cluster {}", first,
                            nodes_.cluster().text()));
  nodes_ = std::move(nodes);
}

void Shipper::resume_chain(const Chain& newest) {
  const store::KeyId key = current_key(options_.keys.get());
  if (!newest.problems.empty()) {
    reason_ = newest.problems.front();
  } else if (newest.manifest->master_key != key) {
    reason_ = change_of_key_text(newest.manifest->master_key, key);
    broken_at_ms_ = newest.end_ms();
  } else {
    chain_ = {*newest.manifest, newest.head, options_.keys, newest.head.until_ms};
    for (const Segment& segment : newest.all_segments())
      chain_->log_cost += segment.stored_bytes + segment_cost_bytes;
    report_.head = newest.head;
    report_.encrypted = key != 0;
    reason_ = options_.full ? "a full backup was asked for" : "";
  }
}

bool Shipper::new_chain_is_due() {
  const Duration age_max =
      std::min(options_.chain_age_max, options_.retain.value_or(options_.chain_age_max));
  const PartHeader manifest = chain_->manifest;
  const bool is_damaged = reason_.empty() && is_found_damaged();
  if (!reason_.empty()) return true;
  const store::KeyId key = current_key(options_.keys.get());
  if (is_damaged) {
    reason_ = "a verification has found damage in chain " + manifest.chain;
  } else if (manifest.master_key != key) {
    reason_ = change_of_key_text(manifest.master_key, key);
  } else if (cluster_ms_ - manifest.until_ms >= age_max.ms()) {
    reason_ = "the last one is from " + time_text(manifest.until_ms);
  } else if (chain_->log_cost > std::max(2 * manifest.snapshot_bytes, log_cost_min)) {
    reason_ = "the log since the last one has grown large";
  }
  return !reason_.empty();
}

// If the storage fails, the next look will tell.
bool Shipper::is_found_damaged() {
  if (source_.now() < chain_->look_for_mark_at) return false;
  chain_->look_for_mark_at = source_.now() + mark_interval;
  const std::string chain = chain_->head.chain;
  return is_chain_marked(store_, chain, meanwhile()).value_or(false);
}

// Keeps the log going during long work. Afterwards `reader_` may be another or none, and `chain_` may
// have ended, for `reason_`.
Meanwhile Shipper::meanwhile() {
  return [this]() -> Result<void> {
    if (source_.stopping() && !last_round_)
      return fail(Fault::timed_out, "stopped before the snapshot or the removal was complete");
    reload_if_requested();
    if (source_.now() >= ship_at_) ship_if_possible();
    return {};
  };
}

// A failure is left to the next round.
void Shipper::ship_if_possible() {
  if (chain_ && connect() && options_.left_out.empty() && continue_chain()) learn_members();
  ship_at_ = source_.now() + options_.interval;
}

// The old chain goes on until the new one counts, so that no moment falls between the two.
Result<void> Shipper::begin_chain() {
  reload_keys();
  COTERIE_TRY(earlier, read_chain_ends(store_, meanwhile()));
  const RouteId route = node_;
  const auto leave_node = [&](const Error& error) {
    if (node_ == route) reader_.reset();
    nodes_.leave(route);
    return std::unexpected(error);
  };
  auto reader = nodes_.open(route);
  if (!reader) return leave_node(reader.error());
  if (continuous_) (void)reader->announce_continuous();  // a failure shows in the next request
  auto first = reader->snapshot(options_.left_out);
  if (!first) return leave_node(first.error());
  if (first->about.cluster != nodes_.cluster())
    return leave_node({Fault::timed_out, reader->address() + " leads to two clusters"});
  sharded_ = first->about.sharded;
  PartHeader header = header_of_snapshot(first->about, source_, options_, earlier);
  header.safeguards = safeguards_;
  const BackupOptions options = options_;  // the keys may be read again during the copy
  const std::string reason = reason_;
  COTERIE_TRY(out, store_.create(part_name(header.chain, PartKind::snapshot)));
  OpenChain chain{header, header, options.keys, header.until_ms};
  if (!header.point.empty())
    chain.groups.emplace(store_, header, options.keys, options.segment_bytes);
  // The groups are copied one after the other, which may take longer than they keep their logs.
  const Meanwhile keep_up = [&, ahead_at = source_.now() + ahead_interval]() mutable {
    if (continuous_ && chain.groups && source_.now() >= ahead_at) {
      if (connect()) chain.groups->ship_ahead(*reader_);
      ahead_at = source_.now() + ahead_interval;
    }
    return meanwhile()();
  };
  const auto bytes =
      copy_snapshot(source_, *reader, *std::move(first), header, *out, options, keep_up);
  if (!bytes) return reader->failed() ? leave_node(bytes.error()) : std::unexpected(bytes.error());
  chain.head.kind = PartKind::head;
  chain.manifest.kind = PartKind::manifest;
  chain.manifest.snapshot_bytes = *bytes;
  chain.manifest.master_key = current_key(options.keys.get());
  note_ends_of(earlier, chain.manifest);
  COTERIE_TRY(head_bytes, write_header_part(store_, chain.head));
  COTERIE_TRY(manifest_bytes, write_header_part(store_, chain.manifest));
  report_.stored_bytes += *bytes + head_bytes + manifest_bytes;
  ship_if_possible();
  adopt_chain(std::move(chain), reason);
  reader_ = *std::move(reader);  // its node has kept the log since the snapshot
  node_ = route;
  linked_ = true;
  following_until_ = {INT64_MIN};
  return {};
}

void Shipper::adopt_chain(OpenChain chain, const std::string& reason) {
  const int64_t begin_ms = chain.manifest.position.stamp_ms;
  options_.note(fmt::format("began chain {} with a snapshot: {}", chain.head.chain, reason));
  if (broken_at_ms_ && *broken_at_ms_ < begin_ms) {
    report_.gap_ms = {*broken_at_ms_, begin_ms};
    options_.note(fmt::format("the backup has a gap: no moment between {} and {} can be restored",
                              time_text(*broken_at_ms_), time_text(begin_ms)));
  }
  ++report_.snapshots;
  report_.head = chain.head;
  report_.encrypted = chain.manifest.master_key != 0;
  report_.reason = reason;
  reason_.clear();
  broken_at_ms_.reset();
  cluster_ms_ = std::max(cluster_ms_, chain.head.until_ms);
  chain_ = std::move(chain);
}

// A failure must not keep the backup itself from going on.
void Shipper::remove_old() {
  if (!options_.retain) return;
  const auto on_removed = [this](const std::string& chain) {
    options_.note("removed chain " + chain);
    ++report_.removed;
  };
  const Result<void> done = remove_old_chains(
      store_, {nodes_.cluster(), cluster_ms_, *options_.retain, on_removed, meanwhile()});
  remove_at_ = source_.now() + std::min(*options_.retain, removal_interval);
  report_.removal_failure.reset();
  if (done) return;
  report_.removal_failure = {done.error().fault,
                             "old chains were not removed: " + done.error().message};
  if (continuous_) options_.note(report_.removal_failure->message);
}

void Shipper::record() {
  if (!reader_ || reader_->failed()) return;
  // A refusal may come each time, and is said once.
  const bool first = std::exchange(record_at_, source_.now() + record_interval).ns == INT64_MIN;
  report_.recorded = first || report_.recorded
                         ? record_time(*reader_, report_.head.until_ms, options_)
                         : reader_->record(false, report_.head.until_ms).has_value();
}

Result<BackupReport> write_snapshot(Source& source, object_store::ObjectWriter& out,
                                    const BackupOptions& options) {
  COTERIE_TRY(node, NodeFinder(source).connect());
  NodeReader& reader = node.reader;
  COTERIE_TRY(protection, reader.protection());
  COTERIE_CHECK(check_plaintext(reader, protection, options));
  COTERIE_TRY(first, reader.snapshot(options.left_out));
  BackupReport report;
  report.head = header_of_snapshot(first.about, source, options);
  report.head.safeguards = protection.safeguards;
  COTERIE_TRY(bytes,
              copy_snapshot(source, reader, std::move(first), report.head, out, options, {}));
  report.encrypted = current_key(options.keys.get()) != 0;
  report.snapshots = 1;
  report.stored_bytes = bytes;
  report.recorded = record_time(reader, report.head.until_ms, options);
  return report;
}

}  // namespace coterie::backup
