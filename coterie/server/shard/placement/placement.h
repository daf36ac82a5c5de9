// A node's part in placing slots and replicas. It carries out COTERIE SHARD: it plans the change from what
// this node knows, and stores the map in the control group by compare-and-set. It also runs the controller.
#pragma once

#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "coterie/server/node/messages/move_report.h"
#include "coterie/server/node/messages/shards.h"
#include "coterie/server/shard/groups/group_status.h"
#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/shard/placement/controller.h"

namespace coterie::node {
class ControlGroup;
}
namespace coterie::world {
class World;
}

namespace coterie::shard {

class Placement final : public node::Shards {
 public:
  struct Options {
    Duration election_timeout;
    Duration request_timeout;
    std::function<std::vector<node::MoveReport>()> move_reports;
    std::function<std::shared_ptr<const node::ShardHealth>()> health = {};
    std::function<node::SlotLoads()> loads = {};
  };
  // `control`: this node's part of the control group. All references outlive this object.
  Placement(world::World& world, node::Tickets& tickets, const node::ControlGroup& control,
            Groups& groups, const GroupStatuses& statuses, const Options& options);
  ~Placement() override;

  const state::ShardMap* map() const override { return groups_.map(); }
  node::GroupStatus group_status(GroupId group) const override;
  node::ShardWork work() const override;
  node::SlotLoads loads() const override {
    return options_.loads ? options_.loads() : node::SlotLoads();
  }
  std::shared_ptr<const node::ShardHealth> health() const override {
    return options_.health ? options_.health() : nullptr;
  }
  node::Ticket change(const node::ShardChange& change) override;
  node::Ticket vacate(NodeId node, bool dry_run) override;

  void turn();
  Instant next_deadline() const;
  bool has_requests() const { return !requests_.empty() || !answers_.empty(); }
  std::vector<std::pair<node::Ticket, Response>> take_answers() {
    return std::exchange(answers_, {});
  }

 private:
  struct Request {
    node::ShardChange change;
    Instant asked_at;
    Instant plan_at = Instant::never();
    CallId call = 0;
  };

  ClusterFacts facts() const;
  bool knows_all_sizes(const state::ShardMap& map, Instant since) const;
  // With an empty `success` the request is planned when the answer has come.
  void store(node::Ticket ticket, state::ShardMap next, Reply success);
  void plan(node::Ticket ticket, Request& request);
  void change_prefix(node::Ticket ticket, Request& request);
  void answer(node::Ticket ticket, Response reply);

  world::World& world_;
  node::Tickets& tickets_;
  const node::ControlGroup& control_;
  Groups& groups_;
  const GroupStatuses& statuses_;
  const Options options_;
  Controller controller_;
  uint64_t map_version_ = 0;
  Instant map_changed_at_;
  std::map<node::Ticket, Request> requests_;
  std::vector<std::pair<node::Ticket, Response>> answers_;
};

}  // namespace coterie::shard
