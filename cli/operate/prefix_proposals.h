// The prefix rules that a cluster proposes (COTERIE PREFIXES), for `coterie shard add` and `coterie doctor`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/base/time.h"

namespace coterie::client {
class Client;
}

namespace coterie::cli {

struct PrefixProposal {
  std::string prefix;  // safe to print
  double share = 0;    // of the transactions with several keys

  std::string share_in_words() const;
  std::string command() const;  // that adds the rule, for a shell
};

// The most used first. None: the cluster does not answer, or does not tell this user.
std::optional<std::vector<PrefixProposal>> ask_for_proposals(const client::Client& cluster,
                                                             Duration patience);

}  // namespace coterie::cli
