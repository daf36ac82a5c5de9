// COTERIE READONLY: reads from the local state, but only if that is recent enough.
//
// Staleness. When a node has applied the read index that it asked for at time t, its state holds all
// that was acknowledged before t (node::Freshness). A read that arrives at most MAXSTALE after t may
// be served from it. Both times are read from this node's clocks, so no two clocks are compared.
//
// Tokens. A read token is a cluster and an index of its log. A read may be served when the node has
// applied that index. These are the session guarantees of Terry et al., "Session Guarantees for
// Weakly Consistent Replicated Data", 1994, for the case of one log.
//
// A read that may not be served yet waits, with all that follows it on its connection, while the node
// asks for a new read index. It is refused when its time is over.
//
// In a sharded cluster all this concerns the control group. The router applies the same bounds to the
// replicas of data groups.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/clients/scheduler.h"
#include "coterie/server/node/messages/staleness.h"

namespace coterie::server {

struct ReadToken {
  static constexpr size_t groups_max = 1'024;

  ClusterId cluster;
  Index index;
  std::optional<node::GroupIndexes> groups = {};  // of a sharded cluster

  // A token that was cut short is never taken for an older one.
  std::string text() const;
  static std::optional<ReadToken> parse(std::string_view text);
};

using node::ReadBounds;

class BoundedReads {
 public:
  BoundedReads(const NodeContext& context, const Clients& clients, Scheduler& scheduler)
      : context_(context), clients_(clients), scheduler_(scheduler) {}

  ReadBounds bounds_of(const Client& client) const;  // the defaults, if it has none
  void set_bounds(Client& client, const ReadBounds& bounds);
  void forget(Client& client);

  // For a read that does not go through the log. None: it may be served. Otherwise it is held, or it
  // has been answered with an error.
  std::optional<Outcome> stop_read(Client& client);
  void on_input(const Client& client);  // REQUIRES: it has bounds
  void command_done(Client& client);    // ends the wait, however the command was answered

  bool holds(ClientId client) const { return held_.contains(client); }
  void turn();
  void end_of_applying() {
    if (!waiting_.empty()) resume_waiting();
  }
  void on_reply(node::Ticket ticket, const Reply& reply);

 private:
  struct Reader {
    ReadBounds bounds;
    std::optional<Now> asked;  // a time by which its next read had arrived; none: not taken yet
    bool newer_input = false;  // has arrived while that read was waiting
  };
  enum class Finding { serve, wait, too_stale, behind_token, false_token };

  Finding examine(const Reader& reader) const;
  std::string refusal(Finding finding, const Reader& reader) const;
  void resume_waiting();
  void want_refresh();

  const NodeContext& context_;
  const Clients& clients_;
  Scheduler& scheduler_;
  std::map<ClientId, Reader> readers_;
  std::set<ClientId> held_;     // their next read has had to wait
  std::set<ClientId> waiting_;  // those of them that are not scheduled yet
  bool refresh_wanted_ = false;
  node::Ticket refresh_ = 0;  // one at a time, so all readers cost the leader as much as one
};

}  // namespace coterie::server
