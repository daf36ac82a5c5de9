// Finds the continuous backups that read from any node of the cluster. Below feature level 13,
// sharding would end them. From then on none is reported.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/server/connection/clients/client.h"

namespace coterie::server {

class Services;

// One of them, as in "from 10.0.0.5:50412 at node 2". Empty: there is none. None: the other nodes are
// being asked, and the client's command is to be held (OtherNodes::inquire). Shortly after any backup,
// a node that does not answer is assumed to have one, which is about to turn to another node.
std::optional<std::string> find_continuous_backup(Services& services, Client& client);

// This node's answer, if `words` are that question of another node.
std::optional<std::string> answer_about_backups(const Services& services,
                                                const std::vector<std::string>& words);

}  // namespace coterie::server
