// Gathers the facts that diagnosis.h judges. Neither function changes any data.
#pragma once

#include <string>
#include <vector>

#include "cli/operate/diagnosis.h"
#include "cli/operate/progress.h"
#include "coterie/base/result.h"
#include "coterie/client/redis_url.h"

namespace coterie::cli {

// As a node would find this machine if this process started it with `data` as its data directory,
// which need not exist. Syncs a nameless file there for up to two seconds. Fault::invalid: `data`
// is no directory.
Result<MachineFacts> examine_machine(const std::string& data);

struct ClusterExamination {
  Duration patience = seconds(3);  // for each connection and each reply
  bool digests = false;            // a node may have to read all its keys for that
};

// Asks the first of `urls` that answers for the members, and then each of them with the same login.
// If none answers, the error is that of the first. While is_settling(), it asks again, for at most 3 s.
Result<ClusterFacts> examine_cluster(const std::vector<client::RedisUrl>& urls,
                                     const ClusterExamination& how, Progress& progress);

}  // namespace coterie::cli
