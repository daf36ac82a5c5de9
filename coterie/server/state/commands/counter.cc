// Commands on numbers that are kept as strings. They keep the key's deadline.
#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/text/decimal.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

void add_to_counter(Execution& x, int64_t amount) {
  int64_t value = 0;
  Edit edit = x.edit(x.arg(0));
  if (edit.is(ValueType::paged_string)) return x.reply().error(errors::not_an_integer);
  if (refuse_other_type(x, edit, ValueType::string)) return;
  if (edit) {
    const auto old = parse_integer(edit.record().value.string());
    if (!old) return x.reply().error(errors::not_an_integer);
    value = *old;
  }
  if (__builtin_add_overflow(value, amount, &value)) return x.reply().error(errors::would_overflow);
  const IntegerText text(value);
  if (edit) {
    edit.change() = text.view();
  } else {
    x.put(x.arg(0), text.view());
  }
  x.reply().integer(value);
  x.notify(EventClass::string, "incrby", x.arg(0));
}

// Exactly, in decimal (decimal.h).
void incrbyfloat(Execution& x) {
  Edit edit = x.edit(x.arg(0));
  if (edit.is(ValueType::paged_string)) return x.reply().error(errors::not_a_float);
  if (refuse_other_type(x, edit, ValueType::string)) return;
  FloatText old{FloatText::Kind::number, {}};
  if (edit) old = parse_float_text(edit.record().value.string());
  const FloatText amount = parse_float_text(x.arg(1));
  if (old.kind == FloatText::Kind::invalid || amount.kind == FloatText::Kind::invalid)
    return x.reply().error(errors::not_a_float);
  if (old.kind == FloatText::Kind::infinite || amount.kind == FloatText::Kind::infinite)
    return x.reply().error(errors::not_finite);
  const std::string sum = decimal_text(state::add(old.value, amount.value), x.feature_level());
  if (edit) {
    edit.change() = sum;
  } else {
    x.put(x.arg(0), sum);
  }
  x.reply().bulk(sum);
  x.notify(EventClass::string, "incrbyfloat", x.arg(0));
}

void incr(Execution& x) { add_to_counter(x, 1); }
void decr(Execution& x) { add_to_counter(x, -1); }

void incrby(Execution& x) {
  if (const auto amount = integer_arg(x, 1)) add_to_counter(x, *amount);
}

void decrby(Execution& x) {
  const auto amount = integer_arg(x, 1);
  if (!amount) return;
  if (*amount == INT64_MIN) return x.reply().error(errors::decrement_would_overflow);
  add_to_counter(x, -*amount);
}

constexpr CommandDefinition counter_definitions[] = {
    {.number = 109,
     .name = "incr",
     .arity = 2,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_access | key_update>,
     .family = Family::string,
     .summary = "Adds one to the integer at a key.",
     .arguments = "key",
     .run = incr},
    {.number = 110,
     .name = "incrby",
     .arity = 3,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_access | key_update>,
     .family = Family::string,
     .summary = "Adds to the integer at a key.",
     .arguments = "key increment",
     .run = incrby},
    {.number = 111,
     .name = "decr",
     .arity = 2,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_access | key_update>,
     .family = Family::string,
     .summary = "Subtracts one from the integer at a key.",
     .arguments = "key",
     .run = decr},
    {.number = 112,
     .name = "decrby",
     .arity = 3,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_access | key_update>,
     .family = Family::string,
     .summary = "Subtracts from the integer at a key.",
     .arguments = "key decrement",
     .run = decrby},
    {.number = 117,
     .name = "incrbyfloat",
     .arity = 3,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_access | key_update>,
     .family = Family::string,
     .summary = "Adds to the decimal number at a key, exactly.",
     .arguments = "key increment",
     .run = incrbyfloat},
};

}  // namespace

std::span<const CommandDefinition> counter_commands() { return counter_definitions; }

}  // namespace coterie::state
