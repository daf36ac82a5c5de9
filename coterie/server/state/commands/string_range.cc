// Commands on a part of a string: GETRANGE, SETRANGE.
#include <algorithm>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/string_handlers.h"

namespace coterie::state {

namespace {

void getrange(Execution& x) {
  const auto start = integer_arg(x, 1);
  if (!start) return;
  const auto end = integer_arg(x, 2);
  if (!end) return;
  const auto record = find_string(x, x.arg(0));
  if (!record) return;
  const StringText text(*record);
  const bool backwards = *start < 0 && *end < 0 && *start > *end;
  const Range part = backwards ? Range{} : clip_part(*start, *end, text.size());
  text.write_bulk(part, x.reply());
}

void setrange(Execution& x) {
  const auto offset = integer_arg(x, 1);
  if (!offset) return;
  if (*offset < 0) return x.reply().error("ERR offset is out of range");
  const std::string_view part = x.arg(2);
  const auto record = find_string(x, x.arg(0));
  if (!record) return;
  const uint64_t size = StringText(*record).size();
  if (part.empty()) return x.reply().integer(static_cast<int64_t>(size));
  const uint64_t end = static_cast<uint64_t>(*offset) + part.size();
  if (!may_extend_string(x, size, end)) return;
  overwrite_string(x, x.arg(0), size, static_cast<uint64_t>(*offset), part);
  x.reply().integer(static_cast<int64_t>(std::max(size, end)));
  x.notify(EventClass::string, "setrange", x.arg(0));
}

constexpr CommandDefinition string_range_definitions[] = {
    {.number = 118,
     .name = "getrange",
     .arity = 4,
     .flags = flag_readonly,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::rising_range,
     .family = Family::string,
     .summary = "A part of a string.",
     .arguments = "key start end",
     .run = getrange},
    {.number = 119,
     .name = "substr",
     .arity = 4,
     .flags = flag_readonly,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::rising_range,
     .family = Family::string,
     .summary = "A part of a string; the same as GETRANGE.",
     .arguments = "key start end",
     .run = getrange},
    {.number = 120,
     .name = "setrange",
     .arity = 4,
     .flags = flag_write | flag_denyoom,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::one_rank,
     .family = Family::string,
     .summary = "Overwrites a part of a string.",
     .arguments = "key offset value",
     .run = setrange},
};

}  // namespace

std::span<const CommandDefinition> string_range_commands() { return string_range_definitions; }

}  // namespace coterie::state
