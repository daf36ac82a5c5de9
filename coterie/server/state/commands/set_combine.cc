// Unions, intersections and differences of sets (values/set.h), read or stored.
#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/object.h"
#include "coterie/server/state/commands/sieve.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

namespace {

enum class SetCombination : uint8_t { all, common, difference };

// The sets of these keys. None: the error has been answered.
std::optional<std::vector<SetSource>> find_sets(Execution& x,
                                                std::span<const std::string_view> keys) {
  std::vector<SetSource> sets;
  for (std::string_view key : keys) {
    const auto record = find_typed(x, key, ValueType::set);
    if (!record) return std::nullopt;
    sets.push_back({*record == nullptr ? nullptr : &(*record)->value});
  }
  return sets;
}

// Calls add(member) -> bool for the common members, until it returns false. REQUIRES: the smallest set is first
template <class Add>
void intersect_sets(const Execution& x, const std::vector<SetSource>& sets, bool may_stop,
                    const Add& add) {
  sieve(
      sets, may_stop, std::identity(),
      [](const SetSource& other, std::string_view member, double) { return other.score(member); },
      [&](std::string_view member, std::optional<double> common) {
        x.note_exact_work(20 * sets.size() * (1 + member.size() / 64));
        return !common || add(member);
      });
}

// None: the error has been answered.
std::optional<Value> combined_sets(Execution& x, SetCombination how,
                                   std::span<const std::string_view> keys) {
  auto sets = find_sets(x, keys);
  if (!sets) return std::nullopt;
  if (how == SetCombination::common) std::ranges::stable_sort(*sets, {}, &SetSource::size);
  Value result(ValueType::set);
  Footprint read = sets->front().footprint();
  bool fits = true;
  const auto add = [&](std::string_view member, double = 0) {
    result.set().add(member);
    return fits = x.may_gather(result.set().heap_bytes(), read);
  };
  if (how == SetCombination::common) intersect_sets(x, *sets, false, add);
  if (how == SetCombination::difference) visit_difference(*sets, add);
  for (size_t i = 0; how == SetCombination::all && i < sets->size() && fits; ++i) {
    if (i > 0) read += (*sets)[i].footprint();
    (*sets)[i].visit(0, add);
  }
  return fits ? std::optional(std::move(result)) : std::nullopt;
}

void read_combined_sets(Execution& x, SetCombination how) {
  const auto result = combined_sets(x, how, x.args());
  if (!result || reply_as_intset(x, result->set())) return;
  x.reply().set(result->set().size());
  result->set().visit_while(
      0, [&](const ElementText& member) { return x.reply().bulk(member.view()), true; });
}
void sinter(Execution& x) { read_combined_sets(x, SetCombination::common); }
void sunion(Execution& x) { read_combined_sets(x, SetCombination::all); }
void sdiff(Execution& x) { read_combined_sets(x, SetCombination::difference); }

void store_combined_sets(Execution& x, SetCombination how) {
  if (auto result = combined_sets(x, how, x.args().subspan(1)))
    store_result(x, x.arg(0), *std::move(result));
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
  auto sets = find_sets(x, *keys);
  if (!sets) return;
  std::ranges::stable_sort(*sets, {}, &SetSource::size);
  uint64_t count = 0;
  intersect_sets(x, *sets, limit > 0, [&](std::string_view) { return ++count != limit; });
  x.reply().integer(static_cast<int64_t>(count));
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
     .keys = all_keys<key_ro | key_access>,
     .traits = trait_reads_in_turn,
     .family = Family::set,
     .tips = tip_nondeterministic_output_order,
     .script_cost = {CostUnit::smallest_value, 20, true},
     .summary = "The members that all sets have.",
     .arguments = "key [key ...]",
     .run = sinter},
    {.number = 511,
     .name = "sinterstore",
     .arity = -3,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_sinterstore,
     .traits = trait_reads_in_turn,
     .family = Family::set,
     .script_cost = {CostUnit::smallest_value, 20, true},
     .summary = "Stores the members that all sets have.",
     .arguments = "destination key [key ...]",
     .run = sinterstore},
    {.number = 512,
     .name = "sintercard",
     .arity = -3,
     .flags = flag_readonly,
     .keys = counted_keys<key_ro | key_access>,
     .traits = trait_reads_in_turn,
     .family = Family::set,
     .script_cost = {CostUnit::smallest_value, 20, true},
     .summary = "How many members all sets have.",
     .arguments = "numkeys key [key ...] [LIMIT limit]",
     .run = sintercard},
    {.number = 513,
     .name = "sunion",
     .arity = -2,
     .flags = flag_readonly,
     .keys = all_keys<key_ro | key_access>,
     .needs = Needs::all_elements,
     .traits = trait_reads_in_turn,
     .family = Family::set,
     .tips = tip_nondeterministic_output_order,
     .script_cost = {CostUnit::values, 40},
     .summary = "The members that any of the sets has.",
     .arguments = "key [key ...]",
     .run = sunion},
    {.number = 514,
     .name = "sunionstore",
     .arity = -3,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_sunionstore,
     .needs = Needs::all_elements,
     .traits = trait_reads_in_turn,
     .family = Family::set,
     .script_cost = {CostUnit::values, 40},
     .summary = "Stores the members that any of the sets has.",
     .arguments = "destination key [key ...]",
     .run = sunionstore},
    {.number = 515,
     .name = "sdiff",
     .arity = -2,
     .flags = flag_readonly,
     .keys = all_keys<key_ro | key_access>,
     .traits = trait_reads_in_turn,
     .family = Family::set,
     .tips = tip_nondeterministic_output_order,
     .script_cost = {CostUnit::first_value, 20},
     .summary = "The members that only the first set has.",
     .arguments = "key [key ...]",
     .run = sdiff},
    {.number = 516,
     .name = "sdiffstore",
     .arity = -3,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_sunionstore,
     .traits = trait_reads_in_turn,
     .family = Family::set,
     .script_cost = {CostUnit::first_value, 20},
     .summary = "Stores the members that only the first set has.",
     .arguments = "destination key [key ...]",
     .run = sdiffstore},
};

}  // namespace

std::span<const CommandDefinition> set_combine_commands() { return set_combine_definitions; }

}  // namespace coterie::state
