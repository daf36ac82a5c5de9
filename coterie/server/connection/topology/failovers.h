// What clients learn of a change of leader, and of the stop of their node: the events of Sentinel
// (+switch-master), and the push messages of CLIENT MAINT_NOTIFICATIONS. Those who ask for the
// primary during an election wait for its result, as their writes do.
//
// When the cluster trades roles with its standby, its clients must look for the primary again. So the old
// primary closes their connections, as Sentinel has a demoted Redis do, and the new one announces itself.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/topology/topology.h"

namespace coterie::server {

// A node that stops serves the clients that were told to move for this long at most.
inline constexpr int64_t moving_seconds = 3;

class Failovers {
 public:
  // Delivers an event of Sentinel to its subscribers, except those younger than `youngest`.
  using Publish =
      std::function<void(std::string_view channel, std::string_view message, ClientId youngest)>;

  Failovers(const NodeContext& context, const Clients& clients, Publish publish)
      : context_(context), clients_(clients), publish_(std::move(publish)) {}

  void turn();
  // No leader has been known for longer than an election takes.
  bool majority_lost() const;

  // Replies with what `describe` writes: now, or when the election under way has ended.
  using Describe = std::function<void(const Topology& topology, ReplyBuilder& reply)>;
  Outcome reply_about_primary(LocalCall& call, Describe describe);

  // CLIENT MAINT_NOTIFICATIONS ON and OFF.
  void notify(const ClientInfo& client, bool wants_endpoint);
  // Libraries keep their relaxed timeouts until each FAILING_OVER has had its FAILED_OVER, also across
  // connections. So a client that is owed one gets it before its notifications end in any way.
  void stop_notifying(Client& connection);
  void stop_notifying_all();  // the node is about to close its connections
  // Closes the connection of another client than the one whose command runs.
  void close(Client& connection);
  void forget(ClientId client) { listeners_.erase(client); }  // it is gone

  // The node is about to stop, or is draining: sends MOVING to those who can move and have not been
  // told. Returns whether any who were told are still here.
  bool move_clients();
  // The drain is undone. A later move_clients() is a new event.
  void end_moving();

 private:
  // What a connection can choose once, and a library then chooses for every new one.
  struct Choices {
    explicit Choices(const ClientInfo& client)
        : db(client.db),
          stale_reads(client.stale_reads),
          no_evict(client.no_evict),
          no_touch(client.no_touch),
          order(client.order) {}
    bool operator==(const Choices&) const = default;

    uint8_t db;
    bool stale_reads, no_evict, no_touch;
    ClientInfo::Order order;
  };
  struct Listener {
    bool wants_endpoint = true;
    Choices choices{ClientInfo{}};  // when it asked
    bool failing_over = false;
    bool moving = false;
  };
  struct Waiting {
    ClientId client;
    uint64_t sequence;
    Describe describe;
  };

  bool electing() const;
  void follow_role();
  void dismiss_clients();
  ClientId youngest_client() const;
  void push_failover(bool begins);
  void end_failover(Client& connection, Listener& listener);
  void announce(const Endpoint& primary);

  const NodeContext& context_;
  const Clients& clients_;
  Publish publish_;
  NodeId leader_;                   // as of the last turn
  std::optional<Instant> lost_at_;  // since when there is none
  Instant announce_at_ = Instant::never();
  ClientId announce_up_to_ = 0;        // younger clients know the new primary
  std::optional<Endpoint> announced_;  // the last primary
  std::optional<bool> is_standby_;     // as of the last turn. None: not known yet
  Instant dismiss_at_ = Instant::never();
  ClientId dismiss_up_to_ = 0;
  int64_t last_number_ = 0;  // of a notification
  int64_t moving_number_ = 0;
  std::map<ClientId, Listener> listeners_;
  std::vector<Waiting> waiting_;  // one for a connection at most
};

}  // namespace coterie::server
