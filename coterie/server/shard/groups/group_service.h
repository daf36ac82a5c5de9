// The service of a data group answers the links of all nodes (group_link.h), while its replica leads. It
// gives their sections and reads to the replica, and tells each link, in order, what applying the log has
// brought about for its session. It keeps nothing that must survive: a new leader begins with the state.
//
// What the group publishes goes to all links. Every replica keeps the latest of it, so that a change of
// leader loses and repeats none.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "coterie/server/node/control/control_group.h"
#include "coterie/server/shard/groups/group_frames.h"
#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/shard/groups/own_replies.h"
#include "coterie/server/shard/groups/stream_end.h"

namespace coterie::shard {

// Whether a replica with this state may answer a read that names this version of the catalog.
bool has_catalog(const state::State& state, uint64_t catalog);

class GroupService final : public node::RemoteSessions {
 public:
  // A link's reads pause while so much waits for it. It loses its stream when as much of Notices does.
  static constexpr uint64_t backlog_bytes_max = 32u << 20;
  static constexpr uint64_t history_bytes_max = 2u << 20;

  // `control` knows the nodes of the cluster. All references outlive the service.
  GroupService(Transport& transport, const node::ControlGroup& control, node::Group& group,
               const std::unique_ptr<node::Replica>& replica, GroupId id);

  // `handed`: what this node's own link has handed over with the segment.
  void on_segment(NodeId from, ToService&& message, LinkRequests&& handed, Instant now);
  // Also while the replica follows. REQUIRES of both: DataGroup::can_read()
  void on_follower_read(NodeId from, const FollowerRead& message);
  bool keeps(const StaleBound& bound) const;
  void announce_to(NodeId node);
  void on_link(NodeId peer, world::LinkChange change);
  void on_slow_link(NodeId peer, Instant now);
  void on_read_reply(node::Ticket ticket, Response reply);
  void publish(Notices notices);
  // Where the replica notes what it executes, and what passes that on to the links.
  state::Activity& activity() { return activity_; }
  state::Observer& observer() { return tracer_; }
  void report_executed();
  // Of the reads that this node has given to its replica without a link.
  std::vector<CallTrace> take_own_traces() { return std::exchange(own_traces_, {}); }
  void keep_own_words_from(Duration spent) {
    if (std::exchange(own_interests_.words_from, spent) != spent) follow_interests();
  }
  // Of the link of this node, which then gets OwnReplies while the replica follows. 0: it wants none.
  void follow_own_session(SessionId session);
  // After each turn of the group. Returns true if it has given the group more to do.
  bool flush(Instant now);
  void end_streams();
  Instant next_deadline() const;
  bool serves() const;
  GroupStatus status() const;  // REQUIRES: serves()

  void applied(const state::State& state, const state::ApplyEffects& effects) override;
  void refused(NodeId from, const node::ForwardRefused& refusal) override;
  void holds_writes() override;
  bool is_in_use(SessionId session, Instant now) const override;
  bool reaches(NodeId node) const override { return control_.reaches(node); }

 private:
  struct Stream {
    StreamName link;
    StreamName service;
    StreamEnd end;
    Instant heard_at;
    std::optional<ReplicaId> replica = {};  // none: it is not attached yet
    Advanced told = {};                     // also names the session
    uint64_t pass = 0;                      // of its last sections
    std::deque<LinkEvent> events = {};      // that are not in `end` yet
    uint64_t event_bytes = 0;
    uint64_t notice_bytes = 0;  // of those
    uint64_t expired_fields = 0;
    std::optional<Instant> crowded_since = {};  // they exceed the group's share of memory
    uint64_t expired = 0;                       // keys, of which it has not been told yet
    uint64_t evicted = 0;
    Instant tell_counts_at = {INT64_MIN};
    Interests interests = {};
    Index noticed = {};  // of its last Notices
    Instant notice_at = {INT64_MIN};
    bool reads_pause = false;
    std::vector<RemoteRead> paused_reads = {};
  };
  struct ReadUnderWay {
    NodeId from;
    RemoteRead read;
  };

  const state::State& state() const { return replica_->state(); }
  void follow_leadership();
  void follow_interests();
  std::pair<NodeId, RequestName> asker_of_read(node::Ticket ticket) const;
  Stream* stream_for(NodeId from, const ToService& message, Instant now);
  void end_stream(NodeId node);
  void refuse(NodeId node, StreamName link);
  bool take_requests(NodeId from, Stream& stream, LinkRequests&& requests);
  void attach_link(Stream& stream, const Attach& attach);
  node::Ticket give_to_replica(const RemoteRead& read, bool stale);
  void answer_follower_read(node::Ticket ticket, Response reply);
  bool start_read(NodeId from, Stream& stream, RemoteRead&& read);
  std::vector<RemoteRead> withdraw_reads(NodeId from, const std::vector<uint64_t>* numbers);
  bool keeps_up(Stream& stream, Instant now) const;
  bool regulate_reads(NodeId node, Stream& stream);
  static void add_event(Stream& stream, LinkEvent event);
  bool tell_progress(Stream& stream);
  static void tell_counts(Stream& stream, Instant now);
  void tell_silence(Stream& stream, Instant now);
  void send_events(NodeId node, Stream& stream, Instant now);

  Transport& transport_;
  const node::ControlGroup& control_;
  const NodeId self_;
  const GroupId id_;
  const Duration patience_;
  node::Group& group_;
  const std::unique_ptr<node::Replica>& replica_;  // the service is a part of its group
  state::Activity activity_;
  CallTracer tracer_{[this] { return control_.now().monotonic; }, activity_};
  Interests own_interests_;
  std::vector<CallTrace> own_traces_;
  OwnReplyCollector own_replies_;
  Term term_;  // in which it serves; 0: it does not
  uint64_t streams_made_ = 0;
  std::map<NodeId, Stream> streams_;
  // When each node was last heard, and with which session. This outlasts its stream.
  std::map<NodeId, std::pair<SessionId, Instant>> last_uses_;
  std::map<node::Ticket, ReadUnderWay> reads_;
  std::map<node::Ticket, std::pair<NodeId, FollowerReply>> follower_reads_;
  std::vector<std::string_view> args_;
  std::deque<Notices> history_;
  uint64_t history_bytes_ = 0;
  Index history_after_;  // it has all messages of later entries
  Index last_applied_;
  Instant announce_at_ = Instant::never();
  node::FreeSpace told_space_;
};

}  // namespace coterie::shard
