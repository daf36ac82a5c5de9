// The servers that could not follow this node. Redis asks again at once, and each attempt costs a pass over all
// keys, or a full copy. So it is refused for a while that grows with each failure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/server/connection/sync_clients/greeting.h"

namespace coterie::server {

class Setbacks {
 public:
  struct Setback {
    FollowerIdentity who;
    std::string reason;               // it names no key
    std::vector<std::string> losses;  // that it has not accepted. None: a copy has failed
    uint64_t count = 0;
    Instant first_at, asked_at, retry_at;

    // Redis asks every second, for as long as it wants to follow.
    bool is_current(Instant now) const { return now - asked_at < seconds(3); }
  };

  const Setback& add(const FollowerIdentity& who, std::string reason,
                     std::vector<std::string> losses, Instant now) {
    Setback& one = by_address_[who.address()];
    if (one.who != who || one.losses.empty() != losses.empty()) one = {};
    if (one.count++ == 0) one.first_at = now;
    // One broken copy may be the link's fault. Keys that are lost may be deleted any moment.
    const uint64_t doublings = std::min<uint64_t>(one.count - 1, losses.empty() ? 6 : 4);
    one.retry_at = now + seconds((int64_t{1} << doublings) - 1);
    one.who = who;
    one.reason = std::move(reason);
    one.losses = std::move(losses);
    one.asked_at = now;
    return one;
  }
  // Null: it has had none with these settings.
  const Setback* on_asked(const FollowerIdentity& who, Instant now) {
    const auto found = by_address_.find(who.address());
    if (found == by_address_.end() || found->second.who != who) return nullptr;
    found->second.asked_at = now;
    return &found->second;
  }
  void clear(const FollowerIdentity& who) {
    if (!by_address_.empty()) by_address_.erase(who.address());
  }
  void forget_old(Instant now) {
    std::erase_if(by_address_,
                  [&](const auto& one) { return now - one.second.asked_at > seconds(3'600); });
  }
  const std::map<std::string, Setback>& all() const { return by_address_; }

 private:
  std::map<std::string, Setback> by_address_;
};

}  // namespace coterie::server
