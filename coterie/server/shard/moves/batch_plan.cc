// See batch_plan.h.
//
// The keys of a new prefix rule are spread over all slots, so it comes slot by slot. Those of an old rule are all in
// one table, which is ordered by place. So it goes in bands of places, and within a band group by group.
// Either way a step looks at a bounded number of keys, and either change can turn into the other.
#include "coterie/server/shard/moves/batch_plan.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace coterie::shard {

namespace {

using state::PartialRule;

// Compared with a batch of slots, a step may search more keys. It moves fewer, because they change tables
// one by one while clients wait.
constexpr uint64_t searched_keys_factor = 4, moved_keys_divisor = 4;

// The rule, with a band that has slots left to do. A new band is as wide as it can be.
PartialRule with_open_band(const state::SharedPrefixRules& rules, const state::PrefixWork& work) {
  const uint64_t edge = work.adds ? 0 : PartialRule::places;
  PartialRule rule =
      rules != nullptr && rules->partial ? *rules->partial : PartialRule{work.prefix, edge, edge};
  if (rule.low < rule.high) return rule;
  if (work.adds) return {work.prefix, rule.low, PartialRule::places};
  return {work.prefix, 0, rule.high, state::SlotSet().set()};
}

state::SlotSet slots_left_in_band(const PartialRule& rule, bool adds) {
  return adds ? ~rule.plain_slots : rule.plain_slots;
}

void narrow_band(PartialRule& rule, const state::Keyspace& keyspace, uint64_t keys_max) {
  uint64_t keys = 0;
  for (uint8_t db = 0; db < state::databases; ++db) {
    if (const auto* table = keyspace.slot_table(db, state::key_slot(rule.prefix)))
      keys += state::Rehash::keys_below(*table, rule.high);
  }
  if (keys > keys_max) rule.low = rule.high - std::max<uint64_t>(rule.high * keys_max / keys, 1);
}

// The next version, in which `done` have changed sides within the band.
state::SharedPrefixRules rules_after(const state::SharedPrefixRules& before, PartialRule rule,
                                     const state::SlotSet& done) {
  state::PrefixRules rules = before != nullptr ? *before : state::PrefixRules();
  ++rules.version;
  rule.plain_slots ^= done;
  if (rule.plain_slots.all()) rule.low = rule.high;
  if (rule.plain_slots.none()) rule.high = rule.low;
  std::erase(rules.prefixes, rule.prefix);
  if (rule.high > 0)
    rules.prefixes.insert(std::ranges::lower_bound(rules.prefixes, rule.prefix), rule.prefix);
  rules.partial.reset();
  if (rule.high > 0 && rule.low < PartialRule::places) rules.partial = std::move(rule);
  return std::make_shared<const state::PrefixRules>(std::move(rules));
}

// The target may go by either measure.
uint64_t bytes_in_memory(state::Footprint keys, const BatchLimits& limits) {
  return std::min(keys.nominal, keys.heap - (limits.with_tiering ? keys.storable : 0));
}

struct RehashedAmount {
  uint64_t keys = 0;
  state::Footprint bytes = {};
};

// Adds the keys that leave a slot to `amounts`, by their plain slot. Returns how many keys the slot has.
uint64_t measure_slot(const state::Keyspace& keyspace, const state::Rehash& rehash, uint16_t slot,
                      std::vector<RehashedAmount>& amounts) {
  uint64_t keys = 0;
  for (uint8_t db = 0; db < state::databases; ++db) {
    if (keyspace.records(db) == 0) continue;
    keys += keyspace.slot_size(db, slot);
    rehash.visit_keys(keyspace, db, slot, [&](const state::SharedRecord& record) {
      RehashedAmount& amount = amounts[state::key_slot(record->key())];
      ++amount.keys;
      amount.bytes += state::Keyspace::footprint_of(*record);
    });
  }
  return keys;
}

GroupId group_with_slot(const state::ShardMap& map, uint16_t slot) {
  const auto found = std::ranges::find_if(
      map.groups, [&](const auto& group) { return state::has_slot(group.slots, slot); });
  return found == map.groups.end() ? state::control_group : found->id;
}

}  // namespace

BatchPlan plan_batch(GroupId from, GroupId to, const state::SlotSet& slots,
                     const state::Keyspace& keyspace, const BatchLimits& limits) {
  std::vector<uint8_t> used;
  for (uint8_t db = 0; db < state::databases; ++db) {
    if (keyspace.records(db) > 0) used.push_back(db);
  }
  BatchPlan plan{.from = from, .to = to, .rules = keyspace.prefix_rules()};
  uint64_t keys = 0;
  state::Footprint bytes;
  const auto fits = [&] { return keys <= limits.keys && bytes.nominal <= limits.bytes; };
  for (auto slot = state::next_slot_in(slots, 0); slot && fits();
       slot = state::next_slot_in(slots, *slot + 1u)) {
    for (const uint8_t db : used) {
      keys += keyspace.slot_size(db, *slot);
      bytes += keyspace.footprint(db, *slot);
    }
    if (!fits() && plan.slots.any()) break;
    plan.slots[*slot] = true;
    plan.bytes = bytes_in_memory(bytes, limits);
  }
  return plan;
}

bool rules_go_first(const state::ShardMap& map) {
  return map.moves.empty() || map.groups.front().slots == state::SlotRanges{{0, state::slots - 1}};
}

GroupId source_of_rehash(const state::SharedPrefixRules& rules, const state::PrefixWork& work,
                         const state::ShardMap& map) {
  if (!work.adds) return group_with_slot(map, state::key_slot(work.prefix));
  const state::SlotSet left = slots_left_in_band(with_open_band(rules, work), true);
  return group_with_slot(map, state::next_slot_in(left, 0).value_or(0));
}

BatchPlan plan_rehash(const state::Keyspace& keyspace, const state::PrefixWork& work,
                      const state::ShardMap& map, const BatchLimits& limits) {
  const state::SharedPrefixRules& rules = keyspace.prefix_rules();
  const uint16_t ruled_slot = state::key_slot(work.prefix);
  const uint64_t searched_max = limits.keys * searched_keys_factor;
  const uint64_t moved_max = limits.keys / moved_keys_divisor;
  PartialRule rule = with_open_band(rules, work);
  if (!work.adds && rule.plain_slots.all()) narrow_band(rule, keyspace, limits.keys);
  state::SlotSet left = slots_left_in_band(rule, work.adds);
  const GroupId plain_owner = group_with_slot(map, state::next_slot_in(left, 0).value_or(0));
  left &= state::slot_set_of(map.find(plain_owner)->slots);

  state::Rehash rehash{rules_after(rules, rule, left), work.prefix, {}, rule.low, rule.high};
  std::vector<RehashedAmount> amounts(state::slots);
  if (!work.adds) measure_slot(keyspace, rehash, ruled_slot, amounts);
  state::SlotSet done;
  RehashedAmount total;
  uint64_t searched = 0;
  for (auto slot = state::next_slot_in(left, 0); slot && searched < searched_max;
       slot = state::next_slot_in(left, *slot + 1u)) {
    if (work.adds && *slot != ruled_slot)
      searched += measure_slot(keyspace, rehash, *slot, amounts);
    const RehashedAmount more{total.keys + amounts[*slot].keys, total.bytes + amounts[*slot].bytes};
    if (total.keys > 0 && (more.keys > moved_max || more.bytes.nominal > limits.bytes)) break;
    total = more;
    done[*slot] = true;
  }
  rehash.rules = rules_after(rules, rule, done);
  rehash.from = done.reset(ruled_slot);  // keys whose two slots are the same stay where they are
  BatchPlan plan{plain_owner,
                 group_with_slot(map, ruled_slot),
                 state::SlotSet().set(ruled_slot),
                 bytes_in_memory(total.bytes, limits),
                 rules,
                 std::move(rehash),
                 work};
  if (plan.from == plan.to) plan.bytes = 0;  // nothing is copied, so it needs no memory
  if (!work.adds) {
    std::swap(plan.from, plan.to);
    std::swap(plan.slots, plan.rehash->from);
  }
  return plan;
}

BatchPlan plan_spreading(GroupId group, const state::SharedPrefixRules& newest) {
  state::PrefixRules next = *newest;
  ++next.version;
  ++next.scan_epoch;
  return {.from = group,
          .to = group,
          .rules = newest,
          .rehash = state::Rehash{std::make_shared<const state::PrefixRules>(std::move(next))}};
}

}  // namespace coterie::shard
