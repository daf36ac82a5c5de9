// All that the connections of a node see of it. Different objects may implement the interfaces, but
// they draw their tickets from one sequence.
#pragma once

#include "coterie/server/node/messages/administration.h"
#include "coterie/server/node/messages/durability.h"
#include "coterie/server/node/messages/eventual_gateway.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/node/messages/node_view.h"

namespace coterie::node {

struct Interfaces {
  Gateway* gateway = nullptr;
  const NodeView* view = nullptr;
  Administration* administration = nullptr;
  Durability* durability = nullptr;
  EventualGateway* eventual = nullptr;
};

}  // namespace coterie::node
