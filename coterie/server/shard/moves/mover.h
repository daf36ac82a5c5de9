// The Mover carries out ShardMap::moves for the groups that this node leads: one batch of slots at a time
// for each group (slot_batch.h), and for each target in turn. The Mover keeps nothing that must last, since a
// new leader just begins another batch. It also cancels imports into these groups that were abandoned.
// The steps of prefix rules are batches too (rule_watch.h).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/node/messages/move_report.h"
#include "coterie/server/shard/moves/name_inheritance.h"
#include "coterie/server/shard/moves/rule_watch.h"
#include "coterie/server/shard/moves/slot_batch.h"

namespace coterie::shard {

class Mover {
 public:
  struct Options {
    std::function<void(bool is_warning, std::string_view line)> log;
    std::function<std::vector<NodeId>()> nodes;  // of the cluster, which get the reports
    Duration patience = seconds(1);              // as in RouterOptions
    BatchLimits limits = {};
  };
  Mover(Groups& groups, Coordinator& coordinator,
        Options options);  // both references outlive the Mover
  ~Mover();

  void turn();
  Instant next_deadline() const;
  // Call this before the node stops, and wait for idle(), so that no slots stay locked.
  void stop() { stopping_ = true; }
  bool idle() const { return senders_.empty(); }

  // The moves of the whole cluster that are under way, and those of the last minutes.
  std::vector<node::MoveReport> reports() const;

 private:
  struct Target {
    node::MoveReport report;  // without the batch that is under way
    unsigned failures = 0;    // in a row
    Instant retry_at;
  };
  struct Sender {
    SlotBatch::Source source;
    std::unique_ptr<SlotBatch> batch;
    std::shared_ptr<const void>
        registration;  // of the batch. Null: the node needs the batch's memory
    std::map<GroupId, Target> targets;
    GroupId last_target;
    uint64_t map_version = 0;  // that the batch was compared with
    Instant look_at;           // for the next batch
    Instant report_at;
  };
  struct HeardReport {
    node::MoveReport report;
    Instant heard_at;
  };
  struct WatchedImport {
    uint64_t sequence = 0;
    Instant since;
  };

  void drive(GroupId from, Sender& sender, bool leads);
  void begin_batch(GroupId from, Sender& sender);
  bool is_outdated(const BatchPlan& plan) const;
  bool start(Sender& sender, const BatchPlan& plan, const BatchLimits& limits);
  void end_batch(Sender& sender);
  void publish(const node::MoveReport& report);
  void hear(const Payload& message);
  void cancel_abandoned_imports();
  Instant now() const { return groups_.now().monotonic; }

  Groups& groups_;
  Coordinator& coordinator_;
  const Options options_;
  NameInheritance inheritance_{groups_, options_.limits.piece_work};
  RuleWatch rules_{groups_};
  std::map<GroupId, Sender> senders_;
  std::map<std::pair<GroupId, GroupId>, HeardReport> heard_;
  std::map<uint64_t, WatchedImport> imports_;  // into the groups that this node leads
  Instant sweep_at_;
  bool stopping_ = false;
};

}  // namespace coterie::shard
