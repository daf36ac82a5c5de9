// Holds back what passes between a node and its own groups, as queues between cores would. The messages
// of one group keep their order, and those of different groups overtake each other. Only the simulator
// asks for delays (NodeOptions::local_delay).
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"

namespace coterie::shard {

class LocalDelays {
 public:
  explicit LocalDelays(std::function<Duration()> draw) : draw_(std::move(draw)) {}

  bool are_wanted() const { return draw_ != nullptr; }
  // REQUIRES: are_wanted()
  void hold(GroupId group, Instant now, std::function<void()> deliver) {
    Instant& last = last_due_.try_emplace(group, now).first->second;
    last = std::max(last, now + draw_());
    held_.emplace(last, std::move(deliver));
  }
  void deliver_due(Instant now) {
    while (next_deadline() <= now) held_.extract(held_.begin()).mapped()();
  }
  bool empty() const { return held_.empty(); }
  Instant next_deadline() const { return empty() ? Instant::never() : held_.begin()->first; }

 private:
  const std::function<Duration()> draw_;
  std::map<GroupId, Instant> last_due_;
  std::multimap<Instant, std::function<void()>> held_;
};

}  // namespace coterie::shard
