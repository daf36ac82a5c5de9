// The commands on hashes (values/hash.h); those on the deadlines of fields are in
// commands/hash_expiry.cc. Fields are answered in an order that is the same on every node.
#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/scan_elements.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/text/decimal.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/stored_values.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

namespace {

// None: the key or the field is absent.
std::optional<ElementText> find_field(const Execution& x, const Record* record,
                                      std::string_view field) {
  return record == nullptr ? std::nullopt : record->value.hash().find(field, x.expiry_ms());
}

int64_t live_fields(const Execution& x, const HashValue& hash) {
  return static_cast<int64_t>(hash.size() - hash.expired(x.expiry_ms()));
}

// Stores what HINCRBY or HINCRBYFLOAT has computed. The field keeps its deadline.
void store_sum(Execution& x, std::string_view sum) {
  Edit edit = x.edit_or_create(x.arg(0), ValueType::hash);
  HashValue& hash = edit.change().hash();
  const int64_t deadline = hash.deadline_ms(x.arg(1));
  hash.set(x.arg(1), sum, deadline > x.expiry_ms() ? deadline : no_deadline,
           field_order_at(x.feature_level()));
  edit.notify(x.command().name);
}

void reply_optional(Execution& x, const std::optional<ElementText>& value) {
  if (!value) {
    x.reply().null();
  } else {
    x.reply().bulk(value->view());
  }
}

// Sets the pairs from the second argument on. None: an error has been answered. Otherwise how many
// fields are new.
std::optional<int64_t> set_fields(Execution& x) {
  if (x.argc() % 2 == 0) {
    reply_wrong_arity(x);
    return std::nullopt;
  }
  Edit edit = x.edit_or_create(x.arg(0), ValueType::hash);
  if (refuse_other_type(x, edit, ValueType::hash)) return std::nullopt;
  HashValue& hash = edit.change().hash();
  const int64_t before = live_fields(x, hash);
  for (size_t i = 1; i < x.argc(); i += 2)
    hash.set(x.arg(i), x.arg(i + 1), no_deadline, field_order_at(x.feature_level()));
  edit.notify("hset");
  return live_fields(x, hash) - before;
}

void hset(Execution& x) {
  if (const auto fresh = set_fields(x)) x.reply().integer(*fresh);
}

void hmset(Execution& x) {
  if (set_fields(x)) x.reply().simple("OK");
}

void hsetnx(Execution& x) {
  Edit edit = x.edit_or_create(x.arg(0), ValueType::hash);
  if (refuse_other_type(x, edit, ValueType::hash)) return;
  if (find_field(x, &edit.record(), x.arg(1))) return x.reply().integer(0);
  edit.change().hash().set(x.arg(1), x.arg(2), no_deadline, field_order_at(x.feature_level()));
  x.reply().integer(1);
  edit.notify("hset");
}

void hget(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::hash);
  if (!record) return;
  reply_optional(x, find_field(x, *record, x.arg(1)));
}

void hmget(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::hash);
  if (!record) return;
  x.reply().array(x.argc() - 1);
  for (std::string_view field : x.args().subspan(1)) {
    reply_optional(x, find_field(x, *record, field));
  }
}

void hdel(Execution& x) {
  Edit edit = x.edit(x.arg(0));
  if (refuse_other_type(x, edit, ValueType::hash)) return;
  int64_t deleted = 0;
  if (edit) {
    for (std::string_view field : x.args().subspan(1)) {
      if (find_field(x, &edit.record(), field)) deleted += edit.change().hash().erase(field);
    }
  }
  x.reply().integer(deleted);
  edit.notify("hdel");
}

void hexists(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::hash);
  if (!record) return;
  x.reply().integer(find_field(x, *record, x.arg(1)) ? 1 : 0);
}

void hlen(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::hash);
  if (!record) return;
  if (*record == nullptr) return x.reply().integer(0);
  const Value& value = (*record)->value;
  x.reply().integer((*record)->has_expired_fields(x.expiry_ms())
                        ? live_fields(x, value.hash())
                        : static_cast<int64_t>(value.elements()));
}

void want_expired_fields(const StateData& state, uint8_t db, std::span<const std::string_view> args,
                         WantedValues& wanted) {
  const Record* record = state.keyspace.find(db, KeyPlace(args[0]), state.now_ms);
  if (record != nullptr && record->has_expired_fields(state.now_ms))
    want_content(record->value, 0, 1, wanted);
}

// The fields, the values, or both.
template <bool fields, bool values>
void write_hash(const Value& value, const Range& range, ReplyBuilder& reply) {
  value.hash().visit(range.first, range.count, [&](const FieldText& element) {
    if (fields) reply.bulk(element.field.view());
    if (values) reply.bulk(element.value.view());
  });
}

// The same for a hash that is_listed_by_place().
class FieldsByPlace final : public LargeReply {
 public:
  FieldsByPlace(Value hash, int64_t now_ms, bool with_fields, bool with_values,
                uint64_t omitted_bytes)
      : value_(std::move(hash)),
        now_ms_(now_ms),
        with_fields_(with_fields),
        with_values_(with_values),
        omitted_bytes_(omitted_bytes) {}

  Cost cost() const override {
    return {value_.elements(),
            (value_.content_bytes() - omitted_bytes_) / value_.elements() * live()};
  }
  bool keeps_long_strings() const override { return true; }

  bool write(uint64_t elements, ReplyBuilder& reply) override {
    if (next_ == 0) with_fields_&& with_values_ ? reply.map(live()) : reply.array(live());
    const uint64_t count = std::min(elements, value_.elements() - next_);
    value_.hash().visit_by_place(next_, count, [&](const FieldText& one, int64_t deadline_ms) {
      if (deadline_ms <= now_ms_) return;
      if (with_fields_) reply.bulk(one.field.view());
      if (with_values_) reply.bulk(one.value.view());
    });
    return (next_ += count) == value_.elements();
  }

 private:
  uint64_t live() const { return value_.elements() - value_.hash().expired(now_ms_); }

  const Value value_;
  const int64_t now_ms_;
  const bool with_fields_, with_values_;
  const uint64_t omitted_bytes_;
  uint64_t next_ = 0;
};

// What HKEYS or HVALS leaves out, judged by a sample of the fields. A long read reserves room for its estimate, and
// the connection copies a reply that fills less than half of its room.
uint64_t omitted_bytes_of_hash(Execution& x, const Value& value, bool sends_fields) {
  constexpr uint64_t samples = 32;
  if (x.context().large == nullptr || x.state().stored_values != nullptr ||
      value.elements() < samples * samples)
    return 0;
  const uint64_t stride = value.elements() / samples;
  uint64_t of_fields = 0;
  for (uint64_t i = 0; i < samples; ++i) {
    value.hash().visit(i * stride, 1, [&](const FieldText& one) {
      of_fields += one.field.view().size() * stride;
    });
  }
  of_fields = std::min<uint64_t>(of_fields, value.content_bytes());
  return sends_fields ? value.content_bytes() - of_fields : of_fields;
}

template <bool fields, bool values>
void reply_hash(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::hash);
  if (!record) return;
  const uint64_t omitted = *record == nullptr || fields == values
                               ? 0
                               : omitted_bytes_of_hash(x, (*record)->value, fields);
  if (*record != nullptr && (*record)->has_field_deadlines() &&
      !x.predates(Old::cold_collections) && !(*record)->value.is_stored() &&
      (*record)->value.hash().is_listed_by_place())
    return x.reply_large<FieldsByPlace>((*record)->value, x.now_ms(), fields, values, omitted);
  reply_elements(x, *record, fields && values ? &ReplyBuilder::map : &ReplyBuilder::array,
                 write_hash<fields, values>, omitted);
}
void hgetall(Execution& x) { reply_hash<true, true>(x); }
void hkeys(Execution& x) { reply_hash<true, false>(x); }
void hvals(Execution& x) { reply_hash<false, true>(x); }

void hincrby(Execution& x) {
  const auto amount = integer_arg(x, 2);
  if (!amount) return;
  const auto record = find_typed(x, x.arg(0), ValueType::hash);
  if (!record) return;
  int64_t value = 0;
  if (const auto old = find_field(x, *record, x.arg(1))) {
    const auto parsed = parse_integer(old->view());
    if (!parsed) return x.reply().error(errors::hash_not_an_integer);
    value = *parsed;
  }
  if (__builtin_add_overflow(value, *amount, &value))
    return x.reply().error(errors::would_overflow);
  store_sum(x, IntegerText(value).view());
  x.reply().integer(value);
}

void hincrbyfloat(Execution& x) {
  const FloatText amount = parse_float_text(x.arg(2));
  if (amount.kind == FloatText::Kind::invalid) return x.reply().error(errors::not_a_float);
  if (amount.kind == FloatText::Kind::infinite)
    return x.reply().error("ERR value is NaN or Infinity");
  const auto record = find_typed(x, x.arg(0), ValueType::hash);
  if (!record) return;
  FloatText old{FloatText::Kind::number, {}};
  if (const auto value = find_field(x, *record, x.arg(1))) old = parse_float_text(value->view());
  if (old.kind == FloatText::Kind::invalid) return x.reply().error("ERR hash value is not a float");
  if (old.kind == FloatText::Kind::infinite) return x.reply().error(errors::not_finite);
  const std::string sum = decimal_text(state::add(old.value, amount.value), x.feature_level());
  store_sum(x, sum);
  x.reply().bulk(sum);
}

void hstrlen(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::hash);
  if (!record) return;
  const auto value = find_field(x, *record, x.arg(1));
  x.reply().integer(value ? static_cast<int64_t>(value->size()) : 0);
}

void hrandfield(Execution& x) {
  const auto options = parse_pick_options(x, "WITHVALUES");
  if (!options) return;
  const auto record = find_typed(x, x.arg(0), ValueType::hash);
  if (!record) return;
  reply_picked(x, *record, *options,
               [](const Value& value, uint64_t rank, bool with_value, ReplyBuilder& reply) {
                 const FieldText element = value.hash().at(rank);
                 reply.bulk(element.field.view());
                 if (with_value) reply.bulk(element.value.view());
               });
}

void hscan(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::hash);
  if (!record) return;
  auto scan = ElementScan::begin(x, *record, "NOVALUES");
  if (!scan) return;
  // A cursor is a place, so only a whole reply can have the order of insertion.
  const bool keeps_order = scan->is_whole() && !x.predates(Old::redis_order);
  const HashValue hash =
      keeps_order ? (*record)->value.hash() : (*record)->value.hash().sorted_by_place();
  const HashValue::Part parts[] = {hash.persistent_fields(), hash.expiring_fields()};
  for (const HashValue::Part& part : parts) {
    if (!keeps_order) scan->limit_by(part);
  }
  const auto for_matches = [&](const auto& visit) {
    const auto if_matching = [&](const FieldText& element) {
      if (scan->matches(element.field.view())) visit(element);
    };
    if (keeps_order) return hash.visit(hash.expired(x.expiry_ms()), hash.size(), if_matching);
    for (const HashValue::Part& part : parts) {
      const Range ranks = scan->covered(part);
      part.visit(ranks.first, ranks.count, x.expiry_ms(), if_matching);
    }
  };
  size_t found = 0;  // a list of them could take more memory than the hash
  for_matches([&](const FieldText&) { ++found; });
  const bool values = !scan->options().no_values;
  scan->reply_header(x.reply(), found * (values ? 2 : 1));
  for_matches([&](const FieldText& element) {
    x.reply().bulk(element.field.view());
    if (values) x.reply().bulk(element.value.view());
  });
}

constexpr CommandDefinition hash_definitions[] = {
    {.number = 400,
     .name = "hset",
     .arity = -4,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::named_pairs,
     .traits = trait_names_pairs,
     .family = Family::hash,
     .summary = "Sets fields of a hash.",
     .arguments = "key field value [field value ...]",
     .run = hset},
    {.number = 401,
     .name = "hsetnx",
     .arity = 4,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_insert>,
     .needs = Needs::named_pairs,
     .traits = trait_names_pairs,
     .family = Family::hash,
     .summary = "Sets a field of a hash that does not exist.",
     .arguments = "key field value",
     .run = hsetnx},
    {.number = 402,
     .name = "hmset",
     .arity = -4,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::named_pairs,
     .traits = trait_names_pairs,
     .family = Family::hash,
     .summary = "Sets fields of a hash; HSET with the reply OK.",
     .arguments = "key field value [field value ...]",
     .run = hmset},
    {.number = 403,
     .name = "hget",
     .arity = 3,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::named_elements,
     .family = Family::hash,
     .summary = "The value of a field of a hash.",
     .arguments = "key field",
     .run = hget},
    {.number = 404,
     .name = "hmget",
     .arity = -3,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::named_elements,
     .family = Family::hash,
     .summary = "The values of several fields of a hash.",
     .arguments = "key field [field ...]",
     .run = hmget},
    {.number = 405,
     .name = "hdel",
     .arity = -3,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_delete>,
     .needs = Needs::named_elements,
     .traits = trait_names_elements,
     .family = Family::hash,
     .summary = "Deletes fields of a hash.",
     .arguments = "key field [field ...]",
     .run = hdel},
    {.number = 406,
     .name = "hgetall",
     .arity = 2,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::all_elements,
     .family = Family::hash,
     .tips = tip_nondeterministic_output_order,
     .summary = "All fields and values of a hash.",
     .arguments = "key",
     .run = hgetall},
    {.number = 407,
     .name = "hexists",
     .arity = 3,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro>,
     .needs = Needs::named_elements,
     .family = Family::hash,
     .summary = "Whether a field of a hash exists.",
     .arguments = "key field",
     .run = hexists},
    {.number = 408,
     .name = "hlen",
     .arity = 2,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro>,
     .family = Family::hash,
     .summary = "The number of fields of a hash.",
     .arguments = "key",
     .run = hlen,
     .wants_values = want_expired_fields},
    {.number = 409,
     .name = "hkeys",
     .arity = 2,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::all_elements,
     .family = Family::hash,
     .tips = tip_nondeterministic_output_order,
     .summary = "All fields of a hash.",
     .arguments = "key",
     .run = hkeys},
    {.number = 410,
     .name = "hvals",
     .arity = 2,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::all_elements,
     .family = Family::hash,
     .tips = tip_nondeterministic_output_order,
     .summary = "All values of a hash.",
     .arguments = "key",
     .run = hvals},
    {.number = 411,
     .name = "hincrby",
     .arity = 4,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_access | key_update>,
     .needs = Needs::named_pairs,
     .traits = trait_names_pairs,
     .family = Family::hash,
     .summary = "Adds to the integer at a field of a hash.",
     .arguments = "key field increment",
     .run = hincrby},
    {.number = 412,
     .name = "hstrlen",
     .arity = 3,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro>,
     .needs = Needs::named_elements,
     .family = Family::hash,
     .summary = "The length in bytes of the value of a field.",
     .arguments = "key field",
     .run = hstrlen},
    {.number = 413,
     .name = "hincrbyfloat",
     .arity = 4,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_access | key_update>,
     .needs = Needs::named_pairs,
     .traits = trait_names_pairs,
     .family = Family::hash,
     .summary = "Adds to the decimal number at a field of a hash, exactly.",
     .arguments = "key field increment",
     .run = hincrbyfloat},
    {.number = 414,
     .name = "hrandfield",
     .arity = -2,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .family = Family::hash,
     .tips = tip_nondeterministic_output,
     .summary = "Fields of a hash, picked at random.",
     .arguments = "key [count [WITHVALUES]]",
     .run = hrandfield},
    {.number = 415,
     .name = "hscan",
     .arity = -3,
     .flags = flag_readonly,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::scanned_elements,
     .family = Family::hash,
     .tips = tip_nondeterministic_output,
     .script_cost = {CostUnit::scanned, 10},
     .summary = "Walks over the fields of a hash.",
     .arguments = "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
     .run = hscan},
};

}  // namespace

std::span<const CommandDefinition> hash_commands() { return hash_definitions; }

}  // namespace coterie::state
