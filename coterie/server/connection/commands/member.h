// COTERIE MEMBER: lists the nodes of the cluster, and asks the node to change them
// (server/node/group/member_changes.h). See docs/operate/members.md.
#pragma once

#include "coterie/server/connection/clients/local_command.h"

namespace coterie::server {

Outcome run_coterie_member(LocalCall& call);

}  // namespace coterie::server
