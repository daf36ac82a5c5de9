// HOTKEYS. On the ordinary port a session covers the clients of all nodes, as it would on one server. On the
// cluster port it covers those of one node, as in Redis Cluster.
#pragma once

#include <string>

#include "coterie/base/result.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/statistics/hot_keys.h"

namespace coterie::server {

struct NodeFacts;

// The words behind HOTKEYS START. An error has the text that Redis gives, without its code.
Result<HotKeyOptions> parse_hot_key_options(Words words, bool has_slots);

std::string hotkeys_section(const NodeFacts& facts);  // of INFO

}  // namespace coterie::server
