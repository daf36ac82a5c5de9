// Unions, intersections and differences of sets (values/set.h), read or stored.
#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

namespace {

enum class SetCombination : uint8_t { all, common, difference };

// The sets of these keys, nullptr for absent ones. None: the error has been answered.
std::optional<std::vector<const SetValue*>> find_sets(Execution& x,
                                                      std::span<const std::string_view> keys) {
  std::vector<const SetValue*> sets;
  for (std::string_view key : keys) {
    const auto record = find_typed(x, key, ValueType::set);
    if (!record) return std::nullopt;
    sets.push_back(*record == nullptr ? nullptr : &(*record)->value.set());
  }
  return sets;
}

template <class Visit>  // (member) -> bool
void visit_members(const SetValue* set, Visit&& visit) {
  if (set != nullptr)
    set->visit_while(0, [&](const ElementText& member) { return visit(member.view()); });
}

bool contains(const SetValue* set, std::string_view member) {
  return set != nullptr && set->contains(member);
}

// At most `limit` members; 0: all.
Value intersection(const Execution& x, std::vector<const SetValue*> sets, uint64_t limit) {
  Value result(ValueType::set);
  std::stable_sort(sets.begin(), sets.end(), [](const SetValue* a, const SetValue* b) {
    return (a == nullptr ? 0 : a->size()) < (b == nullptr ? 0 : b->size());
  });
  visit_members(sets[0], [&](std::string_view member) {
    if (x.has(Feature::noted_work)) x.note_work(20 * sets.size() * (1 + member.size() / 64));
    const bool common = std::all_of(sets.begin() + 1, sets.end(),
                                    [&](const SetValue* set) { return contains(set, member); });
    if (common) result.set().add(member);
    return limit == 0 || result.set().size() < limit;
  });
  return result;
}

Value combined_sets(const Execution& x, SetCombination how,
                    const std::vector<const SetValue*>& sets) {
  if (how == SetCombination::common) return intersection(x, sets, 0);
  Value result(ValueType::set);
  if (how == SetCombination::all) {
    for (const SetValue* set : sets)
      visit_members(set, [&](std::string_view member) { return result.set().add(member), true; });
    return result;
  }
  visit_members(sets[0], [&](std::string_view member) {
    const bool elsewhere = std::any_of(sets.begin() + 1, sets.end(),
                                       [&](const SetValue* set) { return contains(set, member); });
    if (!elsewhere) result.set().add(member);
    return true;
  });
  return result;
}

void read_combined_sets(Execution& x, SetCombination how) {
  const auto sets = find_sets(x, x.args());
  if (!sets) return;
  const Value result = combined_sets(x, how, *sets);
  x.reply().set(result.set().size());
  visit_members(&result.set(),
                [&](std::string_view member) { return x.reply().bulk(member), true; });
}
void sinter(Execution& x) { read_combined_sets(x, SetCombination::common); }
void sunion(Execution& x) { read_combined_sets(x, SetCombination::all); }
void sdiff(Execution& x) { read_combined_sets(x, SetCombination::difference); }

void store_combined_sets(Execution& x, SetCombination how) {
  const auto sets = find_sets(x, x.args().subspan(1));
  if (sets) store_result(x, x.arg(0), combined_sets(x, how, *sets));
}
void sinterstore(Execution& x) { store_combined_sets(x, SetCombination::common); }
void sunionstore(Execution& x) { store_combined_sets(x, SetCombination::all); }
void sdiffstore(Execution& x) { store_combined_sets(x, SetCombination::difference); }

void sintercard(Execution& x) {
  const auto keys = counted_keys_at(x, 0);
  if (!keys) return;
  uint64_t limit = 0;
  for (size_t i = 1 + keys->size(); i < x.argc(); i += 2) {
    if (i + 1 == x.argc() || !same_word(x.arg(i), "LIMIT")) return x.reply().error(errors::syntax);
    const auto given = integer_arg(x, i + 1, "ERR LIMIT can't be negative");
    if (!given) return;
    if (*given < 0) return x.reply().error("ERR LIMIT can't be negative");
    limit = static_cast<uint64_t>(*given);
  }
  const auto sets = find_sets(x, *keys);
  if (sets) x.reply().integer(static_cast<int64_t>(intersection(x, *sets, limit).set().size()));
}

constexpr KeySpecification keys_of_sinterstore[] = {
    {.flags = key_rw | key_update}, {.flags = key_ro | key_access, .begin = 2, .last = -1}};
constexpr KeySpecification keys_of_sunionstore[] = {
    {.flags = key_ow | key_update}, {.flags = key_ro | key_access, .begin = 2, .last = -1}};

constexpr CommandDefinition set_combine_definitions[] = {
    {.number = 510,
     .name = "sinter",
     .arity = -2,
     .flags = flag_readonly,
     .feature_level = 3,
     .keys = all_keys<key_ro | key_access>,
     .group = "set",
     .tips = tip_nondeterministic_output_order,
     .script_cost = {CostUnit::smallest_value, 20, true},
     .summary = "The members that all sets have.",
     .arguments = "key [key ...]",
     .run = sinter},
    {.number = 511,
     .name = "sinterstore",
     .arity = -3,
     .flags = flag_write | flag_denyoom,
     .feature_level = 3,
     .keys = keys_of_sinterstore,
     .group = "set",
     .script_cost = {CostUnit::smallest_value, 20, true},
     .summary = "Stores the members that all sets have.",
     .arguments = "destination key [key ...]",
     .run = sinterstore},
    {.number = 512,
     .name = "sintercard",
     .arity = -3,
     .flags = flag_readonly,
     .feature_level = 3,
     .keys = counted_keys<key_ro | key_access>,
     .group = "set",
     .script_cost = {CostUnit::smallest_value, 20, true},
     .summary = "How many members all sets have.",
     .arguments = "numkeys key [key ...] [LIMIT limit]",
     .run = sintercard},
    {.number = 513,
     .name = "sunion",
     .arity = -2,
     .flags = flag_readonly,
     .feature_level = 3,
     .keys = all_keys<key_ro | key_access>,
     .group = "set",
     .tips = tip_nondeterministic_output_order,
     .script_cost = {CostUnit::values, 40},
     .summary = "The members that any of the sets has.",
     .arguments = "key [key ...]",
     .run = sunion},
    {.number = 514,
     .name = "sunionstore",
     .arity = -3,
     .flags = flag_write | flag_denyoom,
     .feature_level = 3,
     .keys = keys_of_sunionstore,
     .group = "set",
     .script_cost = {CostUnit::values, 40},
     .summary = "Stores the members that any of the sets has.",
     .arguments = "destination key [key ...]",
     .run = sunionstore},
    {.number = 515,
     .name = "sdiff",
     .arity = -2,
     .flags = flag_readonly,
     .feature_level = 3,
     .keys = all_keys<key_ro | key_access>,
     .group = "set",
     .tips = tip_nondeterministic_output_order,
     .script_cost = {CostUnit::first_value, 20},
     .summary = "The members that only the first set has.",
     .arguments = "key [key ...]",
     .run = sdiff},
    {.number = 516,
     .name = "sdiffstore",
     .arity = -3,
     .flags = flag_write | flag_denyoom,
     .feature_level = 3,
     .keys = keys_of_sunionstore,
     .group = "set",
     .script_cost = {CostUnit::first_value, 20},
     .summary = "Stores the members that only the first set has.",
     .arguments = "destination key [key ...]",
     .run = sdiffstore},
};

}  // namespace

std::span<const CommandDefinition> set_combine_commands() { return set_combine_definitions; }

}  // namespace coterie::state
