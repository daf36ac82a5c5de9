// See share_plan.h.
#include "coterie/server/shard/budget/share_plan.h"

#include <algorithm>
#include <tuple>

namespace coterie::shard {

namespace {

using state::BudgetReport;
using state::BudgetShare;
using state::BudgetShares;
using state::bytes_above;

// However little is free, the groups together are granted this part of a limit.
constexpr uint64_t least_grant_divisor = 64;
constexpr uint64_t least_grant_bytes_max = 4u << 20;

bool has_used_half(const BudgetShare& share, uint64_t own) {
  return share.limit > 0 && own > share.base + (share.grant - share.base) / 2;
}

bool is_nearly_used_up(const BudgetShare& share) {
  return share.limit > 0 && share.base + share.elsewhere > share.limit / 4 * 3;
}

uint64_t bytes_between(uint64_t a, uint64_t b) { return a > b ? a - b : b - a; }

uint64_t claimed_bytes(const BudgetReport& report) {
  return bytes_above(report.budget.claim, report.own) + report.arriving;
}

// The groups that share one limit.
struct BudgetPool {
  uint64_t used = 0, reserved = 0, claimed = 0;
  uint64_t groups = 0, growing = 0;
};

class SharePlanner {
 public:
  explicit SharePlanner(const UsagePoll& usage_poll);
  std::map<GroupId, BudgetShares> plan();

 private:
  struct Use {
    uint64_t own = 0;
    BudgetShare old;
    int64_t reserved = 0;
  };
  const BudgetReport& report_of(GroupId group) const { return usage_poll_.groups.at(group).report; }
  bool can_evict(GroupId group) const {
    return shares_.contains(group) && report_of(group).evictable;
  }
  template <class UseOf>
  BudgetPool pool_of(const std::vector<GroupId>& members, const UseOf& use_of) const;
  BudgetShare share_in(const BudgetPool& pool, uint64_t limit, const Use& use) const;
  uint64_t limit_of(const UsagePoll::Node& node) const;
  void share_node(const UsagePoll::Node& node);
  void limit_claim(const UsagePoll::Node& node, GroupId group, const BudgetShare& share);
  void count_groups();
  void share_maxmemory();
  void share_quotas();
  void evict_among(const std::vector<GroupId>& members, uint64_t excess);

  const UsagePoll& usage_poll_;
  std::vector<GroupId> all_;
  // Both may have reported the same keys, because slots were changing hands, or a prefix rule was moving them.
  std::vector<std::pair<GroupId, GroupId>> overlaps_;
  bool slots_add_up_ = true;
  std::map<GroupId, BudgetShares> shares_;
  std::map<GroupId, uint64_t> to_evict_;
};

SharePlanner::SharePlanner(const UsagePoll& usage_poll) : usage_poll_(usage_poll) {
  state::SlotSet seen;
  bool all_answered = true;
  for (const auto& [group, one] : usage_poll.groups) {
    const state::SlotSet owned = state::slot_set_of(one.report.owned);
    if ((seen & owned).any()) {
      for (const GroupId other : all_) {
        if ((state::slot_set_of(report_of(other).owned) & owned).any())
          overlaps_.emplace_back(other, group);
      }
    }
    for (const GroupId other : all_) {
      const state::BudgetReport& report = report_of(other);
      if (report.prefix_rules != one.report.prefix_rules && owned.any() && !report.owned.empty() &&
          one.answered && usage_poll.groups.at(other).answered)
        overlaps_.emplace_back(other, group);
    }
    seen |= owned;
    all_.push_back(group);
    all_answered &= one.answered;
  }
  slots_add_up_ = overlaps_.empty() && seen.all();
  for (const auto& [group, one] : usage_poll.groups) {
    if (!one.answered) continue;
    const state::GroupBudget& budget = one.report.budget;
    shares_[group] = {
        .based_on = one.report.applied,
        .ceiling = one.report.ceiling,
        .slack = one.report.working,
        .claim_seen = one.claim_is_known ? budget.claim : budget.shares.claim_seen,
        .claim_granted = one.claim_is_known ? budget.claim : budget.shares.claim_granted,
        .claims_ended = budget.claims_ended,
        .partial = !all_answered || !slots_add_up_};
  }
}

template <class UseOf>
BudgetPool SharePlanner::pool_of(const std::vector<GroupId>& members, const UseOf& use_of) const {
  BudgetPool pool{.groups = members.size()};
  for (const GroupId group : members) {
    const Use use = use_of(report_of(group));
    pool.used += use.own;
    pool.reserved += static_cast<uint64_t>(use.reserved);
    pool.growing += has_used_half(use.old, use.own) ? 1 : 0;
  }
  // Counting too little for a moment does no harm, but counting too much would evict keys.
  for (const auto& [one, other] : overlaps_) {
    if (std::ranges::count(members, one) > 0 && std::ranges::count(members, other) > 0) {
      pool.used = bytes_above(pool.used,
                              std::min(use_of(report_of(one)).own, use_of(report_of(other)).own));
    }
  }
  return pool;
}

// The other half of what is free covers what groups take under their old grants during the usage poll.
BudgetShare SharePlanner::share_in(const BudgetPool& pool, uint64_t limit, const Use& use) const {
  if (limit == 0) return {};
  uint64_t elsewhere = bytes_above(pool.used, use.own);
  if (usage_poll_.lacks_groups) elsewhere = std::max(elsewhere, use.old.elsewhere);
  const uint64_t free = slots_add_up_ ? bytes_above(limit, use.own + elsewhere + pool.claimed) : 0;
  const uint64_t groups = std::max<uint64_t>(pool.groups, 1);
  uint64_t more = free / 4 / groups;
  if (pool.growing == 0 || has_used_half(use.old, use.own))
    more += free / 4 / (pool.growing == 0 ? groups : pool.growing);
  const uint64_t least = std::min(limit / least_grant_divisor / groups, least_grant_bytes_max);
  return {limit, elsewhere, use.own, use.own + std::max(more, least),
          std::min(elsewhere, pool.reserved - static_cast<uint64_t>(use.reserved))};
}

// As on one server, a maxmemory above the ceiling replaces it, unless there is tiering. A node has the
// part of its slots.
uint64_t SharePlanner::limit_of(const UsagePoll::Node& node) const {
  uint64_t ceiling = node.ceiling, maxmemory = 0, credit = 0;
  state::SlotSet owned;
  for (const GroupId group : node.groups) {
    const BudgetReport& report = report_of(group);
    if (node.ceiling == 0) ceiling = std::max(ceiling, report.ceiling);
    if (!report.has_two_limits) maxmemory = std::max(maxmemory, report.maxmemory);
    if (report.beside_ceiling == 0) credit += report.credit;
    owned |= state::slot_set_of(report.owned);
  }
  if (ceiling == 0) return 0;
  const uint64_t of_slots = slots_add_up_ ? (maxmemory / state::slots + 1) * owned.count() : 0;
  uint64_t limit = std::max(bytes_above(ceiling, credit), std::min(of_slots, maxmemory));
  for (const GroupId group : node.groups) {
    if (!slots_add_up_)
      limit = std::max(limit, std::min(report_of(group).budget.shares.node.limit, maxmemory));
  }
  return std::max<uint64_t>(limit, 1);
}

void SharePlanner::share_node(const UsagePoll::Node& node) {
  const uint64_t limit = limit_of(node);
  if (limit == 0) return;
  const auto use_of = [](const BudgetReport& one) {
    return Use{one.own_on_node(), one.budget.shares.node, one.budget.reserved.bytes};
  };
  BudgetPool pool = pool_of(node.groups, use_of);
  for (const GroupId group : node.groups) {
    const BudgetReport& report = report_of(group);
    pool.claimed += claimed_bytes(report);
    // A silent group may be at work beyond a partition, so it keeps its part of what was free.
    const BudgetShare& old = report.budget.shares.node;
    if (!shares_.contains(group) && !report.owned.empty())
      pool.used +=
          bytes_above(old.limit, report.own_on_node() + old.elsewhere) / node.groups.size();
  }
  for (const GroupId group : node.groups) {
    if (!shares_.contains(group)) continue;
    const BudgetReport& report = report_of(group);
    BudgetShares& shares = shares_.at(group);
    const BudgetShare share = share_in(pool, limit, use_of(report)), before = shares.node;
    if (before.limit == 0 || limit + before.elsewhere < before.limit + share.elsewhere)
      shares.node = share;
    if (before.limit > 0) shares.node.grant = std::min(before.grant, share.grant);
    if (pool.used > limit &&
        std::ranges::none_of(node.groups, [&](GroupId one) { return can_evict(one); }))
      shares.evictable_elsewhere = false;
    const uint64_t claimed = pool.claimed - claimed_bytes(report);
    shares.claimed_elsewhere = std::max(shares.claimed_elsewhere, claimed);
    shares.slack = std::min<uint64_t>(shares.slack, report.working / node.groups.size());
    limit_claim(node, group, share);
  }
  evict_among(node.groups, bytes_above(pool.used, limit));
}

// A claim is granted only if it fits beside all others. If it fits beside those of the lower groups, it is
// not refused either, but waits until the higher ones have been.
void SharePlanner::limit_claim(const UsagePoll::Node& node, GroupId group,
                               const BudgetShare& share) {
  const BudgetReport& report = report_of(group);
  BudgetShares& shares = shares_.at(group);
  // In a cache the node is above its limit until keys have been evicted.
  const uint64_t most = share.limit + report.beside_ceiling + report.working +
                        (report.evictable ? report.working / 2 : 0);
  uint64_t taken = share.elsewhere, may_yield = 0;
  for (const GroupId other : node.groups) {
    const BudgetReport& rival = report_of(other);
    const bool is_behind = other > group && shares_.contains(other);
    taken += rival.arriving;
    if (other != group)
      (is_behind ? may_yield : taken) += bytes_above(rival.budget.claim, rival.own);
  }
  const uint64_t possible =
      std::max(bytes_above(most, taken + may_yield), report.budget.shares.claim_granted);
  shares.claim_granted = std::min(shares.claim_granted, possible);
  if (may_yield > 0 && report.budget.claim <= bytes_above(most, taken)) shares.claim_seen = 0;
}

// A change of the setting reaches the groups one by one, so each goes by its own.
void SharePlanner::share_maxmemory() {
  const auto use_of = [](const BudgetReport& one) {
    return Use{one.own, one.budget.shares.memory, one.budget.reserved.bytes};
  };
  const BudgetPool pool = pool_of(all_, use_of);
  uint64_t excess = UINT64_MAX;
  for (auto& [group, shares] : shares_) {
    const BudgetReport& report = report_of(group);
    shares.memory = share_in(pool, report.maxmemory, use_of(report));
    if (report.evictable)
      excess =
          std::min(excess, bytes_above(report.own + shares.memory.elsewhere, report.maxmemory));
  }
  if (excess != UINT64_MAX) evict_among(all_, excess);
}

void SharePlanner::share_quotas() {
  std::map<std::string_view, BudgetPool> pools;
  for (auto& [group, shares] : shares_) {
    for (const state::QuotaReport& quota : report_of(group).quotas) {
      const auto use_of = [&](const BudgetReport& one) {
        const state::QuotaReport* same = one.quota(quota.name);
        return Use{same != nullptr ? same->own : 0, share_of_quota(one.budget.shares, quota.name),
                   one.budget.reserved.of_quota(quota.name)};
      };
      const auto [pool, is_new] = pools.try_emplace(quota.name);
      if (is_new) pool->second = pool_of(all_, use_of);
      shares.quotas.push_back(
          {quota.name, share_in(pool->second, quota.limit, use_of(report_of(group)))});
    }
  }
}

void SharePlanner::evict_among(const std::vector<GroupId>& members, uint64_t excess) {
  std::vector<std::pair<const state::EvictionSample*, GroupId>> samples;
  for (const GroupId group : members) {
    if (excess == 0 || !shares_.contains(group)) continue;
    // What is reserved may never be written, so nothing is evicted for it yet.
    const auto reserved = static_cast<uint64_t>(report_of(group).budget.reserved.bytes);
    excess = bytes_above(excess, to_evict_[group] + reserved);
    for (const auto& sample : report_of(group).samples) samples.emplace_back(&sample, group);
  }
  std::ranges::stable_sort(samples, {}, [](const auto& one) {
    return std::tuple(one.first->frequency, one.first->time_ms, one.first->lot);
  });
  std::map<GroupId, uint64_t> taken = to_evict_;  // for other nodes
  for (const auto& [sample, group] : samples) {
    const uint64_t bytes = std::min(excess, bytes_above(sample->bytes, taken[group]));
    taken[group] = bytes_above(taken[group], sample->bytes);
    to_evict_[group] += bytes;
    excess -= bytes;
  }
}

bool is_about_the_same(const BudgetShare& old, const BudgetShare& next) {
  const uint64_t more = next.grant - next.base, left = bytes_above(old.grant, next.base);
  const uint64_t tolerance = is_nearly_used_up(next) || is_nearly_used_up(old) ? 0 : more / 64;
  return old.limit == next.limit && bytes_between(old.elsewhere, next.elsewhere) <= tolerance &&
         bytes_between(old.base, next.base) <= tolerance && left >= more / 4 && left / 2 <= more;
}

bool is_about_the_same(const state::GroupBudget& budget, const BudgetShares& next) {
  const BudgetShares& old = budget.shares;
  const auto rest = [&](const BudgetShares& one) {
    return std::tuple(one.ceiling, one.slack, one.claimed_elsewhere, one.evictable_elsewhere,
                      one.partial, one.groups_on_node,
                      bytes_above(one.evict_until, budget.evicted));
  };
  return budget.claim == 0 && rest(old) == rest(next) &&
         is_about_the_same(old.memory, next.memory) && is_about_the_same(old.node, next.node) &&
         std::ranges::equal(old.quotas, next.quotas, [](const auto& a, const auto& b) {
           return a.name == b.name && is_about_the_same(a.share, b.share);
         });
}

void SharePlanner::count_groups() {
  for (const UsagePoll::Node& node : usage_poll_.nodes) {
    for (const GroupId group : node.groups) {
      if (!shares_.contains(group)) continue;
      uint64_t& most = shares_[group].groups_on_node;
      most = std::max<uint64_t>(most, node.groups.size());
    }
  }
}

std::map<GroupId, BudgetShares> SharePlanner::plan() {
  const auto evicting = std::ranges::count_if(all_, [&](GroupId one) { return can_evict(one); });
  for (auto& [group, shares] : shares_)
    shares.evictable_elsewhere = evicting > (can_evict(group) ? 1 : 0);
  for (const UsagePoll::Node& node : usage_poll_.nodes) share_node(node);
  if (usage_poll_.counts_groups) count_groups();
  share_maxmemory();
  share_quotas();
  for (auto& [group, shares] : shares_)
    shares.evict_until = report_of(group).budget.evicted + to_evict_[group];
  std::erase_if(shares_, [&](const auto& one) {
    return is_about_the_same(report_of(one.first).budget, one.second);
  });
  return std::move(shares_);
}

PollNeed need_of_share(const BudgetShare& share, uint64_t limit, uint64_t own) {
  if (share.limit != limit || has_used_half(share, own)) return PollNeed::now;
  if (limit == 0 || own == share.base) return PollNeed::none;
  if (share.is_exceeded(own) != share.is_exceeded(share.base)) return PollNeed::soon;
  const bool has_shrunk = bytes_above(share.base, own) > share.grant - share.base;
  return has_shrunk || is_nearly_used_up(share) ? PollNeed::some_time : PollNeed::none;
}

}  // namespace

std::map<GroupId, BudgetShares> plan_shares(const UsagePoll& usage_poll) {
  return SharePlanner(usage_poll).plan();
}

PollNeed need_of_poll(const BudgetReport& report) {
  const BudgetShares& shares = report.budget.shares;
  if (shares.ceiling != report.ceiling) return PollNeed::now;
  PollNeed need = std::max(need_of_share(shares.memory, report.maxmemory, report.own),
                           need_of_share(shares.node, shares.node.limit, report.own_on_node()));
  for (const state::QuotaReport& quota : report.quotas)
    need =
        std::max(need, need_of_share(share_of_quota(shares, quota.name), quota.limit, quota.own));
  const uint64_t stored = report.own - static_cast<uint64_t>(report.budget.reserved.bytes);
  if (report.evictable && (shares.memory.is_exceeded(stored) ||
                           shares.node.is_exceeded(bytes_above(stored, report.beside_ceiling))))
    need = std::max(need, PollNeed::soon);
  // Such a share is from the time when maxmemory replaced the ceiling.
  if (report.has_two_limits && shares.node.limit > report.ceiling + shares.node.elsewhere)
    need = std::max(need, PollNeed::some_time);
  if (shares.partial || shares.claimed_elsewhere > 0 || report.budget.claim > 0 ||
      (shares.node.limit > 0 && report.arriving > shares.slack))
    need = std::max(need, PollNeed::some_time);
  return need;
}

}  // namespace coterie::shard
