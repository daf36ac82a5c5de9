// The messages between replicas of Viewstamped Replication, named as in Liskov and Cowling,
// "Viewstamped Replication Revisited", 2012, sections 4 and 5.2.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/base/ids.h"

namespace coterie::viewstamped {

// A client has one request under way at a time, and repeats it until it is answered.
struct Request {
  uint64_t client = 0;
  uint64_t number = 0;  // rises with each new request of the client
  std::string operation = {};

  bool operator==(const Request&) const = default;
};

struct Message {
  enum class Kind : uint8_t {
    prepare,            // one entry
    prepare_ok,         // the sender has the primary's log up to `last`
    commit,             // the heartbeat
    start_view_change,  // the sender has left all earlier views
    do_view_change,     // its whole log, for the next primary
    start_view,         // the whole log of the new view
    recovery,           // the sender has lost its memory
    recovery_response,  // of a primary: with the whole log
    get_state,          // asks for the entries above `commit`
    new_state,          // those entries
  };

  Kind kind = Kind::prepare;
  // The sender's state, in every message.
  uint64_t view = 0;
  uint64_t last_normal_view = 0;
  Index last = {};    // the paper's op-number
  Index commit = {};  // its commit-number

  std::vector<Request> entries = {};  // the end of the sender's log, up to `last`
  uint64_t nonce = 0;                 // of a recovery and its responses

  Index before_entries() const { return last - entries.size(); }
};
const char* kind_name(Message::Kind kind);

}  // namespace coterie::viewstamped
