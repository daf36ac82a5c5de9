// Where VIEW SCAN and VIEW GET go. A view's keys stay with the groups that had them when it was opened, so
// slots may move meanwhile. A scan visits these groups in turn: its cursor is "POSITION/CURSOR", the position
// of a group among them and that group's own cursor.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/server/shard/router/request.h"

namespace coterie::shard {

struct ViewRoute {
  GroupId group = state::control_group;
  std::vector<std::string> args = {};
  Reply error = {};                 // not empty: it goes nowhere
  size_t position = 0, groups = 0;  // of a scan; no groups: the reply needs no change

  // The client's reply for that of the group.
  Reply reply_for(Response reply) const;
};

// Whether this node's replica of the control group has the view that the request names.
bool knows_view(const Groups& groups, const Request& request);
// A view that is not known, or older than the shards, is the control group's business.
ViewRoute route_to_view(const Groups& groups, const Request& request);

}  // namespace coterie::shard
