// See setting_syntax.h.
#include "coterie/server/state/data/setting_syntax.h"

#include <charconv>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/data/key_events.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

std::optional<int64_t> parse_bytes(std::string_view text) {
  static constexpr std::pair<std::string_view, int64_t> units[] = {
      {"", 1},          {"b", 1},        {"k", 1'000},         {"kb", 1 << 10},
      {"m", 1'000'000}, {"mb", 1 << 20}, {"g", 1'000'000'000}, {"gb", 1 << 30}};
  int64_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (error != std::errc{} || text.starts_with('-')) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(end - text.data()));
  for (const auto& [unit, bytes] : units) {
    if (same_word(text, unit) && count <= INT64_MAX / bytes) return count * bytes;
  }
  return std::nullopt;
}

}  // namespace

Result<int64_t> SettingSyntax::parse(std::string_view text) const {
  std::optional<int64_t> value;
  switch (kind) {
    case Kind::integer:
      value = parse_integer(text);
      if (!value) return fail(Fault::invalid, "argument couldn't be parsed into an integer");
      break;
    case Kind::bytes:
      value = parse_bytes(text);
      if (!value) return fail(Fault::invalid, "argument must be a memory value");
      break;
    case Kind::yes_or_no:
      if (same_word(text, "yes")) return 1;
      if (same_word(text, "no")) return 0;
      return fail(Fault::invalid, "argument must be 'yes' or 'no'");
    case Kind::choice:
      for (size_t i = 0; i < choices.size(); ++i) {
        if (same_word(text, choices[i])) return static_cast<int64_t>(i);
      }
      return fail(Fault::invalid, fmt::format("argument(s) must be one of the following: {}",
                                              fmt::join(choices, ", ")));
    case Kind::event_classes:
      return parse_event_classes(text);
  }
  if (value >= least && value <= most) return *value;
  return fail(Fault::invalid,
              fmt::format("argument must be between {} and {} inclusive", least, most));
}

std::string SettingSyntax::print(int64_t value) const {
  if (kind == Kind::yes_or_no) return value != 0 ? "yes" : "no";
  if (kind == Kind::choice) return std::string(choices[static_cast<size_t>(value)]);
  return kind == Kind::event_classes ? event_classes_text(value) : std::to_string(value);
}

std::string setting_error(std::string_view name, std::string_view why) {
  return fmt::format("ERR CONFIG SET failed (possibly related to argument '{}') - {}",
                     name.substr(0, 128), why);
}

}  // namespace coterie::state
