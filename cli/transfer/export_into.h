// The flags of `coterie export` that name a Redis Cluster to load the file into.
#pragma once

#include <optional>
#include <string>

#include "cli/common/login_flags.h"
#include "coterie/operate/export/into_cluster.h"

namespace coterie::cli {

class IntoFlags {
 public:
  explicit IntoFlags(Flags& flags);
  IntoFlags(const IntoFlags&) = delete;
  IntoFlags& operator=(const IntoFlags&) = delete;

  // None: there is no --into. Errors are as for GivenLogin::apply.
  Result<std::optional<exporter::ClusterTarget>> target(bool replace, Duration patience) const;

 private:
  std::string url_;
  GivenLogin login_{"--into-"};
};

}  // namespace coterie::cli
