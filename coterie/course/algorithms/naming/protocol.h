// Service discovery: what its three roles say to each other and to their users. A Registrant
// announces an instance of a service, the Registry lists it, and a Resolver finds it for a client.
//
// Three things are kept apart (Saltzer, "On the Naming and Binding of Network Destinations", RFC
// 1498, for the first two):
//   name        what is wanted: "orders". It outlives every process
//   address     where a message goes. Another process may have it tomorrow
//   identifier  one process from its start to its end; never used again
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"

namespace coterie::naming {

using InstanceId = Id<struct InstanceTag>;

struct Instance {
  InstanceId id;
  NodeId address;
  bool operator==(const Instance&) const = default;
};

struct NamingMessage {
  enum class Kind : uint8_t {
    announce,  // the sender is `instance` of `name`, for another lease
    withdraw,  // and now no longer
    full,      // the registry has no room for that announcement
    query,
    answer,
  };
  Kind kind = Kind::query;
  std::string name;
  InstanceId instance = {};
  uint64_t query = 0;                    // an answer repeats it
  std::vector<Instance> instances = {};  // of an answer
  Duration time_to_live = {};            // likewise
};

// To a Registrant: its service is about to stop.
struct Withdraw {};
// To a Resolver, which gives one Resolved for each.
struct Resolve {
  std::string name;
  uint64_t request = 0;
};
// To a Resolver: a call of this instance has failed.
struct Unreachable {
  std::string name;
  InstanceId instance;
};

struct Resolved {
  enum class Status : uint8_t {
    fresh,    // within its time to live; no instances: the name has none
    stale,    // the registry is silent, and this is its last answer
    unknown,  // there is no such answer either, or the resolver is at a limit
  };
  uint64_t request = 0;
  Status status = Status::unknown;
  std::vector<Instance> instances = {};
};

// The types of base/machine.h, for all three roles. Each ignores the inputs of the others.
struct Role {
  using Message = NamingMessage;
  using Input = std::variant<Tick, Received<Message>, Withdraw, Resolve, Unreachable>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<Resolved> resolved;
    bool registry_full = false;  // a Registrant is not listed; it goes on trying
    void clear() { messages.clear(), resolved.clear(), registry_full = false; }
  };
};

}  // namespace coterie::naming
