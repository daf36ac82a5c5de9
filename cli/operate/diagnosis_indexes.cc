// Judges the search indexes. See diagnosis.h.
#include "cli/operate/diagnosis.h"

namespace coterie::cli {

std::vector<Finding> judge_indexes(const ClusterFacts& cluster) {
  std::vector<Finding> findings;
  findings.reserve(cluster.failed_indexes.size());
  for (const std::string& name : cluster.failed_indexes) {
    findings.push_back({Severity::problem, "indexes",
                        "the index '" + name + "' did not fit into memory, and refuses all queries",
                        "Make room, and then use FT.DROPINDEX and FT.CREATE"});
  }
  return findings;
}

}  // namespace coterie::cli
