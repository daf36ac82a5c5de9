// An algorithm for mutual exclusion as the papers state it: rules for a node whose messages arrive
// once and in order, those to itself too. Mutex (mutex.h) provides such channels.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "coterie/base/machine.h"

namespace coterie::exclusion {

struct MutexMessage {
  enum class Kind : uint8_t { request, reply, release, failed, inquire, yield, token };
  Kind kind = Kind::request;
  uint64_t time = 0;    // of the sender's Lamport clock, where the algorithm needs it
  uint64_t number = 0;  // of all from this sender to this receiver, from 1
};
const char* kind_name(MutexMessage::Kind kind);

using Outbox = std::vector<Outgoing<MutexMessage>>;

class Rules {
 public:
  using Kind = MutexMessage::Kind;

  virtual ~Rules() = default;
  virtual void start(Outbox&) {}
  virtual void request(Outbox& out) = 0;  // REQUIRES: its last request was released
  virtual void receive(NodeId from, const MutexMessage& message, Outbox& out) = 0;
  virtual bool may_enter() const = 0;     // REQUIRES: it has a request
  virtual void release(Outbox& out) = 0;  // REQUIRES: it has entered
};

// `nodes`: as MutexOptions::nodes.
std::unique_ptr<Rules> lamport_rules(NodeId self, const std::vector<NodeId>& nodes);
std::unique_ptr<Rules> ricart_agrawala_rules(NodeId self, const std::vector<NodeId>& nodes);
std::unique_ptr<Rules> maekawa_rules(NodeId self, const std::vector<NodeId>& nodes, bool inquires);
std::unique_ptr<Rules> token_ring_rules(NodeId self, const std::vector<NodeId>& nodes);

}  // namespace coterie::exclusion
