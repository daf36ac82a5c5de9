// Notices a data directory that went back in time, as when a backup or a disk image is put in its
// place. Such a replica has forgotten what it acknowledged and how it voted, so it must not vote or
// count again (docs/decisions/0010-given-up-replicas.md).
//
// Each start of a replica is a run with a number and a random nonce. In its Hello a node tells its
// mark: its run, and the newest committed entry on its disk. Each peer keeps the newest mark in its
// own directory and shows it back. A directory that does not know that run, or lacks that entry,
// is older than the one that the peer has met.
//
// The same file keeps the node's own newest committed entry, so that after a restart it still
// recognizes a leader whose log lacks committed entries.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "coterie/server/node/group/history_format.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/replica/group_io.h"
#include "coterie/server/raft/raft.h"

namespace coterie::node {

class DirectoryHistory {
 public:
  // Reads the file, so it is made before the first turn. It writes nothing before begin_run().
  explicit DirectoryHistory(GroupIo& io);

  // An earlier run has found that this replica's directory went back in time.
  bool found_earlier(ClusterId cluster, ReplicaId replica) const;
  void begin_run(ClusterId cluster, ReplicaId replica);

  // Brings this replica's own mark up to date, as before a Hello.
  void take_mark(const raft::Raft& raft);
  // Fills in the marks of a Hello to that peer.
  void introduce(NodeId peer, Hello& hello) const;
  // Takes a Hello of the same cluster. From the moment it returns, went_back() may be true.
  void heard(const Hello& hello, const raft::Raft& raft);
  // The peers should get a new Hello now. True once for each such change.
  bool take_news() { return std::exchange(news_, false); }

  // The replica must do nothing more. When that is durable, this class stops the process; the next
  // one gives the replica up.
  bool went_back() const { return running_ && record_.went_back; }
  void give_up(std::string because);  // the same for another reason
  bool stopped_to_rejoin() const { return stopped_to_rejoin_; }

  // The newest entry of the log that this run or an earlier one has known to be committed.
  Index known_commit(const raft::Raft& raft) const;
  // Why following the sender of this message would discard committed entries; none: it would not.
  std::optional<std::string> conflict(const raft::Message& message, const raft::Raft& raft) const;
  // The same for a peer that has committed another entry than this log holds at that place.
  std::optional<std::string> conflict(const Hello& hello, const raft::Raft& raft) const;

  // Notes how far the replica is, and writes the file when that is due.
  void end_turn(const raft::Raft& raft, Instant now);
  Instant next_deadline() const;
  // For a clean stop: what is known now is synced, and then saved() is true.
  void save_now() { sync_wanted_ = running_; }
  bool saved() const { return !writing_ && !sync_wanted_; }

 private:
  bool contradicts(const DirectoryMark& shown, const raft::Raft& raft) const;
  bool makes_room_for(NodeId peer, const raft::Raft& raft);
  void remember(NodeId peer, const DirectoryMark& mark, const raft::Raft& raft);
  void write();
  void write_slot(uint64_t slot, const Payload& bytes, bool synced, bool went_back);
  bool succeeded(const Result<void>& result);

  GroupIo& io_;
  HistoryRecord record_;
  bool file_exists_ = false;
  bool damaged_ = false;
  bool running_ = false;
  bool run_is_durable_ = false;
  std::set<NodeId> checked_;  // peers whose mark of this replica was compared in this run
  Term marked_in_;            // a term with a known leader in which this run has taken its mark
  Index held_;                // the newest committed entry on the disk, as of the last take_mark()
  bool news_ = false;
  bool stopped_to_rejoin_ = false;
  std::string given_up_because_;
  bool changed_ = false;  // since the last write began
  bool sync_wanted_ = false;
  bool writing_ = false;
  Instant write_from_{0};  // no unsynced write begins earlier
  Instant retry_at_{0};    // after the disk was full
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie::node
