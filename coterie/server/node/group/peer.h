// What a group knows of each node that it talks to.
#pragma once

#include <map>
#include <string>

#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/replica/long_work.h"

namespace coterie::node {

struct Peer {
  Hello hello;
  bool heard = false;
  Instant heard_at;
  bool linked = false;          // our link to it is up
  bool warned = false;          // of another cluster or a second holder of its id
  bool warned_of_kind = false;  // that its --witness does not fit its place
  std::string too_old;          // why its Hellos are refused, and what to do; empty: they are not
  Instant redial_at = Instant::never();   // if what answers at its address stays silent
  Instant follows_by = Instant::never();  // if it is still in the cluster that this one replaces

  // It has said nothing for so long that it may have been replaced.
  bool is_silent(Instant now, Duration election_timeout) const {
    return !heard || now - heard_at >= in_proportion(seconds(3), election_timeout);
  }
};

using PeerTable = std::map<NodeId, Peer>;

}  // namespace coterie::node
