// A sharded cluster whose groups are bare states (bare_log.h). One call or reply is delivered at a time, in a random
// order that keeps that of each link. The nodes' clock runs, but log time stands still until it is set.
//
// Faults strike single calls, the rare kinds about as often as the frequent ones: a call is refused, lost, late or
// unanswered, its node dies or hangs, or its group goes down. Groups restart from snapshots in the same way.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/tools/trial/shards/bare/bare_node.h"

namespace coterie::trial {

class BareCluster {
 public:
  static constexpr uint64_t nodes = 3;

  // Begins to move the keys of `unsharded` to new groups. The seed also decides how dense the faults are.
  BareCluster(uint64_t seed, const BareLog& unsharded);

  // Another node takes it if that one is dead. `connection`: not 0, and with one node while it has requests.
  node::Ticket submit(NodeId at, uint64_t connection, const Payload& command, bool past_log);
  void unblock(node::Ticket ticket);
  // Empty ones are for the requests of a node that has died.
  std::vector<std::pair<node::Ticket, node::Response>> take_answers();
  // The messages and keyspace events since the last call.
  std::vector<state::Published> take_published() { return std::exchange(published_, {}); }

  void step();  // delivers one thing, or lets time pass
  Instant now() const { return world_.now; }
  bool has_faults() const { return fault_density_ > 0; }
  // No transaction is half applied, and only calls of the mover are under way.
  bool is_quiet() const;
  bool is_settled() const;  // and no move, rule or repair is left
  std::string& wrong() { return world_.wrong; }
  std::vector<const state::State*> states() const;

  // REQUIRES of these: is_quiet()
  void set_log_time(int64_t now_ms);
  bool change_map(std::string_view key);  // true: it moves the slot of this key, or may do so
  // Gives a group up with its keys, and returns its last state. nullptr: none can go. REQUIRES: is_settled()
  node::StateSnapshot lose_group();

 private:
  using Link = BareNode::Link;
  struct Way {
    enum class Kind : uint8_t { write, read, arrival };
    Kind kind;
    BareNode* node;
    GroupId group;
  };

  BareGroup& group(GroupId id) { return world_.groups.at(id); }
  const state::StateData& control() const;
  NodeId living_node();
  void operate(GroupId id, const Payload& command);
  bool store_map(Result<state::ShardMap> next);

  Instant find_ways();
  void deliver(const Way& way);
  void serve_read(Link& link, GroupId id);
  void execute_write(Link& link, GroupId id);
  void spread(GroupId id, const state::ApplyEffects& effects);
  void strike(BareNode& node, GroupId id);
  void kill(NodeId id);
  void turn(BareNode& node);

  Random random_;
  double fault_density_ = 0;
  BareWorld world_;
  std::map<NodeId, std::unique_ptr<BareNode>> nodes_;
  Instant restart_at_ = Instant::never();  // of the dead node
  std::vector<Way> ways_;
  std::map<uint64_t, uint64_t> calls_of_kind_;
  std::map<GroupId, SessionId> operator_sessions_;
  node::Ticket last_ticket_ = 0;
  std::map<node::Ticket, NodeId> unanswered_;
  std::vector<std::pair<node::Ticket, node::Response>> answers_;
  std::vector<state::Published> published_;
};

}  // namespace coterie::trial
