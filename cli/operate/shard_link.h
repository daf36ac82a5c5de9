// COTERIE SHARD as a client sends it, for `coterie shard` and for `coterie up --shards`.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "cli/operate/prefix_proposals.h"
#include "coterie/base/result.h"
#include "coterie/client/client.h"

namespace coterie::cli {

// The fields of COTERIE SHARD LIST: see docs/operate/sharding.md.
struct ListedGroup {
  uint64_t id = 0, leader = 0, copies = 0, slot_count = 0, keys = 0, bytes = 0;
  std::string slots;
  std::vector<uint64_t> members;
  std::vector<std::string> zones;
  bool pinned_only = false, leaving = false;
  uint64_t load = 0;
  std::vector<std::pair<uint64_t, uint64_t>> busy_slots;  // slot and load
  uint64_t witness = 0;

  bool has_slots(uint64_t first, uint64_t last) const;
};

struct ListedPrefix {
  std::string prefix, state;
  uint64_t slot = 0, group = 0;
};

struct ShardList {
  std::string json;  // the whole reply
  bool sharded = false, settled = false;
  uint64_t version = 0, rate = 0, slots_planned = 0;
  std::vector<ListedGroup> groups;
  std::vector<std::pair<std::string, uint64_t>> pins;  // tag and group
  std::string cause;
  std::vector<std::string> pending, problems;
  std::vector<ListedPrefix> prefixes;

  // Of the groups that stay, those that hold only pinned tags, or the others.
  uint64_t count(bool pinned_only) const;
  std::string waits_for() const;  // in one line
};

// The reply to a change.
struct ShardPlan {
  std::string json;
  bool changed = false;
  uint64_t version = 0;
  std::vector<std::string> steps;  // each in a few words, beginning with a verb
  std::vector<std::string> reasons;
  std::vector<std::pair<uint64_t, uint64_t>> planned;  // group and number of slots
};

class ShardLink {
 public:
  explicit ShardLink(client::Client client) : client_(std::move(client)) {}

  // Errors of both: Fault::invalid, the cluster has said no; Fault::refused, it does not accept the
  // login; others may pass.
  // list() prefers a node that knows this version of the map, or a later one.
  Result<ShardList> list(uint64_t version = 0) const;
  // The words behind COTERIE SHARD. They must be safe to repeat, which ADD is only with TOTAL.
  Result<ShardPlan> change(const std::vector<std::string>& words) const;
  std::vector<PrefixProposal> proposals() const;  // also empty if the cluster does not tell them

 private:
  Result<std::string> ask(const std::vector<std::string>& words, Duration keep_trying,
                          uint64_t version = 0) const;

  client::Client client_;
};

}  // namespace coterie::cli
