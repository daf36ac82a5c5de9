// Sessions make the requests of a node exactly-once: requests are numbered without gaps and applied
// in order; the reply of each is kept until the node has acknowledged it (Ongaro 2014, section 6.3;
// Lee et al., RIFL, 2015).
//
// `acknowledged` says that the node has applied every number up to it, and has received the reply
// or seen that the request waits (BLPOP). The reply of a request that waited is a late reply: an
// acknowledgement of its number may be under way that was sent before it was given. So it is kept
// until the node acknowledges a number that was applied after it was given (then the node has seen
// it too), or cancels the request for good (format/cancellation.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "coterie/base/digest.h"
#include "coterie/base/features.h"
#include "coterie/base/ids.h"
#include "coterie/base/reply.h"
#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/requests/effects.h"
#include "coterie/server/state/requests/kept_replies.h"

namespace coterie::state {

struct LateReply {
  uint64_t number = 0;
  uint64_t given_after = 0;  // last_applied when it was given
  Reply reply;
};

struct LateReplyTraits {
  using Element = LateReply;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 32;
  using Probe = uint64_t;
  static Probe probe(const LateReply& late) { return late.number; }
  static uint64_t place(Probe number) { return number; }
  static uint64_t digest(const LateReply& late);
};

struct Session {
  NodeId node;
  ReplicaId replica;
  uint64_t nonce = 0;
  uint64_t last_applied = 0;
  uint64_t acknowledged = 0;
  int64_t heard_ms = 0;
  uint64_t kept_bytes = 0;  // of `kept` and `late`
  uint64_t late_bytes = 0;  // of `late` alone
  KeptReplies kept;         // of acknowledged + 1 ... last_applied; an empty one: the request waits
  CowTree<LateReplyTraits> late;

  // More must be acknowledged before more is applied. The node keeps the window by what it has sent
  // and received; what it has told of that may lag behind by as much again.
  bool window_is_full(uint64_t bytes_max, uint16_t feature_level) const {
    return kept.size() >= 2 * Limits::session_window || replies_full(bytes_max, feature_level);
  }
  // Late replies do not count: they are dropped only after a further request is applied, so they must not
  // hold that up. The executor bounds them when it makes them.
  bool replies_full(uint64_t bytes_max, uint16_t feature_level) const {
    return kept_bytes -
               (predates(feature_level, Old::late_replies_outside_window) ? 0 : late_bytes) >
           bytes_max;
  }
  void acknowledge(uint64_t number);
  // The request last_applied + 1 was applied. An empty reply: it waits. Returns the kept one.
  const Reply& applied(Reply&& reply) {
    ++last_applied;
    kept_bytes += reply.size();
    return kept.push_back(std::move(reply));
  }
  // The reply of a request that waited.
  void answered(uint64_t number, Reply reply);
  void drop_late(uint64_t number);
  std::optional<Reply> reply(uint64_t number) const;  // none: not applied, dropped, or waiting
  void add_to(Digest& digest) const;
};

class Sessions {
 public:
  // The session of a node and what it takes the place of. The same replica and nonce again: the one
  // that is open.
  struct Opened {
    SessionId id;                     // 0: refused, there are sessions_max
    std::optional<SessionId> closed;  // the older one of that node
  };
  Opened open(NodeId node, const ReplicaId& replica, uint64_t nonce, Index index, int64_t now_ms);
  bool close(SessionId id);  // false: not open

  Session* find(SessionId id);
  const Session* find(SessionId id) const;
  const std::map<SessionId, Session>& all() const { return sessions_; }
  std::vector<SessionId> silent(int64_t now_ms) const;
  // When the next falls silent. Those that have may stay for long: a leader closes them when it
  // is sure, and what else falls due must not wait for that.
  int64_t next_deadline_ms(int64_t now_ms) const;
  void add_to(Digest& digest) const;

  // For a snapshot.
  SessionId last_id() const { return last_id_; }
  bool restore(SessionId id, Session session);  // false: not above the ids so far
  void restore_last_id(SessionId id) { last_id_ = id; }

 private:
  std::map<SessionId, Session> sessions_;
  SessionId last_id_;  // ids rise: of two opened by one entry the second takes the next number
};

}  // namespace coterie::state
