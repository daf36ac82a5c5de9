// Unions, intersections and differences of sorted sets (values/sorted_set.h). Plain sets can take
// part: their members have score 1.
#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/features.h"
#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/sieve.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

enum class Combination : uint8_t { all, common, difference };
enum class Aggregate : uint8_t { sum, least, greatest, count };

double weighted(const SetSource& source, double score, Aggregate how) {
  const double product = how == Aggregate::count ? source.weight : score * source.weight;
  return std::isnan(product) ? 0 : product;
}

struct Query {
  Combination how = Combination::all;
  bool store = false;
  bool only_count = false;
  std::vector<SetSource> sources;
  Aggregate aggregate = Aggregate::sum;
  bool scores = false;
  uint64_t limit = 0;                // of what is counted; 0: none
  uint64_t visited = 0, common = 0;  // members, by an intersection
};

// The sources that the arguments name, from the one with their number on. Gives the first argument
// behind them. None: the error has been answered.
std::optional<size_t> parse_sources(Execution& x, size_t count_at, Query& query) {
  const auto count = integer_arg(x, count_at);
  if (!count) return std::nullopt;
  if (*count < 1) {
    return refuse_with(
        x, fmt::format("ERR at least 1 input key is needed for '{}' command", x.command().name));
  }
  const size_t first = count_at + 1;
  if (static_cast<uint64_t>(*count) > x.argc() - first) return refuse_with(x, errors::syntax);
  for (size_t i = first; i < first + static_cast<size_t>(*count); ++i) {
    const Record* record = x.find(x.arg(i));
    if (record != nullptr && !record->value.is(ValueType::sorted_set) &&
        !record->value.is(ValueType::set))
      return refuse_with(x, errors::wrong_type);
    query.sources.push_back({record == nullptr ? nullptr : &record->value, 1});
  }
  return first + static_cast<size_t>(*count);
}

std::optional<Aggregate> parse_aggregate(std::string_view word) {
  if (same_word(word, "SUM")) return Aggregate::sum;
  if (same_word(word, "MIN")) return Aggregate::least;
  if (same_word(word, "MAX")) return Aggregate::greatest;
  if (same_word(word, "COUNT")) return Aggregate::count;
  return std::nullopt;
}

// False: the error has been answered.
bool parse_options(Execution& x, size_t first, Query& query) {
  const bool weighs = query.how != Combination::difference && !query.only_count;
  const auto refuse = [&](std::string_view error) {
    x.reply().error(error);
    return false;
  };
  for (size_t i = first; i < x.argc(); ++i) {
    const size_t left = x.argc() - i;
    if (weighs && left > query.sources.size() && same_word(x.arg(i), "WEIGHTS")) {
      for (auto& source : query.sources) {
        const auto weight = parse_double(x.arg(++i));
        if (!weight) return refuse("ERR weight value is not a float");
        source.weight = *weight;
      }
    } else if (weighs && left >= 2 && same_word(x.arg(i), "AGGREGATE")) {
      const auto aggregate = parse_aggregate(x.arg(++i));
      if (!aggregate) return refuse(errors::syntax);
      query.aggregate = *aggregate;
    } else if (!query.store && !query.only_count && same_word(x.arg(i), "WITHSCORES")) {
      query.scores = true;
    } else if (query.only_count && left >= 2 && same_word(x.arg(i), "LIMIT")) {
      const auto limit = integer_arg(x, ++i, "ERR LIMIT can't be negative");
      if (!limit) return false;
      if (*limit < 0) return refuse("ERR LIMIT can't be negative");
      query.limit = static_cast<uint64_t>(*limit);
    } else {
      return refuse(errors::syntax);
    }
  }
  return true;
}

double aggregated(Aggregate how, double a, double b) {
  switch (how) {
    case Aggregate::sum:
    case Aggregate::count:
      return std::isnan(a + b) ? 0 : a + b;  // inf and -inf
    case Aggregate::least:
      return std::min(a, b);
    case Aggregate::greatest:
      return std::max(a, b);
  }
  return 0;
}

// False: the error has been answered.
bool unite(Execution& x, const Query& query, SortedSetValue& result) {
  Footprint read;
  bool fits = true;
  for (const SetSource& source : query.sources) {
    read += source.footprint();
    source.visit(0, [&](std::string_view member, double score) {
      const auto old = result.score(member);
      const double own = weighted(source, score, query.aggregate);
      old ? result.update(member, aggregated(query.aggregate, *old, own))
          : result.insert(member, own);
      return fits = x.may_gather(result.heap_bytes(), read);
    });
    if (!fits) break;
  }
  return fits;
}

// Likewise.
bool intersect_or_subtract(Execution& x, Query& query, SortedSetValue& result) {
  const Footprint read = query.sources[0].footprint();
  bool fits = true;
  const auto add = [&](std::string_view member, double score) {
    result.insert(member, score);
    return fits = x.may_gather(result.heap_bytes(), read);
  };
  if (query.how == Combination::difference) return visit_difference(query.sources, add), fits;
  const Aggregate how = query.aggregate;
  sieve(
      query.sources, query.limit > 0,
      [&](double score) { return weighted(query.sources[0], score, how); },
      [&](const SetSource& other, std::string_view member, double so_far) -> std::optional<double> {
        const auto score = other.score(member);
        if (!score) return std::nullopt;
        // Here Redis does not replace a NaN before it aggregates: a sum is 0, and MIN and MAX ignore it.
        const bool is_plain = how != Aggregate::count && x.has(Feature::redis_8_results);
        return aggregated(how, so_far,
                          is_plain ? *score * other.weight : weighted(other, *score, how));
      },
      [&](std::string_view member, std::optional<double> score) {
        ++query.visited;
        if (!score) return true;
        return query.only_count ? ++query.common != query.limit : add(member, *score);
      });
  return fits;
}

// None: the error has been answered.
std::optional<Value> combined(Execution& x, Query& query) {
  // Sums of doubles depend on their order; Redis' is that of the sizes.
  if (query.how != Combination::difference) {
    std::stable_sort(query.sources.begin(), query.sources.end(),
                     [](const SetSource& a, const SetSource& b) { return a.size() < b.size(); });
  }
  Value result(ValueType::sorted_set);
  const bool fits = query.how == Combination::all
                        ? unite(x, query, result.sorted_set())
                        : intersect_or_subtract(x, query, result.sorted_set());
  return fits ? std::optional(std::move(result)) : std::nullopt;
}

void combine(Execution& x, Query query) {
  const size_t count_at = query.store ? 1 : 0;
  const auto options_at = parse_sources(x, count_at, query);
  if (!options_at || !parse_options(x, *options_at, query)) return;
  auto result = combined(x, query);
  if (!result) return;
  if (query.store) return store_result(x, x.arg(0), *std::move(result));
  const SortedSetValue& set = result->sorted_set();
  if (query.only_count) x.note_exact_work(20 * query.visited * query.sources.size());
  if (query.only_count) return x.reply().integer(static_cast<int64_t>(query.common));
  if (query.scores) {
    x.reply().pairs(set.size());
  } else {
    x.reply().array(set.size());
  }
  set.visit(0, [&](ScoredView element) {
    if (query.scores) x.reply().pair();
    x.reply().bulk(element.member);
    if (query.scores) x.reply().real(element.score);
    return true;
  });
}

void read_combined(Execution& x, Combination how) {
  Query query;
  query.how = how;
  combine(x, std::move(query));
}
void zunion(Execution& x) { read_combined(x, Combination::all); }
void zinter(Execution& x) { read_combined(x, Combination::common); }
void zdiff(Execution& x) { read_combined(x, Combination::difference); }

void store_combined(Execution& x, Combination how) {
  Query query;
  query.how = how;
  query.store = true;
  combine(x, std::move(query));
}
void zunionstore(Execution& x) { store_combined(x, Combination::all); }
void zinterstore(Execution& x) { store_combined(x, Combination::common); }
void zdiffstore(Execution& x) { store_combined(x, Combination::difference); }

void zintercard(Execution& x) {
  Query query;
  query.how = Combination::common;
  query.only_count = true;
  combine(x, std::move(query));
}

constexpr KeySpecification keys_of_zunionstore[] = {
    {.flags = key_ow | key_update}, {.flags = key_ro | key_access, .begin = 2, .counted = true}};

constexpr CommandDefinition sorted_set_combine_definitions[] = {
    {.number = 624,
     .name = "zunion",
     .arity = -3,
     .flags = flag_readonly,
     .keys = counted_keys<key_ro | key_access>,
     .needs = Needs::all_elements,
     .traits = trait_reads_in_turn,
     .family = Family::sorted_set,
     .script_cost = {CostUnit::values, 40},
     .summary = "The members that any of the sorted sets has.",
     .arguments = "numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE SUM | MIN | MAX | COUNT] "
                  "[WITHSCORES]",
     .run = zunion},
    {.number = 625,
     .name = "zinter",
     .arity = -3,
     .flags = flag_readonly,
     .keys = counted_keys<key_ro | key_access>,
     .traits = trait_reads_in_turn,
     .family = Family::sorted_set,
     .script_cost = {CostUnit::smallest_value, 20},
     .summary = "The members that all sorted sets have.",
     .arguments = "numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE SUM | MIN | MAX | COUNT] "
                  "[WITHSCORES]",
     .run = zinter},
    {.number = 626,
     .name = "zdiff",
     .arity = -3,
     .flags = flag_readonly,
     .keys = counted_keys<key_ro | key_access>,
     .traits = trait_reads_in_turn,
     .family = Family::sorted_set,
     .script_cost = {CostUnit::first_value, 20},
     .summary = "The members that only the first sorted set has.",
     .arguments = "numkeys key [key ...] [WITHSCORES]",
     .run = zdiff},
    {.number = 627,
     .name = "zunionstore",
     .arity = -4,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_zunionstore,
     .needs = Needs::all_elements,
     .traits = trait_reads_in_turn,
     .family = Family::sorted_set,
     .script_cost = {CostUnit::values, 40},
     .summary = "Stores the members that any of the sorted sets has.",
     .arguments = "destination numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE SUM | MIN | "
                  "MAX | COUNT]",
     .run = zunionstore},
    {.number = 628,
     .name = "zinterstore",
     .arity = -4,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_zunionstore,
     .traits = trait_reads_in_turn,
     .family = Family::sorted_set,
     .script_cost = {CostUnit::smallest_value, 20},
     .summary = "Stores the members that all sorted sets have.",
     .arguments = "destination numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE SUM | MIN | "
                  "MAX | COUNT]",
     .run = zinterstore},
    {.number = 629,
     .name = "zdiffstore",
     .arity = -4,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_zunionstore,
     .traits = trait_reads_in_turn,
     .family = Family::sorted_set,
     .script_cost = {CostUnit::first_value, 20},
     .summary = "Stores the members that only the first sorted set has.",
     .arguments = "destination numkeys key [key ...]",
     .run = zdiffstore},
    {.number = 630,
     .name = "zintercard",
     .arity = -3,
     .flags = flag_readonly,
     .keys = counted_keys<key_ro | key_access>,
     .traits = trait_reads_in_turn,
     .family = Family::sorted_set,
     .script_cost = {CostUnit::smallest_value, 20, true},
     .summary = "How many members all sorted sets have.",
     .arguments = "numkeys key [key ...] [LIMIT limit]",
     .run = zintercard},
};

}  // namespace

std::span<const CommandDefinition> sorted_set_combine_commands() {
  return sorted_set_combine_definitions;
}

}  // namespace coterie::state
