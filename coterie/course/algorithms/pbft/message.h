// The messages of PBFT: Castro and Liskov, "Practical Byzantine Fault Tolerance", 1999, section 4.
// Status follows their "Practical Byzantine Fault Tolerance and Proactive Recovery", 2002.
//
// Digests are part of the model (signed.h): they have 64 bits, and no liar looks for a collision.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "coterie/course/algorithms/pbft/signed.h"

namespace coterie::pbft {

struct Request {
  uint64_t timestamp = 0;  // rises with each request of a client, from 1
  std::string operation = {};
};
using RequestOrNull = std::optional<Signed<Request>>;  // the null request fills a gap
uint64_t digest_of(const RequestOrNull& request);

struct Reply {
  uint64_t view = 0;
  NodeId client = {};
  uint64_t timestamp = 0;
  std::string result = {};
};

// What the three phases vote on: in this view, that request has this sequence number.
struct Assignment {
  uint64_t view = 0, sequence = 0, digest = 0;

  bool operator==(const Assignment&) const = default;
};

struct PrePrepare : Assignment {
  RequestOrNull request = {};
};
PrePrepare assign(uint64_t view, uint64_t sequence, const RequestOrNull& request);
struct Prepare : Assignment {};
struct Commit : Assignment {};

// Proves that no other request was prepared for that view and sequence number.
struct PreparedCertificate {
  Signed<PrePrepare> pre_prepare;
  std::vector<Signed<Prepare>> prepares;
};

// Proves that the request has its sequence number for good.
struct CommittedCertificate {
  Signed<PrePrepare> pre_prepare;
  std::vector<Signed<Commit>> commits;
};

// All that executing the requests up to a sequence number leaves behind.
struct State {
  struct LastReply {
    uint64_t timestamp = 0;
    std::string result = {};
  };
  std::string service = {};
  std::map<NodeId, LastReply> replies = {};  // by client
};
uint64_t digest_of(const State& state);

struct Checkpoint {
  uint64_t sequence = 0, digest = 0;

  bool operator==(const Checkpoint&) const = default;
};

struct StableCheckpoint : Checkpoint {
  std::vector<Signed<Checkpoint>> proof = {};  // sequence number 0 needs none
};

struct ViewChange {
  uint64_t view = 0;  // the new one
  StableCheckpoint stable = {};
  std::vector<PreparedCertificate> prepared = {};  // above it, by rising sequence number
};

struct NewView {
  uint64_t view = 0;
  std::vector<Signed<ViewChange>> view_changes = {};
  std::vector<Signed<PrePrepare>> pre_prepares = {};
};

// How far the sender is; the others answer with what it lacks.
struct Status {
  uint64_t view = 0;
  bool active = true;  // false: it waits for the NewView
  uint64_t stable = 0, executed = 0;
};

struct StateTransfer {
  StableCheckpoint stable = {};
  std::optional<State> state = {};  // none: the receiver has it, and lacks only the proof
};

using Message = std::variant<Signed<Request>, Signed<PrePrepare>, Signed<Prepare>, Signed<Commit>,
                             Signed<Reply>, Signed<Checkpoint>, Signed<ViewChange>, Signed<NewView>,
                             Signed<Status>, Signed<CommittedCertificate>, Signed<StateTransfer>>;
const char* kind_name(const Message& message);

// nullptr: the message is of another kind.
template <class Body>
const Body* body_of(const Message& message) {
  const auto* found = std::get_if<Signed<Body>>(&message);
  return found == nullptr ? nullptr : &**found;
}

}  // namespace coterie::pbft
