// See rate_limiter.h.
#include "coterie/course/algorithms/secure/rate_limiter.h"

#include "coterie/base/assert.h"

namespace coterie::secure {

RateLimiter::RateLimiter(const guard::TokenBucket::Options& each, size_t clients_max)
    : each_(each), clients_max_(clients_max) {
  COTERIE_ASSERT(clients_max > 0);
}

bool RateLimiter::admit(uint64_t client, Instant now) {
  auto found = clients_.find(client);
  if (found == clients_.end()) {
    if (!make_room(now)) return false;
    found = clients_.emplace(client, Client{guard::TokenBucket(each_, now), now}).first;
  }
  if (!found->second.bucket.take(1, now)) return false;
  by_use_.erase({std::exchange(found->second.admitted, now), client});
  by_use_.emplace(now, client);
  return true;
}

bool RateLimiter::make_room(Instant now) {
  if (clients_.size() < clients_max_) return true;
  const auto oldest = clients_.find(by_use_.begin()->second);
  if (oldest->second.bucket.tokens(now) < each_.burst) return false;
  clients_.erase(oldest);
  by_use_.erase(by_use_.begin());
  return true;
}

}  // namespace coterie::secure
