// How long it takes at least until all users have a file (Kurose & Ross, "Computer Networking",
// on peer-to-peer file distribution). `origin` and `user` are the times in which each uploads it
// once. The experiments use none of this.
#pragma once

#include <algorithm>

#include "coterie/base/random.h"

namespace coterie::labs::structure {

inline double client_server_time(double users, double origin) { return users * origin; }

// The origin sends each byte once, and all links together carry a copy for each user.
inline double swarm_time_least(double users, double origin, double user) {
  return std::max(origin, users / (1 / origin + users / user));
}

// The limit of the fitted checks: its factors were chosen by experiment, and it is no theorem.
// The bound needs endlessly small pieces and
// a perfect plan. Whole pieces take log2(users) hops to reach everybody, and peers that choose on
// their own waste some of the origin's uploads on pieces that others have.
inline double swarm_time_allowed(double users, double origin, double user, double pieces) {
  const double hops = portable_log(users) / portable_log(2);
  return 1.25 * swarm_time_least(users, origin, user) + origin +
         2 * hops * std::max(origin, user) / pieces;
}

}  // namespace coterie::labs::structure
