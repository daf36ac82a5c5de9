// How a group of a sharded cluster keeps limits that it shares with other groups
// (docs/decisions/0086-shared-limits.md). For each limit its log has told it what the others use, so it
// judges a command as one server would. That news gets old, so it comes with a grant: beyond that the
// group does not grow until the next usage poll of all groups.
//
// The wire forms of these structures are format (docs/formats/room.md). All sizes are bytes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::state {

struct Quota;
struct StateData;

struct BudgetShare {
  uint64_t limit = 0;               // for all groups that share it; 0: there is none
  uint64_t elsewhere = 0;           // what the others used at the usage poll
  uint64_t base = 0;                // what this group used then
  uint64_t grant = 0;               // what it may use until the next one
  uint64_t reserved_elsewhere = 0;  // a part of `elsewhere`

  bool is_exceeded(uint64_t own) const { return limit > 0 && own + elsewhere > limit; }
};

struct QuotaShare {
  std::string name = {};
  BudgetShare share = {};
};

// The result of a usage poll, for one group.
struct BudgetShares {
  uint64_t based_on = 0;    // the group's applied index in the usage poll; 0: there has been none
  BudgetShare memory = {};  // of maxmemory
  BudgetShare node = {};    // of the group's node with the least room
  std::vector<QuotaShare> quotas = {};         // by name
  uint64_t ceiling = 0;                        // the group's setting at the usage poll
  uint64_t slack = 0;                          // by how much one request may cross `node.grant`
  uint64_t claimed_elsewhere = 0;              // on that node, by claims and arriving slots
  uint64_t claim_seen = 0, claim_granted = 0;  // of GroupBudget::claim
  uint64_t evict_until = 0;                    // for GroupBudget::evicted
  uint64_t claims_ended = 0;                   // tells which claim those are about
  bool evictable_elsewhere = false;
  bool partial = false;         // a group did not answer, or slots were changing hands
  uint64_t groups_on_node = 0;  // the most on any of its nodes, from level 19 on; 0: not known

  static constexpr size_t wire_fields_min = 13;
};

struct QuotaBytes {
  std::string name = {};
  int64_t bytes = 0;

  bool operator==(const QuotaBytes&) const = default;
};

// What some keys take, or by how much they grow: in all, and under each quota.
struct BudgetUse {
  int64_t bytes = 0;
  std::vector<QuotaBytes> quotas = {};  // by name, without zeros

  int64_t of_quota(std::string_view name) const;
  void add_to_quota(std::string_view name, int64_t more);
  void add(const BudgetUse& other, int64_t times = 1);
  BudgetUse gains() const;  // without what is negative
  bool operator==(const BudgetUse&) const = default;
};

struct GroupBudget {
  BudgetShares shares = {};
  BudgetUse reserved = {};  // these two are the sums of sharding/reservations.h
  uint64_t allowed = 0;
  uint64_t evicted = 0;  // in all
  // A request wants the group to reach this size, beyond its grant. Other groups see that before it is
  // granted, so two of them cannot take the same room. 0: none does.
  uint64_t claim = 0;
  int64_t claimed_at_ms = 0;  // steady time
  uint64_t claims_ended = 0;

  void end_claim() {
    claims_ended += claim > 0 ? 1 : 0;
    claim = shares.claim_seen = shares.claim_granted = 0;
  }
};

constexpr uint64_t bytes_above(uint64_t bytes, uint64_t mark) {
  return bytes > mark ? bytes - mark : 0;
}

// Of the state's own keys, without reservations.
BudgetUse budget_use(const StateData& state);
BudgetUse growth_since(const BudgetUse& before, const StateData& state);

// With reservations. Without a GroupBudget they are counted_bytes() and used_bytes().
uint64_t own_bytes(const StateData& state);
uint64_t own_bytes(const StateData& state, const Quota& quota);
// All zeros if there is none.
BudgetShare share_of_quota(const BudgetShares& shares, std::string_view name);
// What counts against the quota besides the state's own keys.
uint64_t bytes_beside(const StateData& state, const Quota& quota);

// Copies it first if a copy of the state shares it. REQUIRES: state.budget
GroupBudget& budget_for_write(StateData& state);

}  // namespace coterie::state
