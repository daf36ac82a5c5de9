// The leader of a cluster that `coterie up` runs.
#pragma once

#include <cstdint>
#include <string>

#include "cli/common/cluster_folder.h"
#include "cli/common/login_flags.h"

namespace coterie::cli {

// Its number. Waits for an election, unless no node runs. `password` counts if `login` has none.
// Errors as of find_running_leader() and GivenLogin::apply().
Result<uint64_t> find_local_leader(const ClusterRecord& record, const LoginFlags& login,
                                   const std::string& password = "");

}  // namespace coterie::cli
