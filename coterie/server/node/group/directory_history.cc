// See directory_history.h. What others rely on (a new run, a peer's new run, went_back) is written
// to all slots one after the other, the first two synced, so one bad slot hides nothing. Progress is written
// to the last slot without a sync: it is true whether or not it survives.
#include "coterie/server/node/group/directory_history.h"

#include <algorithm>
#include <string_view>
#include <variant>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/entry_layout.h"
#include "coterie/base/mutant.h"

namespace coterie::node {

namespace {

constexpr Duration progress_interval = milliseconds(100);
constexpr Duration full_disk_pause = seconds(1);
constexpr std::string_view what_to_do =
    "A node has lost data, perhaps because a backup was put into its directory. The entries are "
    "kept here: stop all nodes, and use `coterie recover` on the node whose log you want to keep";

uint32_t checksum_at(const raft::Raft& raft, Index index) {
  const Entry* entry = raft.entry_at(index);
  return entry == nullptr ? 0 : load_le<uint32_t>(entry->bytes.data() + entry_layout::crc_at);
}

// Whether a log with an entry of `term` at `index` cannot hold the committed entry `known`.
bool excludes(Index index, Term term, Index known, const raft::Raft& raft) {
  const Term known_term = raft.term_at(known);
  if (!index || !known_term) return false;
  if (index > known) return term < known_term;
  const Term own = raft.term_at(index);
  return own ? own != term : term > known_term;
}

bool lacks_entry(const raft::Raft& raft, const DirectoryMark& mark) {
  const Term own = raft.term_at(mark.index);
  return mark.index > raft.last_index() || (own && own != mark.term);
}

}  // namespace

DirectoryHistory::DirectoryHistory(GroupIo& io) : io_(io) {
  const Result<Payload> file = io_.disk().load(history_file);
  file_exists_ = file || file.error().fault != Fault::not_found;
  if (!file_exists_) return;
  HistoryScan scan = file ? scan_history(*file) : HistoryScan{{}, true};
  damaged_ = scan.damaged;
  if (scan.newest) record_ = *std::move(scan.newest);
}

bool DirectoryHistory::found_earlier(ClusterId cluster, ReplicaId replica) const {
  return record_.went_back && record_.cluster == cluster && record_.own.replica == replica;
}

void DirectoryHistory::begin_run(ClusterId cluster, ReplicaId replica) {
  if (record_.cluster != cluster) {
    record_.peer_nodes.clear();
    record_.peers.clear();
  }
  if (record_.cluster != cluster || record_.own.replica != replica) {
    record_.cluster = cluster;
    record_.own = {};
    record_.own.replica = replica;
    record_.known_in = {};
    record_.leader = {};
    record_.nonces.clear();
    record_.went_back = false;
  }
  if (damaged_) {
    io_.log(world::LogLevel::warning,
            "the history file is damaged: whether this directory is an old copy cannot be "
            "checked against its earlier starts");
    // Numbers that are above all earlier ones, which are thereby too old to be judged.
    record_.own.run = static_cast<uint64_t>(std::max<int64_t>(io_.now().wall.ms, 0));
    record_.sequence = record_.own.run << 10;
  }
  ++record_.own.run;
  record_.own.nonce = io_.entropy();
  if (record_.nonces.size() == history_runs_max) record_.nonces.erase(record_.nonces.begin());
  record_.nonces.push_back(record_.own.nonce);
  running_ = sync_wanted_ = true;
}

// A peer hears the new mark only after its old one was checked, since the new one replaces it.
void DirectoryHistory::introduce(NodeId peer, Hello& hello) const {
  if (!running_) return;
  if (run_is_durable_ && !record_.went_back && checked_.contains(peer)) hello.mark = record_.own;
  const auto known = std::ranges::find(record_.peer_nodes, peer);
  if (known != record_.peer_nodes.end())
    hello.mark_of_receiver = record_.peers[static_cast<size_t>(known - record_.peer_nodes.begin())];
}

void DirectoryHistory::heard(const Hello& hello, const raft::Raft& raft) {
  if (!running_ || record_.went_back || hello.cluster != record_.cluster) return;
  if (contradicts(hello.mark_of_receiver, raft) && !COTERIE_MUTANT("restored-directory-votes")) {
    io_.log(world::LogLevel::error,
            fmt::format("this data directory went back in time: node {} has seen it in a later "
                        "state (start {}, entry {}). Was a backup put in its place?",
                        hello.node, hello.mark_of_receiver.run, hello.mark_of_receiver.index));
    return give_up("its data directory went back in time");
  }
  if (checked_.insert(hello.node).second && run_is_durable_) news_ = true;
  if (hello.mark.run != 0) remember(hello.node, hello.mark, raft);
}

void DirectoryHistory::give_up(std::string because) {
  if (record_.went_back) return;
  given_up_because_ = std::move(because);
  record_.went_back = sync_wanted_ = true;
}

bool DirectoryHistory::contradicts(const DirectoryMark& shown, const raft::Raft& raft) const {
  if (shown.run == 0 || shown.replica != record_.own.replica) return false;
  if (shown.run > record_.own.run) return true;
  const uint64_t age = record_.own.run - shown.run;
  if (age < record_.nonces.size() && record_.nonces[record_.nonces.size() - 1 - age] != shown.nonce)
    return true;
  // A damaged replica knows that it lacks entries, and does not vote before it has them again.
  return !raft.hard_state().damaged && lacks_entry(raft, shown);
}

// In a large cluster each node remembers the members whose ids follow its own, as in a ring. So every node
// is remembered by some, and the choice does not change with each Hello.
bool DirectoryHistory::makes_room_for(NodeId peer, const raft::Raft& raft) {
  if (record_.peers.size() < history_peers_max) return true;
  const auto distance = [&](NodeId node) {
    return std::pair(raft.membership().find(node) == nullptr, node.value - raft.node().value);
  };
  const auto farthest = std::ranges::max_element(record_.peer_nodes, {}, distance);
  if (distance(*farthest) < distance(peer)) return false;
  record_.peers.erase(record_.peers.begin() + (farthest - record_.peer_nodes.begin()));
  record_.peer_nodes.erase(farthest);
  return true;
}

void DirectoryHistory::remember(NodeId peer, const DirectoryMark& mark, const raft::Raft& raft) {
  const auto at =
      static_cast<size_t>(std::ranges::find(record_.peer_nodes, peer) - record_.peer_nodes.begin());
  if (at == record_.peers.size()) {
    if (!makes_room_for(peer, raft)) return;
    record_.peer_nodes.push_back(peer);
    record_.peers.push_back(mark);
    sync_wanted_ = true;
    return;
  }
  DirectoryMark& known = record_.peers[at];
  if (known.replica != mark.replica || known.run < mark.run) {
    known = mark;
    sync_wanted_ = true;
  } else if (known.run == mark.run && known.nonce == mark.nonce && known.index < mark.index) {
    known = mark;
    changed_ = true;
  }
}

// Every leader of the term in which an entry was known to be committed, or of a later one, has that
// entry (Ongaro & Ousterhout 2014, section 5.4), unless a voter has lost data.
std::optional<std::string> DirectoryHistory::conflict(const raft::Message& message,
                                                      const raft::Raft& raft) const {
  const auto* append = std::get_if<raft::Append>(&message.body);
  const auto* chunk = std::get_if<raft::SnapshotChunk>(&message.body);
  if ((append == nullptr && chunk == nullptr) || message.to != raft.replica() ||
      message.term < std::max(raft.term(), record_.known_in) ||
      COTERIE_MUTANT("committed-entries-discarded"))
    return std::nullopt;
  const Index known = known_commit(raft);
  Index index = append != nullptr ? append->previous_index : chunk->point.index;
  bool lacks =
      excludes(index, append != nullptr ? append->previous_term : chunk->point.term, known, raft);
  // A voter that has forgotten its vote can elect a second leader of one term, whose entries cannot
  // be told from those of the first by index and term.
  lacks |=
      message.term == record_.known_in && record_.leader && message.from_node != record_.leader;
  for (size_t i = 0; append != nullptr && i < append->entries.size() && index < known; ++i) {
    const Payload& entry = append->entries[i];
    index = index.next();
    if (entry.size() < entry_header_bytes) break;
    lacks |=
        excludes(index, Term(load_le<uint64_t>(entry.data() + entry_layout::term_at)), known, raft);
  }
  if (!lacks) return std::nullopt;
  return fmt::format(
      "node {} leads term {} without entry {} of term {}, which this node knows to be committed. "
      "{}",
      message.from_node, message.term, known, raft.term_at(known), what_to_do);
}

std::optional<std::string> DirectoryHistory::conflict(const Hello& hello,
                                                      const raft::Raft& raft) const {
  const DirectoryMark& theirs = hello.mark;
  const Term term = raft.term_at(theirs.index);
  if (!term || hello.cluster != record_.cluster || COTERIE_MUTANT("committed-entries-discarded"))
    return std::nullopt;
  const uint32_t checksum = checksum_at(raft, theirs.index);
  const bool differs = term == theirs.term
                           ? checksum != 0 && theirs.checksum != 0 && checksum != theirs.checksum
                           : theirs.index <= known_commit(raft);
  if (!differs) return std::nullopt;
  return fmt::format("entry {} here is not the one that node {} knows to be committed. {}",
                     theirs.index, hello.node, what_to_do);
}

Index DirectoryHistory::known_commit(const raft::Raft& raft) const {
  const Index commit = raft.commit();
  const DirectoryMark& own = record_.own;
  return own.index > commit && raft.term_at(own.index) == own.term ? own.index : commit;
}

void DirectoryHistory::take_mark(const raft::Raft& raft) {
  held_ = std::min(raft.commit(), raft.durable_index());
  if ((held_ > record_.own.index && raft.term_at(held_)) || lacks_entry(raft, record_.own)) {
    record_.own.index = held_;
    record_.own.term = raft.term_at(held_);
    record_.own.checksum = checksum_at(raft, held_);
    record_.known_in = raft.term();
    record_.leader = raft.leader();
    marked_in_ = record_.leader && held_ ? record_.known_in : Term();
    changed_ = true;
  }
}

// Under one leader the mark only moves forward, so it need not be taken until it is written or sent.
void DirectoryHistory::end_turn(const raft::Raft& raft, Instant now) {
  if (!marked_in_ || marked_in_ != raft.term()) {
    take_mark(raft);
  } else if (!changed_) {
    changed_ = std::min(raft.commit(), raft.durable_index()) > held_;
  }
  if (now < next_deadline()) return;
  take_mark(raft);
  write();
}

Instant DirectoryHistory::next_deadline() const {
  if (writing_) return Instant::never();
  if (sync_wanted_) return retry_at_;
  return changed_ ? std::max(write_from_, retry_at_) : Instant::never();
}

void DirectoryHistory::write() {
  writing_ = true;
  if (!file_exists_) {
    return io_.disk().create(history_file, history_slots * history_slot_bytes,
                             [this, alive = std::weak_ptr(alive_)](const Result<void>& result) {
                               if (alive.expired()) return;
                               writing_ = false;
                               // Refused: an earlier attempt has left the file behind.
                               file_exists_ = (!result && result.error().fault == Fault::refused) ||
                                              succeeded(result);
                             });
  }
  const bool synced = std::exchange(sync_wanted_, false);
  changed_ = false;
  write_from_ = io_.now().monotonic + progress_interval;
  ++record_.sequence;
  write_slot(synced ? 0 : history_slots - 1, encode_history_slot(record_), synced,
             record_.went_back);
}

void DirectoryHistory::write_slot(uint64_t slot, const Payload& bytes, bool synced,
                                  bool went_back) {
  const bool last = slot + 1 == history_slots;
  io_.disk().write(history_file, slot * history_slot_bytes, {bytes},
                   last ? world::Sync::no : world::Sync::yes,
                   [=, this, alive = std::weak_ptr(alive_)](const Result<void>& result) {
                     if (alive.expired()) return;
                     if (result && !last) return write_slot(slot + 1, bytes, synced, went_back);
                     writing_ = false;
                     if (!succeeded(result)) {
                       sync_wanted_ |= synced;
                       return;
                     }
                     if (synced && !std::exchange(run_is_durable_, true)) news_ = true;
                     stopped_to_rejoin_ = synced && went_back;
                     if (stopped_to_rejoin_)
                       io_.stop("this replica is given up, because " + given_up_because_);
                   });
}

bool DirectoryHistory::succeeded(const Result<void>& result) {
  if (result) return true;
  if (result.error().fault != Fault::no_space)
    io_.stop("the history file cannot be written: " + result.error().message);
  retry_at_ = io_.now().monotonic + full_disk_pause;
  return false;
}

}  // namespace coterie::node
