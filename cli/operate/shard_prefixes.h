// The first step of `coterie shard add`: it proposes prefix rules, and adds them if the user agrees, so
// that the keys of a queue are never spread over several groups.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/operate/shard_link.h"

namespace coterie::cli {

struct PrefixOffer {
  std::string choice;  // the value of --prefixes
  bool dry_run = false;
  bool json = false;  // nothing is printed or asked
};

struct OfferedPrefixes {
  std::vector<PrefixProposal> proposals;
  bool accepted = false;

  // The cluster's plan, with the field `proposed_prefixes`. REQUIRES: it is a JSON object
  std::string added_to(std::string_view plan_json) const;
};

// `add`: the words of the change that is to follow. If the cluster would refuse it, no rule is added.
Result<OfferedPrefixes> offer_prefix_rules(const ShardLink& link, const PrefixOffer& offer,
                                           std::vector<std::string> add);

// What adding or dropping the rule does, beginning with a verb.
std::string prefix_step(std::string_view prefix, bool adds, bool is_sharded);

}  // namespace coterie::cli
