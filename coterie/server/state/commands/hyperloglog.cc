// Commands on HyperLogLogs (hyperloglog.h). They work on a copy and store that at the end, so a
// value that turns out to be damaged stays as it was.
#include "coterie/server/state/values/hyperloglog.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

namespace {

// That of a record; a new one for nullptr. None: the error has been answered.
std::optional<HyperLogLog> open(Execution& x, const Record* record) {
  const auto sparse_bytes_max = static_cast<size_t>(x.settings().hll_sparse_max_bytes);
  if (record == nullptr) return HyperLogLog(sparse_bytes_max);
  const bool string = record->value.is(ValueType::string);
  if (string && HyperLogLog::has_header(record->value.string()))
    return HyperLogLog(record->value.string(), sparse_bytes_max);
  return refuse_with(
      x, string ? "WRONGTYPE Key is not a valid HyperLogLog string value." : errors::wrong_type);
}

// True: the error has been answered.
bool refuse_damaged(Execution& x, const HyperLogLog& sketch) {
  if (sketch.damaged()) x.reply().error("INVALIDOBJ Corrupted HLL object detected");
  return sketch.damaged();
}

// If it has changed. False: the error has been answered.
bool store(Execution& x, std::string_view key, const HyperLogLog& sketch) {
  if (refuse_damaged(x, sketch)) return false;
  if (sketch.changed()) x.edit_or_create(key, ValueType::string).change() = Value(sketch.bytes());
  return true;
}

struct Union {
  HyperLogLog::Registers registers{};
  bool any_dense = false;
};

// Of all arguments. A key is read once, however often it is named. None: the error has been
// answered.
std::optional<Union> union_of_keys(Execution& x) {
  Union all;
  std::set<std::string_view> merged;
  for (const std::string_view key : x.args()) {
    const Record* record = x.find(key);
    if (record == nullptr || !merged.insert(key).second) continue;
    auto sketch = open(x, record);
    if (!sketch) return std::nullopt;
    sketch->merge_into(all.registers);
    if (refuse_damaged(x, *sketch)) return std::nullopt;
    all.any_dense |= sketch->dense();
  }
  return all;
}

// A dense one cannot turn out to be damaged, so its 12 KiB need no copy. Returns whether it changed.
bool add_in_place(Execution& x, const char* dense, std::span<const std::string_view> elements) {
  const auto changes = [&](std::string_view one) { return HyperLogLog::changes_dense(dense, one); };
  if (std::ranges::none_of(elements, changes)) return false;
  Edit edit = x.edit(x.arg(0));
  char* const bytes = edit.change().string_for_write();
  for (const std::string_view element : elements) HyperLogLog::add_to_dense(bytes, element);
  return true;
}

void pfadd(Execution& x) {
  auto sketch = open(x, x.find(x.arg(0)));
  if (!sketch) return;
  const auto elements = x.args().subspan(1);
  bool changed = false;
  if (sketch->dense()) {
    changed = add_in_place(x, sketch->bytes().data(), elements);
  } else {
    for (const std::string_view element : elements) sketch->add(element);
    if (!store(x, x.arg(0), *sketch)) return;
    changed = sketch->changed();
  }
  if (changed) x.notify(EventClass::string, "pfadd", x.arg(0));
  x.reply().integer(changed ? 1 : 0);
}

// It keeps its estimate in the value, where GET and WATCH see it: so it goes through the log.
void pfcount(Execution& x) {
  if (x.argc() > 1) {
    if (const auto all = union_of_keys(x))
      x.reply().integer(HyperLogLog::estimate_of(all->registers));
    return;
  }
  const Record* record = x.find(x.arg(0));
  if (record == nullptr) return x.reply().integer(0);
  auto sketch = open(x, record);
  if (!sketch) return;
  const int64_t estimate = sketch->estimate();
  if (store(x, x.arg(0), *sketch)) x.reply().integer(estimate);
}

void pfmerge(Execution& x) {
  const auto all = union_of_keys(x);
  if (!all) return;
  auto sketch = open(x, x.find(x.arg(0)));
  if (!sketch) return;
  if (all->any_dense) sketch->make_dense();
  sketch->raise_to(all->registers);
  if (!store(x, x.arg(0), *sketch)) return;
  x.notify(EventClass::string, "pfadd", x.arg(0));
  x.reply().simple("OK");
}

void pfdebug(Execution& x) {
  const std::string_view what = x.arg(0), key = x.arg(1);
  const Record* record = x.find(key);
  if (record == nullptr) return x.reply().error("ERR The specified key does not exist");
  auto sketch = open(x, record);
  if (!sketch) return;
  if (same_word(what, "ENCODING")) {
    x.reply().simple(sketch->dense() ? "dense" : "sparse");
  } else if (same_word(what, "DECODE")) {
    if (sketch->dense()) return x.reply().error("ERR HLL encoding is not sparse");
    x.reply().bulk(sketch->describe_runs());
  } else if (same_word(what, "TODENSE")) {
    sketch->make_dense();
    if (store(x, key, *sketch)) x.reply().integer(sketch->changed() ? 1 : 0);
  } else if (same_word(what, "GETREG")) {
    HyperLogLog::Registers registers{};
    sketch->make_dense();
    sketch->merge_into(registers);
    if (!store(x, key, *sketch)) return;
    x.reply().array(registers.size());
    for (const uint8_t value : registers) x.reply().integer(value);
  } else {
    x.reply().error(fmt::format("ERR Unknown PFDEBUG subcommand '{}'", what.substr(0, 128)));
  }
}

constexpr KeySpecification keys_of_pfmerge[] = {
    {.flags = key_rw | key_access | key_insert},
    {.flags = key_ro | key_access, .begin = 2, .last = -1}};
constexpr KeySpecification key_of_pfdebug[] = {{.flags = key_rw | key_access, .begin = 2}};

constexpr CommandDefinition hyperloglog_definitions[] = {
    {.number = 1400,
     .name = "pfadd",
     .arity = -2,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_insert>,
     .family = Family::hyperloglog,
     .script_cost = {CostUnit::words, 200},
     .summary = "Adds elements to a HyperLogLog.",
     .arguments = "key [element ...]",
     .run = pfadd},
    {.number = 1401,
     .name = "pfcount",
     .arity = -2,
     .flags = flag_readonly | flag_paused_as_write,
     .kind = CommandClass::write,
     .keys = all_keys<key_rw | key_access>,
     .traits = trait_reads_in_turn,
     .family = Family::hyperloglog,
     .script_cost = {CostUnit::keys, 4'000},
     .summary = "Estimates the number of distinct elements in HyperLogLogs.",
     .arguments = "key [key ...]",
     .run = pfcount},
    {.number = 1402,
     .name = "pfmerge",
     .arity = -2,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_pfmerge,
     .traits = trait_reads_in_turn,
     .family = Family::hyperloglog,
     .script_cost = {CostUnit::keys, 4'000},
     .summary = "Adds HyperLogLogs to another.",
     .arguments = "destination [source ...]",
     .run = pfmerge},
    {.number = 1403,
     .name = "pfdebug",
     .arity = 3,
     .flags = flag_write | flag_denyoom | flag_admin,
     .keys = key_of_pfdebug,
     .quota = QuotaUse::read_keys,
     .family = Family::hyperloglog,
     .script_cost = {CostUnit::keys, 4'000},
     .summary = "Shows the registers or the encoding of a HyperLogLog, or makes it dense.",
     .arguments = "GETREG | DECODE | ENCODING | TODENSE key",
     .run = pfdebug},
};

}  // namespace

std::span<const CommandDefinition> hyperloglog_commands() { return hyperloglog_definitions; }

}  // namespace coterie::state
