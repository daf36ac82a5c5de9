// This node's part in a data group, with the service through which the links of all nodes reach it. The
// shard map says who the members are and who should lead. The group knows its members only by their ids, since the
// control group stores their addresses.
#pragma once

#include <map>
#include <memory>

#include "coterie/server/node/control/control_group.h"
#include "coterie/server/shard/groups/group_files.h"
#include "coterie/server/shard/groups/group_link.h"
#include "coterie/server/shard/groups/group_quiescence.h"
#include "coterie/server/shard/groups/group_service.h"
#include "coterie/server/state/data/activity.h"

namespace coterie::shard {

// What all data groups of a node share. All these objects outlive the groups.
struct GroupHost {
  world::World& world;
  Transport& transport;
  const node::ControlGroup& control;
  node::ClientSink& clients;
  GroupLink::Answers& answers;  // gets the answers to read_for() and save_for()
  NodeHeartbeats& heartbeats;
};

class DataGroup final : private node::ClientSink, private node::Tickets, public node::Group {
 public:
  // `files` outlives the group. `record`: nullptr if no known map has a record of the group.
  static Result<std::unique_ptr<DataGroup>> start(const GroupHost& host, GroupId id,
                                                  GroupFiles& files,
                                                  const state::GroupRecord* record);

  void follow(const state::GroupRecord& record);  // takes the group's peers from the record
  void set_memory_ceiling(uint64_t bytes);
  void set_parameters(const node::NodeParameters& parameters) override;
  void on_link(NodeId peer, world::LinkChange change) override;
  void on_slow_link(NodeId node, WallTime delivered_up_to) override;
  void on_peer_busy(NodeId peer);  // the peer tells only the control group that it is busy

  GroupService& service() { return service_; }
  bool serves() const { return touched_ ? service_.serves() : served_; }
  bool is_quiescent_untouched() const { return was_quiescent_ && !touched_; }
  uint64_t read_activity() const { return read_activity_; }  // as in node::ConsensusReport
  bool changes_members() const { return member_changes_ && !member_changes_->idle(); }

  bool can_read(uint64_t catalog) const;  // as in GroupRead
  bool publishes_misses() const;          // REQUIRES: can_read()
  // This replica has lately had all that was committed, so a linearizable read will not wait long.
  bool keeps_up(Instant now) const;
  // From this replica's state, as in the control group. REQUIRES: can_read()
  void read_for(CallId call, const GroupRead& read, bool stale, bool no_touch);
  // As Group::save. False: the replica has nothing to save yet.
  bool save_for(CallId call);
  void follow_own_session(SessionId session);  // as in GroupService
  void cancel_read(CallId call);
  // Call this before the group is deleted. It refuses the waiting reads as `moved`.
  void send_callers_away();

  // Most groups have nothing to do in most turns. So whoever changes a group must touch() it first.
  void touch() {
    if (!std::exchange(touched_, true)) hear_heartbeats();
  }
  void hear_heartbeats();  // as GroupQuiescence::hear_peers
  void end_turn(Instant now);
  Instant next_deadline() const;
  // A replica that waits for disk space has nothing to lose, and cannot close its log.
  bool has_ended() const override { return Group::has_ended() || files_.waits_for_space(); }

 private:
  struct LocalCall {
    CallId call = 0;
    node::Ticket ticket = 0;  // as in GroupRead
    bool linearizable = false;
  };

  DataGroup(const GroupHost& host, GroupId id, GroupFiles& files, const state::GroupRecord* record);

  void on_reply(node::Ticket ticket, Reply reply) override;
  void on_published(const Payload&, const Payload&) override {}  // the service passes messages on
  state::Activity* key_activity() override { return &service_.activity(); }
  state::LongScripts* long_scripts() override { return host_.clients.long_scripts(); }
  state::Observer* observer() override { return &service_.observer(); }
  void on_key_accesses() override;
  void on_peer_hello(const node::Hello& hello) override { quiescence_.on_hello(hello); }
  void give_reads_back();
  void quiesce_or_wake(Instant now);

  const GroupHost host_;
  GroupFiles& files_;
  GroupService service_;
  GroupQuiescence quiescence_;
  std::map<node::Ticket, LocalCall> local_reads_;  // tickets and calls are in the same order
  bool touched_ = false;
  // Cached in the group's last turn, so that a walk over all groups reads little of an idle group.
  bool served_ = false;
  bool was_quiescent_ = false;
  uint64_t read_activity_ = 0;
  Instant due_at_{INT64_MIN};
};

}  // namespace coterie::shard
