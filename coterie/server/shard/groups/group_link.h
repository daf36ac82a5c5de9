// A node's link to one data group, whether or not the node holds a replica of it. The link has the node's
// session in that group (node/requests/session.h) and its reads, and sends both through a stream to the
// group's leader (group_service.h). If that is this node, they are handed over as they are.
//
// Leaders announce themselves to all nodes. For each new term the link opens a new stream, whose first
// answer is what the state has kept of the session. So the death of a leader costs a pause, not an error.
// Reads are then sent again. Their replies are handed out in the order of the calls, so that a read
// that is repeated cannot see a newer state than a later one has.
// While no leader is in reach, stale reads go to the other replicas, outside any stream.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/container/flat_map.hpp>

#include "coterie/server/node/requests/session.h"
#include "coterie/server/shard/groups/group_frames.h"
#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/shard/groups/message_order.h"
#include "coterie/server/shard/groups/stream_end.h"
#include "coterie/server/world/world.h"

namespace coterie::state {
struct GroupRecord;
}  // namespace coterie::state

namespace coterie::shard {

struct LinkOptions {
  NodeId node;
  GroupId group;
  uint64_t run = 0;  // a random number of this process; not 0
  Duration request_timeout;
  Duration election_timeout;
  MessageOrder* messages = nullptr;  // outlives the link; nullptr: messages never wait
};

class GroupLink {
 public:
  using Answers = std::vector<std::pair<CallId, Response>>;

  // The client's ticket for the command at this position of a call. 0: there is none.
  using TicketOf = std::function<node::Ticket(CallId call, uint64_t position)>;

  // `transport` and `clients` outlive it. `clients` gets what the group publishes and executes.
  GroupLink(Transport& transport, node::ClientSink& clients, const LinkOptions& options,
            TicketOf ticket_of = {});

  // As Groups::divert_traces, for the calls for which `taker_of` is not null.
  using TakerOf = std::function<const Groups::TraceTaker*(CallId call)>;
  void divert_traces(TakerOf taker_of) { taker_of_ = std::move(taker_of); }

  // It believes no node before the record has an identity.
  void follow(const state::GroupRecord& record);
  ClusterId identity() const { return identity_; }

  // Calls rise.
  void write(CallId call, const state::CommandDefinition& command,
             std::span<const std::string_view> args, Now now);
  void read(RemoteRead read, Now now);  // its number is the call
  void cancel(CallId call, Now now);
  bool unblock(CallId call, Now now);

  // Withdraws all reads, and the writes that were never sent. The caller answers them.
  std::vector<CallId> give_up();

  // Of a node whose envelope had identity().
  void on_status(NodeId from, GroupStatus&& status, Now now);
  void on_segment(NodeId from, ToLink&& message, LinkEvents&& handed, Now now);
  void on_own_replies(OwnReplies&& replies, Now now);
  void on_refused(NodeId from, const StreamRefused& refusal);
  void on_follower_reply(NodeId from, FollowerReply&& reply, Now now);
  // A quiescent leader's report, as of a node heartbeat that arrived at that time, counts as its status.
  void on_idle_report(NodeId from, const IdleReport& idle_report, Now heard_at);
  // About once a second. From the first call on, an idle session is kept open by an empty message
  // in the stream, and not by an entry.
  void keep_alive(Now now);
  void on_link(NodeId peer, world::LinkChange change);
  void on_slow_link(NodeId peer, Now now);
  void on_peer_busy(NodeId peer, Now now);
  void extend_deadlines(Duration time, Now now);  // see node/replica/long_work.h
  void extend_limits(Duration time, Now now);     // as node::Session::extend_limits()

  // A node has a link to every group, and most have nothing to do in most turns.
  bool is_due(Instant now) const { return now >= due_at_; }
  void tick(Now now);
  void flush(Now now);
  void take_answers(Answers& answers);
  void end_turn(Now now, Answers& answers);  // the last two once more
  Instant next_deadline() const { return due_at_; }

  NodeId leader(Instant now) const { return is_reachable(now) ? leader_ : NodeId(); }
  SessionId session() const { return session_.id(); }
  const HeardStatus* status() const { return status_ ? &*status_ : nullptr; }
  Index reached() const { return reached_; }  // no reply so far is from a later state
  void note_reached(Index applied) {
    reached_ = std::max(reached_, applied);
  }  // by this node's replica
  // Whether the group could end now without this node having missed a message.
  bool has_last_notices() const { return has_last_notices_; }
  void note_unused_group() { has_last_notices_ = true; }  // it has never had slots, and never will
  // Requests that wait in the state do not count.
  bool idle() const { return session_.pending_bytes() == 0 && reads_.empty(); }
  // Idle, and the session has no request of its own either, such as one that accepts an offer.
  bool drained() const { return idle() && session_.pending() == 0; }

 private:
  struct Read {
    RemoteRead request;
    Instant deadline;
    std::optional<Reply> reply = {};  // it waits for the replies of earlier reads
    bool wanted = true;

    CallId call() const { return request.number; }
  };

  bool is_reachable(Instant now) const { return leader_ && now - heard_at_ < silence_max_; }
  void touch() { due_at_ = Instant{INT64_MIN}; }
  void open_stream(NodeId leader);
  void close_stream();
  void take_event(LinkEvent&& event, Now now);
  void postpone_reads(Duration time, Now now);
  void take_own_replies(Now now);
  void on_attached(const Attached& attached, Now now);
  void tell_clients(const Notices& notices, Instant now);
  void tell_clients(Executed&& executed);
  node::Ticket ticket_of(const RequestName& name) const;
  Interests interests() const;
  void lose_track_of_keys();
  Read* find_read(CallId call);
  void hand_out_reads(Instant now);
  void send_requests(Now now);
  void ask_follower(Instant now);
  Instant asks_at() const;
  bool session_may_send() const;
  bool answers_tracking_client(const OwnReplies& own) const;

  Transport& transport_;
  node::ClientSink& clients_;
  const LinkOptions options_;
  const Duration patience_;
  const Duration silence_max_;
  const ReplicaId replica_;
  const TicketOf ticket_of_;
  TakerOf taker_of_;
  node::Session session_;
  Instant due_at_{INT64_MIN};
  std::optional<Instant> keep_alive_at_;
  uint64_t kept_reply_bytes_ = 0;  // which the group keeps until the session's next section
  ClusterId identity_;
  std::vector<NodeId> candidates_;  // for the leadership
  std::optional<HeardStatus> status_;
  Payload reported_status_;    // its bytes, if it came in a report
  Instant ask_at_{INT64_MIN};  // not before
  bool has_asked_ = false;
  Instant asked_since_;  // it has not been idle since

  NodeId leader_;  // 0: there is no stream
  Instant heard_at_{INT64_MIN / 2};
  Instant extended_at_{INT64_MIN / 2};
  StreamName name_;
  StreamName service_;
  std::optional<StreamEnd> end_;
  bool attached_ = false;
  Interests told_interests_;  // in this stream
  bool was_reachable_ = false;
  std::map<uint64_t, Reply> kept_;  // until it is attached
  Index told_;                      // see Attach
  bool has_last_notices_ = false;

  std::deque<OwnReplies> own_replies_;  // they wait for what only the stream brings
  Index own_replies_taken_;
  std::set<uint64_t> answered_early_;  // the requests whose replies the stream has yet to repeat
  std::deque<Read> reads_;
  size_t reads_sent_ = 0;  // from the front, in this stream
  std::vector<CallId> cancelled_reads_;
  Index reached_;
  size_t follower_ = 0;      // of `candidates_`: who gets the stale reads while there is no leader
  CallId follower_has_ = 0;  // those up to this one
  Instant next_follower_at_ = Instant::never();
  Answers answers_;  // beside those in the session
};

using GroupLinks = boost::container::flat_map<GroupId, std::unique_ptr<GroupLink>>;

}  // namespace coterie::shard
