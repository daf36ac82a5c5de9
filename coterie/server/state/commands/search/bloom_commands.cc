// BF.* (docs/develop/bloom-filters.md).
#include <algorithm>
#include <optional>
#include <utility>

#include "coterie/server/state/commands/search/search_commands.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/values/bloom_filter.h"

namespace coterie::state::search {

namespace {

// None: the key is absent.
Result<std::optional<BloomFilter>> find_filter(const Execution& x) {
  const Record* record = x.find(x.arg(0));
  if (record == nullptr) return std::nullopt;
  auto filter = record->value.is(ValueType::bloom_filter)
                    ? BloomFilter::read(record->value.fields())
                    : std::nullopt;
  if (!filter) return refusal(std::string(errors::wrong_type));
  return filter;
}

double take_error_rate(Arguments& in) {
  return in.real("the error rate", BloomFilter::error_rate_least, 0.999);
}
uint64_t take_capacity(Arguments& in) {
  return in.number("the capacity", 1, BloomFilter::capacity_max);
}

void take_growth_option(Arguments& in, BloomFilter::Shape& shape) {
  if (in.option("NONSCALING")) {
    shape.expansion = 0;
  } else if (shape.expansion != 0 && in.option("EXPANSION")) {
    shape.expansion = in.number("EXPANSION", 0, BloomFilter::expansion_max);
  } else {
    in.refuse_option();
  }
}

Result<void> bf_reserve(Execution& x) {
  Arguments in(x.args().subspan(1));
  BloomFilter::Shape shape{take_error_rate(in), take_capacity(in)};
  while (!in.at_end()) {
    const bool expands = same_word(x.arg(3), "EXPANSION") && shape.expansion != 0;
    if (expands && !x.predates(Old::redis_results) && in.option("NONSCALING"))
      return refusal("Nonscaling filters cannot expand");
    take_growth_option(in, shape);
  }
  COTERIE_CHECK(in.outcome());
  COTERIE_TRY(old, find_filter(x));
  if (old) return refusal("ERR item exists");
  Edit edit = x.edit_or_create(x.arg(0), ValueType::bloom_filter);
  BloomFilter(shape).write(edit.change().as<BloomFilterValue>());
  edit.notify(x.command().name);
  x.reply().simple("OK");
  return {};
}

// `shape`: of a new filter. None: it must exist.
Result<void> add_items(Execution& x, Words items, std::optional<BloomFilter::Shape> shape) {
  COTERIE_TRY(filter, find_filter(x));
  if (!filter && !shape) return refusal("ERR not found");
  if (!filter) filter.emplace(*shape);
  // Each item may begin a block.
  const bool grows = filter->items() + items.size() > filter->capacity();
  const uint64_t all_bytes =
      (filter->bytes() + 16 * items.size()) * (grows ? 1 + filter->shape().expansion : 1);
  if (!x.may_grow(std::min(items.size() * BloomFilter::block_bytes_max, all_bytes))) return {};
  if (x.command().arity < 0) x.reply().array(items.size());
  Edit edit = x.edit_or_create(x.arg(0), ValueType::bloom_filter);
  const uint64_t before = filter->items();
  for (const std::string_view item : items) {
    if (filter->contains(edit.record().value.fields(), item)) {
      x.reply().boolean(false);
    } else if (filter->make_room()) {
      filter->add(edit.change().as<BloomFilterValue>(), item);
      x.reply().boolean(true);
    } else {
      x.reply().error(filter->shape().expansion == 0
                          ? "ERR non scaling filter is full"
                          : "ERR the filter has all its layers: reserve a larger one");
    }
  }
  if (filter->items() != before) filter->write(edit.change().as<BloomFilterValue>());
  edit.notify(x.command().name);
  return {};
}

Result<void> bf_add(Execution& x) {
  return add_items(x, x.args().subspan(1), BloomFilter::Shape());
}

Result<void> bf_insert(Execution& x) {
  BloomFilter::Shape shape;
  bool creates = true;
  Arguments in(x.args().subspan(1));
  while (!in.at_end() && !in.option("ITEMS")) {
    if (in.option("CAPACITY")) {
      shape.capacity = take_capacity(in);
    } else if (in.option("ERROR")) {
      shape.error_rate = take_error_rate(in);
    } else if (in.option("NOCREATE")) {
      creates = false;
    } else {
      take_growth_option(in, shape);
    }
  }
  if (in.at_end()) in.refuse("ERR BF.INSERT needs ITEMS, and at least one item");
  COTERIE_CHECK(in.outcome());
  return add_items(x, in.rest(), creates ? std::optional(shape) : std::nullopt);
}

Result<void> bf_exists(Execution& x) {
  COTERIE_TRY(filter, find_filter(x));
  if (x.command().arity < 0) x.reply().array(x.argc() - 1);
  for (const std::string_view item : x.args().subspan(1))
    x.reply().boolean(filter && filter->contains(x.find(x.arg(0))->value.fields(), item));
  return {};
}

Result<void> bf_card(Execution& x) {
  COTERIE_TRY(filter, find_filter(x));
  x.reply().integer(filter ? static_cast<int64_t>(filter->items()) : 0);
  return {};
}

Result<void> bf_info(Execution& x) {
  constexpr std::string_view keywords[] = {"CAPACITY", "SIZE", "FILTERS", "ITEMS", "EXPANSION"};
  constexpr std::string_view names[] = {"Capacity", "Size", "Number of filters",
                                        "Number of items inserted", "Expansion rate"};
  Arguments in(x.args().subspan(1));
  const bool shows_all = in.at_end();
  const size_t only = shows_all ? 0 : in.choice("the figure", keywords);
  if (!in.at_end()) in.refuse_option();
  COTERIE_CHECK(in.outcome());
  COTERIE_TRY(filter, find_filter(x));
  if (!filter) return refusal("ERR not found");
  const uint64_t figures[] = {filter->capacity(), filter->bytes(), filter->layers(),
                              filter->items(), filter->shape().expansion};
  shows_all ? x.reply().map(std::size(names)) : x.reply().array(1);
  for (size_t i = only; i < (shows_all ? std::size(names) : only + 1); ++i) {
    if (shows_all) x.reply().simple(names[i]);
    i + 1 == std::size(names) && figures[i] == 0
        ? x.reply().null()
        : x.reply().integer(static_cast<int64_t>(figures[i]));
  }
  return {};
}

constexpr CommandDefinition of_filter(CommandDefinition command) {
  command.family = Family::bloom;
  command.script_cost = {CostUnit::words, 200};
  return of_one_key(command);
}

constexpr uint32_t adds_items = flag_write | flag_denyoom;
constexpr CommandDefinition bloom_definitions[] = {
    of_filter({.number = 1530,
               .name = "bf.reserve",
               .arity = -4,
               .flags = adds_items,
               .summary = "Creates an empty Bloom filter.",
               .arguments = "key error-rate capacity [EXPANSION expansion] [NONSCALING]",
               .run = handler<bf_reserve>}),
    of_filter({.number = 1531,
               .name = "bf.add",
               .arity = 3,
               .flags = adds_items,
               .summary = "Adds an item, and says whether it is new.",
               .arguments = "key item",
               .run = handler<bf_add>}),
    of_filter({.number = 1532,
               .name = "bf.madd",
               .arity = -3,
               .flags = adds_items,
               .summary = "Adds several items.",
               .arguments = "key item [item ...]",
               .run = handler<bf_add>}),
    of_filter({.number = 1533,
               .name = "bf.insert",
               .arity = -4,
               .flags = adds_items,
               .summary = "Adds items, and says what a new filter is like.",
               .arguments = "key [CAPACITY capacity] [ERROR error-rate] [EXPANSION expansion] "
                            "[NOCREATE] [NONSCALING] ITEMS item [item ...]",
               .run = handler<bf_insert>}),
    of_filter({.number = 1534,
               .name = "bf.exists",
               .arity = 3,
               .flags = flag_readonly,
               .summary = "Whether an item may have been added.",
               .arguments = "key item",
               .run = handler<bf_exists>}),
    of_filter({.number = 1535,
               .name = "bf.mexists",
               .arity = -3,
               .flags = flag_readonly,
               .summary = "The same for several items.",
               .arguments = "key item [item ...]",
               .run = handler<bf_exists>}),
    of_filter({.number = 1536,
               .name = "bf.card",
               .arity = 2,
               .flags = flag_readonly,
               .summary = "The number of items that were new.",
               .arguments = "key",
               .run = handler<bf_card>}),
    of_filter({.number = 1537,
               .name = "bf.info",
               .arity = -2,
               .flags = flag_readonly,
               .summary = "The capacity and the size of a filter.",
               .arguments = "key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]",
               .run = handler<bf_info>}),
};

}  // namespace

std::span<const CommandDefinition> bloom_commands() { return bloom_definitions; }

}  // namespace coterie::state::search
