// What the nodes of a sharded cluster say to each other about data groups (docs/formats/shards.md). Such a
// frame begins with an envelope. It holds either a frame of one replica for another, or a GroupMessage.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/base/reply.h"
#include "coterie/server/node/messages/envelope.h"
#include "coterie/server/shard/groups/call_trace.h"
#include "coterie/server/shard/groups/group_status.h"
#include "coterie/server/shard/groups/node_heartbeats.h"
#include "coterie/server/state/requests/effects.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {

// Whether a frame without an envelope is a node::Busy.
bool is_busy_sign(const Payload& frame);

// --- Messages. They may be lost, repeated and reordered.

// A stream connects the link of one node with the service of one leader. Each end names the stream, so
// neither mistakes an earlier stream for this one.
struct StreamName {
  uint64_t run = 0;  // a random number of the link, or the leader's term; 0: not named yet
  uint64_t number = 0;

  bool operator==(const StreamName&) const = default;
};

// See stream_end.h.
struct Piece {
  Payload bytes = {};
  bool is_last = false;  // of its message
};
struct Segment {
  uint64_t received = 0;  // so many pieces have arrived from the other side
  bool missing = false;   // later pieces have arrived too, and were dropped
  uint64_t first = 0;     // the number of the first of `pieces`
  std::vector<Piece> pieces = {};
};

struct ToService {
  StreamName link = {};
  StreamName service = {};
  Segment segment = {};  // its messages are LinkRequests
};
struct ToLink {
  StreamName link = {};
  StreamName service = {};
  Segment segment = {};  // its messages are LinkEvents
  Index applied = {};    // by the sender, for read tokens
};
// The sender does not serve this stream.
struct StreamRefused {
  StreamName link = {};
  NodeId leader = {};  // 0: the sender knows no leader
};
// The leader answers with its GroupStatus.
struct WhoLeads {};
// Sent by the node that should lead the group, once that node is fit to lead.
struct WantsToLead {};
// See Groups::send.
struct TopicMessage {
  uint8_t topic = 0;
  Payload bytes = {};
};
// From a leader that holds writes back, as for a follower or a long script. It counts like a node::Busy.
struct WritesHeld {};

// Which states of a replica may answer a stale read.
struct StaleBound {
  std::optional<Duration> age = {};  // none: any
  Index after = {};

  bool operator==(const StaleBound&) const = default;
};
struct RemoteRead {
  uint64_t number = 0;
  uint64_t catalog = 0;
  Payload command = {};  // as state/format/batch.h encodes it
  bool no_touch = false;
  std::optional<StaleBound> stale = {};
  uint64_t connection = 0;  // as in GroupRead; only with tiering

  static constexpr size_t wire_fields_min = 3;
};
struct ReadReply {
  uint64_t number = 0;
  Reply reply = {};
};
// A stale read for any replica, from a link that reaches no leader. A replica that cannot serve it stays silent.
struct FollowerRead {
  uint64_t run = 0;  // of the link
  RemoteRead read = {};
};
struct FollowerReply {
  uint64_t run = 0;
  ReadReply answer = {};
  Index applied = {};
};

using GroupMessage =
    std::variant<ToService, ToLink, StreamRefused, GroupStatus, WhoLeads, WantsToLead, TopicMessage,
                 WritesHeld, FollowerRead, FollowerReply>;

// --- What a link sends through its stream.

// The first request of a stream.
struct Attach {
  ReplicaId replica = {};              // by which the link opens its sessions
  SessionId session = {};              // 0: none is open
  std::vector<uint64_t> awaited = {};  // Session::awaited()
  Index told = {};  // the link has all Notices up to here; 0: it wants no old ones
};
struct Sections {
  uint64_t pass = 0;  // both as in node::Forward
  Payload blocks = {};
};
struct CancelRead {
  uint64_t number = 0;
};
// What the node's clients need to know, besides their replies. The message holds until the next Interests.
struct Interests {
  bool accesses = false;              // for CLIENT TRACKING
  Duration words_from = {INT64_MAX};  // state::Observer::wants_words_from

  bool operator==(const Interests&) const = default;
};
using LinkRequest = std::variant<Attach, Sections, RemoteRead, CancelRead, Interests>;
using LinkRequests = std::vector<LinkRequest>;

// --- What the leader sends back, in the order in which it has happened.

// The reply to a request in Attach::awaited. Empty: the request waits in the state.
struct KeptReply {
  uint64_t number = 0;
  Reply reply = {};
};
// Ends the answer to an Attach, after the last KeptReply.
struct Attached {
  std::optional<uint64_t> last_applied = {};  // none: the session is closed
  Index applied = {};
  bool lacks_messages = false;  // there may be messages after Attach::told that were not repeated

  static constexpr size_t wire_fields_min = 2;
};
struct Advanced {
  SessionId session = {};
  uint64_t last_applied = 0;  // both as in state::SessionView
  bool replies_full = false;
};
struct SessionClosed {
  SessionId session = {};
};
struct GapRefused {
  SessionId session = {};  // all as in node::ForwardRefused
  uint64_t pass = 0;
  uint64_t expected = 0;
};
// What one entry has to say to the clients of all nodes. Without messages: the link has all up to here.
struct Notices {
  Index index = {};  // 0: reads have caused these notices
  std::vector<state::Published> published = {};
  std::vector<state::MessageMark> follows = {};  // see message_order.h
  uint64_t users = 0;    // the version of the group's catalog, if that has users
  bool is_last = false;  // the group owns no slots, and so may end without a further word

  static constexpr size_t wire_fields_min = 3;
};
// A request of the link: RemoteRead::number, or a number of its session (state::routed_position_shift).
struct RequestName {
  bool is_read = false;
  uint64_t number = 0;  // 0: the request is not from this link
};
struct Access {
  state::KeyAccess::Kind kind = state::KeyAccess::Kind::read;
  RequestName by = {};
  std::string key = {};
};
// What has been executed since the previous Executed. Traces and accesses precede the replies.
struct Executed {
  struct Trace {
    RequestName of = {};
    CallTrace calls = {};
  };
  std::vector<Trace> traces = {};
  std::vector<Access> accesses = {};
  uint64_t expired = 0;  // keys
  uint64_t evicted = 0;
  uint64_t expired_fields = 0;

  static constexpr size_t wire_fields_min = 4;
};
using LinkEvent = std::variant<KeptReply, Attached, Advanced, state::SessionOpened, SessionClosed,
                               state::SessionReply, GapRefused, ReadReply, Notices, Executed>;
using LinkEvents = std::vector<LinkEvent>;

// What one entry has done for a link, as a follower on the link's own node has applied it (own_replies.h).
struct OwnReplies {
  Index index = {};
  Index published = {};  // the last entry with messages
  SessionId session = {};
  uint64_t applied_before = 0;  // of the session's requests, as in state::SessionView
  uint64_t last_applied = 0;
  std::vector<CallTrace> traces = {};
  std::vector<state::SessionReply> replies = {};
};

// Sends messages to any node, this one included.
class Transport {
 public:
  virtual void post(NodeId to, GroupId group, ClusterId identity, GroupMessage message) = 0;
  // Between a link and a service of this node. Nothing is lost on that way, so these messages need neither an
  // encoding nor a stream. They keep their order with what is posted.
  virtual void hand_over(GroupId group, ClusterId identity, ToService stream,
                         LinkRequests requests) = 0;
  virtual void hand_over(GroupId group, ClusterId identity, ToLink stream, LinkEvents events) = 0;
  virtual void hand_over(GroupId group, ClusterId identity, OwnReplies replies) = 0;
  // Whether so much waits for the link to that node that more should be held back.
  virtual bool is_congested(NodeId to) const = 0;

 protected:
  ~Transport() = default;
};

template <class Message>  // NodeHeartbeat, GroupMessage, LinkRequests or LinkEvents
Payload encode_message(const Message& message);
template <class Message>
std::optional<Message> decode_message(const Payload& bytes);

}  // namespace coterie::shard
