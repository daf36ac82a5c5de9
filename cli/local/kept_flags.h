// The flags that `coterie up` keeps from one start of a cluster to the next, so that leaving one out
// drops no protection: --tls, --audit, --shards, and those for `coterie serve`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/cluster_folder.h"

namespace coterie::cli {

struct KeptFlag {
  std::string name;                    // without dashes
  std::optional<std::string> value{};  // none: it takes none, or its value must be given again
};
using KeptFlags = std::vector<KeptFlag>;

// What one command line says about the nodes.
struct NodeFlags {
  bool tls = false, audit = false;
  std::vector<std::string> serve_arguments{};
  uint64_t shards = 0;
};

// Those that the next start is to have as well. Paths become absolute. Secrets are left out, because
// they would lie beside the data that they protect.
KeptFlags flags_to_keep(const NodeFlags& flags);

// Adds the `earlier` flags that `flags` do not replace, and returns them. Fault::invalid: one must be
// given again.
Result<KeptFlags> add_earlier_flags(NodeFlags& flags, const KeptFlags& earlier);

// As they would be typed.
std::string flags_text(const KeptFlags& flags);

// Empty for a new cluster. Values count only in a file that is private to this user: another author
// could name any file to write, or a configuration with any command. Errors say what to do.
Result<KeptFlags> read_kept_flags(const ClusterFolder& folder);
Result<void> write_kept_flags(const ClusterFolder& folder, const KeptFlags& flags);

}  // namespace coterie::cli
