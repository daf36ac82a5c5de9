// A resolver turns a name into instances, and keeps each answer for its time to live, as in DNS
// (RFC 1034, section 5.3). Empty answers are kept too (RFC 2308), and an expired one is used when
// the registry is silent (RFC 8767). All requests that wait for a name share one query.
//
// The time to live counts from the query, so that a slow answer does not live longer. An instance
// that the client reports as unreachable makes it ask again, and is left out while there are
// others: the registry lists a dead instance until its lease is over.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "coterie/course/algorithms/naming/protocol.h"

namespace coterie::naming {

struct ResolverOptions {
  NodeId registry;
  uint64_t first_query = 1;  // random at each start, so that no answer from before it fits
  Duration timeout = milliseconds(100);
  uint32_t attempts = 2;
  Duration stale_max = seconds(86'400);  // beyond the time to live
  Duration avoid_for = seconds(60);      // an unreachable instance; best lease + time to live
  size_t names_max = 1'000;              // then the answer that expires first is dropped
  size_t waiting_max = 1'000;            // requests for one name
};

class Resolver : public Role {
 public:
  explicit Resolver(const ResolverOptions& options);  // REQUIRES: timeout, attempts > 0

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

 private:
  struct Cached {
    std::vector<Instance> instances;
    Instant expires;
    std::map<InstanceId, Instant> avoided_until;  // some of `instances`

    std::vector<Instance> usable(Instant now) const;
  };
  struct Query {
    uint64_t number = 0;
    Instant began, timeout_at;
    uint32_t attempts = 0;
    std::vector<uint64_t> waiting;
  };

  void on(Tick input, Instant now, Effects& out);
  void on(const Received<Message>& input, Instant now, Effects& out);
  void on(const Resolve& input, Instant now, Effects& out);
  void on(const Unreachable& input, Instant now, Effects& out);
  void on(Withdraw, Instant, Effects&) {}

  void ask(const std::string& name, Query& query, Instant now, Effects& out) const;
  Resolved without_answer(const std::string& name, uint64_t request, Instant now) const;

  ResolverOptions options_;
  uint64_t next_query_;
  std::map<std::string, Cached> cache_;
  std::map<std::string, Query> queries_;
};

}  // namespace coterie::naming
