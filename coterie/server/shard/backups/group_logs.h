// Fetches committed entries of any group for a backup, from whichever replica still has them: this
// node's, the leader's, or another member's. Each request stands alone, so a change of leader or of
// members costs nothing.
#pragma once

#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "coterie/server/node/group/group.h"
#include "coterie/server/node/messages/backup_piece.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/shard/router/routing.h"

namespace coterie::shard {

class GroupLogs {
 public:
  GroupLogs(NodeGroups& groups, const RouterOptions& options);

  // Answered with a piece (backup_piece.h), which is empty if the leader has no such entry yet.
  void read(node::Ticket ticket, const node::BackupRequest& request);
  void turn(Instant now);
  Instant next_deadline() const;
  bool is_idle() const { return reads_.empty() && answers_.empty(); }
  std::vector<std::pair<node::Ticket, Response>> take_answers() {
    return std::exchange(answers_, {});
  }

 private:
  // Its wire form is format (docs/formats/backup.md).
  struct Message {
    enum class Kind : uint8_t { read, entries, not_yet, dropped, no_replica };
    Kind kind = Kind::read;
    uint64_t run = 0, ticket = 0;  // of the node that asks
    GroupId group = {};
    Index first = {}, last = {};
    Payload reply = {};  // for the client
  };
  struct Read {
    Message request;
    NodeId leader;
    std::vector<NodeId> nodes = {};  // that are still to answer; the first has been asked
    Instant deadline = {};           // of its answer
    bool leader_has_dropped = false;
  };

  void on_message(NodeId from, const Payload& bytes);
  void serve(NodeId from, Message request);
  void ask(Read& read);
  void ask_next(Read& read);
  void answer(node::Ticket ticket, Response reply);

  NodeGroups& groups_;
  const RouterOptions& options_;
  std::map<node::Ticket, Read> reads_;
  std::vector<std::pair<node::Ticket, Response>> answers_;
};

}  // namespace coterie::shard
