// A replica of primary-backup replication (node.h): the primary, a backup, or one that catches up in
// order to become a backup. Logs are compared as in Raft: two that have an entry of the same epoch
// at the same place are equal up to there.
#pragma once

#include <deque>
#include <map>
#include <vector>

#include "coterie/course/algorithms/primary_backup/io.h"

namespace coterie::primary_backup {

class Replica {
 public:
  // A primary that restarts serves again only in a new epoch: it has forgotten whom it has proposed
  // as a backup.
  Replica(NodeId self, Options options, const Disk& disk, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  const View& view() const { return view_; }
  bool serves() const { return serves_; }      // it takes itself for the primary
  bool diverged() const { return diverged_; }  // see Options::discards_diverged

 private:
  struct Peer {
    size_t sent = 0, matched = 0;      // lengths of the log
    bool is_backup = false;            // in the view, or proposed for the next: writes wait for it
    Instant awaited_until{INT64_MIN};  // they do so too for one that has nearly caught up
  };

  void adopt(const View& view, Instant now, Effects& out);
  void heartbeat(Instant now, Effects& out);
  void write(uint64_t value, Instant now, Effects& out);
  void send_append(NodeId to, Peer& peer, Effects& out);
  void take(NodeId from, const Append& append, Instant now, Effects& out);
  void hear(NodeId from, const AppendReply& reply, Instant now, Effects& out);
  void confirm(Instant now, Effects& out);
  Instant fall_back_at() const;
  size_t confirmed_length() const { return log_.size() - unconfirmed_.size(); }
  uint64_t last_epoch(size_t length) const { return length == 0 ? 0 : log_[length - 1].epoch; }

  NodeId self_;
  Options options_;
  View view_;
  std::vector<LogEntry> log_;
  Instant heartbeat_at_;
  bool serves_ = false, diverged_ = false;
  // The primary's.
  std::map<NodeId, Peer> peers_;
  std::deque<Instant> unconfirmed_;  // when each of the last entries was taken
  size_t length_at_heartbeat_ = 0;
  bool fallen_back_ = false;
};

}  // namespace coterie::primary_backup
