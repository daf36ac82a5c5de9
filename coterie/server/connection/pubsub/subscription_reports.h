// Tells the replicated state how many clients of this node subscribe to each channel and pattern
// (server/state/data/subscriber_counts.h), so that PUBLISH can count the receivers of the whole cluster.
//
// One report is under way at a time, and it carries the current count of every name that has
// changed since the one before. Sending a count twice does no harm. When the state has no counts
// for this node (its session is new, or the leader has dropped them), all names are sent again.
//
// A client sees the confirmation of SUBSCRIBE or UNSUBSCRIBE only when the change is counted, so
// every PUBLISH that begins after the confirmation takes it into account. If the cluster takes no
// writes, or has no room for the names, the confirmation is sent anyway, and the change is counted
// as soon as that is possible.
// See docs/decisions/0020-questions-to-all-nodes.md.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/pubsub/subscriptions.h"
#include "coterie/server/connection/topology/failovers.h"

namespace coterie::server {

// The leader drops the counts of a node to which it has had no link for this long.
inline constexpr Duration subscribers_kept_without_link = seconds(1);

class SubscriptionReports {
 public:
  SubscriptionReports(const NodeContext& context, const Clients& clients,
                      const Subscriptions& subscriptions, Failovers& failovers)
      : context_(context),
        clients_(clients),
        subscriptions_(subscriptions),
        failovers_(failovers) {}

  // After each change of the node's Subscriptions. The further output of `client`, unless that is
  // nullptr, is withheld until the change is counted. REQUIRES: !client->waiting()
  void changed(Subscription kind, std::string_view name, Client* client);
  // The node stops: its subscribers count no more.
  void withdraw();

  void turn();
  bool has_work() const { return wants_turn_; }
  // For every reply that no connection waits for.
  void on_reply(node::Ticket ticket, const Reply& reply);

 private:
  using Name = std::pair<Subscription, std::string>;
  struct UnderWay {
    node::Ticket ticket = 0;  // 0: nothing is
    enum class Kind : uint8_t { begin, change, catch_up } kind = Kind::change;
    std::vector<Name> names = {};
    uint64_t changes = 0;  // all up to this one are counted when it has been applied
  };

  bool idle() const;
  void mark(Name name);
  void start_over();
  void report(const node::Catalog& state);
  void send(UnderWay::Kind kind);
  void catch_up();
  void on_counts_dropped(UnderWay::Kind report);
  void confirm_up_to(uint64_t change);
  void drop_unreachable(const node::Catalog& state);
  void want_turn();

  const NodeContext& context_;
  const Clients& clients_;
  const Subscriptions& subscriptions_;
  Failovers& failovers_;
  uint64_t changes_ = 0;
  std::set<ClientId> waiting_;  // for a confirmation; some may have left
  std::set<Name> unreported_;
  uint64_t unreported_bytes_ = 0;
  UnderWay under_way_;
  SessionId session_;      // that holds this node's counts; 0: none has been sent yet
  bool begun_ = false;     // false: the next report replaces all counts
  bool reported_ = false;  // ever
  // What the state has done with the counts since it last held them all.
  enum class Counts : uint8_t { kept, dropped, refused } counts_ = Counts::kept;
  bool withdrawn_ = false;
  bool wants_turn_ = false;
  Instant retry_at_{0};
  Instant check_links_at_{0};
  std::map<NodeId, Instant> unreachable_since_;
};

}  // namespace coterie::server
