// The requests that the router (router.h) has under way in a sharded cluster. Each goes to the group
// that owns its keys, follows slots that have moved, or becomes a run (choose_run.h) if it
// has keys in several groups. Clients see none of that.
//
// The commands of one connection form a *lane*, and take effect in their order. A lane has one request
// under way: the longest series of its commands that go to one group, or one run.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "coterie/server/shard/router/feed_collector.h"
#include "coterie/server/shard/router/import_totals.h"
#include "coterie/server/shard/router/lane.h"
#include "coterie/server/shard/router/resolver.h"

namespace coterie::shard {

class Lanes final : private Lane::Owner {
 public:
  Lanes(Groups& groups, const RouterOptions& options)  // `groups` outlives it
      : routing_(groups, options), resolver_(groups, routing_.coordinator, options.patience) {}
  ~Lanes() { routing_.coordinator.close(); }

  // As in node::Gateway, which also says what tickets are. REQUIRES: groups.map() != nullptr
  void write(node::Ticket ticket, node::Asker asker, const state::CommandDefinition& command,
             uint8_t db, std::span<const std::string_view> args, state::Caller caller);
  void read(node::Ticket ticket, node::Asker asker, const state::CommandDefinition& command,
            uint8_t db, std::span<const std::string_view> args, bool stale, state::Caller caller);
  // Takes over a request that went straight to the control group before this node knew of the shards, and
  // was refused there.
  void adopt(node::Ticket ticket, const state::RoutedOutcome& refusal);
  // Both are false for a ticket that is in no lane.
  bool cancel(node::Ticket ticket);
  bool unblock(node::Ticket ticket);
  std::optional<node::Recalled> recall(node::Ticket ticket);  // as in node::Gateway
  void await_reports(node::Ticket ticket);                    // likewise
  std::optional<node::GroupIndexes> group_indexes() const;

  // Starts what can be started. Due in every turn before the groups send, and again if has_work().
  void turn();
  bool has_work() const {
    return routing_.groups.map() != nullptr && (!due_.empty() || may_release());
  }
  Instant next_deadline() const;
  std::vector<std::pair<node::Ticket, Reply>> take_answers() {
    return imports_.pass(std::exchange(answers_, {}));
  }

  uint64_t pending_bytes() const { return pending_bytes_; }
  uint64_t waiting() const;  // blocking commands that wait for other clients
  bool idle() const { return lanes_.size() == waiting(); }
  const RouterCounters& counters() const { return routing_.counters; }
  std::vector<uint32_t>& slot_uses() { return routing_.slot_uses; }
  Coordinator& coordinator() { return routing_.coordinator; }

 private:
  enum class Drained : uint8_t { no, asked, yes };

  void answer(node::Ticket ticket, Reply reply) override {
    answers_.emplace_back(ticket, std::move(reply));
  }
  void release(const Request& request) override {
    pending_bytes_ -= request.counted_bytes;
    by_ticket_.erase(request.ticket);
  }
  void schedule(Lane& lane) override {
    if (!std::exchange(lane.scheduled, true)) due_.push_back(&lane);
  }
  void collect_feeds(Done done) override { collector_.collect(std::move(done)); }

  void submit(Request&& request, node::Asker asker, std::span<const std::string_view> args);
  Lane* lane_of(node::Ticket ticket);
  bool names_a_feed(const Request& request) const;
  bool is_holding() const;
  bool may_release() const { return !held_.empty() && !is_holding(); }
  void drain();
  void give_turn(Lane& lane, Instant now);

  Routing routing_;
  ImportTotals imports_{routing_};
  Resolver resolver_;
  FeedCollector collector_{routing_};
  // Never walked where order matters.
  boost::unordered_flat_map<uint64_t, std::unique_ptr<Lane>> lanes_;
  std::vector<Lane*> due_;
  Lane::Timers timers_;
  std::vector<std::pair<node::Ticket, Reply>> answers_;
  uint64_t pending_bytes_ = 0;
  boost::unordered_flat_map<node::Ticket, Lane*> by_ticket_;
  std::vector<Lane*> held_;
  std::vector<std::unique_ptr<Lane>> spare_;  // empty ones, because most last for one request
  state::Scope scope_;
  std::optional<Instant> turn_began_;
  // Of the requests that have gone straight to the control group.
  Drained drained_ = routing_.groups.map() == nullptr || routing_.options.follows_direct_requests
                         ? Drained::no
                         : Drained::yes;
};

}  // namespace coterie::shard
