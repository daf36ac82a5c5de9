// INCREX: adds to a number within bounds and sets its deadline in one step, as a rate limiter needs
// it. Where two complaints are possible, the one of Redis is made.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/commands/current_time.h"
#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/options.h"
#include "coterie/server/state/commands/string_handlers.h"
#include "coterie/server/state/text/decimal.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

using Text = std::optional<std::string_view>;

auto refuse_increment(std::string_view text) { return fail(Fault::invalid, std::string(text)); }
constexpr std::string_view crossed_bounds = "ERR LBOUND can't be greater than UBOUND";

struct Options {
  bool by_float = false;
  Text amount, lowest, highest;
  bool saturate = false;
  bool persist = false;
  bool only_first_deadline = false;  // ENX
  std::optional<SetOptions> expiry;  // EX, PX, EXAT or PXAT
};

Result<void> check_amount(const Options& options) {
  if (!options.by_float) {
    if (parse_integer(*options.amount)) return {};
    return refuse_increment("ERR Increment is not an integer or out of range");
  }
  const FloatText::Kind kind = parse_float_text(*options.amount).kind;
  if (kind == FloatText::Kind::number) return {};
  return refuse_increment(kind == FloatText::Kind::infinite
                              ? "ERR BYFLOAT increment cannot be Infinity"
                              : "ERR Increment is not a valid float");
}

// `pair`: an option and its value.
Result<void> take_pair(std::span<const std::string_view> pair, Options& options) {
  if (!options.amount && (same_word(pair[0], "BYINT") || same_word(pair[0], "BYFLOAT"))) {
    options.by_float = same_word(pair[0], "BYFLOAT");
    options.amount = pair[1];
    return check_amount(options);
  }
  if (!options.lowest && same_word(pair[0], "LBOUND")) {
    options.lowest = pair[1];
  } else if (!options.highest && same_word(pair[0], "UBOUND")) {
    options.highest = pair[1];
  } else {
    if (options.expiry || options.persist) return refuse_increment(errors::syntax);
    options.expiry = parse_set_options(pair);
    if (!options.expiry || !options.expiry->deadline) return refuse_increment(errors::syntax);
  }
  return {};
}

Result<Options> parse_increx_options(std::span<const std::string_view> words) {
  Options options;
  for (size_t i = 0; i < words.size(); ++i) {
    const bool about_expiry = options.persist || options.only_first_deadline;
    if (!options.saturate && same_word(words[i], "SATURATE")) {
      options.saturate = true;
    } else if (!about_expiry && !options.expiry && same_word(words[i], "PERSIST")) {
      options.persist = true;
    } else if (!about_expiry && same_word(words[i], "ENX")) {
      options.only_first_deadline = true;
    } else if (i + 1 < words.size()) {
      COTERIE_CHECK(take_pair(words.subspan(i++, 2), options));
    } else {
      return refuse_increment(errors::syntax);
    }
  }
  return options;
}

// The two numbers of the reply.
struct IncrexStep {
  std::string value, added;
  bool refused = false;  // it would leave the bounds, and the key stays as it is
};

class IntegerStep {
 public:
  static constexpr char reply_type = ':';
  static constexpr std::string_view event = "incrby";

  Result<void> set_bounds(const Options& options) {
    const auto lowest = options.lowest ? parse_integer(*options.lowest) : INT64_MIN;
    if (!lowest) return refuse_increment("ERR LBOUND is not an integer or out of range");
    const auto highest = options.highest ? parse_integer(*options.highest) : INT64_MAX;
    if (!highest) return refuse_increment("ERR UBOUND is not an integer or out of range");
    if (*lowest > *highest) return refuse_increment(crossed_bounds);
    lowest_ = *lowest;
    highest_ = *highest;
    return {};
  }

  Result<IncrexStep> from(std::string_view text, const Options& options, uint16_t) const {
    const auto old = parse_integer(text);
    if (!old) return refuse_increment(errors::not_an_integer);
    const __int128 sum = __int128{*old} + parse_integer(options.amount.value_or("1")).value_or(0);
    const auto value = static_cast<int64_t>(std::clamp<__int128>(sum, lowest_, highest_));
    if (value != sum && !options.saturate) return IncrexStep{std::string(text), "0", true};
    int64_t added = 0;
    if (__builtin_sub_overflow(value, *old, &added))
      return refuse_increment("ERR applied increment would overflow");
    return IncrexStep{std::to_string(value), std::to_string(added)};
  }

 private:
  int64_t lowest_ = 0, highest_ = 0;
};

// Exactly, in decimal, like INCRBYFLOAT.
class FloatStep {
 public:
  static constexpr char reply_type = ',';
  static constexpr std::string_view event = "incrbyfloat";

  Result<void> set_bounds(const Options& options) {
    using Kind = FloatText::Kind;
    const FloatText lowest = parse_float_text(options.lowest.value_or("-inf"));
    if (lowest.kind == Kind::invalid) return refuse_increment("ERR LBOUND is not a valid float");
    const FloatText highest = parse_float_text(options.highest.value_or("inf"));
    if (highest.kind == Kind::invalid) return refuse_increment("ERR UBOUND is not a valid float");
    if (lowest.kind == Kind::number) lowest_ = lowest.value;
    if (highest.kind == Kind::number) highest_ = highest.value;
    const bool leaves_no_number = (!lowest_ && !lowest.value.minus) ||
                                  (!highest_ && highest.value.minus) ||
                                  (lowest_ && highest_ && is_below(*highest_, *lowest_));
    if (leaves_no_number) return refuse_increment(crossed_bounds);
    return {};
  }

  Result<IncrexStep> from(std::string_view text, const Options& options, uint16_t level) const {
    const FloatText old = parse_float_text(text);
    if (old.kind == FloatText::Kind::invalid) return refuse_increment(errors::not_a_float);
    if (old.kind == FloatText::Kind::infinite)
      return refuse_increment("ERR value cannot be Infinity");
    Decimal sum = add(old.value, parse_float_text(options.amount.value_or("1")).value);
    const bool too_low = lowest_ && is_below(sum, *lowest_);
    if (too_low || (highest_ && is_below(*highest_, sum))) {
      if (!options.saturate) return IncrexStep{decimal_text(old.value, level), "0", true};
      sum = too_low ? *lowest_ : *highest_;
    }
    IncrexStep step{decimal_text(sum, level), decimal_text(difference(sum, old.value), level)};
    if (parse_float_text(step.value).kind != FloatText::Kind::number)
      return refuse_increment(errors::not_finite);
    return step;
  }

 private:
  static Decimal difference(const Decimal& a, Decimal b) {
    b.minus = !b.minus;
    return add(a, b);
  }
  static bool is_below(const Decimal& a, const Decimal& b) {
    const Decimal rest = difference(a, b);
    return rest.minus && !rest.digits.empty();
  }

  std::optional<Decimal> lowest_, highest_;  // none: infinite
};

// `deadline_ms`: that of EX or its kin.
void store_increment(Execution& x, const Options& options, std::optional<int64_t> deadline_ms,
                     std::string_view value, std::string_view event) {
  const std::string_view key = x.arg(0);
  const Record* old = x.find(key);
  const int64_t old_deadline_ms = old == nullptr ? no_deadline : old->deadline_ms();
  if (old_deadline_ms != no_deadline && options.only_first_deadline) deadline_ms.reset();
  if (old_deadline_ms != no_deadline && options.persist) deadline_ms = no_deadline;
  if (deadline_ms && *deadline_ms <= x.expiry_ms()) {
    x.delete_key(key);
    return;
  }
  x.put(key, value, deadline_ms.value_or(old_deadline_ms));
  x.notify(EventClass::string, event, key);
  if (deadline_ms) x.notify(EventClass::generic, options.persist ? "persist" : "expire", key);
}

template <class Arithmetic>
Result<void> increment_within_bounds(Execution& x, const Options& options) {
  Arithmetic arithmetic;
  COTERIE_CHECK(arithmetic.set_bounds(options));
  std::optional<int64_t> deadline_ms;
  if (const auto& expiry = options.expiry) {
    COTERIE_TRY(parsed, parse_deadline(*expiry->deadline, expiry->unit, expiry->base, true,
                                       deadline_clock(x), x.command().name));
    deadline_ms = parsed;
  } else if (options.only_first_deadline) {
    return refuse_increment("ERR ENX flag requires an expiration");
  }
  const Record* record = x.find(x.arg(0));
  if (record != nullptr && !holds_string(record->value))
    return refuse_increment(errors::wrong_type);
  COTERIE_TRY(step, arithmetic.from(record == nullptr ? "0" : text_as_number(record->value),
                                    options, x.feature_level()));
  if (!step.refused) store_increment(x, options, deadline_ms, step.value, Arithmetic::event);
  x.reply().array(2);
  x.reply().raw(
      fmt::format("{0}{1}\r\n{0}{2}\r\n", Arithmetic::reply_type, step.value, step.added));
  return {};
}

void increx(Execution& x) {
  const auto options = parse_increx_options(x.args().subspan(1));
  if (!options) return reply_error(x, options.error());
  const Result<void> done = options->by_float ? increment_within_bounds<FloatStep>(x, *options)
                                              : increment_within_bounds<IntegerStep>(x, *options);
  if (!done) reply_error(x, done.error());
}

constexpr CommandDefinition increx_definitions[] = {
    {.number = 132,
     .name = "increx",
     .arity = -2,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_access | key_update>,
     .traits = trait_depends_on_time,
     .family = Family::string,
     .summary = "Adds to the number at a key within bounds, and can set its deadline.",
     .arguments = "key [BYFLOAT increment | BYINT increment] [SATURATE] [LBOUND lowest] [UBOUND "
                  "highest] [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT "
                  "unix-milliseconds | PERSIST] [ENX]",
     .run = increx},
};

}  // namespace

std::span<const CommandDefinition> increx_commands() { return increx_definitions; }

}  // namespace coterie::state
