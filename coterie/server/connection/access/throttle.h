// A rate that several connections share: a token bucket, and a queue of the connections that wait
// for it. They are served in turn, as in deficit round robin (Shreedhar & Varghese 1996), so one
// with a deep pipeline delays another by at most one turn.
//
// One token lets a request begin. What it costs beyond that is borrowed afterwards, and all the
// connections wait until the debt is paid.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>

#include "coterie/base/token_bucket.h"
#include "coterie/server/connection/clients/client_info.h"

namespace coterie::server {

class Throttle {
 public:
  // No debt takes longer to pay. What a request costs beyond that is forgiven.
  static constexpr int64_t debt_seconds_max = 60;

  // The throttles for which somebody waits, by the time at which serve() is due.
  using Agenda = std::multimap<Instant, Throttle*>;
  // Of one connection at one throttle. It must not move while it waits.
  struct Place {
    ClientId client = 0;
    int64_t credit = 0;  // tokens that it has been given and has not used
    bool waits = false;
  };
  struct Rate {
    int64_t per_second = 0;  // 0: no limit
    int64_t burst = 0;
    bool prepaid = true;  // false: passing takes no token, and only borrow() does
    bool operator==(const Rate&) const = default;
  };

  Throttle() = default;
  Throttle(const Throttle&) = delete;
  Throttle& operator=(const Throttle&) = delete;

  // Another rate begins with a full bucket. REQUIRES: nobody waits
  void set_rate(const Rate& rate, Instant now);
  bool rested(Instant now) const;   // it is as if it had never been used
  bool is_open(Instant now) const;  // nobody waits, and there is a token

  // Whether the connection may begin a request. If not, it waits until serve() names it.
  bool pass(Place& place, Agenda& agenda, Instant now);
  void charge(Place& place, int64_t tokens, Instant now);  // from its credit first
  void borrow(int64_t tokens, Instant now);
  void withdraw(Place& place, Agenda& agenda);  // it stops waiting, and loses its credit

  // Gives credit to those whose turn has come, in all throttles.
  static void serve(Agenda& agenda, Instant now, const std::function<void(ClientId)>& released);

 private:
  int64_t batch() const;
  void serve_queue(Instant now, const std::function<void(ClientId)>& released);
  void enter(Agenda& agenda, Instant now);

  Rate rate_;
  std::optional<TokenBucket> bucket_;
  std::list<Place*> queue_;
  Agenda::iterator entry_;  // valid while the queue is not empty
};

}  // namespace coterie::server
