// A token bucket for each client, so that one who floods a server uses up only its own share (the
// idea of Nagle, "On Packet Switches with Infinite Storage", RFC 970). It is worth as much as the
// clients' identities: who can invent new ones gets a new bucket with each.
//
// Memory is bounded. Only a full bucket is forgotten, since a new one is the same; while the table
// is full and the longest unused bucket is not, unknown clients are refused. O(log clients) a call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "coterie/base/time.h"
#include "coterie/client/guard/token_bucket.h"

namespace coterie::secure {

class RateLimiter {
 public:
  // REQUIRES: clients_max > 0
  RateLimiter(const guard::TokenBucket::Options& each, size_t clients_max);

  bool admit(uint64_t client, Instant now);

 private:
  struct Client {
    guard::TokenBucket bucket;
    Instant admitted;  // last
  };

  bool make_room(Instant now);

  guard::TokenBucket::Options each_;
  size_t clients_max_;
  std::map<uint64_t, Client> clients_;
  std::set<std::pair<Instant, uint64_t>> by_use_;
};

}  // namespace coterie::secure
