// A registry of services with leases: an instance is listed as long as it keeps announcing itself,
// so one that crashes disappears without anybody's help (Gray & Cheriton, "Leases", 1989; for
// discovery: Waldo, "The Jini Architecture for Network-Centric Computing", 1999).
//
//   Assumes     Messages may be lost, repeated and overtaken, but none takes longer than a lease.
//   Guarantees  An instance is listed for one lease after its last announcement has arrived, and
//               not again once its withdrawal has.
//   Recovery    Nothing is stored: the announcements fill the list again. Until they have had one
//               lease to do so a restarted registry is silent, since half a list would replace the
//               good ones in the resolvers' caches.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "coterie/course/algorithms/naming/protocol.h"

namespace coterie::naming {

struct RegistryOptions {
  Duration lease = seconds(30);
  Duration time_to_live = seconds(30);  // of its answers
  bool restarted = false;
  size_t instances_max = 10'000;  // a withdrawn one counts for another lease
};

class Registry : public Role {
 public:
  Registry(const RegistryOptions& options, Now now);  // REQUIRES: lease > 0

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return first_expiry_; }

  std::vector<Instance> listed(const std::string& name) const;  // by identifier

 private:
  struct Lease {
    NodeId address;
    Instant until;
    bool withdrawn = false;
  };

  void expire(Instant now);
  void record(NodeId from, const Message& message, Instant now, Effects& out);

  RegistryOptions options_;
  Instant silent_until_;
  Instant first_expiry_ = Instant::never();  // no lease ends earlier
  std::map<std::pair<std::string, InstanceId>, Lease> leases_;
};

struct RegistrantOptions {
  NodeId registry;
  std::string name;
  InstanceId instance;              // a new one at each start
  Duration interval = seconds(10);  // a third of the lease, so that a loss does no harm
};

// Announces an instance from its start on. After Withdraw it repeats the withdrawal instead.
class Registrant : public Role {
 public:
  Registrant(RegistrantOptions options, Now now);  // REQUIRES: interval > 0

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return send_at_; }

  InstanceId instance() const { return options_.instance; }

 private:
  RegistrantOptions options_;
  Message::Kind says_ = Message::Kind::announce;
  Instant send_at_;
};

}  // namespace coterie::naming
