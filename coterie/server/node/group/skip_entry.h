// The last resort against an entry that no node survives: its requests are taken out of the log of
// the replica from which the cluster is recovered (force_new_cluster.h).
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/base/result.h"

namespace coterie::node {

struct SkippedEntry {
  // To be written over the log: that entry without its requests, and all entries behind it.
  std::vector<Entry> entries;
  std::map<std::string, uint64_t>
      requests;  // how many were taken out, by the name of their command
};

// Each request is replaced by one that changes no key, so that the numbers of its session have no gap
// and later requests are applied. Changes of users and their limits stay, so that nothing revoked comes back,
// unless the entry holds nothing else. Fault::invalid: `log` has no such entry with requests.
Result<SkippedEntry> skip_entry(std::span<const Entry> log, Index index);

// For a message. The number may be unknown to this version.
std::string command_name(uint16_t number);

}  // namespace coterie::node
