// A group's side of a usage poll: what it tells of its memory, and how it takes its new shares
// (data/group_budget.h). The wire forms are format (docs/formats/room.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/digest.h"
#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::state {

namespace snapshot {
class FrameReader;
class FrameWriter;
}  // namespace snapshot

struct QuotaReport {
  std::string name = {};
  uint64_t limit = 0;
  uint64_t own = 0;  // with `reserved`
  uint64_t reserved = 0;
  uint64_t credit = 0;
  bool counted = true;
};

// A key drawn at random, which stands for so many bytes. Of all groups, the lowest are evicted first.
struct EvictionSample {
  int64_t frequency = 0;
  int64_t time_ms = 0;
  uint64_t lot = 0;
  uint64_t bytes = 0;
};

struct BudgetReport {
  uint64_t applied = 0;
  GroupBudget budget = {};
  uint64_t maxmemory = 0, ceiling = 0, working = 0;
  uint64_t own = 0;  // own_bytes()
  uint64_t credit = 0;
  uint64_t arriving = 0;  // the keys of slots that it does not own yet
  bool evictable = false;
  std::vector<QuotaReport> quotas = {};  // by name
  SlotRanges owned = {};
  std::vector<EvictionSample> samples = {};
  uint64_t prefix_rules = 0;    // their version
  bool has_two_limits = false;  // these two as in memory_limits.h
  uint64_t beside_ceiling = 0;

  static constexpr size_t wire_fields_min = 13;

  uint64_t own_on_node() const { return bytes_above(own, beside_ceiling); }
  const QuotaReport* quota(std::string_view name) const;  // nullptr: it has no such quota
};

// Without `owned` and `samples`, which take longer. REQUIRES: state.budget
BudgetReport report_budget(const StateData& state);
Payload encode(const BudgetReport& report);
std::optional<BudgetReport> decode_budget_report(const Payload& bytes);

// Takes them unless it has some from a later usage poll.
Reply set_shares(StateData& state, const BudgetShares& shares);

// For snapshots and digests: the GroupBudget, the reservations, and the sweep of expired keys.
void write_budget(const StateData& state, snapshot::FrameWriter& frame);  // nothing without a room
bool read_budget(StateData& state, snapshot::FrameReader& in);            // false: malformed
void add_budget_to(Digest& digest, const StateData& state);

}  // namespace coterie::state
