// See log_window.h.
#include "coterie/server/node/replica/log_window.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/state/commands/admin/user_changes.h"

namespace coterie::node {

namespace {
// Parts of the limit: for entries that nobody is known to need, for those that were read back and
// are on their way to one follower, for one read, and for a start.
constexpr uint64_t unneeded_log_divisor = 4;
constexpr uint64_t sent_log_divisor = 4;
constexpr uint64_t read_log_divisor = 16;
constexpr uint64_t loaded_log_divisor = 32;

constexpr uint64_t bytes_beside_an_entry = 128;  // its Entry, and the rest of its frame
constexpr uint64_t entries_unloaded_a_turn = 32'768;
constexpr const char* advice_for_unreadable_log =
    ". Check the disk and start this node again: it then repairs its log from its peers";
}  // namespace

uint64_t log_memory_limit(const ReplicaCore& core) {
  const uint64_t share = core.options.memory_log_bytes / core.replicas_of_node;
  if (core.pressure == MemoryPressure::none) return share;
  return share / (core.pressure == MemoryPressure::high ? 2 : 4);
}

bool waits_for_own_disk(const ReplicaCore& core) {
  const uint64_t bytes = core.raft.log_bytes();
  return bytes > core.options.raft.in_flight_bytes_max && bytes > log_memory_limit(core) &&
         core.raft.durable_index() < core.raft.last_index();
}

store::LogLoading loading_of_log(const ReplicaOptions& options) {
  return {options.memory_log_bytes / loaded_log_divisor, state::changes_users};
}

// The entry that was applied last counts too: a backup names its checksum.
Index LogWindow::first_in_demand() const {
  Index first = core_.state.applied();
  for (const auto& [node, peer] : core_.raft.progress()) {
    if (peer.recently_active && peer.next >= core_.raft.first_index())
      first = std::min(first, peer.next);
  }
  return first;
}

void LogWindow::unload() {
  raft::Raft& raft = core_.raft;
  const uint64_t limit = log_memory_limit(core_);
  const uint64_t usual = std::min(limit / unneeded_log_divisor, core_.options.keep_log_bytes);
  Index first = raft.first_index();
  uint64_t bytes =
      raft.log_bytes() + (raft.last_index().next().value - first.value) * bytes_beside_an_entry;
  if (bytes > usual) {
    const Index in_demand = first_in_demand();
    const Index end =
        std::min({raft.durable_index().next(), raft.last_index(), first + entries_unloaded_a_turn});
    for (; first < end && bytes > (first < in_demand ? usual : limit); first = first.next()) {
      bytes -= raft.entry_at(first)->bytes.size() + bytes_beside_an_entry;
    }
    if (first > raft.first_index()) raft.unload_before(first);
  }
  release_before(core_.log.places().first());
}

// Tells Raft that the disk does not have these entries.
void LogWindow::release_before(Index first) {
  first = std::min(first, core_.raft.first_index());
  if (first > core_.raft.first_stored()) core_.step(raft::Release{first});
}

uint64_t LogWindow::read_bytes() const { return log_memory_limit(core_) / read_log_divisor; }

void LogWindow::feed_followers(Now now) {
  raft::Raft& raft = core_.raft;
  // Only within one leadership does an index stand for one entry.
  if (std::exchange(feeds_term_, raft.term()) != raft.term()) feeds_.clear();
  std::erase_if(feeds_, [&](const auto& feed) {
    const auto peer = raft.progress().find(feed.first);
    return peer == raft.progress().end() || !raft.needs_unloaded(peer->second);
  });
  for (const auto& [node, peer] : raft.progress()) {
    if (!raft.needs_unloaded(peer)) continue;
    std::shared_ptr<Feed>& feed = feeds_[node];
    if (!feed) feed = std::make_shared<Feed>();
    std::vector<Entry>& entries = feed->entries;
    raft.send_unloaded(node, entries, now, core_.effects);
    if (!entries.empty() && (peer.next < entries.front().index || peer.next > entries.back().index))
      entries.clear();
    if (entries.empty() && !feed->reading && raft.needs_unloaded(peer) &&
        peer.in_flight_bytes <= log_memory_limit(core_) / sent_log_divisor)
      read_for_follower(feed, peer.next);
  }
}

void LogWindow::read_for_follower(const std::shared_ptr<Feed>& feed, Index first) {
  COTERIE_COVERAGE_MARK("replica: entries are read back for a follower");
  feed->reading = true;
  const auto done = [this, weak = std::weak_ptr(feed), first](Result<std::vector<Entry>> read) {
    const auto waiting = weak.lock();
    if (!waiting) return;
    core_.io.want_turn();
    waiting->reading = false;
    if (read) return waiting->entries.swap(*read);
    // No snapshot can stand in for an entry that is not committed, and its commit may need this follower.
    if (first > core_.raft.commit() && read.error().fault != Fault::not_found)
      return core_.io.stop(read.error().message + advice_for_unreadable_log);
    release_before(first.next());
    if (read.error().fault == Fault::not_found) return;
    core_.io.log(world::LogLevel::warning,
                 read.error().message + ". A follower gets a snapshot instead; check this disk");
  };
  // Also entries that are still in memory: under load they will have left it when the read ends.
  core_.log.read(first, core_.raft.durable_index(), read_bytes(), done);
}

void LogWindow::queue_committed() {
  const raft::Raft& raft = core_.raft;
  queued_ = std::max(queued_, raft.snapshot().index);
  if (queued_ >= raft.apply_limit()) return;
  uint64_t bytes = 0;
  for (const Entry& entry : to_apply_) bytes += entry.bytes.size();
  while (queued_ < raft.apply_limit() && bytes < core_.options.apply_bytes_a_turn) {
    const Entry* entry = raft.entry_at(queued_.next());
    if (entry == nullptr) return read_to_apply();
    to_apply_.push_back(*entry);
    bytes += entry->bytes.size();
    queued_ = entry->index;
  }
}

// Committed entries do not change, so only a snapshot from the leader can overtake the read.
void LogWindow::read_to_apply() {
  if (*reads_to_apply_) return;
  ReadSeats::Seat seat;
  if (core_.options.reply_pace != nullptr && core_.replicas_of_node > 1) {
    if (!to_apply_.empty()) return;
    seat = core_.options.reply_pace->log_seats.take();
    if (seat == nullptr) return core_.io.want_turn();
  }
  *reads_to_apply_ = true;
  COTERIE_COVERAGE_MARK("replica: entries are read back to be applied");
  const Index first = queued_.next();
  const auto done = [this, seat, alive = std::weak_ptr(reads_to_apply_),
                     first](Result<std::vector<Entry>> read) {
    if (alive.expired()) return;
    core_.io.want_turn();
    *reads_to_apply_ = false;
    if (first <= core_.raft.snapshot().index) return;
    if (!read) {
      return core_.io.stop(read.error().message + advice_for_unreadable_log);
    }
    queued_ = read->back().index;
    std::ranges::move(*read, std::back_inserter(to_apply_));
  };
  core_.log.read(first, std::min(core_.raft.apply_limit(), core_.raft.durable_index()),
                 read_bytes(), done);
}

}  // namespace coterie::node
