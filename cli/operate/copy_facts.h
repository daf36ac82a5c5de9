// What a node says of the cluster's copies elsewhere: its jobs, its standby, or the primary whose standby it is.
// `coterie status` and `coterie doctor` show the same findings.
#pragma once

#include <string_view>
#include <vector>

#include "cli/operate/diagnosis.h"

namespace coterie::cli {

// `json`: as client::NodeView::copies.
std::vector<Finding> judge_copies(std::string_view json, WallTime now);

}  // namespace coterie::cli
