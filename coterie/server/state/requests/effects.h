// What applying an entry hands to the node: replies, published messages, and news of sessions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/base/reply.h"

namespace coterie::state {

struct SessionReply {
  SessionId session;
  uint64_t number = 0;
  Reply reply;
};
struct SessionOpened {
  SessionId session;
  NodeId node;
  ReplicaId replica;
  uint64_t nonce = 0;
};
struct Published {
  Payload channel;
  Payload message;
  bool sharded = false;  // by SPUBLISH, whose channels are apart from the others
};
// A request that was undone and not applied, because a script of it is long (script_ending.h).
struct SetAsideRequest {
  SessionId session;
  uint64_t number = 0;
  Payload command;
  uint64_t script = 0;                          // which of its scripts, from 1
  std::vector<std::string> function_call = {};  // see scripting/function_stats.h
};

// What an applied entry brings about outside of the state.
struct ApplyEffects {
  std::vector<SessionReply> replies;  // in order of application
  std::vector<Published> published;
  std::vector<SessionOpened> opened;
  std::vector<SessionId>
      closed;  // its waiting requests are gone: they are answered -UNBLOCKED by their node
  std::vector<NodeId> unblocked;  // the node of each waiter that was answered
  bool users_changed = false;
  std::vector<SetAsideRequest> set_aside = {};
  SessionId ending_for = {};  // the entry has decided on such a request of this session
  // Set by the caller, and not cleared: the one session whose replies it wants. None: of all.
  std::optional<SessionId> replies_of;
  // Likewise: gets the number of each request's command before it is executed, so that the caller
  // can tell which one its process died of. nullptr: nobody asks.
  volatile uint16_t* current_command = nullptr;

  bool wants_replies_of(SessionId session) const { return !replies_of || *replies_of == session; }
  void clear();
};

}  // namespace coterie::state
