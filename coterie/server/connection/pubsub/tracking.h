// CLIENT TRACKING: tells clients when keys that they have cached change. Every node applies every
// write, so each follows only its own clients, by the reads and changes of its state in the order
// in which they happened (server/state/data/activity.h).
//
// No client keeps an outdated value:
//   1. A key enters the table at the moment at which it is read, so every later change finds it.
//   2. An invalidation is sent behind the replies of all that was executed for the client before
//      the change. Otherwise the client would drop nothing, and then cache the old value.
//   3. When changes cannot be seen (a snapshot replaces the state, the majority is out of reach),
//      everything is invalidated. So is a key that leaves the table for lack of room.
//
// Source: Redis documentation, "Client-side caching reference".
#pragma once

#include <compare>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include <boost/unordered/unordered_flat_map.hpp>

#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/pubsub/redirects.h"
#include "coterie/server/connection/topology/failovers.h"
#include "coterie/server/state/data/activity.h"

namespace coterie::server {

struct TrackingOptions {
  enum class Mode : uint8_t { every_read, opt_in, opt_out, broadcast };
  Mode mode = Mode::every_read;
  bool no_loop = false;  // not about its own writes
  RedirectTarget redirect;
  std::set<std::string> prefixes;
};

class Tracking {
 public:
  static constexpr size_t prefixes_max = 1'024;  // of one client
  static constexpr size_t prefix_bytes_max = 1'024;
  // Invalidations that wait behind a client's replies; beyond, one for all keys replaces them.
  static constexpr size_t delayed_bytes_max = 1u << 20;

  // A client that has tracking on.
  struct Tracker {
    Client* connection = nullptr;
    TrackingOptions options;
    bool redirect_broken = false;
    // All in sequence numbers of its ReplyQueue.
    std::set<uint64_t> opted;   // commands that followed a CLIENT CACHING
    uint64_t executed_end = 0;  // behind the newest command that has read or changed a key
    struct Delayed {
      uint64_t until;
      Reply keys;
    };
    std::deque<Delayed> delayed;
    size_t delayed_bytes = 0;
  };

  Tracking(const NodeContext& context, const Clients& clients, const Requests& requests,
           state::Activity& activity, Failovers& failovers, Redirects& redirects)
      : context_(context),
        clients_(clients),
        requests_(requests),
        activity_(activity),
        failovers_(failovers),
        redirects_(redirects) {}

  void start(Client& connection, TrackingOptions options);  // or goes on with other options
  void stop(Client& connection);
  const Tracker* find(ClientId id) const;  // nullptr: tracking is off
  // After each command while ClientInfo::caching_given.
  void command_done(Client& connection);

  // A target on another node is `gone`, or else cannot be reached (redirects.h).
  void lose_target(RedirectTarget target, bool gone);

  void take_accesses();
  // The client's replies have advanced. REQUIRES: tracking is on
  void replied(ClientId id) { send_delayed(trackers_.at(id), false); }
  void turn();

  // For INFO.
  size_t clients() const { return trackers_.size(); }
  size_t keys() const { return by_key_.size(); }
  size_t items() const { return items_; }
  size_t prefixes() const { return by_prefix_.size(); }

 private:
  struct TrackedKey {
    std::string key;
    std::set<ClientId> readers;  // some may have left
  };
  using Table = std::list<TrackedKey>;  // the one read longest ago first
  // The changed keys for each client and prefix.
  using Broadcasts = std::map<std::pair<ClientId, std::string_view>, std::set<std::string_view>>;

  void remove_prefixes(ClientId id, const Tracker& client);
  void remember(std::string_view key, ClientId reader);
  void invalidate(Table::iterator tracked, ClientId spared);
  void gather(std::string_view key, ClientId spared, Broadcasts& broadcasts) const;
  void invalidate_all();
  void shrink(size_t keys_most);
  void send_in_order(Tracker& client, Reply keys);
  void send_delayed(Tracker& client, bool before_blocked);
  void send(Tracker& client, const Reply& keys);

  const NodeContext& context_;
  const Clients& clients_;
  const Requests& requests_;
  state::Activity& activity_;
  Failovers& failovers_;
  Redirects& redirects_;
  std::map<ClientId, Tracker> trackers_;
  std::set<ClientId> delayed_;  // clients that may have delayed invalidations
  Table table_;
  boost::unordered_flat_map<std::string_view, Table::iterator> by_key_;  // looked up only
  size_t items_ = 0;
  size_t key_bytes_ = 0;
  std::map<std::string, std::set<ClientId>, std::less<>> by_prefix_;
  std::map<size_t, size_t> prefix_sizes_;  // how many of each size
  Instant check_contact_at_{0};
  bool in_contact_ = true;
};

}  // namespace coterie::server
