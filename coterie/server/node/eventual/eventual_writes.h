// EVENTUAL, as far as the node is concerned (docs/develop/eventual.md). A write is answered once it is in the
// backlog on this node's disk. Whenever there is a leader, the oldest writes go through the node's
// session as one request, and the next request follows when that one is answered. In a sharded cluster
// that request is a transaction across groups.
//
// The reply to such a request decides nothing. A write leaves the backlog only when this node's own
// state has a mark at or above its number (server/state/eventual/eventual_marks.h), and whatever is sent
// again is passed over by that mark.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "coterie/server/node/eventual/backlog.h"
#include "coterie/server/node/messages/gateway.h"

namespace coterie::node {

class Replica;

inline constexpr size_t eventual_command_bytes_max = 4u << 20;

// Wherever it takes a pointer to the replica, null means that the node is in no cluster yet.
class EventualWrites {
 public:
  // `tickets` are the node's, and outlive it.
  EventualWrites(world::World& world, NodeId node, Tickets& tickets)
      : world_(world), node_(node), tickets_(tickets), backlog_(world, node, answers_) {}

  Backlog& backlog() { return backlog_; }
  const Backlog& backlog() const { return backlog_; }

  // Passes a request on to the groups of a sharded cluster. Its reply is for take_own_reply().
  using Route = std::function<void(Ticket, const state::CommandDefinition&,
                                   std::span<const std::string_view>)>;
  void route_by(Route route) { route_ = std::move(route); }

  // See EventualGateway.
  Ticket accept(const Replica* replica, const state::CommandDefinition& definition, uint8_t db,
                std::span<const std::string_view> args, state::Caller caller, std::string_view user,
                uint64_t backlog_bytes_max);
  Ticket await(std::optional<Duration> timeout);
  // Ends a wait, with or without its reply. False: the ticket is not that of a wait.
  bool end_wait(Ticket ticket, const Replica* replica, bool answers);
  // Until then nothing is accepted, because the node is about to be removed.
  void pause_until(Instant end) { paused_until_ = end; }
  // From now on nothing is accepted or sent.
  void stop() { stopping_ = true; }

  // False: end_turn() and the functions below it have nothing to do.
  bool has_work() const {
    return !backlog_.empty() || request_ != 0 || !waits_.empty() || !answers_.empty();
  }
  // After the replica's turn. `awake`: it may be used for requests.
  void end_turn(Replica* replica, bool awake);
  // Takes the reply to its own request out of these.
  void take_own_reply(Backlog::Answers& replies);
  Backlog::Answers take_answers() { return std::exchange(answers_, {}); }
  Instant next_deadline() const;

  EventualStatus status(const Replica* replica) const;

 private:
  struct Wait {
    uint64_t until_dropped = 0;  // Backlog::dropped()
    Instant deadline;
  };

  void send(Replica& replica, const Backlog::File& file);
  void save_users(Replica& replica, Instant now);

  world::World& world_;
  const NodeId node_;
  Tickets& tickets_;
  Backlog::Answers answers_;
  Backlog backlog_;
  std::map<Ticket, Wait> waits_;
  std::set<std::pair<Instant, Ticket>> deadlines_;  // of the waits
  Ticket request_ = 0;                              // 0: none is under way
  Route route_;                                     // empty: the cluster is not sharded
  size_t writes_sent_ = 0;                          // in the last request
  size_t writes_max_ = SIZE_MAX;                    // lower after a transaction was too large
  std::pair<uint64_t, uint64_t> first_sent_;        // its stream and number
  bool is_too_large_ = false;                       // that write by itself
  Instant paused_until_{INT64_MIN};
  Instant send_from_{0};
  Instant save_from_{0};
  std::string last_error_;  // of the last request
  bool stopping_ = false;
};

}  // namespace coterie::node
