// What the connection queues and the transactions of one router share.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "coterie/base/features.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/node/messages/group_port.h"
#include "coterie/server/node/messages/router_counters.h"
#include "coterie/server/shard/budget/usage_poller.h"
#include "coterie/server/shard/groups/outages.h"
#include "coterie/server/shard/router/coordinator.h"
#include "coterie/server/shard/speculation/parked_fibers.h"
#include "coterie/server/state/keyspace/prefix_rules.h"
#include "coterie/server/state/read_part.h"

namespace coterie::shard {

struct RouterOptions {
  uint64_t run = 0;  // a random number of this process
  Duration request_timeout = seconds(10);
  // For how long a coordinator may be silent before others abort its transactions.
  Duration patience = seconds(1);
  // For how long the end of a transaction may wait for the node's next request to a group.
  Duration linger = {};
  node::ClientSink* clients = nullptr;  // is told what transactions execute; outlives the router
  // The control group's, for the requests that connection queues stream (connection_queue.h); outlives the router.
  node::GroupPort* port = nullptr;
};

using node::RouterCounters;
struct Reporting;  // transaction_speculation.h

class Routing {
 public:
  Routing(Groups& all_groups, const RouterOptions& router_options)
      : groups(all_groups),
        options(router_options),
        coordinator(all_groups, router_options.run, router_options.linger) {}

  // Whether the control group has the feature, and so every node knows it. A data group raises its own
  // level a moment later.
  bool has(Feature feature) const;
  // The data of the catalog. REQUIRES: groups.catalog()
  const state::StateData& control() const;
  uint64_t locked_keys_max() const;  // as in transaction_speculation.h; the least without a catalog
  // By the newest map. REQUIRES of both: groups.map() != nullptr
  GroupId owner_of(uint16_t slot) { return owners()[slot]; }
  std::vector<GroupId> groups_with_slots() const;
  // By the newest prefix rules that this node knows. Like the map they are a hint, which groups check.
  const state::PrefixRules* prefix_rules() const;  // valid within the turn
  uint16_t slot_of(std::string_view key) const { return state::slot_under(prefix_rules(), key); }
  GroupId owner_of_key(std::string_view key) { return owner_of(slot_of(key)); }
  uint64_t prefix_rules_version() const;
  // Also those that have had slots, and may still have entries for feeds, and the control group.
  std::vector<GroupId> founded_groups() const;
  const std::vector<GroupId>& leaderless();  // it looks once in a turn
  // The newest that is good for any keys of the group (read_validation.h).
  state::ReadMark& mark_of(GroupId group);
  // Calls `done` when each group with slots has this node's catalog, or with the error of one that
  // cannot be reached.
  void spread_catalog(Done done);
  uint64_t script_flushes() const;  // that this node has learned of (state/script_copies.h)
  uint64_t feeds_version() const;   // it rises when this node learns of a new feed
  // Whether a request names the stream of a feed that this node may not have known at that version.
  bool names_new_feed(std::span<const Payload> requests, uint64_t version) const;
  // Why a request that has last been held up by this group is given up. 0: no group is known.
  std::string trouble_with(GroupId group) const;
  // Calls `done` with the reply of a read of the control group that begins after this call. Unless that
  // is an error, the map and the catalog are then up to date.
  void catch_up(Done done);
  // For a call to the control group that a request can do without: `done` gets its reply, or OK as soon as
  // that group is down.
  Done unless_control_is_down(Done done);
  bool control_is_down() const;
  void observe_outages(Instant now);  // due in every turn
  // Where this node's clients hear of reads and changes. nullptr: none of them tracks keys.
  state::Activity* tracking() const;
  // Whether the client of one of these requests tracks keys. Only such requests must forgo the shortcuts
  // that would let a reply overtake an invalidation.
  bool is_tracked(std::span<const node::Ticket> tickets) const;
  Reporting reporting(bool with_reads) const;          // for a speculation
  Payload encoded(const state::RoutedHeader& header);  // nearly all requests have the same
  // Until the next try, after so many that a group has refused because its slots are moving.
  static Duration backoff(unsigned tries);

  Groups& groups;
  RouterOptions options;
  Coordinator coordinator;
  UsagePoller usage_poller{groups, options.patience};
  RouterCounters counters;
  // How often requests have named a key of each slot, since the LoadMeter last looked.
  std::vector<uint32_t> slot_uses = std::vector<uint32_t>(state::slots);
  Outages outages{options.patience};
  ParkedFibers parked_fibers;

 private:
  const std::vector<GroupId>& owners();
  void begin_catching_up();

  std::vector<GroupId> owners_;
  uint64_t owners_version_ = 0;
  std::optional<std::vector<GroupId>> leaderless_;
  std::map<GroupId, state::ReadMark> marks_;
  uint64_t marks_version_ = 0;  // of the map
  Payload usual_header_;
  uint64_t catalog_of_header_ = 0;
  state::ToldTime told_of_header_;
  std::vector<Done> catching_up_, catch_up_next_;
  std::vector<std::shared_ptr<Done>> dispensable_;  // empty ones have been called
};

Response outcome_unknown(GroupId group);
// Errors for requests that have had no effect.
Reply not_executed(std::string_view reason);
Reply not_executed_because_of(Failure failure, const Response& error_of_group);
inline Reply not_executed_because_of(const Response& error_of_group) {
  return not_executed_because_of(error_of_group.failure(), error_of_group);
}
Reply too_stale_error(GroupId group, const node::ReadBounds& bounds);

}  // namespace coterie::shard
